/**
 * A master that has imported a slot key by key does not yield it to the source, unless an operator moves it. The source has deleted the
 * keys, so they would be on no node.
 */
import type { ClusterView } from '../../../src/cluster/view/cluster-view.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { Scene } from '../run/scene.js';

interface Move {
  readonly source: ClusterView;
  /** The cluster view of the process that has imported the slot; null if none has. */
  receiver: ClusterView | null;
}

export function checkImportedSlots(scene: Scene): void {
  // Members with `--shards` move slots only atomically, which atomic-slot-moves.ts checks.
  if (scene.plan.kind !== 'cluster') return;
  const moves = new Map<Slot, Move>();
  scene.on('key-moved', ({ dataService }, key) => {
    const source = dataService?.cluster?.view;
    if (source !== undefined) moves.set(keySlot(key) as Slot, { source, receiver: null });
  });
  scene.on('turn', ({ name }, { cluster }) => {
    if (cluster === null) return;
    const { view } = cluster;
    for (const [slot, move] of moves) {
      const owner = view.ownerOf(slot);
      if (owner === view.myself && move.source.migratingTo.get(slot)?.id === owner.id) move.receiver = view;
      if (move.receiver !== view || view.importingFrom.has(slot)) continue;
      const isMovedOn = view.migratingTo.has(slot) || cluster.actions.slotMigrations.isMoving(slot);
      if (owner === view.myself && !isMovedOn) continue;
      moves.delete(slot);
      if (view.myself.isMaster && owner?.id === move.source.myself.id)
        scene.violate('migrated-keys', `${name} gives slot ${slot} up to the node that has sent it the keys`);
    }
  });
}
