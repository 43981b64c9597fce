/**
 * `npm run explore -- MINUTES`: tries seeds that the tests do not have, in two processes. It ends with the runs and the
 * failures of each kind, and with the command that replays each failure.
 */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, TEST_FILES } from '../test/runner/suites.ts';

const PROCESSES = 2;
const VITEST = join('node_modules', 'vitest', 'vitest.mjs');
const BURSTS = 'test/simulation/bursts/bursts.test.ts';
const MIGRATIONS = 'test/simulation/migration/random.test.ts';
const MIGRATIONS_PER_PROCESS = 20;
/** About the time of one burst. It only decides how many of them one process gets. */
const BURST_MS = 1000;
const MAX_BURSTS = 300;

interface Result {
  runs: number;
  /** The commands that replay the failures. */
  readonly replays: string[];
}

interface Kind {
  readonly name: string;
  readonly percent: number;
  readonly explore: (endMs: number) => Promise<Result>;
}

type Variables = Readonly<Record<string, string>>;

/**
 * The kinds of runs, with their percent of the time. Bare servers get half of it, because they test the same rules at a
 * fraction of the cost. Whole members get what their own work needs: lists, folders, users and proxies.
 */
const KINDS: readonly Kind[] = [
  { name: 'bursts', percent: 10, explore: exploreBursts },
  simulated(5, 'routines'),
  simulated(8, 'serve'),
  simulated(6, 'shards'),
  simulated(12, 'operator'),
  { name: 'migrations', percent: 4, explore: exploreMigrations },
  { name: 'property tests (files)', percent: 10, explore: exploreProperties },
  ...['sentinel', 'replication', 'cluster'].map((kind) => simulated(5, `${kind} --durable promised`)),
  simulated(4, 'serve --operator list-failures'),
  ...['sentinel', 'cluster'].map((kind) =>
    simulated(4, `${kind} --durable promised --operator random,proxy`),
  ),
  ...['sentinel', 'replication', 'cluster'].map((kind) => simulated(3, kind)),
  simulated(3, 'cluster --fast-moves'),
  simulated(2, 'serve --operator random,pauses'),
  ...['sentinel', 'cluster'].map((kind) => simulated(2, `${kind} --operator random,down-when-refused`)),
];

const minutes = Number(process.argv[2]);
if (!(minutes > 0 && Number.isFinite(minutes))) {
  console.error('Usage: npm run explore -- MINUTES');
  process.exit(1);
}
process.chdir(ROOT);

const waiting = [...KINDS];
const results = new Map<Kind, Result & { readonly tookMs: number }>();
await Promise.all(Array.from({ length: PROCESSES }, exploreWaitingKinds));

console.log(`\n${'runs'.padStart(7)}  failed  seconds  kind`);
for (const kind of KINDS) console.log(lineOf(kind));
const replays = [...results.values()].flatMap((result) => result.replays);
console.log(replays.length === 0 ? 'No failure.' : `Replay the failures with:\n${replays.join('\n')}`);
process.exitCode = replays.length === 0 ? 0 : 1;

async function exploreWaitingKinds(): Promise<void> {
  for (let kind = waiting.shift(); kind !== undefined; kind = waiting.shift()) {
    const beganMs = Date.now();
    const result = await kind.explore(beganMs + (PROCESSES * minutes * 60_000 * kind.percent) / 100);
    results.set(kind, { ...result, tookMs: Date.now() - beganMs });
    console.log(`${kind.name}: ${result.runs} runs, ${result.replays.length} failed`);
  }
}

function lineOf(kind: Kind): string {
  const { runs, replays, tookMs } = results.get(kind)!;
  const cell = (number: number, width: number): string => number.toFixed(0).padStart(width);
  return `${cell(runs, 7)}${cell(replays.length, 8)}${cell(tookMs / 1000, 9)}  ${kind.name}`;
}

/** @param name the arguments of `npm run simulate` after `--kind` */
function simulated(percent: number, name: string): Kind {
  const explore = async (endMs: number): Promise<Result> => {
    const time = ['--minutes', (Math.max(endMs - Date.now(), 100) / 60_000).toFixed(3)];
    const flags = ['--kind', ...name.split(' '), '--from', newSeed(), ...time];
    const { status, output } = await runNode([join('scripts', 'simulate.ts'), ...flags]);
    const replays = [...output.matchAll(/^Replay: (.*)$/gm)].map(([, command]) => command);
    const runs = /^\w+: (\d+) runs, \d+ failed/m.exec(output)?.[1];
    // A batch that has crashed names neither its runs nor its last seed.
    if (runs === undefined) replays.push(`npm run simulate -- ${flags.join(' ')}`);
    if (status !== 0) console.log(output);
    return { runs: Number(runs ?? 0), replays };
  };
  return { name, percent, explore };
}

async function exploreBursts(endMs: number): Promise<Result> {
  const result: Result = { runs: 0, replays: [] };
  do {
    const count = Math.min(Math.max(Math.ceil((endMs - Date.now()) / BURST_MS), 5), MAX_BURSTS);
    const { replay, output } = await runTests(BURSTS, { VEDETTE_BURSTS: String(count) });
    result.runs += replay === null ? count : Number(/failed after (\d+) tests/.exec(output)?.[1] ?? 0);
    if (replay !== null) result.replays.push(replay);
  } while (Date.now() < endMs);
  return result;
}

async function exploreMigrations(endMs: number): Promise<Result> {
  const result: Result = { runs: 0, replays: [] };
  do {
    const { replay } = await runTests(MIGRATIONS, { VEDETTE_MIGRATIONS: String(MIGRATIONS_PER_PROCESS) });
    result.runs += MIGRATIONS_PER_PROCESS;
    if (replay !== null) result.replays.push(replay);
  } while (Date.now() < endMs);
  return result;
}

/** Runs the files of property tests in turn, beginning anywhere. */
async function exploreProperties(endMs: number): Promise<Result> {
  const files = TEST_FILES.filter(
    (path) => path !== BURSTS && /fast-check|fixed-seeds/.test(readFileSync(path, 'utf8')),
  );
  const result: Result = { runs: 0, replays: [] };
  const first = randomInt(files.length);
  do {
    const { replay } = await runTests(files[(first + result.runs++) % files.length]);
    if (replay !== null) result.replays.push(replay);
  } while (Date.now() < endMs);
  return result;
}

/** Runs a file with a new seed. `replay` is null if it passes. */
async function runTests(
  file: string,
  more: Variables = {},
): Promise<{ replay: string | null; output: string }> {
  const variables = { VEDETTE_SEED: newSeed(), ...more };
  const { status, output } = await runNode([VITEST, 'run', file], variables);
  if (status === 0) return { replay: null, output };
  console.log(output);
  const assignments = Object.entries(variables).map((pair) => pair.join('='));
  return { replay: `${assignments.join(' ')} npx vitest run ${file}`, output };
}

function newSeed(): string {
  return String(randomInt(1_000_000, 2_000_000_000));
}

function runNode(
  args: readonly string[],
  variables: Variables = {},
): Promise<{ status: number | null; output: string }> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, ...variables };
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
    }
    child.once('error', reject);
    child.once('close', (status) => resolve({ status, output }));
  });
}
