/**
 * A data server, and the proxy's control connection to it. That connection learns the role, loads the known scripts into a new process, and
 * interrupts blocked commands. It never carries a client's command, because it has the proxy's login.
 */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { ClientConnection } from '../../client/connection.js';
import { reasonOf } from '../../client/errors.js';
import { infoFields, type InfoFields } from '../../client/info.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { FRAME_VERSION } from '../../base/multiplexing/frames.js';
import { MIN_PROTOCOL_VERSION, versionRefusal } from '../../failover/protocol-version.js';
import { isNumericAddress } from '../../base/platform/ip-address.js';
import type { Timer } from '../../base/platform/platform.js';
import { BytesSet } from '../../base/resp/bytes-map.js';
import { ROUTE_COMMAND, ROUTE_PUSH } from '../../base/resp/migration-route.js';
import { PROBE_PADDING } from '../../base/resp/well-known-names.js';
import { cursorTagFrom } from '../commands/scan-cursors.js';
import { readRole, type RoleReport } from '../../client/role-report.js';
import { ServerReplicationHistory } from './server-replication-history.js';
import type { ProxyResources } from '../resources.js';
import type { InputQueue } from '../input-throttle.js';

const CONNECT_TIMEOUT_MS = 1000;
/** After this time without a reply the connection is reopened, because TCP may need minutes to notice that a path works again. */
const REPLY_TIMEOUT_MS = 5000;
/** A server that has not responded for this long is considered frozen when clients leave it. */
const SILENCE_MS = 500;
/** A durable master's response is late if it takes this much longer than the previous one. A successor may then appear soon. */
const LATE_MS = 200;
/** Replaces `LATE_MS` for a master that already has a successor. */
const REPLACED_LATE_MS = 40;
/** A connection by host name that reaches an unexpected server is reopened after this time. */
const UNEXPECTED_SERVER_RETRY_MS = 1000;
/** A report that a server is busy holds until the next one is overdue. */
const BUSY_REPORT_MS = 1500;
/** The poll interval while no client needs the results. */
export const IDLE_POLL_MS = 1000;
/** The poll interval of a subscribed proxy without traffic, which polls only to detect a dead connection. */
const KEEP_ALIVE_MS = 5000;
/** The poll interval of a cluster proxy without clients; see `mayBeDormant`. */
export const DORMANT_POLL_MS = 10_000;
const MINOR_RELEASE = /^0\.(\d+)\./;
/** The errors of a server that will accept the command later. */
const TEMPORARY: ReadonlySet<string> = new Set(['LOADING', 'BUSY', 'NOTLEADING', 'NOREPLICAS', 'MASTERDOWN']);

/** One process of a server in one role. A restart or a role change starts a new incarnation. */
export interface ServerIncarnation {
  readonly role: RoleReport['role'];
  readonly cursorTag: number;
  readonly history: ServerReplicationHistory;
}

/** What the connections to the servers of one side of a migration share. */
export interface ServerContext extends ProxyResources {
  /** Shared links get a separate time budget for input in each turn, because one link carries the replies of many clients. */
  readonly linkInputs: InputQueue;
  /** By server address: when the server's member last reported that it is running a slow command. */
  readonly busyAtMs: Map<string, number>;
  readonly isSource: boolean;
  /** The master of this side whose data the migration has copied to the other side; null if it has not. */
  copiedMaster: MonitoredServer | null;
}

export interface ServerWatcher {
  readonly isIdle?: boolean;
  readonly isDormant?: boolean;
  /** Changes are pushed, so the role is verified only when the traffic of a shared link stops. */
  readonly isSubscribed?: boolean;
  /**
   * The server has reported its role.
   * @param requestedAtMs when the request was sent
   */
  onReport(server: MonitoredServer, report: RoleReport, requestedAtMs: number): void;
  /**
   * Whether the server differs from what the watcher expects. Its name may have resolved to another machine, which had that address before.
   */
  doubts?(server: MonitoredServer): boolean;
  onDisconnected(server: MonitoredServer): void;
  readonly wantsMigrationRoute?: boolean;
  /** The server has sent another {@link MonitoredServer.migrationRoute}. */
  onMigrationRoute?(server: MonitoredServer): void;
}

