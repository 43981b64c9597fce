/**
 * Ends a run with its slowest files, with a line for each failed test, for each process or directory that it left (leftovers.ts) and
 * for each outside program that was missing (test/support/programs.ts), and with the numbers of tests in one plain line. Each thing
 * that was left counts as a failed test. With VEDETTE_REQUIRE_PROGRAMS so does a test without its program, and with
 * VEDETTE_REQUIRE_ALL_TESTS any skipped test.
 */
import type { Reporter, SerializedError, TestCase, TestModule, TestSuite } from 'vitest/node';
import type { MissingProgram } from '../support/programs.ts';
import { RunDirectory } from './leftovers.ts';
import { countsText, type Counts } from './steps.ts';
import { suiteOf } from './suites.ts';

const SHOWN_FILES = 40;
const SHOWN_CHARACTERS = 1500;

export default class SummaryReporter implements Reporter {
  #directory: RunDirectory | null = null;

  onInit(): void {
    // An interrupted run does not reach its end.
    process.once('exit', () => this.#directory?.remove());
  }

  onTestRunStart(): void {
    this.#directory = new RunDirectory();
    process.env.VEDETTE_RUN_DIRECTORY = this.#directory.path;
  }

  async onTestRunEnd(
    modules: readonly TestModule[],
    unhandledErrors: readonly SerializedError[],
  ): Promise<void> {
    printTimes(modules);
    const withSkips = modules.filter((module) => !module.children.allTests('skipped').next().done);
    const leftovers =
      (await this.#directory?.clear(withSkips.map((module) => module.relativeModuleId))) ?? [];
    this.#directory = null;
    for (const line of leftovers) console.log(`FAIL ${line}`);
    for (const error of unhandledErrors) printFailure('outside of a test', [error]);
    const counts: Counts = { passed: 0, failed: unhandledErrors.length + leftovers.length, skipped: 0 };
    for (const module of modules) {
      const failedBefore = counts.failed;
      for (const test of module.children.allTests()) counts[judge(test)]++;
      // A file that cannot be loaded, or whose hook fails, has no failed test.
      if (module.state() === 'failed' && counts.failed === failedBefore) {
        counts.failed++;
        printFailure(module.relativeModuleId, module.errors());
      }
    }
    printMissingPrograms(modules);
    console.log(countsText(counts));
    if (counts.failed > 0) process.exitCode = 1;
  }
}

/** Prints the reason of a failure, unless it is a missing program. */
function judge(test: TestCase): keyof Counts {
  if (missingProgramOf(test) !== undefined)
    return process.env.VEDETTE_REQUIRE_PROGRAMS === undefined ? 'skipped' : 'failed';
  const result = test.result();
  const place = `${test.module.relativeModuleId} > ${test.fullName}`;
  if (result.state === 'passed') return 'passed';
  if (result.state === 'failed') printFailure(place, result.errors);
  else if (process.env.VEDETTE_REQUIRE_ALL_TESTS === undefined) return 'skipped';
  else console.log(`FAIL ${place}: has not run. ${(result.state === 'skipped' && result.note) || ''}`.trim());
  return 'failed';
}

function printFailure(place: string, errors: readonly SerializedError[]): void {
  const { message, actual }: SerializedError = errors.at(0) ?? { message: '' };
  // Vitest shortens the values in its message, and the end of a log may be all that is kept of a run.
  const found = typeof actual === 'string' && /\.\.\.|…/.test(message) ? ` Found: ${actual}` : '';
  const text = `${message.split('\n')[0]}${found}`.replaceAll(/\s+/g, ' ');
  console.log(`FAIL ${place}: ${text.slice(0, SHOWN_CHARACTERS)}`);
}

function printMissingPrograms(modules: readonly TestModule[]): void {
  const programs = modules
    .flatMap((module) => [...module.children.allTests()])
    .flatMap((test) => missingProgramOf(test) ?? []);
  for (const [name, { 0: program, length }] of Map.groupBy(programs, (each) => each.name))
    console.log(
      `Not run without ${name}: ${length} ${length === 1 ? 'test' : 'tests'}. To get it: ${program.howToGet}`,
    );
}

/** A file occupies its core while it waits, so the wall times add up to the length of a run. */
function printTimes(modules: readonly TestModule[]): void {
  const files = modules.map((module) => {
    const { collectDuration, duration } = module.diagnostic();
    const [wallSeconds, cpuSeconds] = [(collectDuration + duration) / 1000, module.meta().cpuSeconds ?? 0];
    return { name: module.relativeModuleId, wallSeconds, cpuSeconds };
  });
  const printSum = (name: string, own: typeof files): void => {
    const sums = (['wallSeconds', 'cpuSeconds'] as const).map((key) =>
      own.reduce((sum, file) => sum + file[key], 0),
    );
    console.log(`${sums.map((seconds) => `${seconds.toFixed(1).padStart(8)} s`).join('')}  ${name}`);
  };
  console.log(`${'wall'.padStart(10)}${'CPU'.padStart(10)}`);
  for (const file of files.toSorted((a, b) => b.wallSeconds - a.wallSeconds).slice(0, SHOWN_FILES))
    printSum(file.name, [file]);
  for (const [suite, own] of Map.groupBy(files, ({ name }) => suiteOf(name)))
    printSum(`all files of ${suite}`, own);
}

function missingProgramOf(task: TestCase | TestSuite | TestModule): MissingProgram | undefined {
  return task.meta().missingProgram ?? (task.type === 'module' ? undefined : missingProgramOf(task.parent));
}
