/**
 * Finds the master of a durable group by polling its servers, while its members hang or do not push it. Only the leader is polled while it
 * works, and all servers otherwise.
 */
import { sameAddress, type HostAndPort } from '../../client/address.js';
import { ClientConnection, type ResponseCallback } from '../../client/connection.js';
import { infoFields, type InfoFields } from '../../client/info.js';
import type { Timer } from '../../base/platform/platform.js';
import type { ProxyResources } from '../resources.js';

/** The poll interval for a working leader, and that between two rounds without one. */
const LEADER_POLL_MS = 500;
const SEARCH_POLL_MS = 100;
/** The poll interval while members may still push the master. A thousand searching proxies must not add to the load of a slow one. */
const BACKUP_POLL_MS = 1000;
/** The poll interval for a short time after the leader's connection breaks or its response is late, because a successor may appear soon. */
const FAST_POLL_MS = 15;
const FAST_POLL_WINDOW_MS = 500;
/** A leader that has not responded for this long may have been replaced. */
const SILENCE_MS = 300;
const TIMEOUT_MS = 1000;
/** The timeout of the first response, which includes the TCP and TLS handshakes with a possibly distant server. */
const FIRST_TIMEOUT_MS = 3000;

interface PolledServer {
  readonly address: HostAndPort;
  connection: ClientConnection | null;
  requestedAtMs: number;
  isAwaited: boolean;
}

interface Leader {
  readonly server: PolledServer;
  readonly group: string | undefined;
  readonly electionTerm: number;
  /** The leader's last response said that it can acknowledge writes. */
  canAcknowledge: boolean;
}

export class LeaderSearch {
  private listed: readonly PolledServer[] = [];
  /** The master of a listed server, if it is a new member that this proxy's list lacks. */
  private unlisted: PolledServer | null = null;
  private leader: Leader | null = null;
  private timer: Timer | null = null;
  private isBackup = false;
  private fastPollUntilMs = -Infinity;

  /**
   * @param onLeader called for each response of the leader, with the time of the request
   * @param lateForMs as in `MonitoredServer`
   */
  constructor(
    private readonly context: ProxyResources,
    private readonly onLeader: (address: HostAndPort, requestedAtMs: number) => void,
    private readonly lateForMs: (address: HostAndPort) => number,
  ) {}

  /** Whether another server than this one is known to lead and to work. */
  contradicts(address: HostAndPort): boolean {
    const leader = this.workingLeader;
    return leader !== null && !sameAddress(leader.address, address);
  }

  get isRunning(): boolean {
    return this.timer !== null;
  }

  /** @param isBackup members still seem to push the master */
  start(isBackup: boolean): void {
    this.isBackup = isBackup;
    if (this.isRunning) return;
    this.listed = this.context.settings.durableServers?.().map(notYetPolled) ?? [];
    this.unlisted = null;
    if (this.listed.length < 2) return;
    this.schedule();
    this.pollAll();
  }

  stop(): void {
    if (this.timer === null) return;
    this.timer.cancel();
    this.timer = this.leader = null;
    for (const { connection } of this.servers) connection?.close();
  }

  /** @param gone a server that is polled no more often than in a normal search */
  private pollAll(gone?: PolledServer): void {
    for (const server of this.servers)
      if (server !== gone || this.nowMs - server.requestedAtMs >= SEARCH_POLL_MS) this.pollServer(server);
  }

  private get servers(): readonly PolledServer[] {
    return this.unlisted === null ? this.listed : [...this.listed, this.unlisted];
  }

  private get workingLeader(): PolledServer | null {
    if (this.leader?.canAcknowledge !== true) return null;
    const { server } = this.leader;
    const isSilent = server.isAwaited && this.nowMs - server.requestedAtMs > SILENCE_MS;
    return isSilent || this.lateForMs(server.address) >= 0 ? null : server;
  }