export class MonitoredServer {
  /** The last report on the current connection; null while the server cannot be used. */
  report: RoleReport | null = null;
  incarnation: ServerIncarnation = { role: 'replica', cursorTag: 0, history: new ServerReplicationHistory() };
  /** Counts the checks that have begun. */
  checkCount = 0;
  /** Why the server has no role report, and so cannot be used. */
  problem = 'it has not answered yet';

  /** Whether the server has said that it accepts a shared link from this proxy. */
  sharesLinks = false;
  isVedette = false;
  isDurable = false;
  /** When the current connection was opened. */
  connectedAtMs = 0;
  /** Null if the server does not report a run id. */
  runId: string | null = null;
  /** As JSON: where a migration wants the clients (forwarding/). Empty without forwarding, and null if the server does not know. */
  migrationRoute: string | null = null;

  private connection: ClientConnection | null = null;
  private poll: { readonly timer: Timer; readonly intervalMs: number } | null = null;
  private isClosed = false;
  private isPrepared = false;
  private loadedAdditions = 0;
  private sentLoads = 0;
  private doubtedSinceMs = Infinity;
  private lastRole: RoleReport['role'] | null = null;
  /** When the check in progress began; null if there is none. */
  private requestedAtMs: number | null = null;
  private lastCheckMs = 0;
  /** The `INFO replication` of the check in progress. */
  private replication: InfoFields | null = null;
  private isReplaced = false;
  /** Whether this former master has named its successor. A group may have a thousand proxies, which must not keep polling it. */
  private hasNamedSuccessor = false;
  private silence: Timer | null = null;
  /** A timer that runs from a request until the next response, even across failed connections. */
  private pathWatch: Timer | null = null;
  private hasUnconfirmedOutput = false;
  private heardAtMs = 0;
  private waitingForThisCheck: (() => void)[] = [];
  private waitingForNextCheck: (() => void)[] = [];
  private readonly deniedCommands = new Set<string>();
  /** The names of the shared links whose end the server has not confirmed. */
  private readonly endedLinks = new Set<string>();

  constructor(
    readonly context: ServerContext,
    readonly address: HostAndPort,
    private readonly pollIntervalMs: number,
    private readonly watcher: ServerWatcher,
  ) {
    this.pollEvery(pollIntervalMs);
    this.check();
  }

  get name(): string {
    return formatAddress(this.address);
  }

  get isSilent(): boolean {
    return (
      this.requestedAtMs !== null &&
      this.context.platform.clock.monotonicMs() - this.requestedAtMs > SILENCE_MS
    );
  }

  /** Whether the server's member reports a slow command. */
  get isBusy(): boolean {
    const { platform, busyAtMs } = this.context;
    if (busyAtMs.size === 0) return false;
    return platform.clock.monotonicMs() - (busyAtMs.get(this.name) ?? -Infinity) < BUSY_REPORT_MS;
  }

  /** For how long the response of this durable server has been late; negative if it is not. */
  get lateForMs(): number {
    if (this.requestedAtMs === null || this.report === null || !this.isDurable) return -Infinity;
    const lateMs = this.isReplaced ? REPLACED_LATE_MS : LATE_MS;
    return this.context.platform.clock.monotonicMs() - this.requestedAtMs - this.lastCheckMs - lateMs;
  }

  /** Whether no script has become known since this server got them. */
  get hasAllScripts(): boolean {
    return this.loadedAdditions === this.context.scripts.additions;
  }

  /** Checks the role again. Calls back when a request sent after this call has succeeded or failed. */
  recheck(callback: () => void): void {
    this.waitingForNextCheck.push(callback);
    this.check();
  }

  /** Like {@link recheck}, after the server has got the scripts that have become known since it was connected. */
  loadAllScripts(callback: () => void): void {
    if (!this.hasAllScripts) this.isPrepared = false;
    this.recheck(callback);
  }

  /** @param callback gets false if the server has not responded, or does not know the route */
  requestRoute(report: string | null, callback: (hasResponded: boolean) => void): void {
    this.request([...ROUTE_COMMAND, ...(report === null ? [] : [report])], (reply) => {
      if (reply !== null) this.setMigrationRoute(reply);
      callback(reply !== null);
    });
  }

  wake(): void {
    if (this.poll?.intervalMs === DORMANT_POLL_MS) this.check();
  }

  /** Called when a shared link has sent commands to this server. */
  onOutput(): void {
    if (this.silence === null) this.onInput();
    this.hasUnconfirmedOutput = true;
  }

