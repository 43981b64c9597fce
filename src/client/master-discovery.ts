/**
 * Finds the master of a Sentinel group, verifies it, and watches for changes.
 *
 * Guarantees, each against a fault seen in real clients:
 * - Subscriptions to two sentinels and periodic queries are always active, so neither a dead sentinel nor a lost message hides a failover.
 * - After every loss of the master's connection the sentinels are queried again. The client never just reconnects to the old address.
 * - Configured sentinels stay in the list forever. Discovered ones are added.
 * - Each round queries all sentinels, so neither their order nor their speed decides (sentinel-discovery-round.ts).
 * - A response with an older configuration epoch is refused, so a sentinel with an outdated view cannot redirect clients. A majority of
 *   sentinels that were set up from scratch is followed.
 * - A discovered sentinel cannot make the client send its password to an unknown server (trusted-servers.ts), and does not get that
 *   password itself unless the configured sentinels need it (sentinel-logins.ts).
 * - A newer response ends the use of the old master immediately, before the new master is verified.
 */
import type { Timers } from '../base/platform/platform.js';
import { bytesFromText } from '../base/resp/ascii.js';
import { formatAddress, sameAddress, type HostAndPort } from './address.js';
import type { ClientConnection, ClientPlatform } from './connection.js';
import { TrustedServers } from './trusted-servers.js';
import { credentialsFromText, passwordOption, type Password, type Credentials } from './credentials.js';
import { platformAndOptions, type DiscoveryArguments } from './discovery-arguments.js';
import {
  Discovery,
  DISCOVERY_OPTIONS,
  DiscoveryError,
  type ResolvedMaster,
  type DiscoveryOptions,
} from './discovery.js';
import { ClientError } from './errors.js';
import { FailoverSubscriptions, masterInHint } from './failover-subscriptions.js';
import type { MasterWatch } from './master-watch.js';
import { ConfigEpochFilter } from './config-epoch-filter.js';
import {
  addresses,
  milliseconds,
  readOptions,
  text,
  type OptionReaders,
  type WithAddressList,
} from './option-validation.js';
import { QueryConnectionPool } from './query-connection-pool.js';
import type { Reply } from './reply.js';
import { minorityWaitMs } from './discovery-round-timeouts.js';
import { SentinelDiscoveryRound, type RoundOutcome } from './sentinel-discovery-round.js';
import { SentinelList } from './sentinel-list.js';
import { SentinelLogins } from './sentinel-logins.js';
import { SentinelQuery } from './sentinel-query.js';
import { tls, withTls, type TlsOptions } from './tls-options.js';

export interface MasterDiscoveryOptions extends DiscoveryOptions {
  /** At least one sentinel. The others are discovered. */
  readonly sentinels: readonly HostAndPort[];
  /** The master's name, as in `sentinel monitor`. */
  readonly name: string;
  readonly sentinelUsername?: string;
  readonly sentinelPassword?: Password;
  readonly masterUsername?: string;
  readonly masterPassword?: Password;
  /** Time for a sentinel to accept a connection and to answer; 500 when absent. It is extended while only a minority has answered. */
  readonly sentinelTimeoutMs?: number;
  /** Other TLS options for the sentinels, or `false` for sentinels without TLS. Default: those in `tls`. */
  readonly sentinelTls?: TlsOptions | boolean;
}

const OPTIONS: OptionReaders<MasterDiscoveryOptions> = {
  sentinels: addresses,
  name: text,
  sentinelUsername: text,
  sentinelPassword: passwordOption,
  masterUsername: text,
  masterPassword: passwordOption,
  sentinelTimeoutMs: milliseconds,
  sentinelTls: tls,
  ...DISCOVERY_OPTIONS,
};

export class MasterDiscovery extends Discovery<ResolvedMaster, ResolvedMaster> {
  /** @internal The logins for further connections to the sentinels. */
  readonly sentinelLogins: SentinelLogins;
  private readonly options: MasterDiscoveryOptions;
  private readonly timers: Timers;
  private readonly timeoutMs: number;
  private readonly list: SentinelList;
  private readonly queries: QueryConnectionPool<SentinelQuery>;
  private readonly subscriptions: FailoverSubscriptions;
  /** The master's name as bytes, as in the sentinels' replies. */
  private readonly masterName: string;

