/**
 * Tracks the master that clients use.
 *
 * The master is named by the sentinels, by the members of `vedette serve`, or by the servers of such a group (leader-search.ts), and must
 * confirm its role. There is one exception: after FAILOVER at the master, sentinels need `down-after-milliseconds` plus 20 seconds to
 * notice. Meanwhile the route follows the named server to its new master, if that was one of its replicas.
 *
 * A failover ends by disconnecting the clients of the old master, which would leave the outcome of their writes in flight unknown. So
 * clients hold their new commands as soon as a sentinel starts one. A durable master does not need this.
 */
import { addressTranslation, formatAddress, sameAddress, type HostAndPort } from '../../client/address.js';
import type { ClientPlatform } from '../../client/connection.js';
import { ClientError, reasonOf } from '../../client/errors.js';
import { infoFields } from '../../client/info.js';
import { MasterDiscovery } from '../../client/master-discovery.js';
import { prefetchAddress } from '../../base/platform/dns-cache.js';
import type { Timer } from '../../base/platform/platform.js';
import { FailoverNotices } from './failover-notices.js';
import { LeaderSearch } from './leader-search.js';
import type { RoleReport } from '../../client/role-report.js';
import type { Route } from './route.js';
import { MonitoredServer, type ServerWatcher, type ServerContext } from './monitored-server.js';

const DISCOVERY_RETRY_MS = 100;
/** A stock sentinel needs up to two seconds from the start of a failover to the promotion. */
const MAX_HOLD_MS = 3000;
/** The first poll interval for the successor in a switchover, which stays a replica slightly longer. Later polls are less frequent. */
const PROMOTION_POLL_MS = 4;
const PROMOTION_POLL_SHARE = 0.1;
/** The wait for the promotion of a server that sentinels have named, and of one that the former master has named. */
const PROMOTION_MS = 200;
const SUCCESSION_MS = 1000;
/** A former master is watched this long, so that blocked commands can be interrupted there. So is a reported successor. */
const STANDBY_WATCH_MS = 2000;
/** The members push the next master within this time, unless they hang. */
const SEARCH_DELAY_MS = 500;
/** Members that get a new address at each start must not fill the memory. */
const MAX_MEMBERS = 64;

export interface MasterRouteOwner {
  onChange(): void;
  onMigrationRoute?(): void;
  onMasterReport(
    server: MonitoredServer,
    report: RoleReport & { role: 'master' },
    requestedAtMs: number,
  ): void;
}

interface Sentinels {
  readonly discovery: MasterDiscovery;
  readonly notices: FailoverNotices;
}

export class MasterRoute implements Route, ServerWatcher {
  readonly isReadOnly = false;
  discoveryProblem = 'No sentinel has answered yet.';
  /** Null if the owner sets the master. */
  private readonly sentinels: Sentinels | null;
  private externalMaster: HostAndPort | null = null;
  /** Whether the owner is pushing the master; null until the owner has the proxy's login. */
  private isPushed: boolean | null = null;
  private readonly search: LeaderSearch;
  private readonly toReachable: (announced: HostAndPort) => HostAndPort;
  private server: MonitoredServer | null = null;
  /** Whether a server has named {@link server}, and the sentinels have not yet. */
  private isFollowing = false;
  private usedAtMs = -Infinity;
  /** The latest masters of this group and the replicas that they have reported, by their reachable addresses. */
  private readonly members = new Set<string>();
  /** Servers that are watched without being used. */
  private readonly standbyWatches = new Map<MonitoredServer, Timer>();
  /** The server that a sentinel has reported as promoted. It is connected while the discovery verifies it. */
  private successor: MonitoredServer | null = null;
  /** When {@link server} first reported that it is a replica. */
  private replicaSinceMs: number | null = null;
  private promotionPoll: Timer | null = null;
  private hold: Timer | null = null;
  /** The last server that clients could use, and since when they cannot. */
  private lastUsed: MonitoredServer | null = null;
  private pausedAtMs: number | null = null;
  private lastVerdict: ReturnType<Route['verdictOn']> = 'leave';

