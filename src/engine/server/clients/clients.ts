/** The clients of a server: accepting, limits, closing, and their description in CLIENT LIST. */
import { memoryLimitBytes } from '../../../base/config/memory-limit.js';
import type { OutputBufferLimit } from '../../../base/config/special-directive-types.js';
import { IGNORING_HANDLER } from '../../../base/platform/ignoring-handler.js';
import type { Connection } from '../../../base/platform/platform.js';
import { TLS_ON_PLAIN_PORT } from '../../../base/resp/request-decoder.js';
import { VirtualConnection } from '../../../base/multiplexing/virtual-connection.js';
import { ClientSourceStatistics } from '../statistics/client-source-statistics.js';
import { ConnectionAdmission } from './connection-admission.js';
import { ApplicationTraffic } from './application-traffic.js';
import { Client, type ClientKind } from './client.js';
import { memoryOfClient } from './client-memory.js';
import { ClientTotals } from './client-totals.js';
import type { Server } from '../server.js';
import { LargeRequestMonitor } from './large-request-monitor.js';
import { InternalTraffic } from './internal-traffic.js';
import { InputBackpressure } from './input-backpressure.js';

/** As in Redis. With a lower limit no client could connect to raise it again. */
const MIN_CLIENT_LIMIT_BYTES = 128 * 1024;
/** The limit for the unread replies of an unauthenticated client. It is above the size at which a pipeline's replies are written. */
const MAX_UNAUTHENTICATED_OUTPUT_BYTES = 128 * 1024;
/** The number of disconnect reasons that are remembered. A proxy requests the reason when it sees its connection close. */
const MAX_DISMISSALS = 20_000;
/** After this idle time a client's free input buffer is released. */
const IDLE_INPUT_MS = 2000;

/** Redis's text, because clients and users search for it. */
const PROTECTED_MODE_ERROR =
  '-DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the ' +
  'default user. In this mode connections are only accepted from the loopback interface. If you want to connect ' +
  'from external computers to Redis you may adopt one of the following solutions: 1) Just disable protected mode ' +
  "sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting to Redis from the " +
  'same host the server is running, however MAKE SURE Redis is not publicly accessible from internet if you do ' +
  'so. Use CONFIG REWRITE to make this change permanent. 2) Alternatively you can just disable the protected mode ' +
  "by editing the Redis configuration file, and setting the protected mode option to 'no', and then restarting " +
  "the server. 3) If you started the server manually just for testing, restart it with the '--protected-mode no' " +
  'option. 4) Setup a an authentication password for the default user. NOTE: You only need to do one of the above ' +
  'things in order for the server to start accepting connections from the outside.\r\n';

export class Clients {
  private readonly byId = new Map<number, Client>();
  /** Measured memory of all clients except replicas. */
  memoryBytes = 0;
  /** Whether a limit depends on the clients' memory, so that every change of that memory must be measured. */
  measuresMemory = false;
  readonly admission: ConnectionAdmission;
  readonly applications: ApplicationTraffic;
  readonly sources: ClientSourceStatistics;
  readonly largeRequests: LargeRequestMonitor;
  readonly internalTraffic: InternalTraffic;
  readonly totals: ClientTotals;
  lastId = 0;
  /** Why the server has ended connections on purpose, by their ids, oldest first. */
  private readonly dismissals = new Map<number, string>();
  /** Clients with output that the kernel has not accepted. The periodic work checks their soft limit. */
  readonly slowReaders = new Set<Client>();
  /** The sum of the clients' `evictableOutputBytes`. */
  evictableOutputBytes = 0;
  readonly readAhead: InputBackpressure;

  constructor(private readonly server: Server) {
    this.readAhead = new InputBackpressure(server);
    this.admission = new ConnectionAdmission(server);
    this.applications = new ApplicationTraffic(server);
    this.sources = new ClientSourceStatistics(server, (client) => addressOf(client.connection, 'remote'));
    this.largeRequests = new LargeRequestMonitor(server);
    this.internalTraffic = new InternalTraffic(server);
    this.totals = new ClientTotals(server);
  }

