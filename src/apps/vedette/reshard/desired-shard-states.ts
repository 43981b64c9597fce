/** Derives from the members' reports which shards remain, which are drained, and where their masters are. Pure. */
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { leavingShards } from '../../../member/decisions/cluster-shard-layout.js';
import { GroupView } from '../../../member/decisions/group-view.js';
import type { ShardView } from '../../../member/decisions/shard-view.js';
import { ServeError } from '../../../member/model/errors.js';
import { shardName } from '../../../member/model/shard-layout.js';
import {
  describeList,
  serverAddress,
  SHARD_SIZE,
  shortName,
  type MemberName,
} from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import { RetryableError } from './retry.js';
import type { ShardGoal } from './shard-masters.js';

/**
 * The goals for `--shards`. A shard without a master is left out if it needs no slots and the others own all slots, so that a new shard
 * that never started can be removed again.
 * @param isPreview no shard needs slots yet
 * @throws RetryableError
 */
export function goalsOfShards(reports: readonly Report[], isPreview: boolean): ShardGoal[] {
  const shards = GroupView.of(reports)?.shards ?? [];
  const isCovered =
    shards.reduce((sum, each) => sum + (each.isWritable ? each.slotCount : 0), 0) === SLOT_COUNT;
  return shards.flatMap((shard) => {
    const { layoutEntry, members, isWritable } = shard;
    if (layoutEntry === undefined) return [];
    const isDraining = layoutEntry.isDraining === true;
    if (!isWritable && isCovered && (isDraining || isPreview)) return [];
    const silent = members.find((member) => !reports.some(({ name }) => name === member));
    if (!isWritable && isCovered && silent !== undefined)
      throw new RetryableError(
        `${shardName(layoutEntry)} has no master yet, and needs ${shortName(silent)}, which does not answer`,
      );
    return goalOf(shardName(layoutEntry), shard, isDraining);
  });
}

/** The goals for `--cluster`, where the member list decides which shards remain. @throws RetryableError, ServeError */
export function goalsOfCluster(reports: readonly Report[], future?: readonly MemberName[]): ShardGoal[] {
  const [{ list, name }] = reports;
  const names = future ?? list.names;
  const other = reports.find(
    (each) => list.names.includes(each.name) && describeList(each.list) !== describeList(list),
  );
  if (other !== undefined) throw new RetryableError(`${other.name} has another list of members than ${name}`);
  const groupView = GroupView.of(reports);
  const layout = groupView?.group.layout ?? null;
  if (
    groupView === null ||
    layout === null ||
    layout.shards.length < Math.floor(list.names.length / SHARD_SIZE)
  )
    throw new RetryableError('the new members have not formed a shard yet');
  const leaving = leavingShards(layout, names);
  return layout.shards.map((shard, index) => {
    const { members } = shard;
    const isDraining = leaving.includes(shard);
    const kept = members.filter((member) => names.includes(member));
    if (!isDraining && future !== undefined && kept.length < SHARD_SIZE - 1)
      throw new ServeError(
        'REFUSED',
        `the shard of ${members.join(', ')} would lose two members. Remove fewer at a time.`,
      );
    return goalOf(`the shard of ${shortName(members[0])}`, groupView.shards[index], isDraining);
  });
}

/** Applies only to `--cluster`. */
export function removesShards(reports: readonly Report[], future: readonly MemberName[]): boolean {
  return reports.some(({ group }) => group?.layout && leavingShards(group.layout, future).length > 0);
}

/** @throws RetryableError unless all these members are ready, and have this member list */
export function expectRolledOut(reports: readonly Report[], names: readonly MemberName[]): void {
  for (const name of names) {
    const report = reports.find((each) => each.name === name);
    if (report !== undefined && describeList(report.list) !== describeList({ ...report.list, names }))
      throw new RetryableError(`${name} still has another list of members`);
    if (report?.isReady !== true) throw new RetryableError(`${name} is not ready`);
  }
}

function goalOf(
  name: string,
  { master, isWritable, layoutEntry }: ShardView,
  isDraining: boolean,
): ShardGoal {
  if (master === null || !isWritable) throw new RetryableError(`${name} has no master that accepts writes`);
  return {
    name,
    isDraining,
    master: serverAddress(master.name, { list: { isCluster: true }, shard: layoutEntry }),
  };
}
