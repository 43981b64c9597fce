/** When a link tries to connect again. The backoff grows up to the ping period, and further if many suspected instances could use up the CPU. */
import type { Periods } from '../timing-parameters.js';

/** The wait before the second attempt, unless many masters make PINGs rare. It doubles up to the ping period. */
const FIRST_RETRY_MS = 50;
/** What each monitored master adds to the wait between two attempts to reach a suspected server, and the limit of the sum. */
const RETRY_GAP_PER_MASTER_MS = 10;
const MAX_RETRY_MS = 5000;
/** The wait between attempts while a restart is urgent, unless many masters are monitored. */
const RESTART_RETRY_MS = 10;
/** How long a replaced master is expected back, as after a restart by a service manager. */
const RETURN_WINDOW_MS = 60_000;

export interface Attempts {
  /** When the connection attempt began, or when the connection was established. */
  sinceMs: number;
  nextAttemptMs: number;
  /** Attempts since the last reply on this connection. An accepted connection alone is no success. */
  failures: number;
}

export interface ReconnectFacts {
  readonly periods: Periods;
  /** The instance is a server, and not a sentinel. */
  readonly subscribes: boolean;
  usesTls(): boolean;
  masterCount(): number;
}

export interface ScheduledLink {
  pingGapMs(): number;
  /** Whether the instance will count as down by then, and has failed several attempts. */
  isLostAt(timeMs: number): boolean;
  /** The wait that `down-when-refused` needs; null if it needs no quick attempt. */
  refusalRetryMs(): number | null;
  /** The port refuses connections, and a guard must see the restart soon. */
  isRestarting(): boolean;
}

export class ReconnectSchedule {
  #expectedBackUntilMs: number | null = null;

  constructor(
    private readonly facts: ReconnectFacts,
    private readonly link: ScheduledLink,
  ) {}

  /** @param mayBeQuick only the command connection gets the attempts that a guard or `down-when-refused` needs soon */
  plan(attempts: Attempts, mayBeQuick: boolean): void {
    const quickMs = mayBeQuick ? this.#quickRetryMs(attempts.sinceMs) : null;
    if (quickMs !== null) {
      // These attempts do not make the later waits longer.
      attempts.failures = Math.max(attempts.failures, 1);
      attempts.nextAttemptMs = attempts.sinceMs + quickMs;
      return;
    }
    const secondWaitMs = Math.max(FIRST_RETRY_MS, this.link.pingGapMs() / 2);
    const waitMs =
      attempts.failures === 0 ? this.#firstWaitMs : secondWaitMs * 2 ** Math.min(attempts.failures - 1, 10);
    attempts.failures++;
    const { periods, subscribes } = this.facts;
    const usualMs = Math.min(waitMs, periods.pingMs);
    const sparingMs = this.#sparingRetryMs;
    const isSpared =
      sparingMs > periods.pingMs && subscribes && this.link.isLostAt(attempts.sinceMs + usualMs);
    attempts.nextAttemptMs = attempts.sinceMs + (isSpared ? sparingMs : usualMs);
  }

  /** Delays the first attempt for a server that is known to be down, because with many masters it would delay the other failovers. */
  expectFailure(attempts: Attempts, nowMs: number): void {
    if (this.#sparingRetryMs < this.facts.periods.pingMs) return;
    attempts.failures = 1;
    attempts.nextAttemptMs = nowMs + this.#sparingRetryMs;
  }

  /** Keeps the backoff for a replaced master short, because that server accepts writes from its restart until its correction. */
  expectReturn(nowMs: number): void {
    this.#expectedBackUntilMs = nowMs + RETURN_WINDOW_MS;
  }

  onReturned(): void {
    this.#expectedBackUntilMs = null;
  }

  #quickRetryMs(nowMs: number): number | null {
    if (this.#expectedBackUntilMs !== null && nowMs < this.#expectedBackUntilMs)
      return Math.max(FIRST_RETRY_MS, this.#sparingRetryMs);
    return (
      this.link.refusalRetryMs() ??
      (this.link.isRestarting() ? Math.max(RESTART_RETRY_MS, this.#sparingRetryMs) : null)
    );
  }

  get #sparingRetryMs(): number {
    return Math.min(this.facts.masterCount() * RETRY_GAP_PER_MASTER_MS, MAX_RETRY_MS);
  }

  /**
   * The first attempt is made immediately, except with TLS: a promoted server has closed all its connections, and its clients would wait
   * behind the sentinels' handshakes. So the sentinels reconnect a moment later.
   */
  get #firstWaitMs(): number {
    return this.facts.subscribes && this.facts.usesTls() ? this.link.pingGapMs() : 0;
  }
}
