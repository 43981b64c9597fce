/**
 * The network of a group's proxy. If a server cannot be reached directly, connections to it take a *detour*: a tunnel through another
 * member (tunnel.ts).
 *
 * The proxy sees a change of path as a broken connection, so its sessions still execute each command exactly once.
 */
import { PROBE_PADDING } from '../../base/resp/well-known-names.js';
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { ClientConnection } from '../../client/connection.js';
import { ReplyError } from '../../client/reply.js';
import type { Logger } from '../../base/log/logger.js';
import type {
  Address,
  Connection,
  ConnectionHandler,
  ConnectOptions,
  Network,
  Platform,
  Timer,
} from '../../base/platform/platform.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { ProxyLogins } from '../model/internal-users.js';
import {
  DETOUR_DELAY_MS,
  DETOUR_PROBE_TIMEOUT_MS,
  DETOUR_RETURN_INTERVAL_MS,
  PATH_GRACE_MS,
} from '../timeouts.js';
import { tunnelHeader } from './tunnel.js';

const RELAYS_PER_SEARCH = 3;
/**
 * A search for another path adds load to a server that is merely slow, so the next search waits this many times the server's response time.
 */
const SLOW_SERVER_BACKOFF = 10;
/**
 * A server that responds on no path may be overloaded, and the TLS handshakes of all proxies' searches would keep it so. Each consecutive
 * failed search lengthens the pause by its own duration, up to this many times.
 */
const MAX_FAILED_SEARCH_BACKOFF = 4;
/** A proxy returns to the direct path only after this many consecutive successful probes, because that path may be flapping. */
const PROBES_BEFORE_RETURN = 5;

/** The member that relays; null for the direct path. */
type Path = MemberName | null;

interface DetourContext {
  readonly platform: Pick<Platform, 'clock' | 'timers' | 'random'>;
  readonly network: Network;
  readonly users: ProxyLogins;
  readonly log: Logger;
  relays(): readonly MemberName[];
}

export class TunnelFallbackNetwork implements Network {
  /** The following three maps are keyed by the server's address. */
  private readonly detours = new Map<string, { readonly relay: MemberName }>();
  private readonly searches = new Map<string, () => boolean>();
  private readonly connections = new Map<string, Set<Connection>>();
  private readonly timers = new Set<Timer>();
  private readonly probes = new Set<ClientConnection>();
  private nextRelay: number | null = null;
  private isClosed = false;

  constructor(private readonly context: DetourContext) {}

  readonly listen: Network['listen'] = (...args) => this.context.network.listen(...args);
  readonly resolve: Network['resolve'] = (...args) => this.context.network.resolve(...args);

  connect(address: Address, options: ConnectOptions, handler: ConnectionHandler): Connection {
    if ('path' in address) return this.context.network.connect(address, options, handler);
    const name = formatAddress(address);
    const open = this.connections.get(name) ?? new Set();
    const connection = this.connectBy(this.pathTo(address), address, options, handler, () => {
      open.delete(connection);
      if (open.size === 0) this.connections.delete(name);
    });
    this.connections.set(name, open.add(connection));
    return connection;
  }

  suspect(server: HostAndPort, isUnreachable: () => boolean): void {
    const name = formatAddress(server);
    if (!this.searches.has(name)) this.after(DETOUR_DELAY_MS, () => this.search(server));
    this.searches.set(name, isUnreachable);
  }

  close(): void {
    this.isClosed = true;
    for (const timer of this.timers) timer.cancel();
    for (const probe of this.probes) probe.close();
  }

  private pathTo(server: HostAndPort): Path {
    return this.detours.get(formatAddress(server))?.relay ?? null;
  }

