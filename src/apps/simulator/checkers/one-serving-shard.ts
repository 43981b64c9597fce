/**
 * Of the shards that elect by themselves, at most one acknowledges writes for a slot. A shard counts from the moment at which its leader serves
 * the slot with a committed stream, until a leader of it stops serving the slot. So it also counts while it is down or cut off.
 *
 * The source of a slot that moves key by key is left to moved-keys.ts. The rule ends when more servers lose their data than a shard tolerates.
 */
import type { Cluster } from '../../../cluster/cluster.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import { groupOf } from '../plan/server-names.js';
import type { Scene } from '../run/scene.js';

interface Service {
  readonly leader: string;
  readonly term: number;
  readonly slots: SlotSet;
}

export function checkOneServingShard(scene: Scene): void {
  if (scene.plan.hasShardElections !== true) return;
  const shards = new Map<string, Service>();
  scene.on('turn', ({ name }, { cluster, replication }) => {
    const { group, acknowledged, history } = replication;
    if (cluster?.view.electsInShard !== true || !group.isLeading) return;
    if (scene.losses?.isPromiseExceeded !== false || !scene.mode.hasAlwaysPromised) return;
    const term = group.record?.term.number ?? 0;
    const before = shards.get(groupOf(name)) ?? { term: 0, slots: new SlotSet() };
    if (term < before.term) return;
    const served = servedSlots(cluster);
    if (term === before.term && served.equals(before.slots.bitmap)) return;
    const slots = acknowledged.hasReached(history.stream.lastWriteOffset)
      ? served.copy()
      : served.intersection(before.slots);
    shards.set(groupOf(name), { leader: name, term, slots });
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
