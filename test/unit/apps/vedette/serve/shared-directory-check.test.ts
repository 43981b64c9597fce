/** Members look for each other's markers in their `--backup` directories. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SharedDirectoryCheck } from '../../../../../src/apps/vedette/serve/shared-directory-check.js';
import { parseMemberName } from '../../../../../src/member/model/member-list.js';
import type { BackupReport } from '../../../../../src/member/model/status-report.js';
import { BackupError } from '../../../../../src/operations/backup/errors.js';
import { ServedWorld } from '../../../../simulator/serve/served-world.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';

function membersAt(...locations: MemoryBackupLocation[]) {
  const { virtualWorld } = new ServedWorld();
  const warnings: string[] = [];
  const reports = locations.map(({ description: place }, index) => ({
    name: parseMemberName('abc'[index]),
    id: `0${index}`,
    backup: { place, runsSinceMs: null, isStandby: false, newestMs: null, problem: null } as BackupReport,
  }));
  for (const [index, report] of reports.entries())
    new SharedDirectoryCheck(
      virtualWorld.createProcess(`host-${index}`).timers,
      { warning: (text) => void warnings.push(text) },
      locations[index],
      { report, otherReports: reports.filter((other) => other !== report) },
      (result) => (report.backup = { ...report.backup, ...result }),
    ).start();
  /** The members that each one misses after another check. */
  const check = async () => {
    await setImmediate();
    virtualWorld.advance(5000);
    await setImmediate();
    return reports.map(({ backup }) => backup.unsharedWith?.map((name) => name[0]).join(''));
  };
  return { check, warnings };
}

test('members with one directory miss nobody, also after it was emptied', async () => {
  const shared = new MemoryBackupLocation();
  const { check } = membersAt(shared, shared, shared);
  expect(await check()).toEqual(['', '', '']);
  for (const name of await shared.list('members/')) await shared.remove(name);
  expect([await check(), await check()].flat()).toEqual(Array(6).fill(''));
});

test('a member with a directory of its own and the others miss each other', async () => {
  const shared = new MemoryBackupLocation();
  const { check } = membersAt(shared, shared, new MemoryBackupLocation());
  expect(await check()).toEqual(['c', 'c', 'ab']);
});

test('a member that cannot store its marker says so once, and is not missed', async () => {
  const [shared, readOnly] = [new MemoryBackupLocation(), new MemoryBackupLocation()];
  readOnly.create = () => Promise.reject(new BackupError('PLACE', 'Read-only file system'));
  const { check, warnings } = membersAt(shared, shared, readOnly);
  expect(await check()).toEqual(['', '', undefined]);
  expect(warnings).toEqual([expect.stringContaining('Read-only file system')]);
});
