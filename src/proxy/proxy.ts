/** A proxy: its ports, its clients, and the routes that lead them to the servers of one Sentinel group or of one cluster. */
import { formatAddress, type HostAndPort } from '../client/address.js';
import { credentialsFromText } from '../client/credentials.js';
import type { StalledCommand } from '../failover/detection/stalled-command-file.js';
import type { Logger } from '../base/log/logger.js';
import { knobsOf } from '../base/platform/tuning-constants.js';
import type { Connection, Network, Timer } from '../base/platform/platform.js';
import type { AcceptedClient } from './clients/accepted-client.js';
import { ProxyClient } from './clients/proxy-client.js';
import { commandLimitBytes, OversizedCommands } from './cluster/oversized-commands.js';
import { ClusterClient } from './cluster/cluster-client.js';
import { ShardMap } from './cluster/map/shard-map.js';
import { ClientIdMapping } from './cluster/client-id-mapping.js';
import type { ProxyContext } from './context.js';
import type { ProxyPlatform } from './resources.js';
import { newCounters, type ProxyCounters } from './counters.js';
import type { ProxyError } from './errors.js';
import { FailureLog } from './failure-log.js';
import { Forwarding } from './forwarding/forwarding.js';
import { BackgroundWorkPacer } from './links/background-work-pacer.js';
import { TOO_MANY_CLIENTS } from './proxy-replies.js';
import { InputQueue } from './input-throttle.js';
import { Ports, type Port } from './ports.js';
import { ScriptStore } from './script-store.js';
import { LinkPool } from './servers/link-pool.js';
import { MasterRoute } from './servers/master-route.js';
import { ReplicaRoute } from './servers/replica-route.js';
import type { Route } from './servers/route.js';
import { withDefaults, type ProxySettings } from './settings.js';
import { LatencyHistogram } from './latencies.js';
import { BufferPool } from './framing/buffer-pool.js';

/** How often the servers are polled for their role and offset. */
const POLL_INTERVAL_MS = 100;
const TICK_INTERVAL_MS = 1000;
const LOOPBACK = /^(?:(?:::ffff:)?127\.|::1$)/;

export class Proxy {
  readonly counters: ProxyCounters = newCounters();
  readonly latencies = new LatencyHistogram();
  /** The addresses that were bound; null before the start, and without that port. */
  address: HostAndPort | null = null;
  replicaAddress: HostAndPort | null = null;
  isRefusing = false;

  private readonly context: ProxyContext & { forwarding: Forwarding | null };
  private readonly failureLog: FailureLog;
  private servers: MasterRoute | ShardMap;
  /** The destination of the main port. */
  private mainRoute: Route | ShardMap;
  private readonly visibleIds = new ClientIdMapping();
  private replicaRoute: ReplicaRoute | null = null;
  private readonly clients = new Set<AcceptedClient>();
  private ports: Ports | null = null;
  private readonly timers: Timer[] = [];
  private phase: 'running' | 'stopping' | 'stopped' = 'running';
  private readonly stopCallbacks: (() => void)[] = [];

  /**
   * @param platform its network listens for clients and connects to the servers
   * @param sentinelNetwork connects to the sentinels
   */
  constructor(
    platform: ProxyPlatform,
    settings: ProxySettings,
    log: Logger,
    sentinelNetwork: Network = platform.network,
  ) {
    const knobs = knobsOf(platform);
    const complete = withDefaults(settings, knobs);
    // This also limits the free buffers that the pool keeps for reuse.
    const preallocationLimitBytes = complete.maxTotalBytes / 8;
    this.context = {
      platform,
      settings: complete,
      knobs,
      credentials: credentialsFromText(
        settings.masterUsername,
        settings.masterPassword,
        settings.optionalLogin,
      ),
      log,
      counters: this.counters,
      latencies: this.latencies,
      memory: {
        usedBytes: 0,
        preallocationLimitBytes,
        pool: new BufferPool(platform.timers, knobs.sharedBufferBytes, preallocationLimitBytes),
      },
      oversized: new OversizedCommands(
        platform,
        settings.maxClientBytes ??
          Math.max(complete.maxClientBytes, commandLimitBytes(platform.memory.limitBytes())),
      ),
      scripts: new ScriptStore(),
      links: new LinkPool(),
      clientInputs: new InputQueue(platform),
      linkInputs: new InputQueue(platform),
      idleReconnects: new BackgroundWorkPacer(platform.timers),
      clientsById: new Map(),
      busyAtMs: new Map(),
      outage: null,
      incarnationsWithoutSessions: new WeakSet(),
      forwarding: null,
      isSource: false,
      copiedMaster: null,
    };
    this.failureLog = new FailureLog(this.counters, log);
    const sentinelPlatform = { timers: platform.timers, network: sentinelNetwork };
    this.servers =
      settings.cluster === undefined
        ? new MasterRoute(this.context, sentinelPlatform, this.pollIntervalMs, {
            onChange: () => {
              this.context.forwarding?.onGroupChange();
              this.notifyClients();
            },
            onMigrationRoute: () => this.context.forwarding?.onGroupChange(),
            onMasterReport: (...report) => this.replicaRoute?.onMasterReport(...report),
          })
        : new ShardMap(this.context, settings.cluster, () => this.notifyClients());
    if (settings.forwarding !== undefined && this.servers instanceof MasterRoute)
      this.context.forwarding = new Forwarding(
        this.context,
        settings.forwarding,
        this.servers,
        this.pollIntervalMs,
        {
          onChange: () => this.notifyClients(),
          usesSource: () =>
            this.clients.values().some((client) => client instanceof ProxyClient && client.usesSource),
        },
      );
    this.mainRoute = this.servers instanceof MasterRoute ? this.forwarded(this.servers) : this.servers;
  }