  private search(server: HostAndPort, failedSearches = 0): void {
    const name = formatAddress(server);
    const currentPath = this.pathTo(server);
    const paths =
      this.searches.get(name)?.() === true
        ? [null, ...this.pickRelays()].filter((path) => path !== currentPath)
        : [];
    if (paths.length === 0) return void this.searches.delete(name);
    const { clock } = this.context.platform;
    const startedAtMs = clock.monotonicMs();
    const repeat = (backoffMs: number, failedCount = 0): void =>
      this.after(Math.max(DETOUR_DELAY_MS, Math.ceil(backoffMs)), () => this.search(server, failedCount));
    const backoff = Math.min(failedSearches, MAX_FAILED_SEARCH_BACKOFF);
    let failures = 0;
    let isFound = false;
    for (const path of paths)
      this.probe(path, server, DETOUR_PROBE_TIMEOUT_MS, (isReachable) => {
        if (!isReachable && ++failures === paths.length)
          repeat(backoff * (clock.monotonicMs() - startedAtMs), failedSearches + 1);
        if (!isReachable || isFound) return;
        isFound = true;
        // The server may have been busy or down until now, so the current path gets another chance.
        const foundMs = clock.monotonicMs();
        this.probe(currentPath, server, PATH_GRACE_MS + 2 * (foundMs - startedAtMs), (isStillReachable) => {
          if (!isStillReachable) this.switchPath(path, server);
          repeat(isStillReachable ? SLOW_SERVER_BACKOFF * (clock.monotonicMs() - foundMs) : 0);
        });
      });
  }

  /** Each proxy begins at a random member, so that no member relays for all. */
  private pickRelays(): MemberName[] {
    const relays = this.context.relays();
    if (relays.length === 0) return [];
    const first = (this.nextRelay ?? this.context.platform.random.integer(relays.length)) % relays.length;
    this.nextRelay = first + RELAYS_PER_SEARCH;
    return [...relays.slice(first), ...relays.slice(0, first)].slice(0, RELAYS_PER_SEARCH);
  }

  private switchPath(path: Path, server: HostAndPort): void {
    const { log } = this.context;
    const name = formatAddress(server);
    if (path === null) {
      this.detours.delete(name);
      log.notice(`This proxy reaches ${name} directly again.`);
    } else {
      this.detours.set(name, { relay: path });
      log.warning(`This proxy cannot reach ${name} directly, and goes through the member ${path}.`);
      this.awaitDirectPath(server, PROBES_BEFORE_RETURN);
    }
    for (const connection of [...(this.connections.get(name) ?? [])]) connection.destroy();
  }

  private awaitDirectPath(server: HostAndPort, probesLeft: number): void {
    const name = formatAddress(server);
    const detour = this.detours.get(name);
    this.after(DETOUR_RETURN_INTERVAL_MS, () =>
      this.probe(null, server, DETOUR_PROBE_TIMEOUT_MS, (isReachable) => {
        if (this.detours.get(name) !== detour) return;
        if (!this.connections.has(name)) this.detours.delete(name);
        else if (isReachable && probesLeft === 1) this.switchPath(null, server);
        else this.awaitDirectPath(server, isReachable ? probesLeft - 1 : PROBES_BEFORE_RETURN);
      }),
    );
  }

  private probe(
    path: Path,
    server: HostAndPort,
    timeoutMs: number,
    done: (isReachable: boolean) => void,
  ): void {
    const { platform, users } = this.context;
    const network: Network = {
      listen: this.listen,
      resolve: this.resolve,
      connect: (_address, options, handler) => this.connectBy(path, server, options, handler),
    };
    const probe = new ClientConnection(
      { timers: platform.timers, network },
      { address: server, ...users.loginOf('proxy') },
    );
    this.probes.add(probe);
    probe.ask(
      ['PING', PROBE_PADDING],
      (error, reply) => {
        this.probes.delete(probe);
        probe.close();
        // An error reply proves only the direct path, because on a detour it may come from a member that does not support tunnels.
        if (!this.isClosed)
          done(reply === PROBE_PADDING || (path === null && (error ?? reply) instanceof ReplyError));
      },
      timeoutMs,
    );
  }

  private connectBy(
    path: Path,
    server: HostAndPort,
    options: ConnectOptions,
    handler: ConnectionHandler,
    onClosed?: () => void,
  ): Connection {
    const { network, users } = this.context;
    const connection: Connection = network.connect(
      path === null ? server : addressOf(path, 'peers'),
      options,
      {
        onConnect() {
          if (path !== null) connection.write(tunnelHeader(users.loginOf('proxy'), server));
          handler.onConnect();
        },
        onData: (chunk) => handler.onData(chunk),
        onDrain: () => handler.onDrain(),
        onEnd: () => handler.onEnd(),
        onClose(error) {
          onClosed?.();
          handler.onClose(error);
        },
      },
    );
    return connection;
  }

  private after(delayMs: number, callback: () => void): void {
    if (this.isClosed) return;
    const timer = this.context.platform.timers.after(delayMs, () => {
      this.timers.delete(timer);
      callback();
    });
    this.timers.add(timer);
  }
}
