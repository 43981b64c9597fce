/** Relates members to their shards, and to the findings that follow if they fail. */
import { shardName } from '../../../../../member/model/shard-layout.js';
import type { GroupContext, Member } from '../../managed/members.js';
import type { GroupServer } from '../../managed/reported-group.js';
import { serversOf, type Group } from '../../topology.js';
import type { JudgedGroup } from '../rule.js';
import type { FindingRef, RuleCode } from '../finding-references.js';

export const OUTAGE_FINDINGS: readonly RuleCode[] = [
  'no-answer',
  'master-down',
  'no-successor',
  'no-quorum',
  'unchecked',
  'broken-replication',
  'disagreement',
];

export function hasOutage({ groups, topology }: GroupContext): boolean {
  return (
    groups.length === 0 ||
    topology.uncovered.length > 0 ||
    groups.some(({ verdict }) => verdict.outage !== null)
  );
}

export function shardOf(name: string, { groups, group, members }: GroupContext): JudgedGroup | undefined {
  const named = members.all.find((each) => each.name === name)?.shard;
  return groups.find(
    (each) =>
      !group.list.isCluster ||
      (named !== undefined && each.name === shardName(named)) ||
      serversOf(each).some(({ address }) => members.nameOf(address) === name),
  );
}

/** Whether the members report that this member's group or shard waits. */
export function reportsOutage({ name, shard }: Member, context: GroupContext): boolean {
  const isPeer = (server: GroupServer): boolean =>
    shard === undefined ? shardOf(server.name, context) === shardOf(name, context) : server.shard === shard;
  const conditions = context.group.servers.filter(isPeer).flatMap((server) => server.conditions);
  return hasOutage(context) && conditions.some(({ kind, loss }) => kind === 'outage' || loss !== undefined);
}

/** The members that run a server of this shard, or that vote in it. */
export function membersOfShard(shard: Group, { group, members }: GroupContext): Member[] {
  const instances = [...serversOf(shard), ...(group.list.isCluster ? [] : shard.voters)];
  return [...new Set(instances.flatMap(({ address }) => members.at(address) ?? []))];
}

export function effectsAtMembers(members: readonly Member[], codes: readonly RuleCode[]): FindingRef[] {
  return members.flatMap(({ addresses }) => addresses.map((address) => ({ address, codes })));
}

export function outageEffects(
  shard: Group,
  context: GroupContext,
  ...further: readonly RuleCode[]
): FindingRef[] {
  return effectsAtMembers(membersOfShard(shard, context), [...OUTAGE_FINDINGS, ...further]);
}