  get count(): number {
    return this.byId.size;
  }

  /** The connections that count towards `maxclients`: those that INFO shows as clients or as replicas. */
  get shownCount(): number {
    return this.byId.size - this.internalTraffic.count(({ kind }) => kind !== 'replica');
  }

  all(): IterableIterator<Client> {
    return this.byId.values();
  }

  find(id: number): Client | undefined {
    return this.byId.get(id);
  }

  outputBytes(kind: ClientKind): number {
    let bytes = 0;
    for (const client of this.byId.values()) if (client.kind === kind) bytes += client.pendingOutputBytes;
    return bytes;
  }

  /**
   * Whether a connection may begin a TLS handshake. Otherwise it is closed, as by Redis: the error that other clients get
   * could only follow the handshake, which takes more time than most requests.
   */
  readonly admitsHandshake = (descriptor = -1): boolean => {
    if (this.admission.judge(descriptor) !== 'refuse') return true;
    this.server.statistics.rejectedConnections++;
    return false;
  };

  accept(connection: Connection): void {
    const { server } = this;
    // A virtual connection takes no descriptor of its own.
    const verdict = this.admission.judge(
      connection instanceof VirtualConnection ? -1 : connection.descriptor,
    );
    if (verdict === 'refuse') {
      server.statistics.rejectedConnections++;
      this.refuse(connection, `-${this.admission.refusalText}\r\n`);
      return;
    }
    if (this.isProtected(connection)) {
      server.statistics.rejectedConnections++;
      this.refuse(connection, PROTECTED_MODE_ERROR);
      return;
    }
    server.statistics.totalConnectionsReceived++;
    const client = new Client(server, ++this.lastId, connection, server.steadyClock.nowMs());
    client.decoder.checkBulkSize = server.memory.refusalOfInput;
    connection.handler = client;
    if (!connection.isLocalSocket) connection.setKeepAlive(server.config.values['tcp-keepalive']);
    this.byId.set(client.id, client);
    if (verdict === 'probation') this.admission.beginProbation(client);
  }

  /** Creates a client that is not a user's: for a master's stream, a script, or the loading of a file. */
  createInternal(kind: ClientKind, connection: Connection | null = null): Client {
    const client = new Client(this.server, ++this.lastId, connection, this.server.steadyClock.nowMs());
    client.kind = kind;
    client.isTrusted = true;
    client.authenticated = true;
    client.decoder.authenticated = true;
    return client;
  }

  /** Adds a client whose connection was opened elsewhere, so that CLIENT LIST shows it. */
  register(client: Client): void {
    this.internalTraffic.classify(client);
    this.byId.set(client.id, client);
  }

  /** Removes a client from all components of the server. Called by the client as it closes. */
  release(client: Client): void {
    const { server } = this;
    this.byId.delete(client.id);
    this.memoryBytes -= client.memoryBytes;
    client.memoryBytes = 0;
    this.evictableOutputBytes -= client.evictableOutputBytes;
    client.evictableOutputBytes = 0;
    this.readAhead.forget(client);
    this.slowReaders.delete(client);
    this.admission.forget(client);
    this.internalTraffic.forget(client);
    this.applications.onClose(client);
    this.sources.onClose(client);
    server.pubsub.release(client);
    server.tracking.disable(client);
    server.monitors.delete(client);
    server.pause.forget(client);
    server.runQueue.remove(client);
    server.argumentParsing.forget(client);
    server.keyLocks.forget(client);
    server.discardTransaction(client);
    server.blocking.release(client);
    for (const listener of server.clientCloseListeners) listener(client);
  }

  /**
   * Ends a connection on purpose. A proxy then ends its client too, and does not connect again for it.
   * @param afterReply the client gets its outstanding replies first
   */
  dismiss(client: Client, reason: string, afterReply = false): void {
    const { dismissals } = this;
    dismissals.set(client.id, reason);
    for (const id of dismissals.keys()) {
      if (dismissals.size <= MAX_DISMISSALS) break;
      dismissals.delete(id);
    }
    if (afterReply) client.closeAfterReply = true;
    else client.close();
  }

