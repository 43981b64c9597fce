/**
 * Resolves another master's claim to this master's slots under an equal or higher epoch. With shard elections such a claim proves nothing,
 * because each election raises an epoch. So this master asks the claimant which of the slots its shard *holds*, meaning that it owns them
 * and is not moving them away. It concedes those without deleting a key, and outbids the claim to the rest.
 */
import type { Reply } from '../../client/reply.js';
import type { Server } from '../../engine/server/server.js';
import { NO_EPOCH, parseEpoch, type Epoch } from '../../failover/epoch.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { OpenSlots } from '../open-slots/open-slots.js';
import type { CompletedSlotImports } from '../rules/completed-slot-imports.js';
import { SlotOwnerQuery } from '../slot-migration/slot-owner-query.js';
import type { KnownNode } from '../view/node.js';
import { formatRanges, parseRanges } from '../view/slot-ranges.js';
import { SlotSet } from '../view/slots.js';
import type { WorkScheduler } from '../work-scheduler.js';
import type { ShardEpoch } from './shard-epoch.js';

/** Disputes within this interval share one query, because a key-by-key resharding causes a short dispute for each slot. */
const QUERY_INTERVAL_MS = 100;

export interface SlotDisputesDependencies {
  readonly server: Server;
  readonly context: NodeContext;
  readonly group: DurableGroup;
  readonly shardEpoch: ShardEpoch;
  readonly openSlots: OpenSlots;
  readonly completedImports: CompletedSlotImports;
  readonly messenger: BusMessageSender;
  readonly scheduler: WorkScheduler;
  /** The slots granted to another master. Only the outcome of their migration decides who owns them (slot-migration/ownership-transfer-resolver.ts). */
  readonly grantedSlots: () => SlotSet;
}

interface Claim {
  readonly epoch: Epoch;
  readonly slots: SlotSet;
}

export class SlotClaimConflicts {
  private readonly claims = new Map<KnownNode, Claim>();
  private readonly queries = new Map<KnownNode, SlotOwnerQuery>();
  private nextQueryMs = 0;

  constructor(private readonly dependencies: SlotDisputesDependencies) {}

  /** The given slots that this master owns and is not moving away. */
  heldAmong(slots: SlotSet): SlotSet {
    return this.ownedAmong(slots).difference(SlotSet.of(this.dependencies.context.view.migratingTo.keys()));
  }

  onClaim(claimant: KnownNode, epoch: Epoch, bitmap: Uint8Array): void {
    const { context, shardEpoch } = this.dependencies;
    const { myself, ledger } = context.view;
    if (!myself.isMaster || epoch < myself.configEpoch) return;
    ledger.observe(epoch);
    const slots = this.ownedAmong(new SlotSet(bitmap));
    if (slots.size === 0) return;
    // Of two masters of one shard, only the leader can commit an epoch.
    if (claimant.shardId === myself.shardId) shardEpoch.raise();
    else this.claims.set(claimant, { epoch, slots });
  }

  /**
   * Concedes all disputed slots. An operator has made this master lead with outdated data, so the claims of other shards outweigh its
   * record.
   */
  concedeAll(): void {
    for (const [claimant, { slots }] of this.claims) this.concede(this.ownedAmong(slots), claimant);
    this.clear();
  }

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    if (this.claims.size === 0 || !this.mayDecide) return Infinity;
    if (nowMs < this.nextQueryMs) return this.nextQueryMs;
    this.nextQueryMs = nowMs + QUERY_INTERVAL_MS;
    for (const [claimant, { epoch, slots }] of this.claims) {
      if (this.queries.has(claimant)) continue;
      this.claims.delete(claimant);
      this.queryClaimant(claimant, { epoch, slots: this.ownedAmong(slots) });
    }
    return Infinity;
  }

  clear(): void {
    for (const query of this.queries.values()) query.close();
    this.queries.clear();
    this.claims.clear();
  }

  private get mayDecide(): boolean {
    const { usesShardElections, isPausedForFailover } = this.dependencies.context.view;
    return usesShardElections && !isPausedForFailover && this.dependencies.group.isLeading;
  }

  private ownedAmong(slots: SlotSet): SlotSet {
    return slots
      .intersection(this.dependencies.context.view.myself.slots)
      .difference(this.dependencies.grantedSlots());
  }

  private queryClaimant(claimant: KnownNode, claim: Claim): void {
    const { server, context, scheduler } = this.dependencies;
    const { view } = context;
    const { slotGainCount } = view;
    if (claim.slots.size === 0) return;
    if (claimant.hasNoAddress) return this.outbid(claimant, claim);
    const args = ['HELD', ...formatRanges(claim.slots).split(' ')];
    const query = new SlotOwnerQuery(server, claimant, args, (reply) => {
      this.queries.delete(claimant);
      scheduler.wake();
      if (view.find(claimant.id) !== claimant) return;
      const held = parseHeld(reply);
      // A slot may have left and come back since the claimant responded.
      const isOutdated = held.slots.size > 0 && view.slotGainCount !== slotGainCount;
      if (this.mayDecide && !isOutdated) this.decide(claimant, claim, held);
      else if (!this.claims.has(claimant)) this.claims.set(claimant, claim);
    });
    this.queries.set(claimant, query);
  }

  private decide(claimant: KnownNode, claim: Claim, held: Claim): void {
    const lost = this.ownedAmong(held.slots.intersection(claim.slots));
    // Two shards hold one slot only after an operator has assigned it. The epochs then make sure that only one of them concedes.
    if (held.epoch <= this.dependencies.context.view.myself.configEpoch) lost.deleteAll(this.heldAmong(lost));
    this.concede(lost, claimant);
    this.outbid(claimant, claim);
  }

  private outbid(claimant: KnownNode, { epoch, slots }: Claim): void {
    const { myself, migratingTo } = this.dependencies.context.view;
    const kept = this.ownedAmong(slots);
    for (const [slot, target] of migratingTo) if (target.shardId === claimant.shardId) kept.delete(slot);
    if (kept.size > 0 && epoch >= myself.configEpoch) this.dependencies.shardEpoch.raise();
  }

  private concede(slots: SlotSet, owner: KnownNode): void {
    const { context, completedImports, openSlots, messenger } = this.dependencies;
    const { view, store } = context;
    if (slots.size === 0) return;
    completedImports.forget(slots);
    view.setOwnerOfAll(slots, owner);
    view.changedMoves.addAll(slots);
    openSlots.keepUnmovedKeys(slots, owner);
    openSlots.record();
    store.save();
    messenger.broadcastPongSoon();
  }
}

/** Parses a reply of the form `epoch ranges`. Any other reply yields no slots. */
function parseHeld(reply: Reply | undefined): Claim {
  const [epoch = '', ...ranges] = typeof reply === 'string' ? reply.split(' ') : [];
  return { epoch: parseEpoch(epoch) ?? NO_EPOCH, slots: parseRanges(ranges.join(' ')) ?? new SlotSet() };
}
