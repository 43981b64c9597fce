/** The backups of a sharded group of `vedette serve` in virtual time: which events end a history, and which do not. */
import { expect, test } from 'vitest';
import { parseMemberName, shardPorts } from '../../../src/member/model/member-list.js';
import { readCatalog } from '../../../src/operations/backup/format/catalog.js';
import { sparedLosses } from '../../../src/operations/backup/format/dataset-lineage.js';
import { slotSetOf } from '../../../src/operations/backup/slot-owners.js';
import { PASSWORD, type ServedWorld } from '../../simulator/serve/served-world.js';
import { MemoryBackupLocation } from '../../support/memory-backup-location.js';
import { call, formed } from '../../support/served-calls.js';
import { changeLayout, TWO_SHARDS, untilConverged } from '../../support/sharded-group.js';
import { fill, hostsOfShard, vedette } from '../../support/sharded-operator.js';
import { SimulatedBackups, type Named } from '../../support/simulated-backups.js';

const LOGIN = { password: PASSWORD };

function backedUp(members: string[]) {
  const world = formed({ ...TWO_SHARDS, members });
  const place = new MemoryBackupLocation();
  fill(world, 'a', 2);
  const losses = async () => sparedLosses(await readCatalog(place));
  return { world, backups: new SimulatedBackups(world.virtualWorld, place, LOGIN), losses };
}

function clusterOf(world: ServedWorld, shard: number): Named {
  const seeds = hostsOfShard(world, shard).map((host) => ({
    host,
    port: shardPorts(parseMemberName(host), shard)[0],
  }));
  return { mode: 'cluster', seeds };
}

test('a failover and a resharding end no history, and a restore does', async () => {
  const members = ['a', 'b', 'c'];
  const { world, backups, losses } = backedUp(members);
  const cluster = clusterOf(world, 1);
  const follower = backups.follow(cluster);
  await follower.untilCurrent();
  const [master] = world.mastersOf(1);
  world.kill(master);
  await backups.pass(8000);
  world.start(master);
  await follower.untilCurrent();
  await follower.stop();
  untilConverged(world, members);
  for (const shardCount of [3, 1]) {
    expect(changeLayout(world, 'a', shardCount)).toBeNull();
    untilConverged(world, members);
    await backups.backUp(cluster);
  }
  expect(await losses()).toEqual([]);

  const untilMs = backups.machine.clock.nowMs();
  call(world, 'a', 'SET', 'later', 'write');
  await backups.backUp(cluster);
  await backups.restore({ ...cluster, login: LOGIN }, { untilMs });
  await backups.backUp(cluster);
  const [{ lastMs }] = await losses();
  expect([call(world, 'a', 'GET', 'later'), (await backups.stringsAt(lastMs)).later]).toEqual([
    null,
    'write',
  ]);
});

test('a lost shard is restored from before its loss, although clients have written to it since', async () => {
  const { world, backups, losses } = backedUp(['a', 'b', 'c', 'd', 'e', 'f']);
  const cluster = clusterOf(world, 2);
  const lost = hostsOfShard(world, 1);
  const [{ host: survivor }] = cluster.seeds.filter(({ host }) => !lost.includes(host));
  let follower = backups.follow(cluster);
  await follower.untilCurrent();
  for (const host of lost) world.loseDisk(host);
  await follower.stop();
  for (const host of lost) world.start(host);
  follower = backups.follow(cluster);
  await backups.pass(10_000);
  expect(call(world, survivor, 'SET', '{a}during', 'write')).toBe('OK');
  await backups.pass(3000);
  await follower.stop();
  expect(await backups.stringsAt(null)).toHaveProperty(['{a}during']);

  expect(await vedette(world, `group accept-loss ${survivor}`)).toMatchObject({ status: 0 });
  expect(call(world, survivor, 'SET', '{b}new', 'write')).toBe('OK');
  await backups.backUp(cluster, 0);
  const [{ slots }] = await losses();
  expect(slots).toEqual([[0, 8191]]);
  await backups.restore({ ...cluster, login: LOGIN }, { slots: slotSetOf(slots!), replaces: false });
  expect(call(world, survivor, 'DBSIZE')).toBe(10);
});
