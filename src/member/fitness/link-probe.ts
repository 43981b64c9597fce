/**
 * Measures the link from this member to another member's server, with short and padded probes at the port that replicas and proxies use.
 * Packet loss and flapping show as stalled probes. A blocked port and dropped large packets leave the probes without a response.
 */
import { PROBE_PADDING } from '../../base/resp/well-known-names.js';
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import type { ClientConnection } from '../../client/connection.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import type { Platform, Timer } from '../../base/platform/platform.js';
import type { LinkReport } from '../model/status-report.js';
import {
  LINK_LATE_MS,
  LINK_PADDING_INTERVAL_MS,
  LINK_PROBE_TIMEOUT_MS,
  LINK_RECONNECT_MS,
  LINK_STALL_MS,
} from '../timeouts.js';
import { LinkCapacityProbe } from './link-capacity-probe.js';
import { LinkProbeHistory } from './link-probe-history.js';
import { ThroughputBaseline } from './throughput-baseline.js';

/** Timers run before sockets are read, so after a pause of this process only a second timer shows that a response is missing. */
const READ_GRACE_MS = 10;

export interface LinkProbeOwner {
  connect(): ClientConnection;
  intervalMs(): number;
  /** The link is considered down when no probe has had a response for this time. */
  readonly downAfterMs: number;
  /** Whether the server's member reports it as busy, which explains a missing response. */
  isBusy(): boolean;
  /** Called after each probe, and when the state changes. */
  onResult(event: 'answered' | 'stalled' | 'unanswered' | 'recovered'): void;
}

