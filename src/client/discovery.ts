/**
 * The common part of {@link MasterDiscovery} (a Sentinel group) and {@link ClusterDiscovery} (a cluster). It starts
 * rounds of queries: periodically, after each loss of a master, on request, and repeatedly while a master is missing.
 * It also emits the events and closes the connections of a master that is lost.
 *
 * The subclasses decide which servers to ask, which answers to accept and which masters to watch.
 *
 * The code uses callbacks, so that it runs in simulated time. Only the public methods return promises.
 */
import { EventEmitter } from 'eventemitter3';
import type { Timer } from '../base/platform/platform.js';
import { addressTranslation, formatAddress, type AddressMap, type HostAndPort } from './address.js';
import { RepeatedFailureFilter } from './repeated-failure-filter.js';
import type { ClientConnection, ClientPlatform } from './connection.js';
import { namedLogin, type Credentials } from './credentials.js';
import { ClientError, reasonOf, stoppedError } from './errors.js';
import { checkMaster } from './master-check.js';
import type { Reply } from './reply.js';
import { MasterWatch, type LivenessPing } from './master-watch.js';
import { milliseconds, type OptionReaders, text, booleanValue } from './option-validation.js';
import { tls, type TlsOptions } from './tls-options.js';
import { ResultWaiters } from './result-waiters.js';

/** The options of both discoveries. Names and passwords are text and are sent as UTF-8. */
export interface DiscoveryOptions {
  /** Translates announced addresses to addresses that this client can reach. */
  readonly addressMap?: AddressMap;
  /** Time for a master to accept a connection and to reply to ROLE; 1000 when absent. */
  readonly masterTimeoutMs?: number;
  /** Time between periodic rounds; 1000 when absent. */
  readonly pollIntervalMs?: number;
  /** Delay before the next round while a master is missing; 200 when absent. */
  readonly retryDelayMs?: number;
  /**
   * Pings every master on a separate connection. A master that does not reply in time counts as lost, even if it
   * hangs without closing TCP. A long command delays the reply as well, so the deadline must exceed the longest
   * command.
   */
  readonly livenessPing?: LivenessPing;
  /** Use TLS for all connections. `true` is TLS with the CAs that Node knows. */
  readonly tls?: TlsOptions | boolean;
  /** A server or sentinel that needs no login may refuse the given one; false when absent. */
  readonly optionalLogin?: boolean;
  /** The name in CLIENT LIST of the connections that check and watch masters. */
  readonly clientName?: string;
}

export const DISCOVERY_OPTIONS: OptionReaders<DiscoveryOptions> = {
  addressMap: {
    expected: 'a table or a function',
    read: (given) =>
      typeof given === 'function' || typeof given === 'object' ? (given as AddressMap) : undefined,
  },
  optionalLogin: booleanValue,
  clientName: text,
  masterTimeoutMs: milliseconds,
  pollIntervalMs: milliseconds,
  retryDelayMs: milliseconds,
  livenessPing: {
    expected: '{ intervalMs, deadlineMs }',
    read: (given) => {
      const { intervalMs, deadlineMs } = Object(given) as Partial<LivenessPing>;
      const ping = { intervalMs: milliseconds.read(intervalMs), deadlineMs: milliseconds.read(deadlineMs) };
      return ping.intervalMs === undefined || ping.deadlineMs === undefined
        ? undefined
        : { intervalMs: ping.intervalMs, deadlineMs: ping.deadlineMs };
    },
  },
  tls,
};

/** A master, the server that named it, and the epoch of that configuration. */
export interface ResolvedMaster {
  /** The name of the group. For a cluster, the master's slots. */
  readonly name: string;
  /** The address to connect to. */
  readonly address: HostAndPort;
  /** The address that the servers announce. It differs from `address` when an address map translates it. */
  readonly announced: HostAndPort;
  readonly configEpoch: number;
  /** The sentinel or cluster node that named this master. */
  readonly source: HostAndPort;
}

/** A server's answer that could not be used, and the reason. */
export interface Refusal {
  /** The server asked: a sentinel, a cluster node, or the master itself. */
  readonly source: HostAndPort;
  readonly error: Error;
}