  /** The master that clients use; null while there is none. In a cluster it is that of slot 0, and null while any shard has none. */
  get master(): HostAndPort | null {
    return this.servers.master;
  }

  /** Whether a client that is accepted would be served. */
  get isReady(): boolean {
    const { servers } = this;
    const hasServer = servers instanceof ShardMap ? servers.messageShard !== null : servers.master !== null;
    return this.phase === 'running' && this.address !== null && hasServer;
  }

  /** Calls back when the ports are open. Commands that arrive before a master is known wait for it. */
  start(callback: (error: ProxyError | null) => void): void {
    this.findServers();
    this.listen(callback);
  }

  /** The first half of {@link start}: opens the ports, for an owner that obtains the proxy's credentials later. */
  listen(callback: (error: ProxyError | null) => void): void {
    const { context, servers } = this;
    this.timers.push(context.platform.timers.every(TICK_INTERVAL_MS, () => this.tick()));
    if (context.settings.replicaPort !== undefined && servers instanceof MasterRoute)
      this.replicaRoute = new ReplicaRoute(context, servers, this.pollIntervalMs, () => this.notifyClients());
    this.ports = new Ports(context, this.wantedPorts());
    this.admitClients(callback);
  }

  /** The second half of {@link start}: starts to look for the servers. */
  findServers(): void {
    this.servers.start();
  }

  /**
   * Sets the seed nodes of the cluster. Before {@link findServers} this also turns a group's proxy into a cluster proxy; waiting clients
   * keep their connections and commands.
   */
  useCluster(seeds: readonly HostAndPort[]): void {
    if (this.servers instanceof ShardMap) return void (this.servers.seeds = seeds);
    const waiting = [...this.clients].flatMap((client) => client.detach() ?? []);
    this.servers.stop();
    this.context.forwarding = null;
    this.mainRoute = this.servers = new ShardMap(this.context, seeds, () => this.notifyClients());
    this.counters.connections -= waiting.length;
    for (const { connection, input } of waiting) {
      this.accept(connection, this.servers);
      if (input.length > 0) connection.handler.onData(input);
    }
  }

  /** Sets the reason given in the errors of commands that time out before {@link findServers} is called. */
  setWaitReason(reason: string): void {
    if (this.servers instanceof ShardMap) this.servers.problem = reason;
    else this.servers.discoveryProblem = reason;
  }

  /** Sets or clears a known outage. During one, commands that find no master fail quickly, because waiting would not help. */
  setOutage(reason: string | null): void {
    if (reason === this.context.outage) return;
    this.context.outage = reason;
    this.notifyClients();
  }

  /** Ends all connections and closes the ports, because a client tries its next address only if it cannot connect. */
  refuseClients(): void {
    this.isRefusing = true;
    this.ports?.close();
    this.disconnectClients();
  }

  /** Opens the ports. The proxy stops if that fails. */
  admitClients(callback: (error: ProxyError | null) => void): void {
    this.isRefusing = false;
    this.ports?.open((error) =>
      error?.code === 'CANNOT_LISTEN' ? this.stop(() => callback(error)) : callback(error),
    );
  }

  /** Closes the ports, lets the commands in flight finish within `shutdownTimeoutMs`, and closes all connections. */
  stop(callback: () => void): void {
    if (this.phase === 'stopped') return callback();
    this.stopCallbacks.push(callback);
    if (this.phase === 'stopping') return;
    this.phase = 'stopping';
    const { platform, settings } = this.context;
    this.ports?.close();
    this.ports = null;
    this.timers.push(platform.timers.after(settings.shutdownTimeoutMs, () => this.disconnectClients()));
    for (const client of this.clients) client.stop();
    this.finishIfEmpty();
  }

  /** Sets the master from outside (see `isMasterExternal`). The server still has to confirm its role. */
  setMaster(master: HostAndPort): void {
    if (this.servers instanceof MasterRoute && this.phase !== 'stopped') this.servers.setMaster(master);
  }

