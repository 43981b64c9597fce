/**
 * Knows which parts have changed since they last passed. A clean clone has no base to compare with, so test/passed-parts.json
 * keeps a digest of the own files with which each part has passed. For a release it also keeps the suites that have passed on
 * exactly one state of all files.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { PARTS, ROOT, suiteOf, SUITES } from './suites.mjs';

export const RECORD = 'test/passed-parts.json';
export const RECORDED_PARTS = Object.keys(PARTS).filter((part) => PARTS[part].isOnlyForReleases !== true);
const PAGE = /(?<=['"`])(README|docs\/[\w/-]+)\.md/g;
const IMPORT = /(?<=from ')\.[^']+/g;

/** The checkout cannot tell which parts have changed. The message says why. */
export class CheckoutError extends Error {}

/**
 * The tests of a part, the pages that they name, the sources that it guards, and the helpers in test/ that no test of each change
 * uses. Files that git ignores do not count.
 */
export function ownFiles(part, root = ROOT) {
  const paths = filesIn(root);
  const testsOf = (...suites) =>
    paths.filter((path) => path.endsWith('.test.ts') && suites.includes(suiteOf(path)));
  const tests = testsOf(part);
  const pages = tests.flatMap((path) => readFileSync(join(root, path), 'utf8').match(PAGE) ?? []);
  const [used, usedAnyway] = [tests, testsOf('short', 'change')].map((files) => withHelpers(files, root));
  const isOwn = (path) =>
    (used.has(path) && !usedAnyway.has(path)) ||
    pages.includes(path) ||
    PARTS[part].guards.some((start) => path.startsWith(start));
  return paths.filter(isOwn).sort();
}

function filesIn(root) {
  const listing = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const { status, stdout, stderr, error } = spawnSync('git', listing, { cwd: root, encoding: 'utf8' });
  if (status !== 0)
    throw new CheckoutError(`The parts need a checkout of git: ${error?.message ?? stderr.trim()}`);
  const isFile = (path) => statSync(join(root, path), { throwIfNoEntry: false })?.isFile() === true;
  return [...new Set(stdout.split('\0'))].filter(isFile);
}

/** These files, and those of test/ that they import, also through others. */
function withHelpers(files, root) {
  const found = new Set(files);
  for (const path of found) {
    for (const name of readFileSync(join(root, path), 'utf8').match(IMPORT) ?? []) {
      const helper = posix.join(posix.dirname(path), name.replace(/\.js$/, '.ts'));
      if (helper.startsWith('test/') && existsSync(join(root, helper))) found.add(helper);
    }
  }
  return found;
}

export function digestOf(part, root = ROOT) {
  return hashFiles(ownFiles(part, root), root);
}

export function checkoutDigest(root = ROOT) {
  return hashFiles(
    filesIn(root)
      .filter((path) => path !== RECORD)
      .sort(),
    root,
  );
}

function hashFiles(paths, root) {
  const hash = createHash('sha256');
  for (const path of paths) hash.update(`\0${path}\0`).update(readFileSync(join(root, path)));
  return hash.digest('hex').slice(0, 16);
}

export function changedParts(root = ROOT) {
  const passed = readRecord(root);
  return RECORDED_PARTS.filter((part) => passed[part] !== digestOf(part, root));
}

/** @param digest the part's digest when its run began, or null if it has failed. Then it counts as changed. */
export function recordRun(part, digest, root = ROOT) {
  writeRecord({ ...readRecord(root), [part]: digest }, root);
}

/** The suites that a release still needs, because they have not passed on exactly these files. */
export function pendingSuites(root = ROOT) {
  const passed = suitesPassedOn(checkoutDigest(root), root);
  return SUITES.filter((suite) => !passed.includes(suite));
}

/** @param digest that of the checkout when the run began */
export function recordReleaseRun(suite, digest, hasPassed, root = ROOT) {
  const others = suitesPassedOn(digest, root).filter((each) => each !== suite);
  const suites = [...others, ...(hasPassed ? [suite] : [])].join(' ');
  writeRecord({ ...readRecord(root), release: { digest, suites } }, root);
}

function suitesPassedOn(digest, root) {
  const { release } = readRecord(root);
  return release?.digest === digest ? release.suites.split(' ').filter(Boolean) : [];
}

function writeRecord(passed, root) {
  const entries = [...RECORDED_PARTS, 'release'].map((each) => [each, passed[each] ?? null]);
  writeFileSync(join(root, RECORD), `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
}

function readRecord(root) {
  const path = join(root, RECORD);
  if (!existsSync(path)) return {};
  try {
    return { ...JSON.parse(readFileSync(path, 'utf8')) };
  } catch (error) {
    throw new CheckoutError(`${RECORD} is damaged. After a merge keep either side, or delete it.`, {
      cause: error,
    });
  }
}
