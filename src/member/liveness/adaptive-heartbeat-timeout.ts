/**
 * The adaptive timeout for which the master's machine may be silent. It grows with the round trip, and with earlier silences that ended
 * without a failure. Pure.
 */
import { MIN_SILENCE_MS, SILENCE_HALF_LIFE_MS, SILENCE_LIMIT_HOLD_MS } from '../timeouts.js';

/** A probe of a late machine takes three round trips: the TCP and TLS handshakes, and the request itself. */
const ROUND_TRIPS = 3;
/** The fastest of this many round trips is used, because one slow response indicates a busy member, and not a slow network. */
const KEPT_ROUND_TRIPS = 8;
/** The next silence may be longer than the last one by this factor. */
const HEADROOM = 1.5;

export class AdaptiveHeartbeatTimeout {
  private roundTripsMs: readonly number[] = [];
  private learned = { ms: 0, atMs: 0 };

  constructor(private readonly maxMs: number) {}

  /** The current limit, in steps of 10 ms, so that the member's report rarely changes. */
  at(nowMs: number): number {
    const roundTripMs = this.roundTripsMs.toSorted((a, b) => a - b).at(0) ?? 0;
    const limitMs = Math.max(MIN_SILENCE_MS + ROUND_TRIPS * roundTripMs, this.learnedMs(nowMs));
    return Math.min(this.maxMs, 10 * Math.floor(limitMs / 10));
  }

  /** The same measurement may be passed several times. */
  recordRoundTrip(ms: number): void {
    if (ms !== this.roundTripsMs.at(-1))
      this.roundTripsMs = [...this.roundTripsMs, ms].slice(-KEPT_ROUND_TRIPS);
  }

  /** Records a silence that has ended. A silence of at least half the learned limit shows that this limit is still needed. */
  recordSilence(nowMs: number, silentMs: number): void {
    const learnedMs = this.learnedMs(nowMs);
    if (2 * silentMs >= learnedMs)
      this.learned = { ms: Math.max(learnedMs, HEADROOM * silentMs), atMs: nowMs };
  }

  forgetSilences(): void {
    this.learned = { ms: 0, atMs: 0 };
  }

  /** The learned limit holds for a while, and then halves every minute. */
  private learnedMs(nowMs: number): number {
    const { ms, atMs } = this.learned;
    return ms / 2 ** (Math.max(0, nowMs - atMs - SILENCE_LIMIT_HOLD_MS) / SILENCE_HALF_LIFE_MS);
  }
}
