/** A client's backoff between attempts to connect to a server, and its overall timeout for finding a master. */
import type { Timer } from '../../base/platform/platform.js';
import type { ProxyContext } from '../context.js';

/** The range of delays between attempts that make no progress. The first attempt is made immediately. */
const INITIAL_BACKOFF_MS = 5;
const MAX_BACKOFF_MS = 250;
/** A link that has lasted this long was no failed attempt, even if no command got its reply. */
const STABLE_MS = 1000;
/** The wait during a known outage. It covers a server that restarts after a single disk error. */
const OUTAGE_WAIT_MS = 2000;

export class RetryPolicy {
  /** The links in a row that have ended without progress. */
  attempts = 0;
  private headAtLoss = -1;
  private readyAtMs = Infinity;
  private waitingSinceMs: number | null = null;
  private deadline: Timer | null = null;
  private limitMs = 0;

  /** @param onExpired called when commands have waited for `maxWaitMs`, or for less during an outage */
  constructor(
    private readonly context: ProxyContext,
    private readonly onExpired: (limitMs: number) => void,
  ) {}

  get retryDelayMs(): number {
    return this.attempts < 2 ? 0 : Math.min(MAX_BACKOFF_MS, INITIAL_BACKOFF_MS * 2 ** (this.attempts - 2));
  }

  /** Suspends the timeout. The time already spent still counts if the link makes no progress. */
  onLinkReady(): void {
    this.readyAtMs = this.nowMs();
    this.cancelDeadline();
  }

  /** @param head the number of the oldest command without a reply */
  onLinkLost(head: number): void {
    if (this.hasProgressed(head)) {
      this.attempts = 0;
      if (this.readyAtMs !== Infinity) this.stopWaiting();
    }
    this.headAtLoss = head;
    this.readyAtMs = Infinity;
    this.attempts++;
  }

  /** Called when a link that was on hold accepts commands again. */
  onHoldEnded(): void {
    this.cancelDeadline();
  }

  /** @param head as for {@link onLinkLost} */
  startWaiting(head: number): void {
    const { platform, settings, outage } = this.context;
    const limitMs = Math.min(settings.maxWaitMs, outage === null ? Infinity : OUTAGE_WAIT_MS);
    if (this.deadline !== null && limitMs === this.limitMs) return;
    this.cancelDeadline();
    this.limitMs = limitMs;
    if (this.readyAtMs !== Infinity && this.hasProgressed(head)) this.stopWaiting();
    this.waitingSinceMs ??= this.nowMs();
    const remainingMs = Math.max(0, this.waitingSinceMs + limitMs - this.nowMs());
    this.deadline = platform.timers.after(remainingMs, () => this.onExpired(limitMs));
  }

  reset(): void {
    this.stopWaiting();
    this.attempts = 0;
  }

  stopWaiting(): void {
    this.waitingSinceMs = null;
    this.cancelDeadline();
  }

  private hasProgressed(head: number): boolean {
    return head !== this.headAtLoss || this.nowMs() - this.readyAtMs > STABLE_MS;
  }

  private cancelDeadline(): void {
    this.deadline?.cancel();
    this.deadline = null;
  }

  private nowMs(): number {
    return this.context.platform.clock.monotonicMs();
  }
}