/** No master could be verified. */
export class DiscoveryError extends ClientError {
  constructor(
    /** The master's name, or the slots. */
    what: string,
    /** One entry for each server that was asked. */
    readonly refusals: readonly Refusal[],
  ) {
    const reason = refusals.map(({ source, error }) => `${formatAddress(source)}: ${reasonOf(error)}`);
    super(
      'NO_MASTER',
      `No verified master for ${what}${reason.length === 0 ? '' : ` (${reason.join('; ')})`}`,
    );
  }
}

/** Events between `start()` and `stop()`. */
export interface DiscoveryEvents<Master extends ResolvedMaster> {
  /**
   * A master was verified: the first one, another one, or the same one after a loss. In a cluster, also when a master
   * has gained slots. `previous` is the former master of the first slot gained.
   */
  master: [master: Master, previous: Master | null];
  /**
   * A master is disconnected, hangs, has changed its role, or is superseded. In a cluster, a master is superseded
   * when it has lost all its slots.
   */
  lost: [master: Master, reason: Error];
  /** No server that was asked named a master that could be verified. Emitted again only when the reasons change. */
  unresolved: [error: DiscoveryError];
}

/** One round of queries. After `abort` it makes no further callbacks. */
interface Round {
  start(): void;
  abort(): void;
}

/** @typeParam Answer the result of a successful round, for the callers that wait for it */
export abstract class Discovery<Master extends ResolvedMaster, Answer = unknown> extends EventEmitter<
  DiscoveryEvents<Master>