  constructor(
    readonly context: ServerContext,
    sentinelPlatform: ClientPlatform,
    private readonly pollIntervalMs: number,
    private readonly owner: MasterRouteOwner,
  ) {
    this.toReachable = addressTranslation(context.settings.addressMap);
    this.search = new LeaderSearch(
      context,
      (address, requestedAtMs) => this.onLeader(address, requestedAtMs),
      (address) =>
        this.server && sameAddress(this.server.address, address) ? this.server.lateForMs : -Infinity,
    );
    this.sentinels =
      context.settings.isMasterExternal === true ? null : this.followSentinels(sentinelPlatform);
  }

  get master(): HostAndPort | null {
    return this.verified()?.address ?? null;
  }

  /** The master, or the last one while there is none. */
  get lastMaster(): MonitoredServer | null {
    return this.lastUsed;
  }

  get isHolding(): boolean {
    return this.hold !== null;
  }

  get problem(): string {
    const { server } = this;
    if (server === null || !this.isNamed()) return this.discoveryProblem;
    if (this.isHolding) return 'A failover is in progress.';
    return `${server.name}: ${server.report === null ? server.problem : 'it is a replica'}.`;
  }

  /** Whether polling can slow down. A proxy whose owner sets the master needs the responses only for its clients. */
  get isIdle(): boolean {
    return this.sentinels === null && this.context.counters.clients === 0 && this.verified() !== null;
  }

  /** The replica port needs the master's offset at each poll. */
  get isSubscribed(): boolean {
    return (
      this.sentinels === null && this.context.settings.replicaPort === undefined && this.verified() !== null
    );
  }

  get isSearching(): boolean {
    return this.search.isRunning;
  }

  /** The search runs while the master is not pushed, or the pushed one does not work. */
  updateSearch(isPushed = this.isPushed): void {
    const { server, externalMaster } = this;
    this.isPushed = isPushed;
    if (isPushed === null) return;
    const nowMs = this.context.platform.clock.monotonicMs();
    const isExternalMaster =
      externalMaster !== null && this.master !== null && sameAddress(externalMaster, this.master);
    const lateForMs = server === null || server.isBusy ? -Infinity : server.lateForMs;
    const failingForMs = isExternalMaster ? lateForMs : nowMs - (this.pausedAtMs ?? this.usedAtMs);
    if (!isPushed || failingForMs >= SEARCH_DELAY_MS) this.search.start(isPushed);
    else if (failingForMs < 0) this.search.stop();
  }

  start(): void {
    this.sentinels?.discovery.start();
    this.sentinels?.notices.update();
  }

  stop(): void {
    this.sentinels?.discovery.stop();
    this.search.stop();
    this.sentinels?.notices.stop();
    this.hold?.cancel();
    this.promotionPoll?.cancel();
    this.server?.close();
    for (const [server, timer] of this.standbyWatches) {
      timer.cancel();
      server.close();
    }
  }

  setMaster(master: HostAndPort): void {
    this.externalMaster = master;
    this.use(master, false);
  }

  choose(): MonitoredServer | null {
    return this.isHolding ? null : this.verified();
  }

  verdictOn(server: MonitoredServer): 'use' | 'hold' | 'leave' {
    if (server !== this.server || server.report?.role === 'replica') return 'leave';
    return this.isHolding ? 'hold' : 'use';
  }

  serverOfCursor(): null {
    return null;
  }

  onReport(server: MonitoredServer, report: RoleReport, requestedAtMs: number): void {
    if (server !== this.server) return;
    if (report.role === 'master') {
      for (const replica of report.replicas) this.recordMember(this.toReachable(replica));
      this.owner.onMasterReport(server, report, requestedAtMs);
    } else if (this.mayBePromotedSoon(server)) {
      const delayMs = Math.max(PROMOTION_POLL_MS, PROMOTION_POLL_SHARE * this.replicaForMs());
      this.promotionPoll?.cancel();
      this.promotionPoll = this.context.platform.timers.after(delayMs, () => server.recheck(() => undefined));
    } else if (!this.isHolding && this.members.has(formatAddress(this.toReachable(report.master)))) {
      this.use(this.toReachable(report.master), true);
    } else {
      this.returnToNamed(server);
    }
    this.update();
  }

  /** Only a proxy that can forward requests the route. */
  get wantsMigrationRoute(): boolean {
    return this.context.settings.forwarding !== undefined;
  }