  private current: { readonly master: ResolvedMaster; readonly watch: MasterWatch } | null = null;
  /** The last verified master, even if it was lost since. */
  private lastMaster: ResolvedMaster | null = null;
  private readonly newest: ConfigEpochFilter;
  /** The servers that may get the password; null if there is no password for the servers. */
  private readonly confirmed: TrustedServers | null;
  /** The master in the hint that has started the current round, and the last sentinel that has repeated that hint. */
  private hint: { readonly master: HostAndPort; repeatedBy: HostAndPort | null } | null = null;

  constructor(options: WithAddressList<MasterDiscoveryOptions, 'sentinels'>);
  /** @param platform the network and the timers to use */
  constructor(platform: ClientPlatform, options: WithAddressList<MasterDiscoveryOptions, 'sentinels'>);
  constructor(...args: DiscoveryArguments<WithAddressList<MasterDiscoveryOptions, 'sentinels'>>) {
    const [machine, given] = platformAndOptions(args);
    const options = readOptions<MasterDiscoveryOptions>('MasterDiscovery', given, OPTIONS, [
      'sentinels',
      'name',
    ]);
    const masterLogin = credentialsFromText(
      options.masterUsername,
      options.masterPassword,
      options.optionalLogin,
    );
    super(withTls(machine, options.tls), masterLogin, options);
    if (options.sentinels.length === 0)
      throw new TypeError('MasterDiscovery needs at least one sentinel in the option sentinels');
    this.options = options;
    this.masterName = bytesFromText(options.name);
    const credentials: Credentials = credentialsFromText(
      options.sentinelUsername,
      options.sentinelPassword,
      options.optionalLogin,
    );
    this.sentinelLogins = new SentinelLogins(options.sentinels, credentials, masterLogin);
    const credentialsAt = (address: HostAndPort): Credentials => this.sentinelLogins.at(address);
    const timeoutMs = options.sentinelTimeoutMs ?? 500;
    this.timeoutMs = timeoutMs;
    this.timers = machine.timers;
    const network = machine.sentinelNetwork ?? machine.network;
    const platform = withTls({ timers: machine.timers, network }, options.sentinelTls ?? options.tls);
    this.newest = new ConfigEpochFilter(machine.timers);
    this.list = new SentinelList(options.sentinels, machine.ignoresSentinelPeers);
    this.confirmed = options.masterPassword === undefined ? null : new TrustedServers();
    this.queries = new QueryConnectionPool(
      (address) => new SentinelQuery(platform, address, credentialsAt(address), minorityWaitMs(timeoutMs)),
    );
    this.subscriptions = new FailoverSubscriptions({
      platform,
      masterName: this.masterName,
      credentialsAt,
      timeoutMs,
      pingIntervalMs: this.pollIntervalMs,
      retryDelayMs: this.retryDelayMs,
      servers: () => this.sentinels,
      onHint: (sentinel, channel, payload) => this.askFirst(sentinel, masterInHint(channel, payload)),
      onListening: () => this.startRound(),
    });
  }

  /** The verified master; null when there is none at the moment. */
  get master(): ResolvedMaster | null {
    return this.current?.master ?? null;
  }

  /** The sentinels in the order in which they are asked, configured and discovered ones. */
  get sentinels(): readonly HostAndPort[] {
    return this.list.inOrder().map((sentinel) => sentinel.address);
  }

  override start(): void {
    super.start();
    if (this.isWatching) this.subscriptions.update();
  }

  /**
   * Asks the sentinels now. Rejects with a {@link DiscoveryError} when no sentinel names a master that can be
   * verified.
   */
  resolve(): Promise<ResolvedMaster> {
    return this.roundResult();
  }

  /**
   * Opens a new connection to the master. Each call asks the sentinels for the address and verifies the master's
   * role. While this object watches, it closes the connection when the master hangs or is superseded. The caller then
   * calls `connect` again.
   */
  async connect(): Promise<ClientConnection> {
    const master = await this.resolve();
    return this.issueConnection(master, await this.verified(master, master.name));
  }

