/**
 * `cluster-down-when-refused`: detects dead master processes before the node timeout. The evidence is refused bus connections, plus the
 * replicas' reports that they have lost their master. The rules are in failover/early-suspicion.ts.
 *
 * Only masters run this, because only their suspicions count. Replicas learn the result from the FAIL message.
 */
import { EarlySuspicion } from '../failover/early-suspicion.js';
import { toNodeId } from '../failover/identity.js';
import { RefusedConnections } from '../failover/refused-connections.js';
import { minOf } from '../base/platform/arrays.js';
import { peerReference, type FailoverEventPublisher } from './events.js';
import { ReplicaWitness, type WitnessParts } from './replica-witness.js';
import type { KnownNode } from './view/node.js';

/** The probes sent to a master's replicas during one period in which the master refuses connections. */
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
  /** The early-suspicion state of each shard, by shard id. */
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

  /** The delay before the next attempt to connect to a node; null if the default delay applies. */
  quickRetryMs(node: KnownNode): number | null {
    return this.isWatched(node) ? this.evidenceOf(node).quickRetryMs : null;
  }

  /** Probes the replicas of a master that refuses connections. Returns `dead`, or the next deadline. */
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
    // The pause between two votes only lets the winner announce itself, which it has done. Clear it, because the node may become master and
    // die again before the pause ends.
    former.lastVote = null;
  }
}
