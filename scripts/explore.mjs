/**
 * `npm run explore -- MINUTES`: tries seeds that the tests do not have. One process runs the simulator, and another
 * one runs the property tests. Each failure is printed with the command that replays it.
 */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const BATCHES = [
  ...['sentinel', 'replication', 'cluster'].flatMap((kind) => [
    ['--kind', kind],
    ['--kind', kind, '--durable', 'promised'],
  ]),
  ['--kind', 'serve'],
  ['--kind', 'serve', '--operator', 'list-failures'],
  ['--kind', 'serve', '--operator', 'random,pauses'],
  ['--kind', 'sentinel', '--durable', 'promised', '--operator', 'random,proxy'],
  ['--kind', 'cluster', '--fast-moves'],
  ...['sentinel', 'cluster'].map((kind) => ['--kind', kind, '--operator', 'random,down-when-refused']),
];
/** A run of `serve` takes longer than the others, so its batches get more time. Then they have at least a quarter of the durable runs. */
const SERVE_WEIGHT = 3;
const VITEST = join('node_modules', 'vitest', 'vitest.mjs');

const minutes = Number(process.argv[2]);
if (!(minutes > 0)) {
  console.error('Usage: npm run explore -- MINUTES');
  process.exit(1);
}
process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const endMs = Date.now() + minutes * 60_000;

const replays = (await Promise.all([exploreSimulator(), exploreProperties()])).flat();
console.log(replays.length === 0 ? 'No failure.' : `Replay the failures with:\n${replays.join('\n')}`);
process.exitCode = replays.length === 0 ? 0 : 1;

/** Resolves to the commands that replay the failures. */
async function exploreSimulator() {
  const replays = [];
  const weightOf = (batch) => (batch.includes('serve') ? SERVE_WEIGHT : 1);
  const totalWeight = BATCHES.reduce((sum, batch) => sum + weightOf(batch), 0);
  for (const batch of BATCHES) {
    const share = weightOf(batch) / totalWeight;
    const flags = [...batch, '--from', String(newSeed()), '--minutes', String(minutes * share)];
    const { status, output } = await runNode([join('scripts', 'simulate.mjs'), ...flags]);
    const summary = /^\w+: (\d+ runs, \d+ failed)/m.exec(output)?.[1];
    console.log(status === 0 ? `simulate ${flags.join(' ')}: ${summary}` : output);
    const failed = [...output.matchAll(/^Replay: (.*)$/gm)].map(([, command]) => command);
    // A batch that has crashed names no seed.
    if (status !== 0 && failed.length === 0) failed.push(`npm run simulate -- ${flags.join(' ')}`);
    replays.push(...failed);
  }
  return replays;
}

/** Runs the files of property tests in turn, each time with a new seed. Resolves as {@link exploreSimulator} does. */
async function exploreProperties() {
  const files = readdirSync('test', { recursive: true })
    .map((name) => join('test', name))
    .filter((path) => path.endsWith('.test.ts') && /fast-check|fixed-seeds/.test(readFileSync(path, 'utf8')));
  const replays = [];
  const first = randomInt(files.length);
  let runs = 0;
  for (; Date.now() < endMs; runs++) {
    const file = files[(first + runs) % files.length];
    const seed = String(newSeed());
    const { status, output } = await runNode([VITEST, 'run', file], { VEDETTE_SEED: seed });
    if (status === 0) continue;
    console.log(output);
    replays.push(`VEDETTE_SEED=${seed} npx vitest run ${file}`);
  }
  console.log(`property tests: ${runs} files, ${replays.length} failed`);
  return replays;
}

function newSeed() {
  return randomInt(1_000_000, 2_000_000_000);
}

function runNode(args, environment = {}) {
  return new Promise((resolve, reject) => {
    const options = { env: { ...process.env, ...environment }, stdio: ['ignore', 'pipe', 'pipe'] };
    const child = spawn(process.execPath, args, options);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (chunk) => (output += chunk));
    }
    child.once('error', reject);
    child.once('close', (status) => resolve({ status, output }));
  });
}
