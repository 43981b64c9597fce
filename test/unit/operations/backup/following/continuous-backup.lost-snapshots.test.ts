/** A follower notices that its archive can no longer be restored. */
import { expect, test } from 'vitest';
import { SNAPSHOTS } from '../../../../../src/operations/backup/format/object-names.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';
import { SENTINEL_PORT, SentinelWorld } from '../../../../support/sentinel-world.js';
import { SimulatedBackups } from '../../../../support/simulated-backups.js';

test.each([
  ['all files', /./],
  ['the data', /\.rdb$/],
])('a follower takes a new snapshot soon after %s of its snapshots were deleted', async (_name, pattern) => {
  const world = SentinelWorld.of(2, 1);
  const location = new MemoryBackupLocation();
  const backups = new SimulatedBackups(world.virtualWorld, location);
  world.call('server-1', 'SET', 'key', 'value');
  const follower = backups.follow({
    mode: 'sentinel',
    seeds: [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }],
  });
  await follower.untilCurrent();
  for (const name of await location.list(SNAPSHOTS)) if (pattern.test(name)) await location.remove(name);
  await backups.pass(15_000);
  await follower.stop();
  expect(backups.warnings).toContainEqual(expect.stringContaining('was deleted, so a new one is taken'));
  expect(await backups.stringsAt(null)).toEqual({ key: 'value' });
});
