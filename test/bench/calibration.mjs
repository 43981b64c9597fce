/**
 * Checks the verdicts of `vedette compare --exec` on clients with a known behavior (calibration/clients.mjs).
 *
 * Usage: npm run bench -- calibration [--trials 10] [--load 0] [--only NAME,...] [--minutes 5] [--resume]
 *
 * --load starts so many busy processes beside the trials. --minutes ends the run early, and --resume continues the one with the same
 * --load. It exits with 1 after a wrong verdict, and keeps the results of each such trial for `vedette compare --from`.
 * A trial that could not prove its fault has no verdict, and is counted apart.
 * Run it after a change to compare's trial/ or verdict/, once on an idle machine and once with --load 2.
 */
import { spawn, spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { CLIENTS } from './calibration/clients.mjs';

const ROOT = join(import.meta.dirname, '../..');
const DIRECTORY = join(ROOT, '.test-results', 'calibration');
/** No trial is begun so shortly before the end of --minutes. */
const TRIAL_MS = 45_000;
/** A busy process, which ends with its standard input. */
const BUSY = "process.stdin.on('end', process.exit).resume(); (function spin() { setImmediate(spin); })();";

const { values: flags } = parseArgs({
  options: {
    trials: { type: 'string', default: '10' },
    load: { type: 'string', default: '0' },
    only: { type: 'string' },
    minutes: { type: 'string', default: 'Infinity' },
    resume: { type: 'boolean' },
  },
});
const names = flags.only?.split(',') ?? Object.keys(CLIENTS);
for (const name of names) if (!Object.hasOwn(CLIENTS, name)) throw new Error(`There is no client ${name}`);

/** Losses are allowed, because they depend on the servers and not on the client. */
function verdictOf(name) {
  const {
    topology = 'guarded-sentinel',
    fault,
    options,
    maxLost = 1_000_000,
    maxRepeated = 1000,
    verdict: expected,
  } = CLIENTS[name];
  const [program, argument] = options === undefined ? ['client', name] : ['bullmq', JSON.stringify(options)];
  const command = `exec "${process.execPath}" test/bench/calibration/${program}.mjs '${argument}'`;
  const file = join(DIRECTORY, `${process.pid}.json`);
  const limits = `--hold 8s --max-pause 60s --max-lost ${maxLost} --max-repeated ${maxRepeated}`;
  const words = `compare --topology ${topology} --fault ${fault} --trials 1 ${limits}`.split(' ');
  rmSync(file, { force: true });
  const { status, stderr } = spawnSync('bin/vedette', [...words, '--json', file, '--exec', command], {
    cwd: ROOT,
  });
  if (!existsSync(file)) throw new Error(`${name} has no results: ${stderr}`);
  const [cell] = JSON.parse(readFileSync(file, 'utf8')).scorecard.cells;
  if (status !== { pass: 0, unmeasured: 1, fail: 2 }[cell.status])
    throw new Error(`${name}: the exit status is ${status}, and the cell's is ${cell.status}`);
  const verdict = cell.trials === 0 ? null : cell.status === 'fail' ? cell.findings[0].cause : cell.status;
  if (verdict !== expected) renameSync(file, join(DIRECTORY, `${name}-${Date.now()}.json`));
  return verdict;
}

mkdirSync(DIRECTORY, { recursive: true });
const journal = join(DIRECTORY, `load-${flags.load}.jsonl`);
if (!flags.resume) rmSync(journal, { force: true });
const done = existsSync(journal) ? readFileSync(journal, 'utf8').trimEnd().split('\n').map(JSON.parse) : [];
const trialsOf = (name) => done.filter((trial) => trial.name === name);
const endMs = performance.now() + Number(flags.minutes) * 60_000 - TRIAL_MS;
const busy = Array.from({ length: Number(flags.load) }, () => spawn(process.execPath, ['-e', BUSY]));
try {
  // The clients take turns, so that a run which ends early has tried all of them alike.
  for (let round = 1; round <= Number(flags.trials); round++) {
    for (const name of names) {
      if (trialsOf(name).length >= round || performance.now() > endMs) continue;
      done.push({ name, verdict: verdictOf(name), load: loadavg()[0] });
      appendFileSync(journal, `${JSON.stringify(done.at(-1))}\n`);
      console.error(`${name}: ${done.at(-1).verdict}`);
    }
  }
} finally {
  for (const child of busy) child.kill();
}

console.log(
  '| client | fault | right verdict | trials | without a verdict | wrong verdicts |\n|---|---|---|---|---|---|',
);
for (const name of names) {
  const { fault, verdict: expected } = CLIENTS[name];
  const verdicts = trialsOf(name).map(({ verdict }) => verdict);
  const wrong = verdicts.filter((verdict) => verdict !== null && verdict !== expected);
  const unproven = verdicts.filter((verdict) => verdict === null).length;
  console.log(`| ${[name, fault, expected, verdicts.length, unproven, wrong.join(', ') || 0].join(' | ')} |`);
  if (wrong.length > 0) process.exitCode = 1;
}
const loads = done.map(({ load }) => load).sort((a, b) => a - b);
console.log(
  `\nMeasured on ${availableParallelism()} cores, at a median load of ${loads[loads.length >> 1]?.toFixed(1)}.`,
);