  dismissalOf(id: number): string | undefined {
    return this.dismissals.get(id);
  }

  protocolError(client: Client, text: string): void {
    const { log } = this.server;
    // Redis's log level suits malformed requests. This error is one of configuration, which an operator will look for.
    if (text === TLS_ON_PLAIN_PORT) {
      log.warning(`A client uses TLS on a port without TLS (addr=${addressOf(client.connection, 'remote')})`);
    } else log.verbose(`Protocol error (${text}) from client: ${this.describe(client)}`);
    client.reply.error(text);
    this.dismiss(client, 'protocol error', true);
    client.scheduleFlush();
  }

  /**
   * Closes the connection of a web browser. Scripts of web pages can reach a server on the user's machine. The rest
   * of the request may contain commands and must not be executed.
   */
  crossProtocolRequest(client: Client): void {
    this.server.log.warning(
      'Possible SECURITY ATTACK detected: POST and Host: are sent by web browsers, not by clients. ' +
        `Connection from ${addressOf(client.connection, 'remote')} aborted.`,
    );
    client.close();
  }

  /** Compares a client's output with its limit. Called after an incomplete flush, and when output was added. */
  checkOutputLimit(client: Client): void {
    if (this.measuresMemory) this.remeasure(client);
    const bytes = client.pendingOutputBytes;
    if (bytes === 0) {
      this.slowReaders.delete(client);
      this.outputShrank(client);
      return;
    }
    this.slowReaders.add(client);
    if (!client.closed && this.exceedsLimit(client, bytes)) {
      this.server.statistics.outputLimitDisconnections++;
      this.server.log.warning(
        `Client ${this.describe(client)} scheduled to be closed ASAP for overcoming of output buffer limits.`,
      );
      this.dismiss(client, 'client-output-buffer-limit');
    }
  }

  isOutputLimited(client: Client): boolean {
    return this.outputLimitOf(client).hardBytes > 0;
  }

  outputShrank(client: Client): void {
    if (client.pendingOutputBytes === 0) client.softLimitReachedAtMs = 0;
  }

  /** Measures the memory of all clients. Replicas have no output of their own, because the backlog serves them. */
  measure(): void {
    for (const client of this.byId.values()) this.remeasure(client);
  }

  remeasure(client: Client): void {
    if (client.closed) return;
    const isCounted = client.kind === 'normal' || client.kind === 'pubsub';
    const bytes = isCounted ? memoryOfClient(client).totalBytes : 0;
    const grownBytes = bytes - client.memoryBytes;
    this.memoryBytes += grownBytes;
    client.memoryBytes = bytes;
    const outputBytes = isCounted && !client.noEvict ? client.pendingOutputBytes : 0;
    this.evictableOutputBytes += outputBytes - client.evictableOutputBytes;
    client.evictableOutputBytes = outputBytes;
    if (grownBytes > 0 && this.isAboveEvictionLimit()) this.server.scheduleTurnEnd();
  }

  private isAboveEvictionLimit(): boolean {
    const limitBytes = this.evictionLimitBytes();
    return limitBytes !== 0 && this.memoryBytes > limitBytes;
  }

  /**
   * Closes the clients with the most memory until the total is within `maxmemory-clients`.
   * @param spared the client whose command is about to be executed
   */
  evictSurplus(spared: Client | null = null): void {
    const limitBytes = this.evictionLimitBytes();
    if (limitBytes === 0 || this.memoryBytes <= limitBytes) return;
    const { log, statistics } = this.server;
    const candidates = [...this.byId.values()]
      .filter((client) => client.memoryBytes > 0 && !client.noEvict && client !== spared)
      .sort((a, b) => b.memoryBytes - a.memoryBytes);
    for (const client of candidates) {
      if (this.memoryBytes <= limitBytes) return;
      log.notice(`Evicting client: ${this.describe(client)}`);
      this.dismiss(client, 'maxmemory-clients');
      statistics.evictedClients++;
    }
  }