  onInput(): void {
    this.hasUnconfirmedOutput = false;
    if (this.poll?.intervalMs !== KEEP_ALIVE_MS || this.isClosed) return;
    const { clock, timers } = this.context.platform;
    this.heardAtMs = clock.monotonicMs();
    this.silence ??= timers.after(this.pollIntervalMs, this.checkSilence);
  }

  /** Called when the server has a successor. The clients that leave must know soon whether it still responds. */
  onReplaced(): void {
    this.hasNamedSuccessor = this.context.settings.isMasterExternal === true;
    if (this.poll?.intervalMs !== KEEP_ALIVE_MS) return;
    this.isReplaced = true;
    this.check();
  }

  /** Sends a command on the control connection. The reply is null if that connection is down or breaks. */
  request(args: readonly string[], callback: (reply: Reply) => void): void {
    if (this.connection === null || this.report === null) callback(null);
    else this.connection.ask(args, (_error, reply) => callback(reply));
  }

  /** Ends the blocking command of a connection with an error, which proves that the command has popped nothing. */
  unblock(clientId: number): void {
    this.connection?.ask(['CLIENT', 'UNBLOCK', String(clientId), 'ERROR'], (_error, reply) =>
      this.warnOfDenial('CLIENT UNBLOCK', reply, 'Blocked commands may get an error in a planned failover.'),
    );
  }

  /** Reports the end of a shared link. The server may not have seen it, and would keep all clients of the link. */
  unshare(name: string): void {
    if (this.isClosed) return;
    this.endedLinks.add(name);
    this.connection?.ask(['SESSION', 'UNSHARE', name], (_error, reply) => {
      if (reply === 'OK') this.endedLinks.delete(name);
    });
  }

  /** @param info the section `replication` of INFO */
  updateMode(info: InfoFields): void {
    this.isDurable = info.has('durable_state');
  }

  close(): void {
    this.isClosed = true;
    this.report = null;
    this.poll?.timer.cancel();
    this.silence?.cancel();
    this.endPathWatch();
    this.connection?.close();
    this.endCheck();
    for (const callback of this.waitingForNextCheck.splice(0)) callback();
  }

  private readonly checkSilence = (): void => {
    const { clock, timers } = this.context.platform;
    const remainingMs = Math.floor(this.heardAtMs + this.pollIntervalMs - clock.monotonicMs());
    this.silence = remainingMs > 0 ? timers.after(remainingMs, this.checkSilence) : null;
    if (this.silence === null) this.check();
  };

  private get intervalMs(): number {
    if (this.connection === null && this.hasNamedSuccessor) return IDLE_POLL_MS;
    if (this.report === null || this.isReplaced) return this.pollIntervalMs;
    if (this.sharesLinks && this.watcher.isSubscribed === true) return KEEP_ALIVE_MS;
    if (this.watcher.isDormant === true) return DORMANT_POLL_MS;
    return this.watcher.isIdle === true ? IDLE_POLL_MS : this.pollIntervalMs;
  }

  private pollEvery(intervalMs: number): void {
    if (this.isClosed || this.poll?.intervalMs === intervalMs) return;
    this.poll?.timer.cancel();
    this.poll = { timer: this.context.platform.timers.every(intervalMs, () => this.check()), intervalMs };
  }

  private check(): void {
    if (this.requestedAtMs !== null || this.isClosed) return;
    const requestedAtMs = this.context.platform.clock.monotonicMs();
    this.requestedAtMs = requestedAtMs;
    this.waitingForThisCheck = this.waitingForNextCheck;
    this.waitingForNextCheck = [];
    const connection = (this.connection ??= this.connect());
    this.checkCount++;
    this.replication = null;
    if (!this.isPrepared) {
      this.prepare(connection);
    } else {
      if (this.report?.role === 'replica') this.loadNewScripts(connection);
      this.requestHistory(connection);
    }
    this.watchPath(connection);
    connection.ask(['ROLE'], (error, reply) => {
      if (error === null || error instanceof ReplyError) this.endPathWatch();
      if (error !== null) return;
      this.lastCheckMs = this.context.platform.clock.monotonicMs() - requestedAtMs;
      const report = readRole(reply);
      if (report !== null && this.isPrepared) this.accept(report, requestedAtMs);
      else if (reply instanceof ReplyError) this.problem = reply.message;
      this.endCheck();
      this.reconnectIfDoubted(requestedAtMs);
    });
  }