  /** Sets whether the owner is pushing the master. If not, the proxy polls its `durableServers` even while it has a master. */
  setMasterPushed(isPushed: boolean): void {
    if (this.servers instanceof MasterRoute && this.phase !== 'stopped') this.servers.updateSearch(isPushed);
  }

  get isSearching(): boolean {
    return this.servers instanceof MasterRoute && this.servers.isSearching;
  }

  /** Reports that a server is stuck in a command. If the server is replaced, that command is not sent to its successor. */
  onStall(server: HostAndPort, stall: StalledCommand): void {
    for (const client of this.clients) client.onStall(server, stall);
  }

  /** Reports that a server is running a slow command, so that its silence is not mistaken for dead connections. */
  onServerBusy(server: HostAndPort): void {
    this.context.busyAtMs.set(formatAddress(server), this.context.platform.clock.monotonicMs());
  }

  /** Forgets the known cluster, because a new one was set up at the same addresses. */
  forgetCluster(): void {
    if (this.servers instanceof ShardMap) this.servers.forgetCluster();
  }

  addressOfNode(id: string): HostAndPort | undefined {
    return this.servers instanceof ShardMap ? this.servers.nodes.get(id)?.address : undefined;
  }

  disconnectClients(): void {
    for (const client of this.clients) client.destroy();
  }

  /** The interval also limits the accuracy of a replica's lag, which is known to within two polls. */
  private get pollIntervalMs(): number {
    const { replicaPort, maxReplicaLagMs } = this.context.settings;
    return replicaPort === undefined
      ? POLL_INTERVAL_MS
      : Math.min(POLL_INTERVAL_MS, Math.ceil(maxReplicaLagMs / 4));
  }

  private forwarded(route: Route): Route {
    return this.context.forwarding?.routeFor(route) ?? route;
  }

  private wantedPorts(): Port[] {
    const { servers } = this;
    const replicaRoute = this.replicaRoute && this.forwarded(this.replicaRoute);
    const { host, port, replicaPort, socketPath, name } = this.context.settings;
    const main = {
      destination: servers instanceof ShardMap ? 'the cluster' : `the master of ${name}`,
      accept: (connection: Connection) => this.accept(connection, this.mainRoute),
    };
    const ports: Port[] = [{ address: { host, port }, onBound: (bound) => (this.address = bound), ...main }];
    if (socketPath !== undefined) ports.push({ address: { path: socketPath }, ...main });
    if (replicaPort !== undefined && replicaRoute !== null)
      ports.push({
        address: { host, port: replicaPort },
        onBound: (bound) => (this.replicaAddress = bound),
        destination: 'its replicas',
        accept: (connection) => this.accept(connection, replicaRoute),
      });
    return ports;
  }

  private accept(connection: Connection, route: Route | ShardMap): void {
    const { context, counters, clients } = this;
    const needsProtection = this.needsProtection(connection);
    const onGone = (gone: AcceptedClient): void => {
      clients.delete(gone);
      counters.clients = clients.size;
      this.finishIfEmpty();
    };
    const client =
      route instanceof ShardMap
        ? new ClusterClient(context, route, this.visibleIds, connection, needsProtection, onGone)
        : new ProxyClient(context, route, connection, needsProtection, onGone);
    clients.add(client);
    counters.clients = clients.size;
    counters.connections++;
    if (route instanceof ShardMap && clients.size === 1) route.wake();
    // A TLS handshake, or a wait in a reconnect storm, may end after the port was closed.
    if (this.phase !== 'running' || this.isRefusing) client.destroy();
    else if (clients.size > context.settings.maxClients) client.close(TOO_MANY_CLIENTS);
    else client.advance();
  }

  private needsProtection(connection: Connection): boolean {
    const { protectedMode, listenTls } = this.context.settings;
    const hasCertificate = listenTls?.().clientCertificates === 'required';
    return (
      protectedMode &&
      !hasCertificate &&
      !connection.isLocalSocket &&
      !LOOPBACK.test(connection.remoteAddress)
    );
  }

  private tick(): void {
    this.context.links.tick();
    this.context.memory.pool?.tick();
    if (this.servers instanceof MasterRoute) this.servers.updateSearch();
    this.context.forwarding?.tick();
    for (const client of this.clients) client.tick();
    this.failureLog.flush();
  }

  private notifyClients(): void {
    for (const client of this.clients) client.onRouteChange();
    this.context.settings.onRouteChange?.();
  }

  private finishIfEmpty(): void {
    if (this.phase !== 'stopping' || this.clients.size > 0) return;
    this.phase = 'stopped';
    for (const timer of this.timers) timer.cancel();
    this.replicaRoute?.stop();
    this.context.forwarding?.stop();
    this.servers.stop();
    this.context.links.close();
    this.failureLog.flush();
    for (const callback of this.stopCallbacks.splice(0)) callback();
  }
}
