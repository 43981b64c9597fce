/**
 * Finds out whether the target of a migration has the slots, after it was granted them and did not answer. The node to ask
 * is the target, or the replica that has replaced it.
 */
import type { KnownNode } from '../view/node.js';
import type { Epoch } from '../../failover/epoch.js';
import { shardMasterOf } from '../rules/shard-master.js';
import { mayKeepSlots } from './export-state.js';
import { grantLimitMs } from './import-state.js';
import type { MigrationParts } from './migration-parts.js';
import { OutcomeQuestion } from './outcome-question.js';

export interface OutcomeListener {
  /** This node has the slots with this configuration epoch. */
  onTaken(owner: KnownNode, epoch: Epoch): void;
  /** No other node has the slots, or will take them. */
  onNotTaken(reason: string): void;
}

export class OutcomeSearch {
  private readonly grantedMs: number;
  private question: OutcomeQuestion | null = null;

  constructor(
    private readonly parts: MigrationParts,
    private readonly entry: { readonly name: string; readonly ranges: string },
    private readonly target: KnownNode,
    private readonly listener: OutcomeListener,
  ) {
    this.grantedMs = parts.context.nowMs;
  }

  /** Called ten times a second. */
  tick(): void {
    const { server, context, replication } = this.parts;
    const { view, nowMs, nodeTimeoutMs } = context;
    const { target, entry, listener } = this;
    const elapsedMs = nowMs - this.grantedMs;
    // After this time the target cannot take the slots any more. The clocks of two nodes may differ a little in speed.
    const limitMs = 2 * grantLimitMs(nodeTimeoutMs);
    if (elapsedMs < limitMs || this.question !== null) return;
    const successor = shardMasterOf(view, target);
    const isMember = view.find(target.id) === target;
    const mayKeep = mayKeepSlots({
      elapsedMs,
      limitMs: limitMs + nodeTimeoutMs,
      hasTargetFailed: !isMember || (successor === target && target.health === 'failed'),
      // A failed target or its failed replica may return with writes that a durable shard has promised to keep.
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
    this.question = new OutcomeQuestion(server, successor, entry, (outcome) => {
      this.question = null;
      if (outcome === 'none') listener.onNotTaken('the target has not taken the slots');
      else if (outcome !== null) listener.onTaken(successor, outcome);
    });
  }

  close(): void {
    this.question?.close();
  }
}
