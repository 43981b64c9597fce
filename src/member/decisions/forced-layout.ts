/**
 * The layout with which a sharded group continues after `accept-loss`. Its version jumps, so no layout on a disk that returns replaces
 * it. Pure.
 */
import type { ShardedLayout } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import type { GroupView } from './group-view.js';
import { acceptorsOf, isLayoutMajority } from './layout-consensus.js';
import { convergedLayout } from './layout-convergence.js';

/** More than the versions that the lost machines can have committed. */
const VERSION_JUMP = 1_000_000;

/**
 * The machines without which the layout has no majority, if all members of a list agree that they have left; otherwise none.
 * Only an operator can tell that they are lost and not partitioned.
 */
export function abandonedMachines(groupView: GroupView, layout: ShardedLayout): MemberName[] {
  const { list, all } = groupView;
  if (isLayoutMajority(layout, all) || groupView.agreementOn(list) === null) return [];
  const silent = acceptorsOf(layout).filter((name) => groupView.reportOf(name) === undefined);
  return silent.every((name) => !list.names.includes(name)) ? silent : [];
}

/** Null if the members cannot have another layout. It has the machines of the list in place of the abandoned ones. */
export function forcedLayout(groupView: GroupView, layout: ShardedLayout): ShardedLayout | null {
  const version = layout.version + VERSION_JUMP;
  if (isLayoutMajority(layout, groupView.all)) return { ...layout, version };
  if (abandonedMachines(groupView, layout).length === 0) return null;
  const next = convergedLayout(groupView, layout, { drained: [], silent: [] });
  return isLayoutMajority(next, groupView.all) ? { ...next, version } : null;
}

/** The layout after `force-layout`, or the reason against it. @param version that of the layout which the operator was told of */
export function decideForcing(
  groupView: GroupView,
  layout: ShardedLayout,
  version: number,
): ShardedLayout | string {
  if (layout.version >= version) return layout;
  return forcedLayout(groupView, layout) ?? 'most machines do not answer, and the others still list them';
}
