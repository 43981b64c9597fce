/**
 * Subscribes to the messages of failovers at two servers, so that the failure of one does not hide a failover until the next
 * periodic query. The servers are sentinels or the nodes of a cluster, which publish the same messages.
 *
 * Messages are only hints, because they carry no epoch. The receiver queries the servers and verifies the answer.
 */
import type { Timer } from '../base/platform/platform.js';
import { formatAddress, type HostAndPort } from './address.js';
import { ClientConnection, type ClientPlatform } from './connection.js';
import type { Credentials } from './credentials.js';
import { ClientError } from './errors.js';
import { ReplyError, type Reply } from './reply.js';

const SWITCH_CHANNEL = '+switch-master';
/** Sent only by the leader of the failover. A sentinel sends it up to a second before its +switch-master. */
const PROMOTION_CHANNEL = '+promoted-slave';
const SUBSCRIPTIONS = 2;
/** A subscription without any message during this many pings counts as dead. */
const MAX_UNANSWERED_PINGS = 2;
/** A server whose ACL forbids the subscription is asked again after this time, because it logs each refusal. */
const FORBIDDEN_MS = 60_000;

export interface SubscriptionOptions {
  readonly platform: ClientPlatform;
  /** The name of the master to watch; null for the failovers of all masters. */
  readonly masterName: string | null;
  readonly credentialsAt: (server: HostAndPort) => Credentials;
  /** Default: the channels that announce a new master. */
  readonly channels?: readonly string[];
  /** The number of servers to subscribe at. Default: two. */
  readonly count?: number;
  /** Timeout until the subscription is confirmed. */
  readonly timeoutMs: number;
  /** Null for no pings. */
  readonly pingIntervalMs: number | null;
  /** Delay before another server replaces one that failed. */
  readonly retryDelayMs: number;
  /** The servers to choose from, the preferred ones first. */
  servers(): readonly HostAndPort[];
  /** The server reported a change of a master. */
  onHint(server: HostAndPort, channel: string, payload: string): void;
  /** A subscription has started. Earlier messages may have been missed. */
  onListening(server: HostAndPort): void;
}

/** The new master in a message of a promotion or a switch, as it is announced. */
export function masterInHint(channel: string, payload: string): HostAndPort {
  const fields = payload.split(' ');
  const at = channel === SWITCH_CHANNEL ? fields.length - 2 : 2;
  return { host: fields[at] ?? '', port: Number(fields[at + 1]) };
}

/** Keeps {@link SUBSCRIPTIONS} subscriptions, if there are that many servers. The keys of its maps are addresses. */
export class FailoverSubscriptions {
  private readonly subscriptions = new Map<string, Subscription>();
  /** The sequence number of the last failure of a subscription. */
  private readonly failures = new Map<string, number>();
  /** The timer after which a server that has forbidden the subscription is asked again. */
  private readonly forbidden = new Map<string, Timer>();
  private failureCount = 0;
  private retry: Timer | null = null;
  private stopped = false;

  constructor(private readonly options: SubscriptionOptions) {}

  /** Ends the subscriptions at servers that have left, and opens missing ones. Called whenever the servers may have changed. */
  update(): void {
    if (this.stopped || this.retry !== null) return;
    const servers = new Map(this.options.servers().map((address) => [formatAddress(address), address]));
    for (const [key, subscription] of this.subscriptions) {
      if (servers.has(key)) continue;
      subscription.stop();
      this.subscriptions.delete(key);
    }
    for (const key of this.failures.keys()) if (!servers.has(key)) this.failures.delete(key);
    // Servers that never failed come first, then the one whose last failure is the oldest.
    const chosen = [...servers]
      .filter(([key]) => !this.subscriptions.has(key) && !this.forbidden.has(key))
      .sort(([a], [b]) => (this.failures.get(a) ?? 0) - (this.failures.get(b) ?? 0))
      .slice(0, (this.options.count ?? SUBSCRIPTIONS) - this.subscriptions.size);
    for (const [key, address] of chosen) {
      this.subscriptions.set(
        key,
        new Subscription(address, this.options, (reason) => this.replace(key, reason)),
      );
    }
  }

