import { expect, it } from 'vitest';
import { PASSWORD } from '../../../../simulator/serve/served-world.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';
import { call, formed } from '../../../../support/served-calls.js';
import { SimulatedBackups } from '../../../../support/simulated-backups.js';

it('a follower that only reaches a deposed master leaves the archive to one that reaches the successor', async () => {
  const world = formed();
  const { virtualWorld } = world;
  const backups = new SimulatedBackups(virtualWorld, new MemoryBackupLocation(), { password: PASSWORD });
  const follow = (host: string) =>
    backups.follow({ mode: 'server', seeds: [{ host: virtualWorld.host(host).address, port: 16_379 }] });
  expect([world.masters, call(world, 'a', 'SET', 'before', '1')]).toEqual([['a'], 'OK']);
  const first = follow('a');
  await first.untilCurrent();

  virtualWorld.network.partition(['a'], ['b', 'c']);
  await backups.pass(4000);
  expect(call(world, 'b', 'SET', 'after', '2')).toBe('OK');
  const second = follow('b');
  await second.untilCurrent();
  expect(await backups.stringsAt(null)).toEqual({ before: '1', after: '2' });
  expect(backups.warnings.join()).toContain('it has lost its replicas');
  for (const follower of [first, second]) await follower.stop();
});
