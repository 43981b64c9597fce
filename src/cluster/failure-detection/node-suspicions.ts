/**
 * Tracks for each node how long a PING to it has been pending. Messages and broken connections are recorded here; the rules are in
 * failover/detection/failure-suspicion.ts.
 */
import { FailureSuspicion } from '../../failover/detection/failure-suspicion.js';
import type { NodeContext } from '../node-context.js';
import type { KnownNode } from '../view/node.js';

export class NodeSuspicions {
  private readonly suspicions = new Map<KnownNode, FailureSuspicion>();

  constructor(private readonly context: NodeContext) {}

  of(node: KnownNode): FailureSuspicion {
    const known = this.suspicions.get(node);
    if (known !== undefined) return known;
    const suspicion = new FailureSuspicion(this.context.nowMs);
    this.suspicions.set(node, suspicion);
    return suspicion;
  }

  /**
   * Starts the timeout for a PING that is about to be sent, or that has no connection. A PING that is already pending keeps its start time.
   */
  pingPending(node: KnownNode): void {
    const { nowMs } = this.context;
    if (node.pingSentMs === 0) node.pingSentMs = nowMs;
    this.of(node).onProbeSent(nowMs);
  }

  /** Restarts the timeout when the pending PING is actually sent, because it may have waited for the disk. */
  pingSent(node: KnownNode): void {
    if (node.pingSentMs !== 0) this.of(node).onData(this.context.nowMs);
  }

  /** Records that a message of any type has arrived from the node. */
  messageReceived(node: KnownNode): void {
    const { nowMs } = this.context;
    node.dataReceivedMs = nowMs;
    this.of(node).onData(nowMs);
  }

  pongReceived(node: KnownNode): void {
    const { nowMs } = this.context;
    node.pongReceivedMs = nowMs;
    node.pingSentMs = 0;
    this.of(node).onReply(nowMs);
  }

  forget(node: KnownNode): void {
    this.suspicions.delete(node);
  }
}
