/** Follows which shards the clients' slots depend on. It reads the servers themselves. A group without shards counts as shard 1. */
import { keySlot, SLOT_COUNT } from '../../../../src/base/resp/key-slot.js';
import type { Cluster } from '../../../../src/cluster/cluster.js';
import { parseRanges } from '../../../../src/cluster/view/slot-ranges.js';
import type { Slot } from '../../../../src/cluster/view/slots.js';
import { isSharded } from '../../plan/plan.js';
import { shardNumberOf } from '../../plan/server-names.js';
import type { Scene } from '../../run/scene.js';
import type { SimulatedMember } from '../../world/simulated-member.js';

/** One hash tag in each quarter of the slots. */
export const TAGS = ['{b}', '{c}', '{d}', '{a}'];
const SLOTS = TAGS.map((tag) => keySlot(tag) as Slot);

export class SlotOwners {
  /** By slot: its last certain owner, and the targets of the moves that have begun since. */
  private readonly shards = new Map(SLOTS.map((slot) => [slot, new Set([1])]));
  private readonly seenExports = new Set<string>();

  constructor(private readonly scene: Scene) {
    scene.on('turn', (member, { cluster }) => cluster !== null && this.recordExports(member, cluster));
  }

  shardsNeededFor(key: string): ReadonlySet<number> {
    return this.shards.get(keySlot(key) as Slot) ?? new Set();
  }

  /** The owners are certain when no slot is in transit, and the masters have all slots. */
  update(): void {
    if (!isSharded(this.scene.plan)) return;
    const masters = this.scene.dataServers.flatMap(({ member, service: { cluster, replication } }) =>
      cluster !== null && replication.group.isLeading ? { shard: shardNumberOf(member.name), cluster } : [],
    );
    const slotCount = masters.reduce((sum, { cluster }) => sum + cluster.view.myself.slots.size, 0);
    if (slotCount !== SLOT_COUNT || masters.some(({ cluster }) => isExporting(cluster))) return;
    for (const { shard, cluster } of masters)
      for (const slot of SLOTS)
        if (cluster.view.myself.slots.has(slot)) this.shards.set(slot, new Set([shard]));
  }

  private recordExports(source: SimulatedMember, { view, actions }: Cluster): void {
    if (!view.myself.isMaster) return;
    for (const { name, operation, ranges, targetId } of actions.slotMigrations.list) {
      if (operation !== 'EXPORT' || this.seenExports.has(name)) continue;
      this.seenExports.add(name);
      const target = this.scene.dataServers.find(
        ({ service }) => service.cluster?.view.myself.id === targetId,
      );
      const moving = parseRanges(ranges);
      if (target === undefined || moving === null) continue;
      for (const [slot, shards] of this.shards)
        if (moving.has(slot)) shards.add(shardNumberOf(target.member.name));
      this.scene.emit('slots-leaving', source.host.name, target.member.host.name, moving);
    }
  }
}

function isExporting({ view, actions }: Cluster): boolean {
  return (
    view.slotsInDoubt !== null ||
    actions.slotMigrations.list.some(
      ({ operation, state }) => operation === 'EXPORT' && !['success', 'failed', 'cancelled'].includes(state),
    )
  );
}
