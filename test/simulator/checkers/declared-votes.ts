/**
 * Under `vedette serve` a listed member loses its vote only to another server with the same name, or because the operator has removed it
 * from the member lists of at least two members. In that case all members of the new list already have their votes. A new member whose
 * local list lacks the member may hold its vote meanwhile, but the group record must still list the member, so that it gets the vote back.
 *
 * With `--shards` the layout decides instead of the lists: a server loses its vote only after the layout has replaced it. If the operator
 * reverts that change, the shard may still apply exactly the former layout, because the servers learn of the new one later.
 */
import { hasMember, type GroupRecord } from '../../../src/failover/durable/membership-record.js';
import { parseMemberName, serverName } from '../../../src/member/model/member-list.js';
import { isSharded } from '../plan/plan.js';
import { shardNumberOf } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';
import type { ServedWorld } from '../serve/served-world.js';
import { ShardedGroup } from '../serve/shards/sharded-group.js';

export function checkDeclaredVotes(scene: Scene): void {
  const { machines } = scene;
  if (machines === null) return;
  scene.on('turn', ({ name }, { replication: { group } }) => {
    // `accept-loss` takes the votes of the servers that are missing.
    if (!group.isLeading || group.record === null || machines.isBeyondGuarantees) return;
    const problem =
      machines instanceof ShardedGroup && isSharded(scene.plan)
        ? problemOfShard(machines, shardNumberOf(name), group.record)
        : problemOf(machines.world, group.record);
    if (problem !== null) scene.violate('declared-votes', problem);
  });
}

function problemOfShard(group: ShardedGroup, number: number, record: GroupRecord): string | null {
  const { list, former, members } = record;
  if (list === undefined || former === null) return null;
  group.readLayout();
  const { shards, formerMembers } = group;
  const placed = shards
    .find((shard) => shard.number === number)
    ?.members.map((name) => serverName(name, number));
  const formerlyPlaced = formerMembers.get(number)?.map((name) => serverName(name, number));
  const followsFormerLayout = formerlyPlaced?.toSorted().join() === list.names.toSorted().join();
  for (const { id, name } of former.members) {
    if (name === undefined || hasMember(record, id) || members.some((each) => each.name === name)) continue;
    const wasReplaced = followsFormerLayout && !list.names.includes(name);
    if (placed?.some((each) => each === name) === true && !wasReplaced)
      return `${name} loses its vote, although the layout has it`;
    const late = list.names.find((listed) => !former.members.some((each) => each.name === listed));
    if (late !== undefined) return `${name} loses its vote before ${late} has one`;
  }
  return null;
}

function problemOf(world: ServedWorld, record: GroupRecord): string | null {
  const { list, former, members } = record;
  if (list === undefined || former === null) return null;
  for (const { id, name } of former.members) {
    if (name === undefined || hasMember(record, id) || members.some((each) => each.name === name)) continue;
    const isApplicant = !list.names.includes(name) && !list.dismissed.includes(id);
    const without = [...world.machines.values()].filter(({ options }) =>
      [...options.members, ...(options.witnesses ?? [])].every((host) => parseMemberName(host) !== name),
    );
    const hasStandIn = without.some(({ member }) => {
      const { name: local, list: desiredMembers } = member?.report ?? {};
      return (
        local !== undefined &&
        !list.names.includes(local) &&
        desiredMembers?.names.every((each) => former.members.some((voter) => voter.name === each))
      );
    });
    if (hasStandIn && list.names.includes(name)) continue;
    if (!isApplicant && without.length < 2) return `${name} loses its vote, although the members list it`;
    const late = list.names.find((listed) => !former.members.some((each) => each.name === listed));
    if (late !== undefined) return `${name} loses its vote before ${late} has one`;
  }
  return null;
}