  /** `maxmemory-clients` in bytes. It may be a percentage of `maxmemory`. 0: no limit. */
  private evictionLimitBytes(): number {
    const { values } = this.server.config;
    const limit = values['maxmemory-clients'];
    const bytes =
      limit.unit === 'bytes' ? limit.amount : Math.floor((limit.amount / 100) * memoryLimitBytes(values));
    return bytes === 0 ? 0 : Math.max(bytes, MIN_CLIENT_LIMIT_BYTES);
  }

  /** Periodic work: idle clients and soft output limits. */
  cron(): void {
    const nowMs = this.server.steadyNowMs;
    this.admission.cron();
    this.readAhead.detectClosedClients();
    for (const client of [...this.slowReaders]) this.checkOutputLimit(client);
    for (const client of this.byId.values()) {
      if (nowMs - client.lastInteractionMs > IDLE_INPUT_MS) client.decoder.releaseSpare();
    }
    const timeoutMs = this.server.config.values.timeout * 1000;
    if (timeoutMs === 0) return;
    for (const client of this.byId.values()) {
      const waits = client.blocked !== null || client.postponed !== null || client.waitList !== null;
      const exempt = client.kind !== 'normal' || waits || client.isMonitor;
      if (!exempt && nowMs - client.lastInteractionMs > timeoutMs) {
        this.server.log.verbose('Closing idle client');
        this.dismiss(client, 'timeout');
      }
    }
  }

  closeAll(): void {
    for (const client of [...this.byId.values()]) client.close();
  }

  /** The client's line in CLIENT LIST, without the line end. */
  describe(client: Client): string {
    const { connection, transaction, subscriptions } = client;
    const nowMs = this.server.steadyClock.nowMs();
    const seconds = (sinceMs: number): number => Math.max(0, Math.floor((nowMs - sinceMs) / 1000));
    const memory = memoryOfClient(client);
    const outputBytes = client.pendingOutputBytes;
    const isStalled = (connection?.bufferedBytes ?? 0) > 0;
    const fields: [string, string | number][] = [
      ['id', client.id],
      ['addr', addressOf(connection, 'remote')],
      ['laddr', addressOf(connection, 'local')],
      ['fd', connection?.descriptor ?? -1],
      ['name', client.name],
      ['age', seconds(client.createdAtMs)],
      ['idle', seconds(client.lastInteractionMs)],
      ['flags', this.flagsOf(client)],
      ['db', client.database.index],
      ['sub', subscriptions?.channels.size ?? 0],
      ['psub', subscriptions?.patterns.size ?? 0],
      ['ssub', subscriptions?.shardChannels.size ?? 0],
      ['multi', transaction === null ? -1 : transaction.commands.length],
      ['qbuf', memory.queryBytes],
      ['qbuf-free', memory.spareQueryBytes],
      ['argv-mem', client.request.argumentBytes],
      ['multi-mem', memory.transactionBytes],
      ['rbs', 16384],
      ['rbp', 0],
      ['obl', isStalled ? 0 : outputBytes],
      ['oll', isStalled ? 1 : 0],
      ['omem', isStalled ? outputBytes : 0],
      ['tot-mem', memory.totalBytes],
      ['events', isStalled ? 'rw' : 'r'],
      ['cmd', client.command?.fullName ?? 'NULL'],
      ['user', client.isTrusted ? '(superuser)' : client.user.name],
      ['redir', client.tracking?.options.redirectTo ?? -1],
      ['resp', client.reply.protocol],
      ['lib-name', client.libraryName],
      ['lib-ver', client.libraryVersion],
    ];
    if (client.followsRedirects) fields.push(['capa', 'r']);
    return fields.map(([name, value]) => `${name}=${value}`).join(' ');
  }

