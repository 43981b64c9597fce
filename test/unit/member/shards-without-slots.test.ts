/** The status names a way out if a new shard has lost files before it got slots. The time is virtual. */
import { expect, test } from 'vitest';
import {
  CORRUPTIBLE_FILES,
  corruptFiles,
  type CorruptibleFile,
} from '../../simulator/serve/file-corruption.js';
import type { ServedWorld } from '../../simulator/serve/served-world.js';
import { call, formed, LIMIT_MS } from '../../support/served-calls.js';
import { callShard, changeLayout, TWO_SHARDS, untilConverged } from '../../support/sharded-group.js';
import { directoriesAt, fill, hostsOfShard, untilHealthy, vedette } from '../../support/sharded-operator.js';

const THREE = { ...TWO_SHARDS, shardCount: 1 };
const SIX = { ...THREE, members: ['a', 'b', 'c', 'd', 'e', 'f'] };

/** Restarts the machines of shard-2. The first ones lose one file of that shard each. */
function restartWithout(world: ServedWorld, files: readonly CorruptibleFile[]): void {
  const hosts = hostsOfShard(world, 2);
  for (const host of hosts) world.kill(host);
  for (const [index, file] of files.entries())
    corruptFiles(world, hosts[index], new RegExp(`shard-2/.*${CORRUPTIBLE_FILES[file].source}`), 'removed');
  for (const host of hosts) world.start(host);
  world.advance(2000);
}

test.each<[CorruptibleFile[], 'forming' | 'formed']>([
  [['log'], 'forming'],
  [['vote', 'log', 'manifest'], 'forming'],
  [['log', 'log'], 'formed'],
  [['vote', 'vote'], 'formed'],
])('the advised rollback works after the loss of %j in a new shard that is %s', async (files, stage) => {
  const world = formed(THREE);
  fill(world, 'a', 2);
  changeLayout(world, 'a', 2);
  const hasServer = (host: string): boolean =>
    world
      .machine(host)
      .member!.report.servers.some(({ shard, view }) => shard?.number === 2 && view !== null);
  if (stage === 'forming') world.until(() => THREE.members.every(hasServer), LIMIT_MS);
  else untilConverged(world, THREE.members);
  restartWithout(world, files);

  expect((await vedette(world, 'status a')).output).toContain('vedette group reshard a:6379 --shards 1');
  for (const count of [1, 2])
    expect(await vedette(world, `group reshard a --shards ${count}`)).toMatchObject({ status: 0 });
  untilConverged(world, THREE.members);
  await untilHealthy(world, 'a');
  expect(call(world, 'a', 'DBSIZE')).toBe(8);
});

test('the status does not advise removing a shard with slots', async () => {
  const world = formed(TWO_SHARDS);
  changeLayout(world, 'a', 2);
  restartWithout(world, ['log', 'log', 'log']);
  expect((await vedette(world, 'status a')).output).not.toContain('--shards 1');
});

test('the rollback waits while the source of a move does not know whether the shard has taken the slots', async () => {
  const world = formed(SIX);
  changeLayout(world, 'a', 2);
  untilConverged(world, SIX.members);
  const [[source], [target]] = [world.mastersOf(1), world.mastersOf(2)];
  const [from, to] = [world.serverOf(source, 1)!.cluster!, world.serverOf(target, 2)!.cluster!];
  callShard(world, source, 1, 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', '0', '99', 'NODE', to.view.myself.id);
  const endMs = world.nowMs + LIMIT_MS;
  while (to.view.myself.slots.size === 0 && world.nowMs < endMs) world.advance(0.1);
  restartWithout(world, ['log', 'log']);
  expect(from.view.myself.slots.size).toBe(16_384);

  expect((await vedette(world, `group reshard ${source} --shards 1`, /Waiting/)).output).toContain(
    'does not know the outcome of its last move',
  );
  world.advance(5000);
  expect(directoriesAt(world, target)).toEqual(['shard-2']);
});