  onMigrationRoute(server: MonitoredServer): void {
    if (server === this.server) this.owner.onMigrationRoute?.();
  }

  doubts(server: MonitoredServer): boolean {
    return server === this.server && server.report?.role !== 'master';
  }

  onDisconnected(server: MonitoredServer): void {
    if (server !== this.server) return;
    this.returnToNamed(server);
    this.update();
  }

  private followSentinels(sentinelPlatform: ClientPlatform): Sentinels {
    const { context } = this;
    const {
      sentinels,
      name,
      masterUsername,
      masterPassword,
      sentinelUsername,
      sentinelPassword,
      addressMap,
    } = context.settings;
    const discovery = new MasterDiscovery(
      { ...context.platform, sentinelNetwork: sentinelPlatform.network },
      {
        ...{ sentinels, name, addressMap },
        ...{ masterUsername, masterPassword, sentinelUsername, sentinelPassword },
        optionalLogin: context.settings.optionalLogin,
        retryDelayMs: DISCOVERY_RETRY_MS,
      },
    );
    discovery.on('master', ({ address }) => this.use(address, false));
    discovery.on('lost', ({ address }, reason) => this.onLost(address, reason));
    discovery.on('unresolved', (error) => {
      this.discoveryProblem = `${error.message}.`;
      if (!this.isFollowing) context.log.warning(error.message);
    });
    const notices = new FailoverNotices(context, sentinelPlatform, discovery.sentinelLogins, {
      sentinels: () => discovery.sentinels,
      onBegun: (master) => this.beginHold(master),
      onAborted: () => this.endHold(),
      onPromoted: (sentinel, master) => {
        discovery.askFirst(sentinel, master);
        this.prepareFor(this.toReachable(master));
      },
    });
    return { discovery, notices };
  }

  private get named(): HostAndPort | undefined {
    return this.externalMaster ?? this.sentinels?.discovery.master?.address;
  }

  /**
   * Returns to the server that the sentinels named, because following the servers has led to no master. The discovery emits no event if its
   * master has stayed the same meanwhile.
   */
  private returnToNamed(server: MonitoredServer): void {
    const { named } = this;
    const isLate =
      this.context.platform.clock.monotonicMs() - Math.max(this.usedAtMs, this.pausedAtMs ?? Infinity) >=
      SUCCESSION_MS;
    if (
      named !== undefined &&
      isLate &&
      !sameAddress(named, server.address) &&
      !this.search.contradicts(named)
    )
      this.use(named, false);
  }

  /** Two servers name each other as master during a switchover. So a server that was never seen as master is not left immediately. */
  private mayBePromotedSoon(server: MonitoredServer): boolean {
    return (
      server !== this.lastUsed && this.replicaForMs() < (this.isFollowing ? SUCCESSION_MS : PROMOTION_MS)
    );
  }

  private replicaForMs(): number {
    const nowMs = this.context.platform.clock.monotonicMs();
    return nowMs - (this.replicaSinceMs ??= nowMs);
  }

  private recordMember(address: HostAndPort): void {
    const { members } = this;
    const name = formatAddress(address);
    // Resolve a possible successor's address now, because the DNS server may fail together with the master.
    if (!members.delete(name)) prefetchAddress(this.context.platform.network, address.host);
    members.add(name);
    for (const oldest of members) if (members.size > MAX_MEMBERS) members.delete(oldest);
  }

  private isNamed(): boolean {
    return this.isFollowing || this.named !== undefined;
  }

  private verified(): MonitoredServer | null {
    return this.isNamed() && this.server?.report?.role === 'master' ? this.server : null;
  }

  private use(address: HostAndPort, isFollowing: boolean): void {
    this.isFollowing = isFollowing;
    this.usedAtMs = this.context.platform.clock.monotonicMs();
    this.recordMember(address);
    this.sentinels?.notices.update();
    if (this.server !== null && sameAddress(this.server.address, address)) {
      this.server.recheck(() => undefined);
    } else {
      this.retire();
      this.replicaSinceMs = null;
      this.server = this.adoptSuccessor(address) ?? this.watch(address);
      this.endHold();
    }
    this.update();
  }

