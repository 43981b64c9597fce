/**
 * `cluster-down-when-refused`: detects dead master processes before the node timeout. The evidence is refused bus connections, plus the
 * replicas' reports that they have lost their master. The rules are in failover/detection/early-failure-detection.ts.
 *
 * Only masters run this, because only their suspicions count. Replicas learn the result from the FAIL message.
 */
import { EarlyFailureDetection } from '../../failover/detection/early-failure-detection.js';
import { toNodeId } from '../../failover/node-ids.js';
import { RefusedConnections } from '../../failover/detection/refused-connections.js';
import { minOf } from '../../base/platform/arrays.js';
import { peerReference, type FailoverEventPublisher } from '../events/failover-event-publisher.js';
import { ReplicaLinkProbe, type LinkProbeDependencies } from './replica-link-probe.js';
import type { KnownNode } from '../view/node.js';

/** The probes sent to a master's replicas during one period in which the master refuses connections. */
interface Investigation {
  readonly evidenceSinceMs: number;
  readonly probes: Map<KnownNode, ReplicaLinkProbe>;
}

export interface DeadMasterDetectorDependencies extends LinkProbeDependencies {
  readonly events: FailoverEventPublisher;
}

export class DeadMasterDetector {
  private readonly evidence = new WeakMap<KnownNode, RefusedConnections>();
  private readonly investigations = new Map<KnownNode, Investigation>();
  /** The early-suspicion state of each shard, by shard id. */
  private readonly rules = new Map<string, EarlyFailureDetection>();

  constructor(private readonly dependencies: DeadMasterDetectorDependencies) {
    dependencies.events.on('failover', (event) => {
      const former =
        event.kind === 'switched' ? dependencies.context.view.find(toNodeId(event.master.name)) : undefined;
      if (former !== undefined) this.onMasterReplaced(former);
    });
  }

  get isEnabled(): boolean {
    return this.dependencies.context.values['cluster-down-when-refused'];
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
    if (this.investigations.get(node)?.evidenceSinceMs !== sinceMs) this.endInvestigation(node);
    if (sinceMs === null) return Infinity;
    const probes = this.probesOf(node, sinceMs);
    const nextProbeMs = minOf(probes.map((probe) => probe.runDue(nowMs)));
    const rule = this.ruleOf(node);
    const testimonies = probes.map(({ linkState }) => linkState);
    const verdict = rule.evaluate(sinceMs, testimonies, false);
    const { events } = this.dependencies;
    if (verdict.kind === 'chain' && rule.shouldReportChain(sinceMs))
      events.publish({ kind: 'chain-stopped', master: peerReference(node), failovers: verdict.failovers });
    if (verdict.kind !== 'dead') return nextProbeMs;
    if (nowMs < verdict.fromMs) return Math.min(nextProbeMs, verdict.fromMs);
    this.endInvestigation(node);
    events.publish({ kind: 'found-dead', master: peerReference(node) });
    return 'dead';
  }

  endInvestigation(node: KnownNode): void {
    const investigation = this.investigations.get(node);
    if (investigation === undefined) return;
    for (const probe of investigation.probes.values()) probe.close();
    this.investigations.delete(node);
  }

  close(): void {
    for (const node of [...this.investigations.keys()]) this.endInvestigation(node);
  }

  private isWatched({ isMaster, health, slots }: KnownNode): boolean {
    return (
      this.isEnabled &&
      this.dependencies.context.view.myself.isMaster &&
      isMaster &&
      health === 'alive' &&
      slots.size > 0
    );
  }

  private probesOf(master: KnownNode, evidenceSinceMs: number): ReplicaLinkProbe[] {
    const investigation: Investigation = this.investigations.get(master) ?? {
      evidenceSinceMs,
      probes: new Map(),
    };
    this.investigations.set(master, investigation);
    return [...master.replicas]
      .filter(({ isUsable }) => isUsable)
      .map((replica) => {
        const probe =
          investigation.probes.get(replica) ??
          new ReplicaLinkProbe(this.dependencies, replica, evidenceSinceMs);
        investigation.probes.set(replica, probe);
        return probe;
      });
  }

  private ruleOf({ shardId }: KnownNode): EarlyFailureDetection {
    const rule = this.rules.get(shardId) ?? new EarlyFailureDetection();
    this.rules.set(shardId, rule);
    return rule;
  }

  private onMasterReplaced(former: KnownNode): void {
    const { nowMs, nodeTimeoutMs } = this.dependencies.context;
    const isEarly = this.evidenceOf(former).hasBegun && nowMs - former.pingSentMs < nodeTimeoutMs;
    if (!this.isEnabled || !isEarly) return;
    this.ruleOf(former).recordFailover(nowMs);
    // The pause between two votes only lets the winner announce itself, which it has done. Clear it, because the node may become master and
    // die again before the pause ends.
    former.lastVote = null;
  }
}
