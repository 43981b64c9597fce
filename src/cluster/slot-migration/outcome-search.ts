/**
 * Finds out whether the target of a migration has the slots, after it was granted them and did not respond. The query goes to the target,
 * or to the replica that has replaced it.
 */
import type { KnownNode } from '../view/node.js';
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import { shardMasterOf } from '../rules/shard-master.js';
import { mayKeepSlots } from './export-state.js';
import { grantLimitMs } from './import-state.js';
import type { MigrationParts } from './migration-parts.js';
import { SlotQuestion } from './slot-question.js';

export interface OutcomeListener {
  /** The node `owner` has acquired the slots with this config epoch. */
  onTaken(owner: KnownNode, epoch: Epoch): void;
  /** No other node has the slots, or will take them. */
  onNotTaken(reason: string): void;
}

export class OutcomeSearch {
  private readonly grantedMs: number;
  private readonly denyingShards = new Set<string>();
  private isHurried = false;
  private question: SlotQuestion | null = null;

  constructor(
    private readonly parts: MigrationParts,
    private readonly entry: { readonly name: string; readonly ranges: string },
    /** The target of the migration; undefined if that node has been forgotten. */
    private readonly target: KnownNode | undefined,
    private readonly listener: OutcomeListener,
  ) {
    this.grantedMs = parts.context.nowMs;
  }

  /** Called ten times a second. */
  tick(): void {
    const { context, replication } = this.parts;
    const { view, nowMs, nodeTimeoutMs } = context;
    const { target, listener } = this;
    const elapsedMs = nowMs - this.grantedMs;
    // After this time the target cannot take the slots any more. The clocks of two nodes may differ a little in speed.
    const limitMs = 2 * grantLimitMs(nodeTimeoutMs);
    if ((elapsedMs < limitMs && !this.isHurried) || this.question !== null) return;
    if (target === undefined || (view.electsInShard && view.find(target.id) !== target))
      return this.askAllShards();
    const successor = shardMasterOf(view, target);
    const isMember = view.find(target.id) === target;
    const mayKeep = mayKeepSlots({
      elapsedMs,
      limitMs: limitMs + nodeTimeoutMs,
      hasTargetFailed: !isMember || (successor === target && target.health === 'failed'),
      // A failed target or its failed replica may return with writes that a durable shard has acknowledged.
      hasSuccessor:
        isMember && (replication.group.isEnabled || [...target.replicas].some(({ isUsable }) => isUsable)),
    });
    if (mayKeep) {
      listener.onNotTaken('the target failed before it had taken the slots');
      return;
    }
    // The target has become a replica in this shard, which it does only without slots.
    if (successor === view.myself) return listener.onNotTaken('the target has not taken the slots');
    if (!successor.isMaster || successor.health === 'failed') return;
    this.ask(successor, () => listener.onNotTaken('the target has not taken the slots'));
  }

  /**
   * Called when no reply to the grant can arrive any more. With shard elections the query itself ends the import, so there is no need to
   * wait for the time limit.
   */
  hurry(): void {
    this.isHurried = this.parts.context.view.electsInShard;
  }

  /** Queries every other shard in turn, because the target node was forgotten but its shard may have the slots. */
  private askAllShards(): void {
    const { view } = this.parts.context;
    const next = [...view.nodes].find(
      ({ shardId, slots, replicas }) =>
        slots.size + replicas.size > 0 && shardId !== view.myself.shardId && !this.denyingShards.has(shardId),
    );
    if (next === undefined) this.listener.onNotTaken('no shard has taken the slots');
    else this.ask(shardMasterOf(view, next), () => this.denyingShards.add(next.shardId));
  }

  private ask(node: KnownNode, onDenied: () => void): void {
    const { name, ranges } = this.entry;
    this.question = new SlotQuestion(
      this.parts.server,
      node,
      ['OUTCOME', name, ...ranges.split(' ')],
      (reply) => {
        this.question = null;
        const epoch = typeof reply === 'string' ? parseEpoch(reply) : null;
        if (reply === null) onDenied();
        else if (epoch !== null) this.listener.onTaken(node, epoch);
      },
    );
  }

  close(): void {
    this.question?.close();
  }
}
