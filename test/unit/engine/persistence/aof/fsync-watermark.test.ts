/** On a real disk, the watermark tells files that were overwritten with a copy from a log that was truncated. */
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import { parseManifest } from '../../../../../src/engine/persistence/aof/manifest.js';
import { WatermarkFile } from '../../../../../src/engine/persistence/aof/fsync-watermark.js';
import { needs } from '../../../../support/programs.js';

const MANIFEST = parseManifest('file base seq 1 type b\nfile increment seq 1 type i\n');

/** @param logAgeSeconds the age of the short log; negative if it was written after the watermark */
function isRestoredAfter(logAgeSeconds: number, change: (path: string) => void): boolean | undefined {
  const directory = mkdtempSync(`${tmpdir()}/vedette-watermark-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { disk } = createNodePlatform();
  const [base, increment] = [`${directory}/base`, `${directory}/increment`];
  for (const path of [base, increment]) writeFileSync(path, 'short');
  utimesSync(base, 1000, 1000);
  const { modifiedMs, changedMs } = disk.timesSync!(base)!;
  const file = new WatermarkFile(disk, () => `${directory}/log.manifest`);
  const increments = [{ sequence: 1, syncedBytes: 100 }];
  file.write({ baseSequence: 1, baseTimes: { modifiedMs, changedMs }, increments, acknowledged: null });
  file.close();
  const logSeconds = statSync(file.path).mtimeMs / 1000 - logAgeSeconds;
  utimesSync(increment, logSeconds, logSeconds);
  // The clock of a file system advances in steps.
  do change(base);
  while (change !== nothing && statSync(base).ctimeMs === changedMs);
  return file.findLoss(MANIFEST)?.isRestoredCopy;
}

const nothing = (): void => undefined;
const overwrite = (path: string): void => writeFileSync(path, readFileSync(path));
const overwriteKeepingTimes = (path: string): void => {
  overwrite(path);
  utimesSync(path, 1000, 1000);
};

test.each([
  ['a copy', true, -5, overwrite],
  ['a copy that keeps the times', true, 5, overwriteKeepingTimes],
  ['a truncation', false, -5, nothing],
  ['a disk that has lost writes', false, 5, nothing],
  ['a truncation and new permissions', false, -5, (path: string) => chmodSync(path, 0o660)],
])('after %s the short log counts as restored: %s', (_, isRestored, logAgeSeconds, change) => {
  needs('posix');
  expect(isRestoredAfter(logAgeSeconds, change)).toBe(isRestored);
});