  private get pollsFast(): boolean {
    if (this.leader === null || this.workingLeader !== null) return false;
    const lateForMs = this.lateForMs(this.leader.server.address);
    const isAwaited = lateForMs >= 0 && lateForMs < FAST_POLL_WINDOW_MS && this.context.counters.clients > 0;
    return isAwaited || this.nowMs < this.fastPollUntilMs;
  }

  private get nowMs(): number {
    return this.context.platform.clock.monotonicMs();
  }

  private poll(): void {
    const leader = this.workingLeader;
    if (leader === null) this.pollAll(this.pollsFast ? this.leader?.server : undefined);
    else if (this.nowMs - leader.requestedAtMs >= LEADER_POLL_MS) this.pollServer(leader);
    this.schedule();
  }

  private schedule(): void {
    this.timer?.cancel();
    const delayMs = this.isBackup ? BACKUP_POLL_MS : this.pollsFast ? FAST_POLL_MS : SEARCH_POLL_MS;
    this.timer = this.context.platform.timers.after(delayMs, () => this.poll());
  }

  private pollServer(server: PolledServer): void {
    if (server.isAwaited || this.timer === null) return;
    const requestedAtMs = this.nowMs;
    server.requestedAtMs = requestedAtMs;
    server.isAwaited = true;
    const timeoutMs = server.connection === null ? FIRST_TIMEOUT_MS : TIMEOUT_MS;
    const onResponse: ResponseCallback = (error, reply) => {
      server.isAwaited = false;
      if (error === null) this.handleInfo(server, infoFields(reply), requestedAtMs);
    };
    (server.connection ??= this.connect(server)).ask(['INFO', 'replication'], onResponse, timeoutMs);
  }

  private connect(server: PolledServer): ClientConnection {
    const { platform, credentials } = this.context;
    const timeouts = { connectTimeoutMs: TIMEOUT_MS, acceptedTimeoutMs: FIRST_TIMEOUT_MS };
    const connection = new ClientConnection(platform, {
      address: server.address,
      ...credentials,
      ...timeouts,
    });
    connection.once('close', () => {
      server.connection = null;
      if (this.leader?.server !== server || !this.leader.canAcknowledge || this.timer === null) return;
      this.leader.canAcknowledge = false;
      this.fastPollUntilMs = this.nowMs + FAST_POLL_WINDOW_MS;
      this.schedule();
    });
    return connection;
  }

  private include(master: HostAndPort): void {
    if (this.servers.some(({ address }) => sameAddress(address, master))) return;
    this.unlisted?.connection?.close();
    this.unlisted = notYetPolled(master);
    this.pollServer(this.unlisted);
  }

  private handleInfo(server: PolledServer, info: InfoFields, requestedAtMs: number): void {
    const count = (name: string): number => Number(info.get(name)) || 0;
    const known = this.leader;
    if (info.get('durable_state') !== 'leading') {
      if (known?.server === server) known.canAcknowledge = false;
      if (
        server !== this.unlisted &&
        info.get('master_link_status') === 'up' &&
        count('durable_counts') === 1
      )
        this.include({ host: info.get('master_host') ?? '', port: count('master_port') });
      return;
    }
    const [group, electionTerm] = [info.get('durable_group'), count('durable_term')];
    const needed = count(
      info.has('durable_replicas_needed') ? 'durable_replicas_needed' : 'min_replicas_to_acknowledge',
    );
    const canAcknowledge =
      count('durable_members_connected') >= needed &&
      count('durable_isolated') + count('durable_disk_problem') === 0;
    // The terms of a group that an operator has recreated cannot be compared with those of the former one.
    const isLatest =
      known === null || (known.group === group ? electionTerm >= known.electionTerm : canAcknowledge);
    if (!isLatest) return;
    this.leader = { server, group, electionTerm, canAcknowledge };
    if (canAcknowledge || (known !== null && electionTerm > known.electionTerm))
      this.onLeader(server.address, requestedAtMs);
  }
}

function notYetPolled(address: HostAndPort): PolledServer {
  return { address, connection: null, requestedAtMs: -Infinity, isAwaited: false };
}
