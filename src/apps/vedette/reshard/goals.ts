/** Derives from the members' reports which shards remain, which are drained, and where their masters are. Pure. */
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { leavingShards } from '../../../member/decisions/layout.js';
import { shardViewOf } from '../../../member/decisions/leadership.js';
import { ServeError } from '../../../member/model/errors.js';
import { hostsOf, shardName, type NamedShard } from '../../../member/model/layout.js';
import {
  addressOf,
  describeList,
  serverName,
  SHARD_SIZE,
  shortName,
  type MemberName,
} from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import { serverReportsOf } from '../../../member/model/server-reports.js';
import { NotYet } from './retry.js';
import type { ShardGoal } from './shard-masters.js';

/**
 * For `--shards`. A shard without a master is left out if it needs no slots and the others have all of them, so that a new shard
 * that has never started can be removed again.
 * @param isPreview no shard needs slots yet
 * @throws NotYet
 */
export function goalsOfShards(
  reports: readonly Report[],
  shards: readonly NamedShard[],
  isPreview: boolean,
): ShardGoal[] {
  const servers = serverReportsOf(reports);
  const masters = shards.map((shard) =>
    masterAmong(
      hostsOf(shard).map((member) => serverName(member, shard.number)),
      servers,
    ),
  );
  const isCovered =
    masters.reduce((sum, master) => sum + (master?.server?.node?.slots ?? 0), 0) === SLOT_COUNT;
  return shards.flatMap((shard, index) => {
    const isDraining = shard.isDraining === true;
    const isLeftOut = masters[index] === null && isCovered && (isDraining || isPreview);
    if (isLeftOut) return [];
    const silent = shard.members.find((member) => !reports.some(({ name }) => name === member));
    if (masters[index] === null && isCovered && silent !== undefined)
      throw new NotYet(
        `${shardName(shard)} has no master yet, and needs ${shortName(silent)}, which does not answer`,
      );
    return goalOf(shardName(shard), masters[index], isDraining);
  });
}

/** For `--cluster`, where the list decides which shards remain. @throws NotYet, ServeError */
export function goalsOfCluster(reports: readonly Report[], future?: readonly MemberName[]): ShardGoal[] {
  const [{ list, group, name }] = reports;
  const names = future ?? list.names;
  const other = reports.find(
    (each) => list.names.includes(each.name) && describeList(each.list) !== describeList(list),
  );
  if (other !== undefined) throw new NotYet(`${other.name} has another list of members than ${name}`);
  const layout = group?.layout ?? null;
  if (layout === null || layout.shards.length < Math.floor(list.names.length / SHARD_SIZE))
    throw new NotYet('the new members have not formed a shard yet');
  const leaving = leavingShards(layout, names);
  return layout.shards.map((shard) => {
    const { members } = shard;
    const isDraining = leaving.includes(shard);
    const kept = members.filter((member) => names.includes(member));
    if (!isDraining && future !== undefined && kept.length < SHARD_SIZE - 1)
      throw new ServeError(
        'REFUSED',
        `the shard of ${members.join(', ')} would lose two members. Remove fewer at a time.`,
      );
    return goalOf(`the shard of ${shortName(members[0])}`, masterAmong(members, reports), isDraining);
  });
}

/** For `--cluster`: whether a rollout of this list removes a shard. */
export function removesShards(reports: readonly Report[], future: readonly MemberName[]): boolean {
  return reports.some(({ group }) => group?.layout && leavingShards(group.layout, future).length > 0);
}

/** @throws NotYet unless all these members are ready, and have this list */
export function expectRolledOut(reports: readonly Report[], names: readonly MemberName[]): void {
  for (const name of names) {
    const report = reports.find((each) => each.name === name);
    if (report !== undefined && describeList(report.list) !== describeList({ ...report.list, names }))
      throw new NotYet(`${name} still has another list of members`);
    if (report?.isReady !== true) throw new NotYet(`${name} is not ready`);
  }
}

function masterAmong(servers: readonly MemberName[], reports: readonly Report[]): Report | null {
  const own = reports.filter(({ name }) => servers.includes(name));
  const { master, isWritable } = shardViewOf(servers, own, null);
  return isWritable ? master : null;
}

function goalOf(name: string, master: Report | null, isDraining: boolean): ShardGoal {
  if (master === null) throw new NotYet(`${name} has no master that accepts writes`);
  return { name, isDraining, master: addressOf(master.name, 'clients') };
}
