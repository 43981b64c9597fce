/**
 * `node scripts/simulator-coverage.ts`: measures which branches of the distributed code the simulator's seeds reach. It runs them in a copy of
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
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { program } from 'commander';
import type * as NodePlatform from '#built/base/platform/node/index.js';
import type * as Simulator from '#built/simulator/program.js';
import { createNodeTerminal } from '#built/base/platform/node/terminal.js';
import { root } from './build/dist.ts';
import { javaScriptOf } from './build/simulator.ts';

interface Location {
  readonly start: { readonly line: number; readonly column: number };
}

type BranchMap = Readonly<Record<string, { type: string; loc: Location; locations: Location[] }>>;

interface InstrumentedFile {
  readonly path: string;
  readonly lines: readonly string[];
  readonly branchMap: BranchMap;
}

interface Branch {
  readonly path: string;
  readonly text: string;
  readonly isReached: boolean;
}

/** The library has no types. */
const { createInstrumenter } = createRequire(import.meta.url)('istanbul-lib-instrument') as {
  createInstrumenter: (options: object) => {
    instrumentSync(source: string, path: string): string;
    lastFileCoverage(): { branchMap: BranchMap };
  };
};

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
  .opts<{ seeds: string; from: string; checkout: string; unreached?: string }>();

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

function sourcesIn(directory: string): string[] {
  const names = readdirSync(join(checkout, 'src', directory), { recursive: true, encoding: 'utf8' });
  return names
    .filter((name) => name.endsWith('.ts'))
    .map((name) => join(directory, name))
    .sort();
}

/** Instruments the TypeScript itself, so that the positions of branches need no source map. */
function instrument(path: string): InstrumentedFile {
  const source = readFileSync(join(checkout, 'src', path), 'utf8');
  const instrumenter = createInstrumenter({ esModules: true, compact: false, parserPlugins: ['typescript'] });
  const code = javaScriptOf(join(checkout, 'src', path), instrumenter.instrumentSync(source, path));
  writeFileSync(join(copy, 'dist', path.replace(/ts$/, 'js')), code);
  return { path, lines: source.split('\n'), branchMap: instrumenter.lastFileCoverage().branchMap };
}

async function simulate(): Promise<void> {
  const load = (path: string): Promise<unknown> => import(pathToFileURL(join(copy, 'dist', path)).href);
  const { runSimulator } = (await load('simulator/program.js')) as typeof Simulator;
  const { createNodePlatform } = (await load('base/platform/node/index.js')) as typeof NodePlatform;
  for (const batch of BATCHES) {
    const args = ['--kind', ...batch.split(' '), '--seeds', seeds, '--from', from, '--no-shrink'];
    let output = '';
    const write = (text: string): void => void (output += text);
    console.log(`npm run simulate -- ${args.join(' ')}`);
    if (
      (await runSimulator(
        createNodePlatform(),
        Object.assign(createNodeTerminal(), { write, writeError: write }),
        args,
      )) === 0
    )
      continue;
    console.error(output);
    process.exitCode = 1;
  }
}

/** A file that no run has loaded has no counters. */
function branchesOf({ path, lines, branchMap }: InstrumentedFile): Branch[] {
  const counts = (
    Reflect.get(globalThis, '__coverage__') as Partial<Record<string, { b: Record<string, number[]> }>>
  )[path]?.b;
  return Object.entries(branchMap).flatMap(([id, { type, loc, locations }]) =>
    locations.map(({ start }, index) => {
      const { line, column } = type === 'if' ? loc.start : start;
      const outcome = type === 'if' ? ['true', 'false'][index] : 'evaluated';
      const text = `${join('src', path)}:${line}: never ${outcome}: ${lines[line - 1].slice(column)}\n`;
      return { path, text, isReached: (counts?.[id][index] ?? 0) > 0 };
    }),
  );
}

function report(branches: readonly Branch[]): void {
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
