/**
 * `cluster-down-when-refused`: finds masters whose processes have died, before the node timeout. It collects the evidence
 * from the links of the bus and the testimonies of the replicas. The rules are in failover/early-suspicion.ts.
 *
 * Only masters do this, because only their suspicions count. Replicas learn the result from the FAIL message.
 */
import { EarlySuspicion } from '../failover/early-suspicion.js';
import { toNodeId } from '../failover/identity.js';
import { RefusedConnections } from '../failover/refused-connections.js';
import { minOf } from '../base/platform/arrays.js';
import { peerReference, type FailoverEventPublisher } from './events.js';
import { ReplicaWitness, type WitnessParts } from './replica-witness.js';
import type { KnownNode } from './view/node.js';

/** The questions to the replicas of one master about one piece of evidence. */
interface Inquiry {
  readonly evidenceSinceMs: number;
  readonly witnesses: Map<KnownNode, ReplicaWitness>;
}

export interface DeadMastersParts extends WitnessParts {
  readonly events: FailoverEventPublisher;
}

export class DeadMasters {
  private readonly evidence = new WeakMap<KnownNode, RefusedConnections>();
  private readonly inquiries = new Map<KnownNode, Inquiry>();
  /** By the id of the shard. */
  private readonly rules = new Map<string, EarlySuspicion>();

  constructor(private readonly parts: DeadMastersParts) {
    parts.events.on('failover', (event) => {
      const former =
        event.kind === 'switched' ? parts.context.view.find(toNodeId(event.master.name)) : undefined;
      if (former !== undefined) this.noteReplaced(former);
    });
  }

  get isEnabled(): boolean {
    return this.parts.context.values['cluster-down-when-refused'];
  }

  evidenceOf(node: KnownNode): RefusedConnections {
    const evidence = this.evidence.get(node) ?? new RefusedConnections();
    this.evidence.set(node, evidence);
    return evidence;
  }

  /** The wait before the next attempt to connect to a node; null if the usual wait applies. */
  quickRetryMs(node: KnownNode): number | null {
    return this.isWatched(node) ? this.evidenceOf(node).quickRetryMs : null;
  }

  /** Asks the replicas of a master that refuses connections. Returns `dead`, or the next deadline. */
  check(node: KnownNode, nowMs: number): 'dead' | number {
    const sinceMs = this.isWatched(node) ? this.evidenceOf(node).sinceMs : null;
    if (this.inquiries.get(node)?.evidenceSinceMs !== sinceMs) this.endInquiry(node);
    if (sinceMs === null) return Infinity;
    const witnesses = this.witnessesOf(node, sinceMs);
    const questionMs = minOf(witnesses.map((witness) => witness.runDue(nowMs)));
    const rule = this.ruleOf(node);
    const testimonies = witnesses.map(({ testimony }) => testimony);
    const verdict = rule.judge(sinceMs, testimonies, false);
    const { events } = this.parts;
    if (verdict.kind === 'chain' && rule.shouldReportChain(sinceMs))
      events.publish({ kind: 'chain-stopped', master: peerReference(node), failovers: verdict.failovers });
    if (verdict.kind !== 'dead') return questionMs;
    if (nowMs < verdict.fromMs) return Math.min(questionMs, verdict.fromMs);
    this.endInquiry(node);
    events.publish({ kind: 'found-dead', master: peerReference(node) });
    return 'dead';
  }

  endInquiry(node: KnownNode): void {
    const inquiry = this.inquiries.get(node);
    if (inquiry === undefined) return;
    for (const witness of inquiry.witnesses.values()) witness.close();
    this.inquiries.delete(node);
  }

  close(): void {
    for (const node of [...this.inquiries.keys()]) this.endInquiry(node);
  }

  private isWatched({ isMaster, health, slots }: KnownNode): boolean {
    return (
      this.isEnabled &&
      this.parts.context.view.myself.isMaster &&
      isMaster &&
      health === 'alive' &&
      slots.size > 0
    );
  }

  private witnessesOf(master: KnownNode, evidenceSinceMs: number): ReplicaWitness[] {
    const inquiry: Inquiry = this.inquiries.get(master) ?? { evidenceSinceMs, witnesses: new Map() };
    this.inquiries.set(master, inquiry);
    return [...master.replicas]
      .filter(({ isUsable }) => isUsable)
      .map((replica) => {
        const witness =
          inquiry.witnesses.get(replica) ?? new ReplicaWitness(this.parts, replica, evidenceSinceMs);
        inquiry.witnesses.set(replica, witness);
        return witness;
      });
  }

  private ruleOf({ shardId }: KnownNode): EarlySuspicion {
    const rule = this.rules.get(shardId) ?? new EarlySuspicion();
    this.rules.set(shardId, rule);
    return rule;
  }

  private noteReplaced(former: KnownNode): void {
    const { nowMs, nodeTimeoutMs } = this.parts.context;
    const isEarly = this.evidenceOf(former).hasBegun && nowMs - former.pingSentMs < nodeTimeoutMs;
    if (!this.isEnabled || !isEarly) return;
    this.ruleOf(former).noteFailover(nowMs);
    // The pause between two votes lets a winner make itself known, which has happened. The node may be master again, and
    // die again, long before that pause ends.
    former.lastVote = null;
  }
}