  /** A leader's response to a request from before the last change may be outdated. */
  private onLeader(address: HostAndPort, requestedAtMs: number): void {
    const isUsed = this.server !== null && sameAddress(this.server.address, address);
    if (!isUsed && requestedAtMs < this.usedAtMs) return;
    if (isUsed && this.verified() !== null) this.isFollowing = true;
    else this.use(address, true);
  }

  private onLost(address: HostAndPort, reason: Error): void {
    this.discoveryProblem = `${formatAddress(address)} was lost: ${reasonOf(reason)}.`;
    const isSuperseded = reason instanceof ClientError && reason.code === 'SUPERSEDED';
    if (isSuperseded && this.server !== null && sameAddress(this.server.address, address)) this.retire();
    this.update();
  }

  private retire(): void {
    const { server } = this;
    if (server === null) return;
    this.server = null;
    server.onReplaced();
    this.keepWatching(server);
    this.owner.onChange();
  }

  private watch(address: HostAndPort): MonitoredServer {
    return new MonitoredServer(this.context, address, this.pollIntervalMs, this);
  }

  private keepWatching(server: MonitoredServer): void {
    const timer = this.context.platform.timers.after(STANDBY_WATCH_MS, () => {
      this.standbyWatches.delete(server);
      if (this.successor === server) this.successor = null;
      server.close();
    });
    this.standbyWatches.set(server, timer);
  }

  private prepareFor(address: HostAndPort): void {
    const isWatched = [this.server, this.successor].some(
      (server) => server !== null && sameAddress(server.address, address),
    );
    if (isWatched || !this.members.has(formatAddress(address))) return;
    this.successor = this.watch(address);
    this.keepWatching(this.successor);
  }

  private adoptSuccessor(address: HostAndPort): MonitoredServer | null {
    const { successor } = this;
    if (successor?.hasAllScripts !== true || !sameAddress(successor.address, address)) return null;
    this.successor = null;
    this.standbyWatches.get(successor)?.cancel();
    this.standbyWatches.delete(successor);
    // Check the successor again, because its reports so far were ignored.
    successor.recheck(() => undefined);
    return successor;
  }

  private beginHold(master: HostAndPort): void {
    // A sentinel that has not heard of the last failover or switchover may start one for the former master.
    const { server } = this;
    if (this.hold !== null || server === null || !sameAddress(server.address, this.toReachable(master)))
      return;
    const hold = this.context.platform.timers.after(MAX_HOLD_MS, () => this.endHold());
    this.hold = hold;
    server.request(['INFO', 'replication'], (reply) => {
      if (this.hold === hold && infoFields(reply).has('durable_state')) this.endHold();
    });
    this.update();
  }

  private endHold(): void {
    if (this.hold === null) return;
    this.hold.cancel();
    this.hold = null;
    this.update();
  }

  /** Counts and logs a change of the master, and notifies the clients. */
  private update(): void {
    const usable = this.choose();
    const verdict = this.server === null ? 'leave' : this.verdictOn(this.server);
    const wasUsable = this.pausedAtMs === null ? this.lastUsed : null;
    if (usable === wasUsable && verdict === this.lastVerdict) return;
    this.lastVerdict = verdict;
    if (usable === null && wasUsable !== null) this.recordPause();
    else if (usable !== null && usable !== wasUsable) this.recordMaster(usable);
    this.owner.onChange();
  }

  private recordPause(): void {
    const { platform, counters, log } = this.context;
    this.pausedAtMs = platform.clock.monotonicMs();
    counters.pauses++;
    log.notice(`Commands wait for a master. ${this.problem}`);
  }

  private recordMaster(server: MonitoredServer): void {
    const { platform, counters, log } = this.context;
    const pausedMs =
      this.pausedAtMs === null ? 0 : Math.round(platform.clock.monotonicMs() - this.pausedAtMs);
    counters.pausedMs += pausedMs;
    if (this.lastUsed !== null && !sameAddress(this.lastUsed.address, server.address)) counters.failovers++;
    log.notice(
      `The master is ${server.name}${this.lastUsed === null ? '' : `, after a pause of ${pausedMs} ms`}`,
    );
    this.lastUsed = server;
    this.pausedAtMs = null;
  }
}