  // Rounds of queries

  protected override newRound(): SentinelDiscoveryRound {
    this.hint = null;
    const round: SentinelDiscoveryRound = new SentinelDiscoveryRound(
      {
        timers: this.timers,
        timeoutMs: this.timeoutMs,
        isFollowing: this.lastMaster !== null,
        masterName: this.masterName,
        list: this.list,
        newest: this.newest,
        confirmed: this.confirmed,
        queryOf: (sentinel) => this.queries.of(sentinel.address),
        toReachable: this.toReachable,
        check: (address, callback) => this.check(address, callback),
        onNewer: (named) => this.supersedeBy(named),
        hasMaster: () => this.current !== null,
        // A caller of `resolve` gets a master that was verified in this round.
        isVerified: (address) => this.waiters.isEmpty && this.isCurrent(address),
      },
      (outcome) => this.finishRound(outcome, round.poll.addresses),
    );
    return round;
  }

  private finishRound(outcome: RoundOutcome, queried: readonly HostAndPort[]): void {
    const { hint } = this;
    this.hint = null;
    this.queries.keepOnly([...this.sentinels, ...queried]);
    if (outcome.kind === 'verified') {
      this.acceptMaster(outcome.master, outcome.connection);
      this.endRound(outcome.master);
    } else {
      this.endRound(new DiscoveryError(this.options.name, outcome.refusals));
    }
    if (this.isWatching) this.subscriptions.update();
    if (hint === null || hint.repeatedBy === null) return;
    if (outcome.kind !== 'verified' || !sameAddress(outcome.master.announced, hint.master))
      this.askFirst(hint.repeatedBy);
  }

  /**
   * Queries the sentinels now, and prefers one that has reported a failover.
   * @param master the new master in its report. All sentinels report it, and each report would otherwise interrupt its verification.
   */
  askFirst(source: HostAndPort, master?: HostAndPort): void {
    if (master !== undefined && this.hint !== null && sameAddress(this.hint.master, master)) {
      this.hint.repeatedBy = source;
      return;
    }
    const sentinel = this.list.inOrder().find(({ address }) => sameAddress(address, source));
    if (sentinel !== undefined) this.list.moveToFront(sentinel);
    this.restartRound();
    if (master !== undefined) this.hint = { master, repeatedBy: null };
  }

  // The master in use

  protected override onRole(reply: Reply): void {
    this.confirmed?.addNamedBy(reply);
  }

  protected override isMasterMissing(): boolean {
    return this.current === null;
  }

  protected override masterWatches(): MasterWatch[] {
    return this.current === null ? [] : [this.current.watch];
  }

  protected override release(): void {
    this.subscriptions.stop();
    this.queries.close();
    this.newest.stopWaiting();
    this.current?.watch.close();
    this.current = null;
  }

  private isCurrent(address: HostAndPort): boolean {
    return this.current !== null && sameAddress(this.current.master.address, address);
  }

  private acceptMaster(master: ResolvedMaster, connection: ClientConnection | null): void {
    if (this.current !== null && this.isCurrent(master.address)) {
      connection?.close();
      this.current = { master, watch: this.current.watch };
      return;
    }
    if (connection === null || !this.isWatching) {
      connection?.close();
      return;
    }
    this.dropMaster(new ClientError('SUPERSEDED', `${formatAddress(master.address)} is the master now`));
    const previous = this.lastMaster;
    this.lastMaster = master;
    this.current = { master, watch: this.watch(master, connection, (reason) => this.dropMaster(reason)) };
    this.emit('master', master, previous);
  }

  /** If a newer configuration names another address, the old master must not be used, even if the new one does not answer. */
  private supersedeBy(named: ResolvedMaster): void {
    if (this.isCurrent(named.address)) return;
    const text = `${formatAddress(named.address)} is the master since config epoch ${named.configEpoch}`;
    this.dropMaster(new ClientError('SUPERSEDED', text));
    this.retryWhileMissing();
  }

  private dropMaster(reason: Error): void {
    if (this.current === null) return;
    const { master, watch } = this.current;
    this.current = null;
    watch.close();
    this.closeIssuedConnections(reason);
    this.emit('lost', master, reason);
  }
}