  flagsOf(client: Client): string {
    let flags = '';
    if (client.isMonitor) flags += 'O';
    else if (client.kind === 'replica') flags += 'S';
    if (client.kind === 'master') flags += 'M';
    if (client.subscriptions !== null) flags += 'P';
    if (client.transaction !== null) flags += 'x';
    if (client.tracking !== null) {
      flags += 't';
      if (client.tracking.redirectionBroken) flags += 'R';
      if (client.tracking.options.mode === 'broadcast') flags += 'B';
    }
    if (client.blocked !== null || client.postponed !== null) flags += 'b';
    if (this.server.isTransactionDirty(client)) flags += 'd';
    if (client.closeAfterReply) flags += 'c';
    if (client.connection?.isLocalSocket === true) flags += 'U';
    if (client.isReadOnlyMode) flags += 'r';
    if (client.noEvict) flags += 'e';
    if (client.noTouch) flags += 'T';
    return flags === '' ? 'N' : flags;
  }

  private refuse(connection: Connection, text: string): void {
    connection.handler = IGNORING_HANDLER;
    connection.write(Buffer.from(text, 'latin1'));
    connection.end();
  }

  /** Whether `protected-mode` refuses the connection. Without a password only local clients may connect. */
  private isProtected(connection: Connection): boolean {
    const { values } = this.server.config;
    if (!values['protected-mode'] || !this.server.acl.defaultUser.isOpen) return false;
    return !isLocal(connection) && !this.server.ports.administration.isOpenToClients;
  }

  private outputLimitOf({ kind }: Client): OutputBufferLimit {
    const limits = this.server.config.values['client-output-buffer-limit'];
    return limits[kind === 'master' ? 'normal' : kind];
  }

  private exceedsLimit(client: Client, pendingBytes: number): boolean {
    if (client.kind === 'master' || client.isTrusted) return false;
    const bytes =
      pendingBytes -
      (client.kind === 'replica' ? this.server.ports.replication.exemptOutputBytes(client) : 0);
    if (bytes > MAX_UNAUTHENTICATED_OUTPUT_BYTES && client.needsAuthentication) return true;
    const { values } = this.server.config;
    const limits = values['client-output-buffer-limit'];
    const limit =
      limits[client.kind === 'replica' ? 'replica' : client.kind === 'pubsub' ? 'pubsub' : 'normal'];
    // A replica may have as much pending output as the backlog holds, because it could resume from there after a disconnect.
    const minBytes = client.kind === 'replica' ? values['repl-backlog-size'] : 0;
    if (limit.hardBytes > 0 && bytes >= Math.max(limit.hardBytes, minBytes)) return true;
    if (limit.softBytes === 0 || bytes < limit.softBytes) {
      client.softLimitReachedAtMs = 0;
      return false;
    }
    const nowMs = this.server.platform.clock.nowMs();
    if (client.softLimitReachedAtMs === 0) client.softLimitReachedAtMs = nowMs;
    return nowMs - client.softLimitReachedAtMs > limit.softSeconds * 1000;
  }
}

/** A local peer has connected through the loopback interface or a Unix socket. */
export function isLocal({ isLocalSocket, remoteAddress }: Connection): boolean {
  if (isLocalSocket) return true;
  return (
    remoteAddress === '::1' || remoteAddress.startsWith('127.') || remoteAddress.startsWith('::ffff:127.')
  );
}

/** `host:port`, with IPv6 in brackets; the path form for Unix sockets. */
export function addressOf(connection: Connection | null, side: 'remote' | 'local'): string {
  if (connection === null) return '';
  if (side === 'remote' && connection.shownAddress !== undefined) return connection.shownAddress;
  return socketAddressOf(connection, side);
}

/** As {@link addressOf}, but never the address that a proxy has named. */
export function socketAddressOf(connection: Connection, side: 'remote' | 'local'): string {
  if (connection.isLocalSocket)
    return side === 'remote' ? `${connection.remoteAddress}:0` : `${connection.localAddress}:0`;
  const host = side === 'remote' ? connection.remoteAddress : connection.localAddress;
  const port = side === 'remote' ? connection.remotePort : connection.localPort;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
