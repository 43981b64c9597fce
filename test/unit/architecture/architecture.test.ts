/**
 * Checks the rules of ARCHITECTURE.md: dependencies point down, only src/platform accesses the machine,
 * server-side code has no promises, and the document names every folder.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { folderOf, importProblem, layerOf } from '../../../scripts/source-layers.mjs';

const ROOT = resolve(import.meta.dirname, '../../..');
const SOURCE = join(ROOT, 'src');

/**
 * The highest folder of a server. Its layer and all below use only calls and events, so that the simulator controls their order.
 */
const TOP_OF_SERVER = 'launch';
/** The platform has the machine's functions, the client's library offers promises, and a start may load modules. */
const WITH_PROMISES = /^(platform\/|client\/|launch\/(launch|main)\.ts$)/;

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

const files = sourceFiles();

describe('the source tree', () => {
  it('assigns every folder to a layer', () => {
    const folders = new Set(files.map((file) => folderOf(file) ?? ''));
    expect([...folders].filter((folder) => layerOf(folder) === -1)).toEqual([]);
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

  it('has layers inside serve/ too', () => {
    const problemOf = (file: string, specifier: string) =>
      importProblem(join(SOURCE, 'serve', file), specifier);
    expect(problemOf('decisions/a.ts', '../model/b.js')).toBeNull();
    expect(problemOf('decisions/a.ts', '../keepers/b.js')).toContain('may not import');
    expect(problemOf('keepers/a.ts', '../member.js')).toContain('may not import');
    expect(problemOf('member.ts', './new-folder/b.js')).toContain('has no layer');
  });

  // The linter checks the same for the global `process` and for timers, because that needs an analysis of
  // scopes.
  it('uses time, randomness, network, disk and processes of the machine only in src/platform/node', () => {
    const forbidden =
      /(?<![.\w'])(Date\.now\b|new Date\(\)|Math\.random\b|setTimeout\(|setInterval\(|setImmediate\(|performance\.now\b)|from 'node:(?!path|url|util|readline)/;
    const violations: string[] = [];
    for (const file of files) {
      if (file.startsWith(join(SOURCE, 'platform', 'node'))) continue;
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
      /\b(electionTimeoutMs|isClusterNode|shardAddresses|cause|instanceof \w*(Policy|Campaign))\b|facts\.peers|peers\.length|\/policies\//;
    // steps.ts declares the facts that the policies read.
    const core = readdirSync(folder).filter((name) => name.endsWith('.ts') && name !== 'steps.ts');
    expect(core.filter((name) => kind.test(readFileSync(join(folder, name), 'utf8')))).toEqual([]);
  });

  it('declares the times of durable groups in their tables', () => {
    const parts = ['failover/durable', 'replication/group'].flatMap((part) =>
      sourceFiles(join(SOURCE, part)),
    );
    const declaring = parts.filter((file) => /const \w+_MS =/.test(readFileSync(file, 'utf8')));
    expect(declaring.filter((file) => !file.endsWith('times.ts'))).toEqual([]);
  });

  it('hands backups their platform', () => {
    const own = files.filter((file) => folderOf(file) === 'backup');
    expect(own.flatMap(importsOf).filter((path) => path.includes('platform/node/'))).toEqual([]);
  });

  it('has no pattern for numbers that tries every split of a long run of digits', () => {
    const quadratic = /(\\d|\[0-9\])[+*]\\\.\?(\\d|\[0-9\])[+*]/;
    const found = files.filter((file) => quadratic.test(readFileSync(file, 'utf8')));
    expect(found.map((file) => relative(ROOT, file))).toEqual([]);
  });

  it('has no promises on the server side', () => {
    const violations: string[] = [];
    for (const file of files) {
      if (WITH_PROMISES.test(relative(SOURCE, file))) continue;
      if (layerOf(folderOf(file) ?? '') > layerOf(TOP_OF_SERVER)) continue;
      const lines = readFileSync(file, 'utf8').split('\n');
      lines.forEach((line, index) => {
        if (/^\s*(\*|\/\/|\/\*)/.test(line)) return;
        if (/(?<!')\basync\b(?!')|\bawait\b|\bPromise\b/.test(line))
          violations.push(`${relative(ROOT, file)}:${index + 1}`);
      });
    }
    expect(violations).toEqual([]);
  });

  it('has an ARCHITECTURE.md that names every folder', () => {
    const document = readFileSync(join(ROOT, 'ARCHITECTURE.md'), 'utf8');
    const folders = readdirSync(SOURCE).filter((name) => statSync(join(SOURCE, name)).isDirectory());
    expect(
      folders.filter((name) => !document.includes(`src/${name}`) && !document.includes(`${name}/`)),
    ).toEqual([]);
  });

  it('has a test folder for units, integration and comparison with stock Redis', () => {
    for (const name of ['unit', 'integration', 'differential'])
      expect(existsSync(join(ROOT, 'test', name))).toBe(true);
  });
});
