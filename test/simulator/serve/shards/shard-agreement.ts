/** Whether the servers of a group with `--shards` or `--cluster` are those of its layout, and agree on the slots. */
import { SLOT_COUNT } from '../../../../src/base/resp/key-slot.js';
import { isPlaced, shardName } from '../../../../src/member/model/shard-layout.js';
import { shortName } from '../../../../src/member/model/member-list.js';
import { SHARD_SIZE } from '../../plan/server-names.js';
import type { SimulatedWorld } from '../../world/simulated-world.js';
import type { OperatedGroup } from '../operator/operated-group.js';
import { findReplicationProblem } from '../replication-problem.js';
import type { ShardedGroup } from './sharded-group.js';

export function findShardProblem({ world, shards }: ShardedGroup): string | null {
  for (const shard of shards) {
    const problem = isPlaced(shard)
      ? findReplicationProblem(world, shard.members.map(shortName), shard.number)
      : 'its servers are moving';
    if (problem !== null) return `${shardName(shard)}: ${problem}`;
  }
  const { runningNames } = world.components;
  if (runningNames.length !== SHARD_SIZE * shards.length)
    return `the running servers differ from the layout: ${runningNames.join()}`;
  return findDisagreement(world.components);
}

/** @param listed the operator's list */
export function findClusterProblem(
  { world, clusterShards }: OperatedGroup,
  listed: readonly string[],
): string | null {
  const unlisted = clusterShards.flat().find((host) => !listed.includes(host));
  if (unlisted !== undefined) return `the layout still has ${unlisted}`;
  if (clusterShards.length !== Math.floor(listed.length / SHARD_SIZE))
    return `the layout has ${clusterShards.length} shards for ${listed.length} members`;
  const problems = clusterShards.flatMap((hosts) => findReplicationProblem(world, hosts) ?? []);
  return problems.at(0) ?? findDisagreement(world.components);
}

/** Each slot has one owner, and all servers know it. */
function findDisagreement({ members }: SimulatedWorld): string | null {
  const views = members.flatMap(({ name, dataService }) =>
    dataService?.cluster ? { name, view: dataService.cluster.view } : [],
  );
  const slotCount = views.reduce((sum, { view }) => sum + view.myself.slots.size, 0);
  if (slotCount !== SLOT_COUNT) return `the masters claim ${slotCount} slots`;
  for (const { name, view } of views) {
    if (view.slotsInDoubt !== null || view.migratingTo.size + view.importingFrom.size > 0)
      return `${name} has slots in transit`;
    const unknown = views.find(
      ({ view: { myself } }) => view.find(myself.id)?.slots.equals(myself.slots.bitmap) !== true,
    );
    if (unknown !== undefined) return `${name} does not know the slots of ${unknown.name}`;
  }
  return null;
}
