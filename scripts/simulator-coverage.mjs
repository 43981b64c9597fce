/**
 * `npm run simulate:coverage`: measures which branches of the distributed code the simulator's seeds reach. It runs them in a copy of
 * the build that Istanbul has instrumented. V8's own coverage does not count an `if` without `else` as two branches.
 */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { program } from 'commander';
import { transformSync } from 'esbuild';
import { createInstrumenter } from 'istanbul-lib-instrument';
import { root } from './build/dist.ts';

const DIRECTORIES = ['proxy', 'base/multiplexing', 'instance/sessions', 'replication', 'failover'];
/** The arguments of `npm run simulate` after `--kind`. */
const BATCHES = [
  'sentinel --durable promised --operator random,proxy',
  'cluster --durable promised --operator random,proxy',
  'serve --operator random,proxy',
  'shards',
  'operator',
  'replication --durable promised',
  'replication',
  'sentinel',
];

const { seeds, from, checkout, unreached } = program
  .option('--seeds <count>', 'the runs of each batch', '6')
  .option('--from <seed>', 'the first seed', '1')
  .option('--checkout <directory>', 'measure another built checkout', (path) => resolve(path), root)
  .option('--unreached <file>', 'list the unreached branches in this file')
  .parse()
  .opts();

const copy = mkdtempSync(join(tmpdir(), 'vedette-coverage-'));
try {
  cpSync(join(checkout, 'dist'), join(copy, 'dist'), { recursive: true });
  cpSync(join(checkout, 'package.json'), join(copy, 'package.json'));
  symlinkSync(join(checkout, 'node_modules'), join(copy, 'node_modules'), 'junction');
  const files = DIRECTORIES.flatMap(sourcesIn).map(instrument);
  await simulate();
  report(files.flatMap(branchesOf));
} finally {
  rmSync(copy, { recursive: true });
}

function sourcesIn(directory) {
  const names = readdirSync(join(checkout, 'src', directory), { recursive: true });
  return names
    .filter((name) => name.endsWith('.ts'))
    .map((name) => join(directory, name))
    .sort();
}

/** Instruments the TypeScript itself, so that the positions of branches need no source map. */
function instrument(path) {
  const source = readFileSync(join(checkout, 'src', path), 'utf8');
  const instrumenter = createInstrumenter({ esModules: true, compact: false, parserPlugins: ['typescript'] });
  const tsconfigRaw = readFileSync(join(checkout, 'tsconfig.json'), 'utf8');
  const { code } = transformSync(instrumenter.instrumentSync(source, path), { loader: 'ts', tsconfigRaw });
  writeFileSync(join(copy, 'dist', path.replace(/ts$/, 'js')), code);
  return { path, lines: source.split('\n'), branchMap: instrumenter.lastFileCoverage().branchMap };
}

async function simulate() {
  const load = (path) => import(pathToFileURL(join(copy, 'dist', path)).href);
  const { runSimulator } = await load('simulator/program.js');
  const { createNodePlatform } = await load('base/platform/node/index.js');
  for (const batch of BATCHES) {
    const args = ['--kind', ...batch.split(' '), '--seeds', seeds, '--from', from, '--no-shrink'];
    let output = '';
    const write = (text) => (output += text);
    console.log(`npm run simulate -- ${args.join(' ')}`);
    if ((await runSimulator(createNodePlatform(), { write, writeError: write }, args)) === 0) continue;
    console.error(output);
    process.exitCode = 1;
  }
}

/** A file that no run has loaded has no counters. */
function branchesOf({ path, lines, branchMap }) {
  const counts = globalThis.__coverage__[path]?.b;
  return Object.entries(branchMap).flatMap(([id, { type, loc, locations }]) =>
    locations.map(({ start }, index) => {
      const { line, column } = type === 'if' ? loc.start : start;
      const outcome = type === 'if' ? ['true', 'false'][index] : 'evaluated';
      const text = `${join('src', path)}:${line}: never ${outcome}: ${lines[line - 1].slice(column)}\n`;
      return { path, text, isReached: counts?.[id][index] > 0 };
    }),
  );
}

function report(branches) {
  const rows = DIRECTORIES.map((directory) => {
    const own = branches.filter(({ path }) => path.startsWith(directory + sep));
    const reached = own.filter(({ isReached }) => isReached).length;
    return [
      directory,
      { branches: own.length, reached, percent: Number(((100 * reached) / own.length).toFixed(1)) },
    ];
  });
  console.table(Object.fromEntries(rows));
  if (unreached === undefined) return;
  mkdirSync(dirname(unreached), { recursive: true });
  writeFileSync(unreached, branches.flatMap(({ isReached, text }) => (isReached ? [] : text)).join(''));
}
