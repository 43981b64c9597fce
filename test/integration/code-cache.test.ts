/**
 * A cache of V8's code is used only by the Node that made it, because V8 crashes on the code of another release. A
 * package without a cache works, too.
 */
import { spawn, spawnSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';

const LOADER = resolve(import.meta.dirname, '../../bin/compiled-bundle.js');
let directory: string;
let bundle: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-cache-'));
  bundle = join(directory, 'bundle.cjs');
  writeFileSync(bundle, `// 0123\nexports.answer = () => 'one';\n`);
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const caches = (): string[] => readdirSync(directory).filter((name) => name !== 'bundle.cjs');

/** Loads the bundle in a process of its own. Returns whether it came from a cache, and its answer. */
function load(flags: readonly string[] = [], before = ''): string {
  const { stdout, stderr, signal } = spawnSync(process.execPath, [...flags, '--eval', programOf(before)], {
    encoding: 'utf8',
  });
  expect({ stderr, signal }).toEqual({ stderr: '', signal: null });
  return stdout.trim();
}

function programOf(before: string): string {
  return `${before}
    const { compiledBundle, loadBundle } = require(${JSON.stringify(LOADER)});
    const { isFromCache } = compiledBundle(${JSON.stringify(bundle)}, 'all');
    console.log(isFromCache ? 'cached' : 'compiled', loadBundle(${JSON.stringify(bundle)}).answer());`;
}

test('the first start writes a cache, and later starts use it', () => {
  expect(load()).toBe('compiled one');
  expect(caches()).toHaveLength(1);
  expect(load()).toBe('cached one');
  expect(caches()).toHaveLength(1);
});

test.each([
  ['all', 'kept'],
  ['used', 'dropped'],
])('with a cache of %s functions, the code of idle ones is %s in garbage collections', (keeps, expected) => {
  const functions = Array.from({ length: 20_000 }, (_, index) => `function (a) { return a * ${index}; }`);
  writeFileSync(bundle, `// 0123\nexports.functions = [${functions.join()}];\n`);
  // Forced collections do not age the code, so the program causes ordinary ones.
  const program = `
    const { functions } = require(${JSON.stringify(LOADER)}).loadBundle(${JSON.stringify(bundle)}, '${keeps}');
    for (const each of functions) each(1);
    const codeBytes = () => v8.getHeapCodeStatistics().bytecode_and_metadata_size;
    const bytesBefore = codeBytes();
    const profiler = new v8.GCProfiler();
    for (let collections = 0; collections < 10; ) {
      profiler.start();
      globalThis.garbage = Array.from({ length: 4 }, () => new Array(1e6).fill(0.5));
      collections += profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact').length;
    }
    console.log(codeBytes() > bytesBefore / 2 ? 'kept' : 'dropped', functions.length);`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--eval', program], { encoding: 'utf8' });
  expect({ stdout, stderr }).toEqual({ stdout: `${expected} 20000\n`, stderr: '' });
});

test.each([
  ['release of Node', "Object.defineProperty(process, 'version', { value: 'v20.10.0' });"],
  ['architecture', "Object.defineProperty(process, 'arch', { value: 'arm64' });"],
  ['platform', "Object.defineProperty(process, 'platform', { value: 'darwin' });"],
  ['build of the same release', "Object.defineProperty(process, 'execPath', { value: __filename });"],
])('another %s writes its own cache', (_name, before) => {
  load();
  expect(load([], before)).toBe('compiled one');
  expect(load([], before)).toBe('cached one');
  expect(load()).toBe('cached one');
  expect(caches()).toHaveLength(2);
});

test('other flags and another text of the same length get their own cache', () => {
  load();
  expect(load(['--stack-size=900'])).toBe('compiled one');
  const { length } = readFileSync(bundle);
  writeFileSync(bundle, `// 4567\nexports.answer = () => 'two';\n`);
  expect(readFileSync(bundle)).toHaveLength(length);
  // Packages are unpacked with the same time for all files of all versions.
  utimesSync(bundle, 500_000_000, 500_000_000);
  expect(load()).toBe('compiled two');
  expect(load()).toBe('cached two');
});

test('a damaged cache is replaced', () => {
  load();
  const [name] = caches();
  truncateSync(join(directory, name!), 100);
  expect(load()).toBe('compiled one');
  expect(load()).toBe('cached one');
});

test('a start works without a cache while another process writes it, and if it cannot be written', () => {
  load();
  const [name] = caches();
  const path = join(directory, name!);
  const unfinished = `${path}.1`;
  copyFileSync(path, unfinished);
  rmSync(path);
  expect(load()).toBe('compiled one');
  expect(caches()).toEqual([`${name}.1`]);
  // The process that began this file was killed long ago.
  utimesSync(unfinished, 500_000_000, 500_000_000);
  expect(load()).toBe('compiled one');
  expect(caches()).toEqual([name]);

  // A folder with the cache's name prevents writing. A read-only folder would not, because root can write into it.
  rmSync(path);
  mkdirSync(path);
  expect(load()).toBe('compiled one');
  expect(caches()).toEqual([name]);
});

test('several processes that start at the same time write one complete cache', async () => {
  const processes = Array.from({ length: 6 }, () => spawn(process.execPath, ['--eval', programOf('')]));
  const statuses = await Promise.all(
    processes.map(
      (child) => new Promise((done) => child.once('exit', (code, signal) => done(code ?? signal))),
    ),
  );
  expect(statuses).toEqual([0, 0, 0, 0, 0, 0]);
  expect(caches()).toHaveLength(1);
  expect(load()).toBe('cached one');
});

test('only the newest caches are kept', () => {
  for (let size = 900; size < 910; size++) load([`--stack-size=${size}`]);
  expect(caches()).toHaveLength(8);
  expect(load(['--stack-size=909'])).toBe('cached one');
});