> {
  protected readonly pollIntervalMs: number;
  protected readonly retryDelayMs: number;
  protected readonly toReachable: (announced: HostAndPort) => HostAndPort;
  /** The callers that wait for the end of the current round. */
  protected readonly waiters = new ResultWaiters<Answer>();

  /** Connections returned by `connect`, to be closed when their master must not be used any more. */
  private readonly issuedConnections = new Map<ClientConnection, Master>();
  private readonly failureFilter = new RepeatedFailureFilter();
  private readonly livenessPing: LivenessPing | undefined;
  private readonly masterTimeoutMs: number;
  private state: 'idle' | 'watching' | 'stopped' = 'idle';
  private round: Round | null = null;
  private poll: Timer | null = null;
  private retry: Timer | null = null;
  private readonly masterCredentials: Credentials;

  protected constructor(
    private readonly platform: ClientPlatform,
    masterCredentials: Credentials,
    options: DiscoveryOptions,
  ) {
    super();
    this.masterCredentials = namedLogin(masterCredentials, options.clientName);
    this.pollIntervalMs = options.pollIntervalMs ?? 1000;
    this.retryDelayMs = options.retryDelayMs ?? 200;
    this.masterTimeoutMs = options.masterTimeoutMs ?? 1000;
    this.toReachable = addressTranslation(options.addressMap);
    this.livenessPing = options.livenessPing;
  }

  /** Starts to watch. Events report every change. */
  start(): void {
    if (this.state !== 'idle') return;
    this.state = 'watching';
    this.poll = this.platform.timers.every(this.pollIntervalMs, () => {
      this.startRound();
      for (const watch of this.masterWatches()) watch.recheckRole();
    });
    this.startRound();
  }

  /** Ends all timers and connections, including those returned by `connect`. */
  stop(): void {
    if (this.state === 'stopped') return;
    this.state = 'stopped';
    this.round?.abort();
    this.round = null;
    this.poll?.cancel();
    this.retry?.cancel();
    this.release();
    for (const connection of [...this.issuedConnections.keys()]) connection.close();
    this.waiters.reject(stoppedError());
  }

  /** For `JSON.stringify`, which cannot write connections and timers. */
  toJSON(): { readonly state: 'idle' | 'watching' | 'stopped' } {
    return { state: this.state };
  }

  // The parts that differ between the two discoveries

  protected abstract newRound(): Round;
  protected abstract masterWatches(): Iterable<MasterWatch>;
  /** Whether further rounds are needed. */
  protected abstract isMasterMissing(): boolean;
  /** Closes the subclass's connections when the discovery stops. Emits no events. */
  protected abstract release(): void;

  protected get isWatching(): boolean {
    return this.state === 'watching';
  }

  // Rounds of queries

  /** Does nothing while a round is in progress. */
  protected startRound(): void {
    if (this.round === null) this.restartRound();
  }

  /** Starts a new round immediately. The current one is aborted, because it may be waiting for a server that no longer matters. */
  protected restartRound(): void {
    if (this.state === 'stopped') return;
    this.retry?.cancel();
    this.retry = null;
    this.round?.abort();
    this.round = this.newRound();
    this.round.start();
  }

  /** Waits for the result of the current round, or of a new one. */
  protected roundResult(): Promise<Answer> {
    if (this.state === 'stopped') return Promise.reject(stoppedError());
    const outcome = this.waiters.wait();
    this.startRound();
    return outcome;
  }

  protected endRound(outcome: Answer | DiscoveryError): void {
    this.round = null;
    if (outcome instanceof DiscoveryError) {
      this.waiters.reject(outcome);
      this.reportUnresolved(outcome);
    } else {
      this.waiters.resolve(outcome);
      if (!this.isMasterMissing()) this.failureFilter.clear();
    }
    this.retryWhileMissing();
  }

  protected retryWhileMissing(): void {
    if (!this.isWatching || this.round !== null || !this.isMasterMissing()) return;
    this.retry ??= this.platform.timers.after(this.retryDelayMs, () => this.restartRound());
  }

  protected reportUnresolved(error: DiscoveryError): void {
    if (this.isWatching && this.failureFilter.isNew(error.refusals)) this.emit('unresolved', error);
  }

  // Masters

  /** Checks that a server is a master. The callback gets the connection, which is closed if there is an error. */
  protected check(
    address: HostAndPort,
    callback: (error: Error | null, connection: ClientConnection) => void,
  ): ClientConnection {
    return checkMaster(
      this.platform,
      address,
      this.masterCredentials,
      this.masterTimeoutMs,
      callback,
      (reply) => this.onRole(reply),
    );
  }

  protected onRole(_reply: Reply): void {}

  /**
   * Verifies the role of a master, even of one that is already watched.
   * @returns the connection on which the master confirmed its role; rejects with a {@link DiscoveryError}
   */
  protected verified(master: Master, what: string): Promise<ClientConnection> {
    return new Promise((resolve, reject) => {
      this.check(master.address, (error, connection) => {
        if (this.state === 'stopped') {
          connection.close();
          reject(stoppedError());
        } else if (error === null) {
          resolve(connection);
        } else {
          reject(new DiscoveryError(what, [{ source: master.address, error }]));
        }
      });
    });
  }

  /** Watches a master on the connection that verified it. The loss of this connection starts a round. */
  protected watch(
    master: Master,
    connection: ClientConnection,
    onLost: (reason: Error) => void,
  ): MasterWatch {
    return new MasterWatch(
      this.platform,
      master.address,
      connection,
      this.livenessPing,
      (reason) => {
        onLost(reason);
        this.startRound();
      },
      (reply) => this.onRole(reply),
    );
  }

  /** Returns a connection to the caller, and remembers it until its master must not be used any more. */
  protected issueConnection(master: Master, connection: ClientConnection): ClientConnection {
    this.issuedConnections.set(connection, master);
    connection.once('close', () => this.issuedConnections.delete(connection));
    return connection;
  }

  /**
   * Closes the connections that `connect` returned for a lost master. If the master itself closed its connection, it
   * closes the others as well, and they may still carry replies.
   */
  protected closeIssuedConnections(
    reason: Error,
    isConcerned: (master: Master) => boolean = () => true,
  ): void {
    const mayStillBeInUse = reason instanceof ClientError && reason.code === 'CLOSED';
    if (mayStillBeInUse) return;
    for (const [connection, master] of [...this.issuedConnections])
      if (isConcerned(master)) connection.close(reason);
  }
}
