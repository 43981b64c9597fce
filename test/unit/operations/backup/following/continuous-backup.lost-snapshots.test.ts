/** A follower notices that its archive can no longer be restored. */
import { expect, test } from 'vitest';
import { readAll } from '../../../../../src/operations/backup/backup-location.js';
import { readRestorable } from '../../../../../src/operations/backup/format/catalog.js';
import { SEGMENTS, SNAPSHOTS } from '../../../../../src/operations/backup/format/object-names.js';
import { latestRestorePoint } from '../../../../../src/operations/backup/format/restore-point-timeline.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';
import { SENTINEL_PORT, SentinelWorld } from '../../../../support/sentinel-world.js';
import { SimulatedBackups } from '../../../../support/simulated-backups.js';

async function followed() {
  const world = SentinelWorld.of(2, 1);
  const location = new MemoryBackupLocation();
  const backups = new SimulatedBackups(world.virtualWorld, location);
  world.call('server-1', 'SET', 'key', 'value');
  const source = {
    mode: 'sentinel',
    seeds: [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }],
  } as const;
  const follower = backups.follow(source);
  await follower.untilCurrent();
  const damage = async (how: string, directory: string, pattern: RegExp): Promise<void> => {
    for (const name of (await location.list(directory)).filter((each) => pattern.test(each))) {
      const start = await readAll(location, name, { start: 0, length: 10 });
      await location.remove(name);
      if (how === 'truncated') await location.create(name, start);
    }
  };
  return { world, location, backups, source, follower, damage };
}

test.each([
  ['all files', 'deleted', /./, 'was deleted, so a new one is taken'],
  ['the data', 'deleted', /\.rdb$/, 'was deleted, so a new one is taken'],
  ['the data', 'truncated', /\.rdb$/, 'dump.rdb is corrupt'],
  ['the manifests', 'truncated', /manifest/, 'cannot be restored'],
])(
  'a follower takes a new snapshot soon after %s of its snapshots were %s',
  async (_name, how, pattern, warning) => {
    const { backups, follower, damage } = await followed();
    await damage(how, SNAPSHOTS, pattern);
    await backups.pass(15_000);
    await follower.stop();
    expect(backups.warnings).toContainEqual(expect.stringContaining(warning));
    expect(await backups.stringsAt(null)).toEqual({ key: 'value' });
  },
);

test('a follower that starts builds on no truncated snapshot', async () => {
  const { backups, source, follower, damage } = await followed();
  await follower.stop();
  await damage('truncated', SNAPSHOTS, /\.rdb$/);
  const next = backups.follow(source);
  await next.untilCurrent();
  await next.stop();
  expect(await backups.stringsAt(null)).toEqual({ key: 'value' });
});

test('a directory that has lost segments has a current restore point again after a minute', async () => {
  const { world, location, backups, follower, damage } = await followed();
  await backups.pass(32_000);
  await damage('truncated', SEGMENTS, /./);
  world.call('server-1', 'SET', 'key', 'later');
  await backups.pass(65_000);
  expect(latestRestorePoint(await readRestorable(location))).toBeGreaterThan(
    backups.machine.clock.nowMs() - 5000,
  );
  await follower.stop();
  expect(await backups.stringsAt(null)).toEqual({ key: 'later' });
});
