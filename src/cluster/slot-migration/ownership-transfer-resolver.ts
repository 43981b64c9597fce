/**
 * Finds out whether the target of a migration has the slots, after it was granted them and did not respond. The query goes to the target,
 * or to the replica that has replaced it.
 */
import type { KnownNode } from '../view/node.js';
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import { shardMasterOf } from '../rules/shard-master.js';
import { mayKeepSlots } from './export-state.js';
import { grantLimitMs } from './import-state.js';
import type { MigrationDependencies } from './migration-types.js';
import { SlotOwnerQuery } from './slot-owner-query.js';

export interface OutcomeListener {
  /** The node `owner` has acquired the slots with this config epoch. */
  onTaken(owner: KnownNode, epoch: Epoch): void;
  /** No other node has the slots, or will take them. */
  onNotTaken(reason: string): void;
}

export class OwnershipTransferResolver {
  private readonly grantedMs: number;
  private readonly denyingShards = new Set<string>();
  private skipsTimeLimit = false;
  private query: SlotOwnerQuery | null = null;

  constructor(
    private readonly dependencies: MigrationDependencies,
    private readonly entry: { readonly name: string; readonly ranges: string },
    /** The target of the migration; undefined if that node has been forgotten. */
    private readonly target: KnownNode | undefined,
    private readonly listener: OutcomeListener,
  ) {
    this.grantedMs = dependencies.context.nowMs;
  }

  /** Called ten times a second. */
  tick(): void {
    const { context, replication } = this.dependencies;
    const { view, nowMs, nodeTimeoutMs } = context;
    const { target, listener } = this;
    const elapsedMs = nowMs - this.grantedMs;
    // After this time the target cannot take the slots any more. The clocks of two nodes may differ a little in speed.
    const limitMs = 2 * grantLimitMs(nodeTimeoutMs);
    if ((elapsedMs < limitMs && !this.skipsTimeLimit) || this.query !== null) return;
    if (target === undefined || (view.usesShardElections && view.find(target.id) !== target))
      return this.queryAllShards();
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
    this.queryNode(successor, () => listener.onNotTaken('the target has not taken the slots'));
  }

  /**
   * Called when no reply to the grant can arrive any more. With shard elections the query itself ends the import, so there is no need to
   * wait for the time limit.
   */
  skipTimeLimit(): void {
    this.skipsTimeLimit = this.dependencies.context.view.usesShardElections;
  }

  /** Queries every other shard in turn, because the target node was forgotten but its shard may have the slots. */
  private queryAllShards(): void {
    const { view } = this.dependencies.context;
    const next = [...view.nodes].find(
      ({ shardId, slots, replicas }) =>
        slots.size + replicas.size > 0 && shardId !== view.myself.shardId && !this.denyingShards.has(shardId),
    );
    if (next === undefined) this.listener.onNotTaken('no shard has taken the slots');
    else this.queryNode(shardMasterOf(view, next), () => this.denyingShards.add(next.shardId));
  }

  private queryNode(node: KnownNode, onDenied: () => void): void {
    const { name, ranges } = this.entry;
    this.query = new SlotOwnerQuery(
      this.dependencies.server,
      node,
      ['OUTCOME', name, ...ranges.split(' ')],
      (reply) => {
        this.query = null;
        const epoch = typeof reply === 'string' ? parseEpoch(reply) : null;
        if (reply === null) onDenied();
        else if (epoch !== null) this.listener.onTaken(node, epoch);
      },
    );
  }

  close(): void {
    this.query?.close();
  }
}
