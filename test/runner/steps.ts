/** Runs commands one after the other, and ends with the sums of their tests in one line. */
import { spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

export interface Step {
  readonly name: string;
  readonly command: readonly string[];
  readonly hasTests: boolean;
}

export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

interface Result extends Counts {
  readonly name: string;
  readonly problems: readonly string[];
  readonly tookMs: number;
}

type Print = (line: string) => void;

const COUNTS = /^(\d+) passed, (\d+) failed, (\d+) skipped$/;
/** These lines of summary-reporter.ts are repeated at the end, because that may be all that is kept of a log. */
const PROBLEM = /^(FAIL |Not run without )/;

export function countsText({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`;
}

/** Continues after a failure, so that one run shows all of them. Resolves to whether all steps have succeeded. */
export async function runSteps(
  steps: readonly Step[],
  options: SpawnOptions,
  print: Print = console.log,
): Promise<boolean> {
  const results: Result[] = [];
  for (const step of steps) results.push(await runStep(step, options, print));
  const sumOf = (name: keyof Counts | 'tookMs'): number =>
    results.reduce((sum, result) => sum + result[name], 0);
  const sums = { passed: sumOf('passed'), failed: sumOf('failed'), skipped: sumOf('skipped') };
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(0).padStart(6)} s`;
  for (const line of results.flatMap(({ problems }) => problems)) print(line);
  for (const result of results) print(`${seconds(result.tookMs)}  ${result.name}: ${countsText(result)}`);
  print(`${seconds(sumOf('tookMs'))}  in all`);
  print(countsText(sums));
  return sums.failed === 0;
}

async function runStep(
  { name, command, hasTests }: Step,
  options: SpawnOptions,
  print: Print,
): Promise<Result> {
  const beganMs = performance.now();
  const child = spawn(command[0], command.slice(1), { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
  // After SIGINT Vitest ends the servers of its tests.
  const stop = (signal: NodeJS.Signals): void => {
    child.kill('SIGINT');
    process.kill(process.pid, signal);
  };
  process.once('SIGINT', stop).once('SIGTERM', stop);
  const problems: string[] = [];
  let numbers = [0, 0, 0];
  for (const input of [child.stdout, child.stderr])
    createInterface({ input }).on('line', (line) => {
      print(line);
      numbers = COUNTS.exec(line)?.slice(1).map(Number) ?? numbers;
      if (PROBLEM.test(line)) problems.push(line);
    });
  const [status, signal] = (await once(child, 'close')) as [number | null, string | null];
  process.off('SIGINT', stop).off('SIGTERM', stop);
  const [passed, failed, skipped] = numbers;
  // A step can fail without a failed test, as the build or the type check does.
  const isBroken = failed === 0 && (status !== 0 || (hasTests && passed + skipped === 0));
  if (isBroken)
    problems.push(`FAIL ${name}: ended with ${signal ?? `status ${status}`} after ${passed} tests`);
  return {
    name,
    passed,
    failed: isBroken ? 1 : failed,
    skipped,
    problems,
    tookMs: performance.now() - beganMs,
  };
}
