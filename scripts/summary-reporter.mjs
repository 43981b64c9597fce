/**
 * Ends a run with a line for each outside program that was missing (test/support/programs.ts), and with the numbers of
 * tests in one plain line. With VEDETTE_REQUIRE_PROGRAMS a test without its program counts as failed.
 */
export default class SummaryReporter {
  onTestRunEnd(modules, unhandledErrors) {
    const areProgramsRequired = process.env.VEDETTE_REQUIRE_PROGRAMS !== undefined;
    const counts = { passed: 0, failed: unhandledErrors.length, skipped: 0 };
    const missing = new Map();
    for (const module of modules) {
      const failedBefore = counts.failed;
      for (const test of module.children.allTests()) {
        const program = missingProgramOf(test);
        const { state } = test.result();
        if (program === undefined) counts[state in counts ? state : 'skipped']++;
        else {
          counts[areProgramsRequired ? 'failed' : 'skipped']++;
          missing.set(program.name, { ...program, tests: (missing.get(program.name)?.tests ?? 0) + 1 });
        }
      }
      // A file that cannot be loaded, or whose hook fails, has no failed test.
      if (module.state() === 'failed' && counts.failed === failedBefore) counts.failed++;
    }
    for (const { name, howToGet, tests } of missing.values()) {
      console.log(
        `Not run without ${name}: ${tests} ${tests === 1 ? 'test' : 'tests'}. To get it: ${howToGet}`,
      );
    }
    console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
    if (counts.failed > 0) process.exitCode = 1;
  }
}

function missingProgramOf(task) {
  return task.meta().missingProgram ?? (task.type === 'module' ? undefined : missingProgramOf(task.parent));
}
