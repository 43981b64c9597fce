/** Probes the other servers of this member's group or shard: rarely while all is well, and often enough for statistics after a stall. */
import { HEARTBEAT_MS } from '../../failover/durable/timeouts.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { CONCLUSIVE_STALLS } from '../decisions/link-health.js';
import { serverAddress, type MemberName } from '../model/member-list.js';
import type { LinkReport } from '../model/status-report.js';
import { connectAs, type SentinelPortContext } from '../sentinel-port/context.js';
import { DEFAULT_DOWN_AFTER_MS, LINK_BURST_MS, LINK_PROBE_INTERVALS_MS } from '../timeouts.js';
import { isSignificantChange } from './machine-latency-monitor.js';
import { LinkProbe, type LinkProbeOwner } from './link-probe.js';

export class LinkLatencyMonitor {
  /** The link reports, only for links that have had a problem. */
  report: readonly LinkReport[] = [];
  private readonly probes = new Map<MemberName, LinkProbe>();
  private readonly runIds = new Map<MemberName, string | undefined>();
  private local: LocalGroupView | null = null;
  private master: MemberName | null = null;
  private burstEndMs = -Infinity;
  private reportedStalls = 0;

  constructor(private readonly context: SentinelPortContext) {}

  reconcile(local: LocalGroupView, master: MemberName | null): void {
    const { probes, local: former } = this;
    const { localServer, shard, peers } = local;
    const isNewMaster = master !== this.master || localServer.view?.term !== former?.localServer.view?.term;
    this.local = local;
    this.master = master;
    for (const [name, probe] of probes) {
      if (peers.includes(name)) continue;
      probe.close();
      probes.delete(name);
      this.runIds.delete(name);
    }
    for (const name of peers) {
      const view = shard.serverOf(name)?.view ?? null;
      if (view === null) continue;
      if (!probes.has(name)) this.add(name);
      else if (view.runId !== this.runIds.get(name)) probes.get(name)?.restartTimeout();
      this.runIds.set(name, view.runId);
    }
    if (isNewMaster) {
      this.masterProbe?.restartTimeout();
      this.masterProbe?.probe();
    }
    const links = shard.serversOf(shard.members).flatMap(({ fitness }) => fitness?.links ?? []);
    const stalls = links.reduce((sum, link) => sum + link.stalls, 0);
    if (stalls > this.reportedStalls) this.beginBurst();
    this.reportedStalls = stalls;
    this.updateReport();
  }

  get isMasterHeard(): boolean {
    return this.masterProbe?.passesShortProbes === true;
  }

  /** Probes the master now if it was idle at its last probe, because clients may be waiting for it. */
  probeIdleMasterNow(): void {
    if (this.masterProbe?.isServerIdle === true) this.masterProbe.probe();
  }

  /** Tests a new connection to the master, because a stateful firewall may pass established connections and drop new ones. */
  checkNewConnection(): void {
    this.masterProbe?.reconnect();
  }

  close(): void {
    for (const probe of this.probes.values()) probe.close();
    this.probes.clear();
  }

  private get masterProbe(): LinkProbe | undefined {
    return this.master === null ? undefined : this.probes.get(this.master);
  }

  private add(name: MemberName): void {
    const { context } = this;
    const { downAfterMs } = context.settings;
    const probe: LinkProbe = new LinkProbe(context.machine.platform, {
      connect: () => connectAs(context, 'member', serverAddress(name, context.settings)),
      intervalMs: () => this.intervalMs(probe),
      // One heartbeat shorter than the timeout, because the servers measure that from their last heartbeat.
      downAfterMs: Math.max(downAfterMs, DEFAULT_DOWN_AFTER_MS) - HEARTBEAT_MS,
      isBusy: () => {
        const server = this.local?.shard.serverOf(name);
        return (server?.busyHeartbeat ?? server?.overload) !== undefined;
      },
      onResult: (event) => this.onResult(probe, event),
    });
    this.probes.set(name, probe);
    probe.probe();
  }

  /** Links are compared only after stalls, and then all are probed at the same rate. */
  private intervalMs(probe: LinkProbe): number {
    const { burst, master, idleMaster, replica, idleReplica } = LINK_PROBE_INTERVALS_MS;
    if (this.context.machine.platform.clock.monotonicMs() < this.burstEndMs) return burst;
    // A busy machine causes single stalls, as when all its servers start. Real packet loss would have caused more stalls during the burst
    // of probes.
    if (this.reportedStalls >= (probe.isServerIdle ? CONCLUSIVE_STALLS : 1)) return master;
    if (probe === this.masterProbe) return probe.isServerIdle ? idleMaster : master;
    return probe.isServerIdle ? idleReplica : replica;
  }

  private onResult(probe: LinkProbe, event: Parameters<LinkProbeOwner['onResult']>[0]): void {
    if (event === 'stalled' && probe.history.stalls <= 2 * CONCLUSIVE_STALLS) this.beginBurst();
    // All links may have failed together, and then they do not all recover simultaneously.
    if (event === 'unanswered' && probe === this.masterProbe) this.probeAll();
    if (event === 'recovered') this.masterProbe?.restartTimeout();
    this.updateReport();
  }

  private beginBurst(): void {
    this.burstEndMs = this.context.machine.platform.clock.monotonicMs() + LINK_BURST_MS;
    this.probeAll();
  }

  private probeAll(): void {
    for (const probe of this.probes.values()) probe.probe();
  }

  private updateReport(): void {
    const links: LinkReport[] = [];
    for (const [name, { state, history }] of this.probes) {
      if (state === 'up' && history.stalls === 0) continue;
      const stalls = Math.min(history.stalls, CONCLUSIVE_STALLS);
      const known = this.report.find((link) => link.name === name);
      const isSame =
        known?.state === state &&
        known.stalls === stalls &&
        !isSignificantChange(known.delayMs, history.delayMs);
      links.push(isSame ? known : { name, state, stalls, delayMs: history.delayMs });
    }
    if (links.length === this.report.length && links.every((link) => this.report.includes(link))) return;
    this.report = links;
    this.context.onChange();
  }
}
