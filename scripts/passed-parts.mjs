/**
 * Knows which parts have changed since they last passed. A clean clone has no base to compare with, so test/passed-parts.json
 * keeps a digest of the own files with which each part has passed.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PARTS, ROOT, suiteOf } from './suites.mjs';

export const RECORD = 'test/passed-parts.json';
export const RECORDED_PARTS = Object.keys(PARTS).filter((part) => PARTS[part].isOnlyForReleases !== true);
const PAGE = /(?<=['"`])(README|docs\/[\w/-]+)\.md/g;

/** The tests of a part, the pages that they name, and the sources that it guards. Files that git ignores do not count. */
export function ownFiles(part, root = ROOT) {
  const listing = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const paths = execFileSync('git', listing, { cwd: root, encoding: 'utf8' })
    .split('\0')
    .filter((path) => path !== '' && existsSync(join(root, path)));
  const tests = paths.filter((path) => path.endsWith('.test.ts') && suiteOf(path) === part);
  const pages = tests.flatMap((path) => readFileSync(join(root, path), 'utf8').match(PAGE) ?? []);
  const { guards } = PARTS[part];
  const isOwn = (path) =>
    tests.includes(path) || pages.includes(path) || guards.some((start) => path.startsWith(start));
  return [...new Set(paths.filter(isOwn))].sort();
}

export function digestOf(part, root = ROOT) {
  const hash = createHash('sha256');
  for (const path of ownFiles(part, root)) hash.update(`\0${path}\0`).update(readFileSync(join(root, path)));
  return hash.digest('hex').slice(0, 16);
}

export function changedParts(root = ROOT) {
  const passed = readRecord(root);
  return RECORDED_PARTS.filter((part) => passed[part] !== digestOf(part, root));
}

/** @param digest the part's digest when its run began, or null if it has failed. Then it counts as changed. */
export function recordRun(part, digest, root = ROOT) {
  const passed = { ...readRecord(root), [part]: digest };
  const entries = RECORDED_PARTS.map((each) => [each, passed[each] ?? null]);
  writeFileSync(join(root, RECORD), `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
}

function readRecord(root) {
  const path = join(root, RECORD);
  if (!existsSync(path)) return {};
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch (error) {
    throw new Error(`${RECORD} is damaged. After a merge keep either side, or delete it.`, { cause: error });
  }
}
