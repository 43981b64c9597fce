/**
 * The layout with which a cluster continues after `accept-loss`. Its version jumps, so no layout on a disk that returns replaces
 * it. Pure.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import { type Layout } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import type { GroupView } from './group-view.js';
import { acceptorsOf, isLayoutQuorum } from './shard-layout-consensus.js';
import { convergedLayout } from './shard-layout-convergence.js';

/** More than the number of layout versions that the lost machines can have committed. */
const VERSION_JUMP = 1_000_000;

/**
 * The machines without which the layout has no quorum, if all members of a list agree that they have left; otherwise none.
 * Only an operator can tell that they are lost and not partitioned.
 */
export function abandonedMachines(groupView: GroupView, layout: Layout): MemberName[] {
  const { list, all } = groupView;
  if (isLayoutQuorum(layout, all) || groupView.agreementOn(list) === null) return [];
  const silent = acceptorsOf(layout).filter((name) => groupView.reportOf(name) === undefined);
  return silent.every((name) => !list.names.includes(name)) ? silent : [];
}

/** The layout for `force-layout`, in which listed machines replace the abandoned ones; null if no such layout is possible. */
export function forcedLayout(groupView: GroupView, layout: Layout): Layout | null {
  const isAbandoned = abandonedMachines(groupView, layout).length > 0;
  const next = isAbandoned ? convergedLayout(groupView, layout, { drained: [], silent: [] }) : layout;
  // The operator has given up the lost disks, so a member with a new disk counts toward the quorum.
  const acceptors = acceptorsOf(next);
  const present = acceptors.filter((name) => groupView.reportOf(name) !== undefined);
  return present.length >= majorityOf(acceptors.length)
    ? { ...next, version: layout.version + VERSION_JUMP }
    : null;
}

/**
 * The layout after `force-layout`, or the reason for a refusal.
 * @param version the version of the forced layout that was shown to the operator
 */
export function decideForcing(groupView: GroupView, layout: Layout, version: number): Layout | string {
  if (layout.version >= version) return layout;
  return forcedLayout(groupView, layout) ?? 'most machines do not answer, and the others still list them';
}
