/**
 * Checks the rules of ARCHITECTURE.md: dependencies point down, only src/base/platform accesses the machine,
 * server-side code has no promises, and the document names every folder.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { describe, expect, it } from 'vitest';
import { importProblem, layerOf, LAYERS } from '../../../scripts/lint/source-layers.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
const SOURCE = join(ROOT, 'src');

/**
 * The highest folder of a server. Its layer and all below use only calls and events, so that the simulator controls their order.
 */
const TOP_OF_SERVER = 'instance';
/** The platform has the machine's functions, the client's library offers promises, and a start may load modules. */
const WITH_PROMISES = /^(base\/platform\/|client\/|instance\/launch\/(launch|main)\.ts$)/;

function sourceFiles(folder = SOURCE): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return sourceFiles(path);
    return entry.name.endsWith('.ts') ? [path] : [];
  });
}

function importsOf(path: string): string[] {
  const text = readFileSync(path, 'utf8');
  return [...text.matchAll(/(?<!-)(?:from|import)\s*\(?\s*'([^']+)'/g)].map((match) => match[1]);
}

/**
 * The import cycles that remain, each by one of its modules, with the directory that it must not leave. They exist only between types:
 * these objects own each other, and an interface between them would repeat a class.
 */
const KNOWN_CYCLES: Readonly<Record<string, string>> = {
  // A command's handler gets a client, which has its server, which has the commands.
  'engine/server/server': 'engine/server/',
  // Lua's values contain each other, and its functions get the machine that calls them.
  'engine/scripting/lua/machine': 'engine/scripting/lua/',
  // A world has hosts, which have processes, whose timers and connections act on the world.
  'base/platform/virtual/world': 'base/platform/virtual/',
  'base/multiplexing/shared-link': 'base/multiplexing/',
  'data/keyspace/keyspace': 'data/keyspace/',
  // The components of a failover call each other. Each one picks the members of `Sentinel` that it uses.
  'sentinel/sentinel': 'sentinel/',
  'sentinel/instances/master': 'sentinel/',
  'proxy/cluster/lanes/shard-connection': 'proxy/cluster/',
  'operations/migration/target/target-migration-state': 'operations/migration/target/',
};

/** The sets of modules that all import each other, directly or not (Kosaraju's algorithm). */
function cyclesIn(imports: ReadonlyMap<string, readonly string[]>): string[][] {
  const importers = Map.groupBy(
    [...imports].flatMap(([from, targets]) => targets.map((to) => ({ from, to }))),
    ({ to }) => to,
  );
  const visited = new Set<string>();
  const reach = (module: string, next: (module: string) => readonly string[]): string[] => {
    if (visited.has(module)) return [];
    visited.add(module);
    return [...next(module).flatMap((each) => reach(each, next)), module];
  };
  const finished = [...imports.keys()].flatMap((module) => reach(module, (each) => imports.get(each) ?? []));
  visited.clear();
  return finished
    .reverse()
    .map((module) => reach(module, (each) => importers.get(each)?.map(({ from }) => from) ?? []))
    .filter((modules) => modules.length > 1);
}

const files = sourceFiles();

describe('the source tree', () => {
  it('assigns every folder to a layer', () => {
    for (const parent of Object.keys(LAYERS))
      expect(readdirSync(join(ROOT, parent)).filter((name) => layerOf(parent, name) === -1)).toEqual([]);
  });

  it('has only dependencies that point down, and none out of the failover core', () => {
    const problems = files.flatMap((file) =>
      importsOf(file).flatMap((specifier) => {
        const problem = importProblem(file, specifier);
        return problem === null ? [] : [`${relative(ROOT, file)}: ${problem}`];
      }),
    );
    expect(problems).toEqual([]);
  });

  it('has no import cycle but the known ones, not even through types or dynamic imports', () => {
    const moduleOf = (path: string): string =>
      relative(SOURCE, path)
        .replaceAll(sep, '/')
        .replace(/(\.d)?\.[jt]s$/, '');
    const imports = new Map(
      files.map((file) => [
        moduleOf(file),
        importsOf(file)
          .filter((specifier) => specifier.startsWith('.'))
          .map((specifier) => moduleOf(resolve(dirname(file), specifier))),
      ]),
    );
    const cycles = cyclesIn(imports);
    const isKnown = (cycle: readonly string[]): boolean =>
      cycle.some(
        (name) => name in KNOWN_CYCLES && cycle.every((each) => each.startsWith(KNOWN_CYCLES[name])),
      );
    expect(cycles.filter((cycle) => !isKnown(cycle))).toEqual([]);
    expect(cycles.flat()).toEqual(expect.arrayContaining(Object.keys(KNOWN_CYCLES)));
    // The check finds a cycle as soon as one import points back.
    const program = 'apps/vedette/program';
    imports.set('apps/vedette/output-printer', [program]);
    expect(cyclesIn(imports).flat()).toContain(program);
  });

  it('does not import the simulator', () => {
    expect(importProblem(join(SOURCE, 'index.ts'), '../test/simulator/program.js')).toContain('from outside');
  });

  it('has layers inside member/ too', () => {
    const problemOf = (file: string, specifier: string) =>
      importProblem(join(SOURCE, 'member', file), specifier);
    expect(problemOf('decisions/a.ts', '../model/b.js')).toBeNull();
    expect(problemOf('decisions/a.ts', '../controllers/b.js')).toContain('may not import');
    expect(problemOf('controllers/a.ts', '../member.js')).toContain('may not import');
    expect(problemOf('member.ts', './new-folder/b.js')).toContain('has no layer');
  });

  // The linter checks the same for the global `process` and for timers, because that needs an analysis of
  // scopes.
  it('uses time, randomness, network, disk and processes of the machine only in src/base/platform/node', () => {
    const forbidden =
      /(?<![.\w'])(Date\.now\b|new Date\(\)|Math\.random\b|setTimeout\(|setInterval\(|setImmediate\(|performance\.now\b)|from 'node:(?!path|url|util|readline)/;
    const violations: string[] = [];
    for (const file of [...files, ...sourceFiles(join(ROOT, 'test', 'simulator'))]) {
      if (file.startsWith(join(SOURCE, 'base', 'platform', 'node'))) continue;
      const lines = readFileSync(file, 'utf8').split('\n');
      lines.forEach((line, index) => {
        if (/^\s*(\*|\/\/|\/\*)/.test(line)) return;
        if (forbidden.test(line)) violations.push(`${relative(ROOT, file)}:${index + 1}: ${line.trim()}`);
      });
    }
    expect(violations).toEqual([]);
  });

  it('leaves the kind of a durable group to its policies', () => {
    const folder = join(SOURCE, 'failover', 'durable');
    const kind =
      /\b(electionTimeoutMs|isClusterNode|usesShardElections|shardAddresses|cause|instanceof \w*(Policy|Campaign))\b|facts\.peers|peers\.length|\/policies\//;
    // These two files declare the facts and the events that the policies read.
    const core = readdirSync(folder).filter(
      (name) => name.endsWith('.ts') && name !== 'server-facts.ts' && name !== 'state-machine-types.ts',
    );
    expect(core.filter((name) => kind.test(readFileSync(join(folder, name), 'utf8')))).toEqual([]);
  });

  it('declares the times of durable groups in their tables', () => {
    const parts = ['failover/durable', 'replication/group'].flatMap((part) =>
      sourceFiles(join(SOURCE, part)),
    );
    const declaring = parts.filter((file) => /const \w+_MS =/.test(readFileSync(file, 'utf8')));
    expect(declaring.filter((file) => !/(timeouts|master-timings)\.ts$/.test(file))).toEqual([]);
  });

  it('hands backups their platform', () => {
    const own = sourceFiles(join(SOURCE, 'operations', 'backup'));
    expect(own.flatMap(importsOf).filter((path) => path.includes('base/platform/node/'))).toEqual([]);
  });

  it('has no pattern for numbers that tries every split of a long run of digits', () => {
    const quadratic = /(\\d|\[0-9\])[+*]\\\.\?(\\d|\[0-9\])[+*]/;
    const found = files.filter((file) => quadratic.test(readFileSync(file, 'utf8')));
    expect(found.map((file) => relative(ROOT, file))).toEqual([]);
  });

  it('has no promises on the server side', () => {
    const violations: string[] = [];
    for (const file of files) {
      if (WITH_PROMISES.test(relative(SOURCE, file).replaceAll(sep, '/'))) continue;
      if (layerOf('src', relative(SOURCE, file).split(sep)[0]) > layerOf('src', TOP_OF_SERVER)) continue;
      const lines = readFileSync(file, 'utf8').split('\n');
      lines.forEach((line, index) => {
        if (/^\s*(\*|\/\/|\/\*)/.test(line)) return;
        if (/(?<!')\basync\b(?!['-])|\bawait\b|\bPromise\b/.test(line))
          violations.push(`${relative(ROOT, file)}:${index + 1}`);
      });
    }
    expect(violations).toEqual([]);
  });

  it('has an ARCHITECTURE.md that names every folder', () => {
    const document = readFileSync(join(ROOT, 'ARCHITECTURE.md'), 'utf8');
    const directories = Object.keys(LAYERS)
      .flatMap((parent) => readdirSync(join(ROOT, parent), { withFileTypes: true }))
      .filter((entry) => entry.isDirectory());
    expect(directories.filter(({ name }) => !document.includes(`${name}/`))).toEqual([]);
  });

  it('has a test folder for units, integration and comparison with stock Redis', () => {
    for (const name of ['unit', 'integration', 'differential'])
      expect(existsSync(join(ROOT, 'test', name))).toBe(true);
  });
});