  stop(): void {
    this.stopped = true;
    this.retry?.cancel();
    for (const timer of this.forbidden.values()) timer.cancel();
    for (const subscription of this.subscriptions.values()) subscription.stop();
    this.subscriptions.clear();
  }

  private replace(key: string, reason: Error | null): void {
    const { timers } = this.options.platform;
    this.subscriptions.delete(key);
    this.failures.set(key, ++this.failureCount);
    if (reason instanceof ReplyError && reason.code === 'NOPERM') {
      this.forbidden.set(
        key,
        timers.after(FORBIDDEN_MS, () => this.forbidden.delete(key)),
      );
    }
    this.retry ??= timers.after(this.options.retryDelayMs, () => {
      this.retry = null;
      this.update();
    });
  }
}

/** One subscription, with pings that detect a server that hangs without closing the connection. */
class Subscription {
  private readonly connection: ClientConnection;
  private readonly subscribeDeadline: Timer;
  private ping: Timer | null = null;
  private unansweredPings = 0;
  private readonly channels: readonly string[];

  constructor(
    private readonly address: HostAndPort,
    private readonly options: SubscriptionOptions,
    onFailure: (reason: Error | null) => void,
  ) {
    const { platform, credentialsAt, timeoutMs } = options;
    this.channels = options.channels ?? [SWITCH_CHANNEL, PROMOTION_CHANNEL];
    this.connection = new ClientConnection(platform, {
      address,
      ...credentialsAt(address),
      connectTimeoutMs: timeoutMs,
    });
    this.subscribeDeadline = this.connection.closeAfter(timeoutMs, this.silence);
    this.connection.on('ready', () => this.connection.subscribe(this.channels));
    this.connection.on('message', (message) => this.handleMessage(message));
    this.connection.on('close', (reason) => {
      this.stopTimers();
      onFailure(reason);
    });
  }

  stop(): void {
    this.connection.removeAllListeners();
    this.stopTimers();
    this.connection.close();
  }

  private handleMessage(message: Reply): void {
    this.unansweredPings = 0;
    if (message instanceof ReplyError) {
      this.connection.close(message);
      return;
    }
    if (!Array.isArray(message)) return;
    const [kind, channel, payload] = message;
    if (kind === 'subscribe' && channel === this.channels[0]) this.subscribed();
    if (kind !== 'message' || typeof channel !== 'string' || typeof payload !== 'string') return;
    if (this.concernsMaster(channel, payload)) this.options.onHint(this.address, channel, payload);
  }

  private subscribed(): void {
    this.subscribeDeadline.cancel();
    const { platform, pingIntervalMs } = this.options;
    if (pingIntervalMs !== null) this.ping = platform.timers.every(pingIntervalMs, () => this.probe());
    this.options.onListening(this.address);
  }

  private probe(): void {
    if (this.unansweredPings === MAX_UNANSWERED_PINGS) {
      this.connection.close(new ClientError('TIMEOUT', this.silence));
      return;
    }
    this.unansweredPings++;
    this.connection.sendSubscribed(['PING']);
  }

  private get silence(): string {
    return `No message from ${formatAddress(this.address)}`;
  }

  /**
   * Payloads: `<name> <old ip> <old port> <new ip> <new port>`, `master <name> <ip> <port>` and
   * `slave <...> @ <name> <ip> <port>`.
   */
  private concernsMaster(channel: string, payload: string): boolean {
    const { masterName } = this.options;
    if (masterName === null) return true;
    if (channel === SWITCH_CHANNEL) return payload.startsWith(`${masterName} `);
    return payload.startsWith(`master ${masterName} `) || payload.includes(` @ ${masterName} `);
  }

  private stopTimers(): void {
    this.subscribeDeadline.cancel();
    this.ping?.cancel();
  }
}
