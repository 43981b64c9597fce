/**
 * `npm run quick`: checks types, lint and format, and runs the unit tests near the files that
 * changed since the last commit, or since REVISION (`npm run quick -- REVISION`). `.ci/run` guards the whole change.
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const CACHE = join('node_modules', '.cache', 'vedette');
/** Two packages have a `tsc`: this one compiles, and tests use the library of the other one. */
const COMPILER = join('node_modules', 'typescript-native', 'bin', 'tsc');
const [revision = 'HEAD'] = process.argv.slice(2);

process.chdir(ROOT);
mkdirSync(CACHE, { recursive: true });
const changed = changedFiles();
const checks = [
  ['tsc'],
  ['prettier', '--check', '--cache', '--cache-location', join(CACHE, 'prettier'), '--log-level', 'warn', '.'],
];
const linted = changed.filter((path) => /\.(ts|mts|js|mjs)$/.test(path));
if (linted.length > 0) checks.push(['oxlint', ...linted]);
const tests = [...new Set(changed.flatMap(testsNear))];
if (tests.length > 0) checks.push(['vitest', 'run', ...tests]);

const results = await Promise.all(checks.map(run));
for (const { name, status, output } of results) {
  console.log(status === 0 ? `${name}: passed` : `${name}: failed\n${output}`);
}
if (tests.length === 0) console.log('No unit test is near what changed.');
process.exitCode = results.every(({ status }) => status === 0) ? 0 : 1;

function changedFiles() {
  const lines = (...args) => {
    const { stdout, status, stderr } = spawnSync('git', args, { encoding: 'utf8' });
    if (status !== 0) throw new Error(stderr);
    return stdout.split('\n').filter((line) => line !== '');
  };
  const paths = [
    ...lines('diff', '--name-only', revision),
    ...lines('ls-files', '--others', '--exclude-standard'),
  ];
  return paths.filter((path) => existsSync(path));
}

/** The test of a source file, or the tests in the nearest folder that has any. */
function testsNear(path) {
  if (path.startsWith('test/unit/')) return path.endsWith('.test.ts') ? [path] : testsIn(dirname(path));
  if (!path.startsWith('src/') || !path.endsWith('.ts')) return [];
  let folder = join('test/unit', dirname(path).slice('src/'.length));
  const own = join(folder, `${basename(path, '.ts')}.test.ts`);
  if (existsSync(own)) return [own];
  for (; folder !== 'test/unit' && folder !== '.'; folder = dirname(folder)) {
    const tests = testsIn(folder);
    if (tests.length > 0) return tests;
  }
  return [];
}

function testsIn(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder)
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => join(folder, name));
}

/** Runs one of the project's tools and collects its output. */
function run([name, ...args]) {
  return new Promise((resolve, reject) => {
    const child = spawn(name === 'tsc' ? COMPILER : join('node_modules', '.bin', name), args, {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (chunk) => (output += chunk));
    }
    child.once('error', reject);
    child.once('close', (status) => resolve({ name, status, output }));
  });
}
