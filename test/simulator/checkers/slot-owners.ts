/**
 * In the view of a majority a slot has at most one owner per epoch. The checker compares the views of all running nodes
 * twice a second.
 *
 * The two ends of a move are the exception. The target ends its import with an epoch that nobody has voted for, and the
 * source may take the same one just then. Both claim the slot until the source gives it up or the collision is resolved.
 *
 * A shard that elects by itself takes all its epochs without votes. So shard-leaders.ts judges two claims from that shard, and
 * one-serving-shard.ts the slots that have begun to move.
 */
import type { NodeId } from '../../../src/failover/node-ids.js';
import { SLOT_BITMAP_BYTES, SlotSet, type Slot } from '../../../src/cluster/view/slots.js';
import type { Scene } from '../run/scene.js';
import { electsInShard } from '../run/leadership.js';
import { hasShardElections, isSharded } from '../plan/plan.js';
import { groupOf, SHARD_SIZE } from '../plan/server-names.js';

interface Claim {
  readonly owner: NodeId;
  readonly bitmap: Uint8Array;
  /** Names of the nodes that have this view. */
  readonly witnesses: Set<string>;
}

const POLL_INTERVAL_MS = 500;

export function checkSlotOwners(scene: Scene): void {
  const { plan, world } = scene;
  if (plan.kind !== 'cluster' && !isSharded(plan)) return;
  const majority = Math.floor((plan.kind === 'cluster' ? plan.topology.masters : SHARD_SIZE) / 2) + 1;
  const imports = new Imports(scene);
  const selfElecting = new Set<NodeId>();
  const shards = new Map<NodeId, string>();
  const moved = new Set<number>();
  scene.on('turn', (member, { cluster }) => {
    if (cluster === null || !hasShardElections(plan)) return;
    shards.set(cluster.view.myself.id, groupOf(member.name));
    if (electsInShard(scene, member)) selfElecting.add(cluster.view.myself.id);
    for (const slot of cluster.view.importingFrom.keys()) moved.add(slot);
  });
  scene.on('fault', (fault) => {
    if (fault.kind !== 'whole-slot-move') return;
    for (let slot = fault.slot; slot < fault.slot + fault.count; slot++) moved.add(slot);
  });
  scene.on('slots-leaving', (_source, _target, slots) => {
    for (const slot of slots) moved.add(slot);
  });
  const isExempt = (slot: Slot, a: NodeId, b: NodeId): boolean =>
    (selfElecting.has(a) || selfElecting.has(b)) && (shards.get(a) === shards.get(b) || moved.has(slot));
  const look = (): void => {
    if (scene.machines?.isBeyondGuarantees === true) return;
    const claims = new Map<string, Claim[]>();
    for (const { name, dataService } of world.members) {
      const view = dataService?.cluster?.view;
      if (view === undefined) continue;
      for (const node of view.nodes) {
        if (node.slots.size > 0) addClaim(claims, String(node.configEpoch), node.id, node.slots.bitmap, name);
      }
    }
    for (const [epoch, sameEpoch] of claims) {
      const seen = sameEpoch.filter(({ witnesses }) => witnesses.size >= majority);
      for (const [index, a] of seen.entries()) {
        for (const b of seen.slice(index + 1)) {
          if (a.owner === b.owner) continue;
          const slot = [...new SlotSet(a.bitmap).intersection(new SlotSet(b.bitmap))].find(
            (shared) =>
              !isExempt(shared, a.owner, b.owner) &&
              !imports.explain(shared, epoch, a.owner, b.owner) &&
              !imports.explain(shared, epoch, b.owner, a.owner),
          );
          if (slot === undefined) continue;
          scene.violate(
            'slot-owners',
            `slot ${slot} has two owners in epoch ${epoch}: ${a.owner} and ${b.owner}`,
          );
        }
      }
    }
  };
  const again = (): void => {
    look();
    world.virtualWorld.scheduleAt(world.nowMs + POLL_INTERVAL_MS, null, again);
  };
  world.virtualWorld.scheduleAt(world.nowMs + POLL_INTERVAL_MS, null, again);
}

/** The slots that nodes have imported from each other. */
class Imports {
  /** By target and slot: the source of the latest import. */
  private readonly sources = new Map<string, NodeId>();
  /** Nodes with the epochs that they have won by votes. */
  private readonly elections = new Set<string>();

  constructor(scene: Scene) {
    scene.on('turn', (_member, { cluster }) => {
      if (cluster === null) return;
      const { myself, importingFrom } = cluster.view;
      for (const [slot, source] of importingFrom) this.sources.set(`${myself.id}/${slot}`, source.id);
    });
    scene.on('failover-event', (_member, event) => {
      if (event.kind === 'elected' && !event.forced && event.masterIsUnable !== true)
        this.elections.add(`${event.node}/${event.electedEpoch}`);
    });
  }

  /** Whether the target has imported the slot from the source, and has taken this epoch without a vote. */
  explain(slot: Slot, epoch: string, target: NodeId, source: NodeId): boolean {
    return this.sources.get(`${target}/${slot}`) === source && !this.elections.has(`${target}/${epoch}`);
  }
}

function addClaim(
  claims: Map<string, Claim[]>,
  epoch: string,
  owner: NodeId,
  bitmap: Uint8Array,
  witness: string,
): void {
  const sameEpoch = claims.get(epoch) ?? [];
  claims.set(epoch, sameEpoch);
  const known = sameEpoch.find((claim) => claim.owner === owner && equal(claim.bitmap, bitmap));
  if (known === undefined) sameEpoch.push({ owner, bitmap: bitmap.slice(), witnesses: new Set([witness]) });
  else known.witnesses.add(witness);
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  for (let at = 0; at < SLOT_BITMAP_BYTES; at++) if (a[at] !== b[at]) return false;
  return true;
}
