/**
 * The results of test files on exactly the present source, in the uncommitted directory `.test-results/`. With them an interrupted
 * `npm run test:release` continues, and `npm run release:check` knows what is missing. The gate writes them, and never reads them.
 */
import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { filesDigest } from './build/files-digest.mjs';

/** Its message is complete, so it is shown without a stack. */
export class CheckoutError extends Error {}

function sourceFiles(root) {
  const listing = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const { status, stdout, stderr, error } = spawnSync('git', listing, { cwd: root, encoding: 'utf8' });
  if (status !== 0) throw new CheckoutError(`This needs a git checkout: ${error?.message ?? stderr.trim()}`);
  const isFile = (path) => statSync(join(root, path), { throwIfNoEntry: false })?.isFile() === true;
  return [...new Set(stdout.split('\0'))].filter(isFile).sort();
}

/** Whether a source was written since then, even if it has its former text again. */
export function wasEditedSince(root, timeMs) {
  return sourceFiles(root).some((path) => statSync(join(root, path)).mtimeMs > timeMs);
}

/** The file for the results of a checkout. Any change of a file that git does not ignore gives another one. */
export function resultsPathOf(root) {
  return join(root, '.test-results', `${filesDigest(root, sourceFiles(root)).slice(0, 16)}.tsv`);
}

/** Appends a line with the file, `passed` or `failed`, and its CPU and wall time in seconds. */
export function recordResult(path, { file, hasPassed, cpuSeconds = 0, wallSeconds = 0 }) {
  mkdirSync(dirname(path), { recursive: true });
  const fields = [file, hasPassed ? 'passed' : 'failed', cpuSeconds.toFixed(1), wallSeconds.toFixed(1)];
  appendFileSync(path, `${fields.join('\t')}\n`);
}

/** The files whose latest result is a pass. */
export function passedFiles(path) {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  const latest = new Map(lines.map((line) => line.split('\t')));
  return new Set([...latest].flatMap(([file, result]) => (result === 'passed' ? file : [])));
}
