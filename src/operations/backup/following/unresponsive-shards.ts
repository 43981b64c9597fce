/** The part of a checkpoint that stands for shards whose masters do not answer: their last archived states. Pure. */
import type { DatasetIdentity, ShardPosition } from '../../../replication/dataset/identity.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import type { ReplicationHistoryTree } from '../format/replication-history-tree.js';
import type { ShardState, Silence, SlotRanges, Summary } from '../format/types.js';
import { isSameDeployment } from '../location-ownership.js';
import { isNode, type ServerState } from '../taking/server-state.js';
import { assignedSlots, NO_OWNER, ownersOf, slotSetOf, storedRanges, unownedSlot } from '../slot-owners.js';

export interface SilentShards extends Silence {
  readonly shards: readonly ShardState[];
  readonly positions: readonly ShardPosition[];
}

/** The slots of a cluster whose masters are not among the given ones. */
export function silentSlots(masters: readonly ServerState[]): SlotRanges {
  const nodes = masters.filter(isNode);
  if (nodes.length === 0 || unownedSlot(nodes) === null) return [];
  const [owners, assigned] = [ownersOf(nodes), assignedSlots(nodes)];
  return storedRanges(SlotSet.where((slot) => assigned.has(slot) && owners[slot] === NO_OWNER));
}

/** @param source the identity of the shards that respond */
export function lastArchived(
  slots: SlotRanges,
  source: DatasetIdentity,
  summaries: readonly Summary[],
  histories: ReplicationHistoryTree,
): SilentShards {
  const span = summaries.flatMap(({ spans }) => spans).findLast(({ identity }) => identity !== undefined);
  const wanted = slotSetOf(slots);
  const archived = span?.identity && isSameDeployment(source, span.identity) ? span.identity.shards : [];
  const found = archived.flatMap((position) => {
    const end = span?.ends.find(({ replid }) => replid === position.histories.at(0)?.replid);
    const own = storedRanges(wanted.intersection(slotSetOf(position.slots ?? [])));
    if (end === undefined || own.length === 0 || histories.basesOf(end).length === 0) return [];
    return { shard: { ...end, slots: own, arriving: null }, position: { ...position, slots: own } };
  });
  return {
    slots,
    sinceMs: found.length === 0 ? null : (span?.silent?.sinceMs ?? span?.toMs ?? null),
    shards: found.map(({ shard }) => shard),
    positions: found.map(({ position }) => position),
  };
}