export class LinkProbe {
  readonly history = new LinkProbeHistory();
  state: LinkReport['state'] = 'up';
  /** No application uses the server. */
  isServerIdle = true;
  /**
   * The probe connections. There are several while a probe is late, because TCP backs off, and a firewall may have dropped the state of the
   * first one.
   */
  private connections: ClientConnection[] = [];
  private readonly baseline = new ThroughputBaseline();
  private readonly capacity: LinkCapacityProbe;
  private hasHeavyTraffic = false;
  private timer: Timer | null = null;
  /** When the pending probe was first sent; null between probes. */
  private sentAtMs: number | null = null;
  /** When this process noticed that the response may stall. */
  private overdueAtMs = Infinity;
  /** The response was still missing when this process read its sockets at the limit for a stall. */
  private isOverdue = false;
  private downAtMs = Infinity;
  private wasConnected = false;
  private wasPadded = false;
  private paddedAtMs = -Infinity;
  private reconnectedAtMs = -Infinity;
  private heardAtMs = -Infinity;

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    private readonly owner: LinkProbeOwner,
  ) {
    this.capacity = new LinkCapacityProbe(platform.clock, () => owner.connect());
  }

  /** Whether the server responds to short probes while a padded one is late. */
  get passesShortProbes(): boolean {
    return this.nowMs - this.heardAtMs < 2 * LINK_LATE_MS;
  }

  /** Does nothing while a probe is in flight. */
  probe(isPadded = true): void {
    if (this.sentAtMs !== null) return;
    this.sentAtMs = this.nowMs;
    this.overdueAtMs = Infinity;
    this.isOverdue = false;
    this.restartTimeout();
    const open = this.connections.find(({ isClosed }) => !isClosed);
    this.wasConnected = open !== undefined;
    this.after(this.history.roundTripMs + LINK_STALL_MS / 2, () => {
      this.overdueAtMs = this.nowMs;
      if (this.hasHeavyTraffic) this.capacity.send();
      this.after(LINK_STALL_MS / 2 - READ_GRACE_MS, () => this.after(READ_GRACE_MS, () => this.onOverdue()));
    });
    this.wasPadded = isPadded;
    if (isPadded) this.paddedAtMs = this.sentAtMs;
    this.send(open ?? this.connect(), isPadded);
  }

  /** Sends a probe on a new connection, unless one is under way or was sent lately. */
  reconnect(): void {
    if (this.sentAtMs !== null || this.nowMs - this.reconnectedAtMs < LINK_RECONNECT_MS) return;
    this.reconnectedAtMs = this.nowMs;
    this.close();
    this.probe();
  }

  /** Restarts the timeout, because the silence so far has a cause other than this link. */
  restartTimeout(): void {
    this.downAtMs = this.nowMs + this.owner.downAfterMs;
    if (this.state === 'down') this.state = 'late';
  }

  close(): void {
    this.timer?.cancel();
    this.capacity.close();
    for (const connection of this.connections) connection.close();
  }

  private get nowMs(): number {
    return this.platform.clock.monotonicMs();
  }

  private connect(): ClientConnection {
    const connection = this.owner.connect();
    this.connections = [...this.connections.filter(({ isClosed }) => !isClosed), connection];
    return connection;
  }

  private send(
    connection: ClientConnection,
    isPadded: boolean,
    onResponse = (reply: Reply): void => this.onResponse(connection, reply),
  ): void {
    connection.ask(
      [MEMBER_COMMAND, 'PROBE', isPadded ? PROBE_PADDING : ''],
      (error, reply) => {
        if (error === null) onResponse(reply);
        // An authentication error also proves that the link works.
        else if (error instanceof ReplyError) this.onResponse(connection, null);
        else this.wasConnected = false;
      },
      LINK_PROBE_TIMEOUT_MS,
    );
  }

  private repeat(): void {
    // A server that is late with one handshake must not get more of them.
    if (this.connections.some(({ isShakingHands }) => isShakingHands)) return;
    const connection = this.connect();
    this.send(connection, false, () => {
      this.heardAtMs = this.nowMs;
      this.send(connection, true);
    });
  }

  private onOverdue(): void {
    this.isOverdue = true;
    this.after(LINK_LATE_MS - LINK_STALL_MS / 2, () => this.onLate());
  }

  private onLate(): void {
    const { owner, nowMs } = this;
    if (owner.isBusy()) this.restartTimeout();
    // A link becomes `late` before `down`, because after a pause of this process the response may already be waiting.
    this.state = nowMs >= this.downAtMs && this.state !== 'up' ? 'down' : 'late';
    const leftMs = this.downAtMs - nowMs;
    this.after(leftMs > 0 ? Math.min(LINK_LATE_MS, Math.ceil(leftMs)) : LINK_LATE_MS, () => this.onLate());
    this.repeat();
    owner.onResult('unanswered');
  }

  private onResponse(connection: ClientConnection, reply: Reply): void {
    const { nowMs, state, wasConnected, isOverdue } = this;
    const elapsedMs = nowMs - (this.sentAtMs ?? nowMs);
    const [loadedAgoMs, isIdle, heavyAgoMs, heavyBytesPerSecond] = Array.isArray(reply) ? reply : [];
    const bytesPerSecond = Number(heavyAgoMs) <= elapsedMs ? Number(heavyBytesPerSecond) : 0;
    const isStall =
      isOverdue &&
      wasConnected &&
      Number(loadedAgoMs) > elapsedMs &&
      (this.capacity.hasFoundCapacity(this.overdueAtMs) || !this.baseline.mayCongest(nowMs, bytesPerSecond));
    this.hasHeavyTraffic = bytesPerSecond > 0;
    this.capacity.add(elapsedMs);
    this.baseline.add(nowMs, isOverdue ? 0 : bytesPerSecond);
    if (wasConnected) this.history.add(nowMs, elapsedMs, isStall);
    this.isServerIdle = isIdle !== 0;
    this.state = 'up';
    for (const other of this.connections) if (other !== connection) other.close();
    this.connections = [connection];
    if (state !== 'up') this.owner.onResult('recovered');
    this.owner.onResult(isStall ? 'stalled' : 'answered');
    this.sentAtMs = null;
    // Padded and short probes alternate, because TCP repairs a loss among several packets within a round trip, and only a single packet
    // stalls as a short command does.
    this.after(this.owner.intervalMs(), () =>
      this.probe(!this.wasPadded && this.nowMs - this.paddedAtMs >= LINK_PADDING_INTERVAL_MS),
    );
  }

  private after(delayMs: number, callback: () => void): void {
    this.timer?.cancel();
    this.timer = this.platform.timers.after(delayMs, callback);
  }
}
