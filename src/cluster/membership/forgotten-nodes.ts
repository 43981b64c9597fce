/** The nodes removed by CLUSTER FORGET. Gossip cannot add them again until their ban expires. */
import type { NodeId } from '../../failover/node-ids.js';
import type { ForgottenNode } from '../bus/message.js';
import type { NodeContext } from '../node-context.js';

export class ForgottenNodes {
  private readonly untilMs = new Map<NodeId, number>();

  constructor(private readonly context: NodeContext) {}

  add(id: NodeId, forMs: number): void {
    this.untilMs.set(id, this.context.nowMs + forMs);
  }

  has(id: NodeId): boolean {
    const untilMs = this.untilMs.get(id);
    if (untilMs === undefined) return false;
    if (untilMs > this.context.nowMs) return true;
    this.untilMs.delete(id);
    return false;
  }

  clear(): void {
    this.untilMs.clear();
  }

  /** The forgotten nodes with the remaining time of their bans, for the extensions of a bus message. */
  list(): ForgottenNode[] {
    const { nowMs } = this.context;
    return [...this.untilMs]
      .filter(([id]) => this.has(id))
      .map(([id, untilMs]) => ({ id, forSeconds: Math.ceil((untilMs - nowMs) / 1000) }));
  }
}
