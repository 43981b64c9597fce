/**
 * Ends a run with its slowest files, with a line for each failed test, for each process or folder that it left (leftovers.mjs) and for each outside
 * program that was missing (test/support/programs.ts), and with the numbers of tests in one plain line. Each thing that was left
 * counts as a failed test. With VEDETTE_REQUIRE_PROGRAMS so does a test without its program. With VEDETTE_RESULTS it appends the
 * result of each file to that path (test-results.mjs).
 */
import { RunDirectory } from './leftovers.mjs';
import { suiteOf } from './suites.mjs';
import { recordResult } from './test-results.mjs';

const SHOWN_FILES = 25;
const SHOWN_CHARACTERS = 1500;

export default class SummaryReporter {
  #directory = null;
  #resultsPath = process.env.VEDETTE_RESULTS;

  onInit({ state }) {
    // Some tests run Vitest themselves, under other conditions.
    delete process.env.VEDETTE_RESULTS;
    // An interrupted run does not reach its end.
    process.once('exit', () => {
      if (this.#directory === null) return;
      this.#revoke(state.getTestModules(), this.#directory.list([]), state.getUnhandledErrors());
      this.#directory.remove();
    });
  }

  onTestRunStart() {
    this.#directory = new RunDirectory();
    process.env.VEDETTE_RUN_DIRECTORY = this.#directory.path;
  }

  onTestModuleEnd(module) {
    // A skipped test has shown nothing, and an interrupted one has no result.
    const isComplete = [...module.children.allTests()].every((test) => test.result().state === 'passed');
    const { collectDuration, duration } = module.diagnostic();
    this.#record({
      file: module.relativeModuleId,
      hasPassed: module.ok() && isComplete,
      cpuSeconds: module.meta().cpuSeconds,
      wallSeconds: (collectDuration + duration) / 1000,
    });
  }

  #record(result) {
    const lacksOracles = process.env.VEDETTE_ORACLE !== undefined && suiteOf(result.file) === 'oracles';
    if (this.#resultsPath !== undefined && !lacksOracles) recordResult(this.#resultsPath, result);
  }

  /** These failures are found only after their files have ended. */
  #revoke(modules, leftovers, unhandledErrors) {
    for (const { relativeModuleId: file, moduleId } of modules) {
      const hasLeftovers = leftovers.some((line) => line.startsWith(`${file} `));
      const hasErrors = unhandledErrors.some((error) => (error.VITEST_TEST_PATH ?? moduleId) === moduleId);
      if (hasLeftovers || hasErrors) this.#record({ file, hasPassed: false });
    }
  }

  async onTestRunEnd(modules, unhandledErrors) {
    if (modules.length > 1) printCpuTimes(modules);
    const withSkips = modules.filter((module) => !module.children.allTests('skipped').next().done);
    const leftovers =
      (await this.#directory?.clear(withSkips.map((module) => module.relativeModuleId))) ?? [];
    this.#directory = null;
    for (const line of leftovers) console.log(`FAIL ${line}`);
    for (const error of unhandledErrors) printFailure('outside of a test', [error]);
    this.#revoke(modules, leftovers, unhandledErrors);
    const areProgramsRequired = process.env.VEDETTE_REQUIRE_PROGRAMS !== undefined;
    const counts = { passed: 0, failed: unhandledErrors.length + leftovers.length, skipped: 0 };
    const missing = new Map();
    for (const module of modules) {
      const failedBefore = counts.failed;
      for (const test of module.children.allTests()) {
        const program = missingProgramOf(test);
        const { state } = test.result();
        if (state === 'failed')
          printFailure(`${module.relativeModuleId} > ${test.fullName}`, test.result().errors);
        if (program === undefined) counts[state in counts ? state : 'skipped']++;
        else {
          counts[areProgramsRequired ? 'failed' : 'skipped']++;
          missing.set(program.name, { ...program, tests: (missing.get(program.name)?.tests ?? 0) + 1 });
        }
      }
      // A file that cannot be loaded, or whose hook fails, has no failed test.
      if (module.state() === 'failed' && counts.failed === failedBefore) {
        counts.failed++;
        printFailure(module.relativeModuleId, module.errors());
      }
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

function printFailure(place, errors) {
  const { message, actual } = errors[0] ?? {};
  // Vitest shortens the values in its message, and the end of a log may be all that is kept of a run.
  const found = typeof actual === 'string' && /\.\.\.|…/.test(message) ? ` Found: ${actual}` : '';
  const text = `${String(message).split('\n')[0]}${found}`.replaceAll(/\s+/g, ' ');
  console.log(`FAIL ${place}: ${text.slice(0, SHOWN_CHARACTERS)}`);
}

function printCpuTimes(modules) {
  const times = modules.map((module) => ({
    name: module.relativeModuleId,
    seconds: module.meta().cpuSeconds ?? 0,
  }));
  const total = times.reduce((sum, { seconds }) => sum + seconds, 0);
  if (total === 0) return;
  console.log(`CPU time of the test files: ${total.toFixed(0)} s. The slowest:`);
  for (const { name, seconds } of times.sort((a, b) => b.seconds - a.seconds).slice(0, SHOWN_FILES))
    console.log(`${seconds.toFixed(1).padStart(8)} s  ${name}`);
}

function missingProgramOf(task) {
  return task.meta().missingProgram ?? (task.type === 'module' ? undefined : missingProgramOf(task.parent));
}
