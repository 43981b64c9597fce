/**
 * Chooses a replica for reads, or the master when no replica is recent enough.
 *
 * The lag is measured in time. The proxy samples the master's offset at each poll. A replica that has reached a sampled offset has all data
 * up to that sample, and its lag is the time since then. So a replica that is frozen or cut off drops out automatically.
 */
import { addressTranslation, formatAddress, type HostAndPort } from '../../client/address.js';
import type { Timer } from '../../base/platform/platform.js';
import type { ProxyContext } from '../context.js';
import type { MasterRoute } from './master-route.js';
import type { RoleReport } from '../../client/role-report.js';
import type { Route } from './route.js';
import { MonitoredServer, type ServerWatcher } from './monitored-server.js';

/** A replica that the master does not list any more is watched this long after it has become unfit. */
const FORGET_MS = 5000;

interface Replica {
  readonly server: MonitoredServer;
  /** Whether the master's last report lists this replica. Otherwise its offset may belong to another history. */
  isListed: boolean;
  /** The replica has all data that the master had at this time. */
  completeAtMs: number;
  isFit: boolean;
}

export class ReplicaRoute implements Route, ServerWatcher {
  readonly isReadOnly = true;
  private readonly replicas = new Map<string, Replica>();
  private fit: readonly MonitoredServer[] = [];
  private turn = 0;
  /** The offsets of the current master within the lag limit, oldest first. */
  private samples: { readonly atMs: number; readonly offset: number }[] = [];
  private sampledIncarnation: object | null = null;
  private readonly toReachable: (announced: HostAndPort) => HostAndPort;
  private readonly poll: Timer;

  constructor(
    private readonly context: ProxyContext,
    private readonly masterRoute: MasterRoute,
    private readonly pollIntervalMs: number,
    private readonly onChange: () => void,
  ) {
    this.toReachable = addressTranslation(context.settings.addressMap);
    this.poll = context.platform.timers.every(pollIntervalMs, () => this.update());
  }

  get problem(): string {
    return `No replica is fit. ${this.masterRoute.problem}`;
  }

  get isHolding(): boolean {
    return this.fit.length === 0 && this.masterRoute.isHolding;
  }

  stop(): void {
    this.poll.cancel();
    for (const { server } of this.replicas.values()) server.close();
  }

  choose(): MonitoredServer | null {
    return this.fit.length === 0 ? this.masterRoute.choose() : this.fit[this.turn++ % this.fit.length];
  }

  verdictOn(server: MonitoredServer): 'use' | 'hold' | 'leave' {
    if (this.fit.length === 0) return this.masterRoute.verdictOn(server);
    return this.fit.includes(server) ? 'use' : 'leave';
  }

  serverOfCursor(tag: number): MonitoredServer | null {
    return this.fit.find(({ incarnation }) => incarnation.cursorTag === tag) ?? null;
  }

  onMasterReport(
    master: MonitoredServer,
    report: RoleReport & { role: 'master' },
    requestedAtMs: number,
  ): void {
    const oldestMs = requestedAtMs - this.context.settings.maxReplicaLagMs;
    this.samples =
      master.incarnation === this.sampledIncarnation
        ? this.samples.filter(({ atMs }) => atMs >= oldestMs)
        : [];
    this.samples.push({ atMs: requestedAtMs, offset: report.offset });
    this.sampledIncarnation = master.incarnation;
    for (const replica of this.replicas.values()) replica.isListed = false;
    // Use only known servers, because any user who may replicate can announce an address, and would receive the logins of the proxy and its
    // clients there.
    const known = this.context.settings.durableServers?.().map(formatAddress);
    for (const announced of report.replicas)
      if (known?.includes(formatAddress(announced)) !== false)
        this.replicaAt(this.toReachable(announced)).isListed = true;
  }

  onReport(server: MonitoredServer, report: RoleReport): void {
    const replica = this.replicas.get(server.name);
    if (replica?.isListed === true && report.role === 'replica') {
      const reached = this.samples.findLast(({ offset }) => offset <= report.offset);
      replica.completeAtMs = Math.max(replica.completeAtMs, reached?.atMs ?? -Infinity);
    }
    this.update();
  }

  onDisconnected(): void {
    this.update();
  }

  private replicaAt(address: HostAndPort): Replica {
    return this.replicas.getOrInsertComputed(formatAddress(address), () => ({
      server: new MonitoredServer(this.context, address, this.pollIntervalMs, this),
      isListed: true,
      completeAtMs: -Infinity,
      isFit: false,
    }));
  }

  private update(): void {
    const { platform, settings, log } = this.context;
    const oldestMs = platform.clock.monotonicMs() - settings.maxReplicaLagMs;
    let hasChanged = false;
    for (const [name, replica] of this.replicas) {
      const isFit = replica.server.report?.role === 'replica' && replica.completeAtMs >= oldestMs;
      if (isFit !== replica.isFit) {
        replica.isFit = isFit;
        hasChanged = true;
        log.notice(`${name} ${isFit ? 'gets' : 'does not get'} the reads of the replica port`);
      }
      if (replica.isListed || replica.completeAtMs >= oldestMs - FORGET_MS) continue;
      replica.server.close();
      this.replicas.delete(name);
    }
    if (!hasChanged) return;
    this.fit = [...this.replicas.values()].filter(({ isFit }) => isFit).map(({ server }) => server);
    this.onChange();
  }
}
