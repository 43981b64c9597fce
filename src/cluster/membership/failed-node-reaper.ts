/**
 * `cluster-forget-timeout`: forgets nodes that have been marked as FAIL for a long time, as CLUSTER FORGET does.
 *
 * Only nodes without slots are forgotten. They have no vote, so the majority stays the same. A master with slots is kept, because no other
 * node has its slots.
 */
import { peerAndMaster, type FailoverEventPublisher } from '../events/failover-event-publisher.js';
import type { Membership } from './membership.js';
import type { NodeContext } from '../node-context.js';
import type { KnownNode } from '../view/node.js';

export class FailedNodeReaper {
  constructor(
    private readonly context: NodeContext,
    private readonly membership: Membership,
    private readonly events: FailoverEventPublisher,
  ) {}

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    const { view, values, store } = this.context;
    const timeoutMs = values['cluster-forget-timeout'];
    if (timeoutMs === 0) return Infinity;
    let nextMs = Infinity;
    for (const node of [...view.nodes]) {
      if (!this.isForgettable(node)) continue;
      // The timeout starts again when this node restarts.
      const dueMs = Math.max(node.failedAtMs, node.createdAtMs) + timeoutMs;
      if (nowMs < dueMs) {
        nextMs = Math.min(nextMs, dueMs);
        continue;
      }
      const names = peerAndMaster(node);
      this.membership.forget(node);
      store.saveBeforeSending();
      this.events.publish({ kind: 'node-forgotten', ...names });
    }
    return nextMs;
  }

  private isForgettable(node: KnownNode): boolean {
    const { myself } = this.context.view;
    const isInUse =
      node === myself || node === myself.master || node.slots.size > 0 || node.replicas.size > 0;
    return node.health === 'failed' && !isInUse;
  }
}