  /**
   * Requests `INFO replication`, except from a durable master, which needs no proof of its writes, and from a server without a run id,
   * which has refused INFO.
   */
  private requestHistory(connection: ClientConnection): void {
    if (this.isDurable || this.runId === null) return;
    connection.ask(['INFO', 'replication'], (error, reply) => {
      if (error !== null || typeof reply !== 'string') return;
      this.replication = infoFields(reply);
      this.updateMode(this.replication);
    });
  }

  private watchPath(connection: ClientConnection): void {
    const { network, timers } = this.context.platform;
    if (network.suspect === undefined) return;
    // A path that drops large packets stalls the clients' link, and must stall this check too.
    if (this.hasUnconfirmedOutput) connection.ask(['PING', PROBE_PADDING], () => undefined);
    this.hasUnconfirmedOutput = false;
    const watch: Timer = (this.pathWatch ??= timers.every(LATE_MS, () =>
      network.suspect?.(
        this.address,
        () => this.pathWatch === watch && !this.isBusy && !this.hasNamedSuccessor,
      ),
    ));
  }

  private endPathWatch(): void {
    this.pathWatch?.cancel();
    this.pathWatch = null;
  }

  private reconnectIfDoubted(nowMs: number): void {
    const isDoubted = this.watcher.doubts?.(this) === true && !isNumericAddress(this.address.host);
    this.doubtedSinceMs = isDoubted ? Math.min(this.doubtedSinceMs, nowMs) : Infinity;
    if (nowMs - Math.max(this.doubtedSinceMs, this.connectedAtMs) >= UNEXPECTED_SERVER_RETRY_MS)
      this.connection?.close();
  }

  private connect(): ClientConnection {
    const { platform, credentials } = this.context;
    this.connectedAtMs = platform.clock.monotonicMs();
    const connection = new ClientConnection(platform, {
      address: this.address,
      ...credentials,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      acceptedTimeoutMs: REPLY_TIMEOUT_MS,
      callTimeoutMs: REPLY_TIMEOUT_MS,
      isServerBusy: () => this.isBusy,
      handlePush: (reply) => {
        const isPush = Array.isArray(reply) && reply[0] === ROUTE_PUSH;
        if (isPush) this.setMigrationRoute(reply[1]);
        return isPush;
      },
    });
    connection.once('close', (error) => {
      if (this.isClosed) return;
      this.connection = null;
      this.report = null;
      this.isPrepared = false;
      this.problem = error === null ? 'it has closed the connection' : reasonOf(error);
      this.watcher.onDisconnected(this);
      this.endCheck();
      // A change of role closes this connection, and the server then names its successor.
      if (platform.clock.monotonicMs() - this.connectedAtMs >= this.pollIntervalMs) this.check();
    });
    return connection;
  }

  /** Identifies the process and loads the scripts. The replies come before that of ROLE. */
  private prepare(connection: ClientConnection): void {
    this.isPrepared = true;
    this.loadedAdditions = this.context.scripts.additions;
    this.sentLoads = this.context.scripts.loads;
    const { scripts } = this.context;
    const { sources } = scripts;
    // These scripts are sent before the kind of the server is known. They are all scripts, unless an application generates one per call.
    const firstSources = scripts.pinnable(sources);
    this.sendSetupCommand(connection, ['INFO', 'server'], (reply) => {
      this.warnOfDenial(
        'INFO',
        reply,
        'A restart of the server goes unnoticed, and a failover disconnects all clients that have written.',
      );
      const fields = infoFields(reply);
      this.isVedette = fields.has('vedette_version');
      this.checkRelease(fields);
      // Only Vedette obeys `LOAD_EVICTABLE`.
      if (this.isVedette) {
        const sent = new BytesSet(firstSources);
        this.loadScripts(
          connection,
          sources.filter((source) => !sent.has(source)),
        );
      } else scripts.recordPinned(firstSources);
      const runId = fields.get('run_id') ?? null;
      if (runId !== this.runId) this.lastRole = null;
      this.runId = runId;
    });
    this.sendSetupCommand(connection, ['INFO', 'replication'], (reply) => {
      this.replication = infoFields(reply);
      this.updateMode(this.replication);
    });
    this.checkDataset(connection);
    if (this.watcher.wantsMigrationRoute === true)
      this.sendSetupCommand(connection, ROUTE_COMMAND, (reply) => this.setMigrationRoute(reply));
    this.sendSetupCommand(connection, ['SESSION', 'SHARES', String(FRAME_VERSION)], (reply) => {
      this.sharesLinks = reply === 'OK';
      if (reply instanceof ReplyError && reply.message.includes("'client|unblock'"))
        this.warnOfDenial('shared link', reply, 'Each client gets a link of its own, which costs more.');
    });
    for (const name of this.endedLinks) this.unshare(name);
    this.loadScripts(connection, firstSources);
  }

