/**
 * Decides which slots a shard has after `accept-loss`, and whose keys are lost. A shard keeps the slots that are in its data, whatever the
 * cluster bus says. It gets other slots only if they are in the data of no shard. Pure.
 */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { SlotSet } from '../../cluster/view/slots.js';
import { formatSlots, parseSlots } from '../../cluster/view/slot-ranges.js';
import { hostsOf, shardName } from '../model/shard-layout.js';
import { shortName } from '../model/member-list.js';
import type { ServerReport } from '../model/status-report.js';
import type { GroupView } from './group-view.js';
import { mostCurrentServer, type ShardView } from './shard-view.js';

/**
 * `led`: a master has the shard's data. `down`: some server has the data, or an older state of them. `empty`: no machine has any.
 * `unknown`: a machine that may have the data is unreachable, or its server is not running.
 */
export type ShardDataState = 'led' | 'down' | 'empty' | 'unknown';

export interface RecoveryPlan {
  /** The slots that the shard has afterwards. */
  readonly slots: SlotSet;
  /** The subset of `slots` whose keys are lost. */
  readonly lost: SlotSet;
}

export function dataStateOf(groupView: GroupView, shard: ShardView): ShardDataState {
  const { master, servers, layoutEntry, members } = shard;
  if (master !== null && (master.hasData || shard.slotCount > 0)) return 'led';
  if (servers.some(({ hasData, view }) => hasData && view !== null)) return 'down';
  const isEmpty = ({ hasData, view, trouble }: ServerReport): boolean =>
    !hasData && view !== null && trouble === undefined;
  // The operator has abandoned an unreachable machine if the layout has another one in its place.
  const isAbandoned = (name: ShardView['members'][number]): boolean =>
    layoutEntry?.target.includes(name) === false && groupView.contacts.get(name)?.kind !== 'answered';
  const isAccountedFor = hostsOf(layoutEntry ?? { members }).every(
    (name) => shard.serverOf(name) !== undefined || isAbandoned(name),
  );
  return isAccountedFor && servers.every(isEmpty) ? 'empty' : 'unknown';
}

export function areAllSlotsServed({ shards }: GroupView): boolean {
  return shards.reduce((sum, { slotCount }) => sum + slotCount, 0) >= SLOT_COUNT;
}

/** The slots that are in the data of no running server; null if they are unknown, because a replica is in sync with a master that does not report. */
export function unclaimedSlots(groupView: GroupView): SlotSet | null {
  const slots = SlotSet.all();
  for (const shard of groupView.shards) {
    const node = bestServerOf(groupView, shard)?.view?.node;
    if (node?.ranges !== undefined) slots.deleteAll(parseSlots(node.ranges));
    else if (node !== undefined) return null;
  }
  return slots;
}

/** The shards without a master that are not known to be empty. They may have the unclaimed slots, so nobody else may take those. */
export function undecidedShards(groupView: GroupView): ShardView[] {
  return groupView.shards.filter((shard) => ['down', 'unknown'].includes(dataStateOf(groupView, shard)));
}

/** Plans the recovery at the server with the most current data of a shard that accepts no writes. A string is the reason for a refusal. */
export function planRecovery(
  groupView: GroupView,
  shard: ShardView,
  { view }: ServerReport,
): RecoveryPlan | string {
  const unclaimed = unclaimedSlots(groupView);
  if (view === null) return 'its server does not run';
  if (unclaimed === null || view.node?.ranges === undefined)
    return 'a replica is still in sync with a master whose member does not answer, so its slots are unknown; try again';
  const slots = parseSlots(view.node.ranges);
  const assigned = parseSlots(view.node.assignedRanges ?? view.node.ranges);
  const others = groupView.shards.filter((each) => each !== shard);
  for (const other of others) {
    const theirs = parseSlots(bestServerOf(groupView, other)?.view?.node?.ranges ?? '');
    // If the outdated data of two shards both have a slot, the cluster bus decides, because it knows where the slot has moved.
    slots.deleteAll(dataStateOf(groupView, other) === 'led' ? theirs : theirs.difference(assigned));
  }
  const moved = slots.difference(assigned);
  const silent = others.find((other) => dataStateOf(groupView, other) === 'unknown');
  if (moved.size > 0 && silent !== undefined)
    return `slots ${formatSlots(moved)} have moved away since, and may be at ${describeShard(silent)}; start its members first`;
  const isLast = others.every((other) => dataStateOf(groupView, other) === 'led');
  const lost = isLast ? unclaimed : unclaimed.intersection(assigned);
  slots.addAll(lost);
  return { slots, lost };
}

export function describeShard({ layoutEntry, members }: ShardView): string {
  return layoutEntry === undefined ? `the shard of ${shortName(members[0])}` : shardName(layoutEntry);
}

/** The extent of a loss of whole slots, for the middle of a sentence. */
export function describeLostSlots(slots: SlotSet): string {
  return `all keys of slots ${formatSlots(slots)}`;
}

/** The server whose data the shard has, or would continue with. */
function bestServerOf(groupView: GroupView, shard: ShardView): ServerReport | null {
  return dataStateOf(groupView, shard) === 'led'
    ? shard.master
    : mostCurrentServer(shard.servers.filter(({ hasData }) => hasData));
}
