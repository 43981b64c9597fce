/**
 * Compares the CPU time of a few real loads with that of another commit, and names the regressions. It exits with 1 after one.
 * It needs Linux, git, and npm's registry.
 *
 *   npm run bench -- against [COMMIT] [--loads bullmq,publish] [--rounds 6] [--max-rounds 24] [--appendfsync POLICY] [--slowdown PERCENT]
 *
 * | `get-set`, `group-get-set` | one client sends single GETs and SETs, to a server or through the proxy of three members |
 * | `pipelines`                | 50 clients send eleven commands at a time, on all types                                  |
 * | `rate-limiter`             | 50 clients send a script with INCR and PEXPIRE                                           |
 * | `publish`                  | ten clients publish to five subscribers                                                  |
 * | `bullmq`                   | jobs are added, taken and completed, 16 at a time                                        |
 * | `group-writes`             | 50 clients send SETs through that proxy                                                  |
 *
 * `large-values` and `group-large-values` have values of 500 kB.
 *
 * Each round starts new processes, and the builds take turns within it, so that both see the same noise. The loads of a round share the
 * processes, so compare only runs with the same `--loads`. The ratio is the median of the rounds, and its spread is a confidence interval of
 * at least 95%. A load is `slower` or `faster` if the costs differ by 5% or more and the whole spread agrees. It is the `same` if they differ
 * by less and the spread stays within 10%, and otherwise `unclear`. The exit status is 2 if the run has decided nothing.
 *
 * `--appendfsync` gives both groups the same guarantee, for builds whose defaults differ.
 * `--slowdown` tests the comparison itself: the checkout does that much extra work, which is not counted as work.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { pidsFrom } from '../support/served-members.ts';
import { buildCheckout, buildCommit, findCommit, UsageError } from '../support/builds.ts';
import { LOADS } from './against/loads.mjs';
import { measure, ratiosOf } from './against/rounds.mjs';
import { compare, exitStatusOf, LEAST_ROUNDS } from './against/verdict.mjs';
import { endedChildrenCpuNs, median, printTable, readOptions } from './support/harness.mjs';

async function readArguments() {
  const names = LOADS.map(({ name }) => name);
  let options;
  try {
    options = readOptions({
      loads: names,
      rounds: LEAST_ROUNDS,
      'max-rounds': 24,
      appendfsync: '',
      slowdown: 0,
    });
  } catch (cause) {
    throw new UsageError(cause.message, { cause });
  }
  const { loads, rounds, 'max-rounds': maxRounds, appendfsync, slowdown, positionals } = options;
  const unknown = loads.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new UsageError(`There is no load "${unknown}". The loads are ${names.join(', ')}.`);
  if (![rounds, maxRounds].every((count) => Number.isInteger(count) && count > 0))
    throw new UsageError('--rounds and --max-rounds need positive integers.');
  if (!['', 'always', 'everysec', 'no'].includes(appendfsync))
    throw new UsageError('--appendfsync needs always, everysec or no.');
  if (!(slowdown >= 0)) throw new UsageError('--slowdown needs a percentage.');
  if (positionals.length > 1) throw new UsageError('Name one commit. It is compared with the checkout.');
  if (process.platform !== 'linux') throw new UsageError('This needs Linux, whose /proc has the CPU times.');
  const commit = await findCommit(positionals[0]);
  return {
    commit,
    rounds,
    maxRounds,
    appendfsync,
    slowdown,
    loads: LOADS.filter(({ name }) => loads.includes(name)),
  };
}

/** All temporary folders lie in this one. It is removed at the exit, after the processes that still use it have been killed. */
function makeFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'vedette-against-'));
  process.env.TMPDIR = folder;
  process.on('exit', () => {
    for (const pid of pidsFrom(process.pid).slice(1)) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch (error) {
        if (error.code !== 'ESRCH') throw error;
      }
    }
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => process.exit(128 + constants.signals[signal]));
  return folder;
}

/** Returns the verdicts. */
function report(commit, results) {
  const rows = results.map(({ load, rounds, failure }) => {
    const row = { load: load.name, 'for each': load.unit };
    if (failure !== null) return { ...row, verdict: `${failure.build.name} cannot run it` };
    const { ratio, spread, verdict } = compare(ratiosOf(rounds));
    const [thenUs, nowUs] = [0, 1].map((side) => median(rounds, (round) => round[side]));
    const range = spread.map((each) => each.toFixed(2)).join(' to ');
    return {
      ...row,
      [commit]: thenUs,
      checkout: nowUs,
      ratio,
      spread: range,
      rounds: rounds.length,
      verdict,
    };
  });
  printTable(`\nCPU time in microseconds. A ratio below 1 means that the checkout is slower.`, rows);
  for (const { load, failure } of results.filter((each) => each.failure !== null))
    console.log(`${failure.build.name} cannot run ${load.name}: ${failure.reason}`);
  const withVerdict = (wanted) => rows.filter(({ verdict }) => verdict === wanted);
  const slower = withVerdict('slower').map(
    ({ load, ratio }) => `${load} by ${Math.round(100 / ratio - 100)}%`,
  );
  const unclear = withVerdict('unclear').map(({ load }) => load);
  const found = rows.some(({ ratio }) => ratio !== undefined) ? 'nothing' : 'no load could be compared';
  console.log(`Slower than at ${commit}: ${slower.join(', ') || found}.`);
  if (unclear.length > 0)
    console.log(`To decide the rest, give a higher --max-rounds to --loads ${unclear.join()}`);
  return rows.map(({ verdict }) => verdict);
}

async function main() {
  const { commit, rounds, maxRounds, appendfsync, slowdown, loads } = await readArguments();
  const folder = makeFolder();
  console.log(`Building ${commit} and the checkout`);
  const builds = await Promise.all([buildCommit(commit, join(folder, 'commit')), buildCheckout()]);
  for (const build of builds) build.appendfsync = appendfsync;
  builds[1].workFactor = 1 + slowdown / 100;
  const results = await measure(builds, loads, rounds, maxRounds);
  const verdicts = report(commit, results);
  const { user, system } = process.cpuUsage();
  const cpuSeconds = (user + system) / 1e6 + endedChildrenCpuNs() / 1e9;
  console.log(`This took ${Math.round(process.uptime())} s, and ${Math.round(cpuSeconds)} s of CPU time.`);
  return results.some(({ failure }) => failure?.build === builds[1]) ? 1 : exitStatusOf(verdicts);
}

// The clients of a failed load may try to connect for ever, so the process does not end by itself.
try {
  process.exit(await main());
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(error.message);
  process.exit(2);
}