  /** A server of an earlier release replies with an error, and has no route. */
  private setMigrationRoute(reply: Reply): void {
    const route = typeof reply === 'string' || reply === null ? reply : '';
    if (route === this.migrationRoute) return;
    this.migrationRoute = route;
    this.watcher.onMigrationRoute?.(this);
  }

  /** The protocol version is the minor release. A later server refuses this proxy's sessions and links itself. */
  private checkRelease(info: InfoFields): void {
    const version = Number(MINOR_RELEASE.exec(info.get('vedette_version') ?? '')?.[1] ?? Infinity);
    if (version >= MIN_PROTOCOL_VERSION) return;
    this.isPrepared = false;
    this.problem = `it ${versionRefusal(version)}`;
  }

  private checkDataset(connection: ClientConnection): void {
    const { datasetId } = this.context.settings;
    if (datasetId === undefined) return;
    this.sendSetupCommand(connection, ['INFO', 'dataset'], (reply) => {
      const found = infoFields(reply).get('dataset_id');
      if (found === undefined || found === datasetId()) return;
      this.isPrepared = false;
      this.problem = 'it has another dataset';
    });
  }

  /**
   * Loads newly known scripts, because a client of the replica port can move here at any time. EVAL scripts are left out, because an
   * application may generate one for each call.
   */
  private loadNewScripts(connection: ClientConnection): void {
    const { scripts } = this.context;
    this.loadScripts(connection, scripts.loadedSince(this.sentLoads));
    this.sentLoads = scripts.loads;
  }

  private loadScripts(connection: ClientConnection, sources: readonly string[]): void {
    for (const source of sources) {
      this.sendSetupCommand(connection, this.context.scripts.loadCommand(source), (reply) =>
        this.warnOfDenial('SCRIPT LOAD', reply, 'Clients may get NOSCRIPT after a failover.'),
      );
    }
  }

  private sendSetupCommand(
    connection: ClientConnection,
    args: readonly string[],
    then: (reply: Reply) => void,
  ): void {
    connection.ask(args, (error, reply) => {
      if (error !== null) return;
      if (reply instanceof ReplyError && TEMPORARY.has(reply.code)) {
        this.isPrepared = false;
        this.problem = reply.message;
      } else {
        then(reply);
      }
    });
  }

  private accept(report: RoleReport, requestedAtMs: number): void {
    const { replication, checkCount } = this;
    if (report.role !== this.lastRole) {
      // A Vedette server may have rewound its history since.
      if (this.lastRole === 'master' && replication !== null && !this.isVedette)
        this.incarnation.history.recordEnd(checkCount, replication);
      this.incarnation = {
        role: report.role,
        cursorTag: cursorTagFrom(this.context.platform.hash.sha1(this.runId ?? this.name)),
        history: new ServerReplicationHistory(),
      };
    }
    if (replication !== null) this.incarnation.history.record(checkCount, replication);
    this.lastRole = report.role;
    this.report = report;
    this.watcher.onReport(this, report, requestedAtMs);
  }

  private endCheck(): void {
    const callbacks = this.waitingForThisCheck;
    this.waitingForThisCheck = [];
    this.requestedAtMs = null;
    this.pollEvery(this.intervalMs);
    for (const callback of callbacks) callback();
    if (this.waitingForNextCheck.length > 0) this.check();
  }

  warnOfDenial(command: string, reply: Reply, consequence: string): void {
    if (!(reply instanceof ReplyError) || TEMPORARY.has(reply.code) || this.deniedCommands.has(command))
      return;
    // A former master returns this error to the commands that have waited for its switchover.
    if (reply.code === 'READONLY') return;
    this.deniedCommands.add(command);
    this.context.log.warning(`${this.name} refuses the proxy's ${command}: ${reply.message}. ${consequence}`);
  }
}
