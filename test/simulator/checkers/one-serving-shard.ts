/**
 * Of the shards that elect by themselves, at most one acknowledges writes for a slot. A shard counts from the moment at which its leader serves
 * the slot with a committed stream, until a leader of it stops serving the slot. So it also counts while it is down or cut off.
 *
 * The source of a slot that moves key by key is left to moved-keys.ts. The rule ends when more servers lose their data than a shard tolerates.
 */
import type { Cluster } from '../../../src/cluster/cluster.js';
import { SlotSet } from '../../../src/cluster/view/slots.js';
import { hasShardElections, isSharded } from '../plan/plan.js';
import { groupOf } from '../plan/server-names.js';
import { keepsShardGuarantees } from '../run/leadership.js';
import type { Scene } from '../run/scene.js';

interface Service {
  readonly leader: string;
  readonly term: number;
  readonly slots: SlotSet;
}

export function checkOneServingShard(scene: Scene): void {
  if (!hasShardElections(scene.plan)) return;
  const shards = new Map<string, Service>();
  scene.on('turn', ({ name }, { cluster, replication }) => {
    const { group, quorumWait, history } = replication;
    if (cluster?.view.usesShardElections !== true || !group.isLeading) return;
    if (!keepsShardGuarantees(scene)) return;
    const term = group.record?.term.number ?? 0;
    // A new shard may have the number of a removed one.
    const shard = isSharded(scene.plan) ? String(group.record?.group) : groupOf(name);
    const before = shards.get(shard) ?? { term: 0, slots: new SlotSet() };
    if (term < before.term) return;
    const served = servedSlots(cluster);
    if (term === before.term && served.equals(before.slots.bitmap)) return;
    const slots = quorumWait.hasReached(history.stream.lastWriteOffset)
      ? served.copy()
      : served.intersection(before.slots);
    shards.set(shard, { leader: name, term, slots });
    for (const other of shards.values()) {
      const shared = other.leader === name ? null : other.slots.intersection(slots).first;
      if (shared !== null)
        scene.violate('one-serving-shard', `${name} and ${other.leader} both serve slot ${shared}`);
    }
  });
}

function servedSlots({ view, actions: { slotMigrations } }: Cluster): SlotSet {
  const { myself, migratingTo, slotsInDoubt } = view;
  const paused = slotMigrations.hasGranted
    ? [...myself.slots].filter((slot) => slotMigrations.isMoving(slot))
    : [];
  const excluded = [...migratingTo.keys(), ...(slotsInDoubt ?? []), ...paused];
  return excluded.length === 0 ? myself.slots : myself.slots.difference(SlotSet.of(excluded));
}
