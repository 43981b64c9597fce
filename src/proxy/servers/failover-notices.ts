/**
 * Detects the start of a Sentinel failover. Only the sentinel that leads a failover publishes its steps, so this subscribes at all of them.
 * The notices only make a failover smoother: the discovery finds the master without them.
 */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import type { ClientPlatform } from '../../client/connection.js';
import { FailoverSubscriptions, masterInHint } from '../../client/failover-subscriptions.js';
import type { SentinelLogins } from '../../client/sentinel-logins.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import type { ProxyResources } from '../resources.js';

const BEGUN = '+try-failover';
const PROMOTED = '+promoted-slave';
const ABORTED = [
  '-failover-abort-not-elected',
  '-failover-abort-no-good-slave',
  '-failover-abort-slave-timeout',
];
const INTERVAL_MS = 1000;

export interface NoticeListener {
  sentinels(): readonly HostAndPort[];
  /** @param master the address of the master that is to be replaced, as the sentinels announce it */
  onBegun(master: HostAndPort): void;
  /** The latest failover was aborted. */
  onAborted(): void;
  /** @param master the new master, as the sentinels announce it */
  onPromoted(sentinel: HostAndPort, master: HostAndPort): void;
}

export class FailoverNotices {
  private readonly subscriptions: FailoverSubscriptions;
  /** The sentinel that has last begun a failover. Another one may have lost the election to it. */
  private lastCandidate = '';

  constructor(
    { settings }: ProxyResources,
    platform: ClientPlatform,
    logins: SentinelLogins,
    private readonly listener: NoticeListener,
  ) {
    this.subscriptions = new FailoverSubscriptions({
      platform,
      masterName: bytesFromText(settings.name),
      credentialsAt: (sentinel) => logins.at(sentinel),
      channels: [BEGUN, PROMOTED, ...ABORTED],
      count: Infinity,
      timeoutMs: INTERVAL_MS,
      pingIntervalMs: INTERVAL_MS,
      retryDelayMs: INTERVAL_MS,
      servers: () => listener.sentinels(),
      onHint: (sentinel, channel, payload) => this.onMessage(sentinel, channel, payload),
      onListening: () => undefined,
    });
  }

  /** Subscribes at sentinels that are new. */
  update(): void {
    this.subscriptions.update();
  }

  stop(): void {
    this.subscriptions.stop();
  }

  private onMessage(sentinel: HostAndPort, channel: string, payload: string): void {
    if (channel === BEGUN) {
      this.lastCandidate = formatAddress(sentinel);
      const [, , host, port] = payload.split(' ');
      this.listener.onBegun({ host, port: Number(port) });
    } else if (channel === PROMOTED) {
      this.listener.onPromoted(sentinel, masterInHint(channel, payload));
    } else if (formatAddress(sentinel) === this.lastCandidate) {
      this.listener.onAborted();
    }
  }
}
