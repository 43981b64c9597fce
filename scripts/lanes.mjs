/** Runs lanes of commands side by side, and sums the numbers of their tests. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { pidsFrom } from '../test/support/served-members.mjs';

/** A third of another process's share of a core. With less, tests could reach their timeouts on a busy machine. */
const BACKGROUND_NICENESS = 5;
const NUMBERS = /^(\d+) passed, (\d+) failed, (\d+) skipped$/;
/** The lines of scripts/summary-reporter.mjs that are repeated at the end, because the output of the lanes is interleaved. */
const PROBLEM = /^(FAIL |Not run without )/;

/**
 * Each lane is a list of steps that run in order, also after a failure. A step is `{ name, command, hasTests, isBackground }`.
 * Resolves to whether all have succeeded.
 */
export async function runLanes(lanes, options, print = console.log) {
  const beganMs = performance.now();
  const runLane = async (steps) => {
    const results = [];
    for (const step of steps) results.push(await runStep(step, options, print));
    return results;
  };
  const results = (await Promise.all(lanes.map(runLane))).flat();
  const sumOf = (name) => results.reduce((sum, counts) => sum + counts[name], 0);
  const sums = { passed: sumOf('passed'), failed: sumOf('failed'), skipped: sumOf('skipped') };
  for (const line of results.flatMap(({ problems }) => problems)) print(line);
  for (const result of results)
    print(`${secondsText(result.tookMs)}  ${result.name}: ${numbersText(result)}`);
  print(`${secondsText(performance.now() - beganMs)}  in all`);
  print(numbersText(sums));
  return sums.failed === 0;
}

async function runStep({ name, command: [program, ...args], hasTests, isBackground }, options, print) {
  const beganMs = performance.now();
  const child = spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
  await once(child, 'spawn');
  if (isBackground) setPriority(child.pid, BACKGROUND_NICENESS);
  const stop = () => pidsFrom(child.pid).forEach(interrupt);
  process.once('exit', stop);
  const problems = [];
  let numbers = null;
  for (const input of [child.stdout, child.stderr])
    createInterface({ input }).on('line', (line) => {
      print(`[${name}] ${line}`);
      numbers = NUMBERS.exec(line)?.slice(1).map(Number) ?? numbers;
      if (PROBLEM.test(line)) problems.push(line);
    });
  const [status, signal] = await once(child, 'close');
  process.off('exit', stop);
  const [passed, failedTests, skipped] = numbers ?? [0, 0, 0];
  // A step can fail without a failed test, as the build or the type check does.
  const isBroken = failedTests === 0 && (status !== 0 || (hasTests && passed + skipped === 0));
  if (isBroken)
    problems.push(`FAIL ${name}: ended with ${signal ?? `status ${status}`} after ${passed} tests`);
  const failed = isBroken ? 1 : failedTests;
  return { name, passed, failed, skipped, problems, tookMs: performance.now() - beganMs };
}

/** As Ctrl-C does, after which Vitest ends the servers of its tests. */
function interrupt(pid) {
  try {
    process.kill(pid, 'SIGINT');
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}

function secondsText(ms) {
  return `${(ms / 1000).toFixed(0).padStart(6)} s`;
}

function numbersText({ passed, failed, skipped }) {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`;
}
