/** For how long the master's machine may be silent. The limit follows the round trip, and the silences that have ended. Pure. */
import { LEAST_SILENCE_MS, SILENCE_HALF_LIFE_MS, SILENCE_MEMORY_MS } from '../times.js';

/** The question to a late machine needs the handshakes of TCP and TLS, and its answer. */
const ROUND_TRIPS = 3;
/** One slow answer tells of a busy member and not of the network, so the quickest of so many counts. */
const KEPT_ROUND_TRIPS = 8;
/** The next silence may be longer than the last one by this factor. */
const HEADROOM = 1.5;

export class SilenceLimit {
  private roundTripsMs: readonly number[] = [];
  private learned = { ms: 0, atMs: 0 };

  constructor(private readonly longestMs: number) {}

  /** In steps of 10 ms, so that the member's report rarely changes. */
  at(nowMs: number): number {
    const roundTripMs = this.roundTripsMs.toSorted((a, b) => a - b).at(0) ?? 0;
    const limitMs = Math.max(LEAST_SILENCE_MS + ROUND_TRIPS * roundTripMs, this.learnedMs(nowMs));
    return Math.min(this.longestMs, 10 * Math.floor(limitMs / 10));
  }

  /** The same measurement may be given several times. */
  noteRoundTrip(ms: number): void {
    if (ms !== this.roundTripsMs.at(-1))
      this.roundTripsMs = [...this.roundTripsMs, ms].slice(-KEPT_ROUND_TRIPS);
  }

  /** A machine was heard again after this time. A silence of half the learned limit shows that this limit is still needed. */
  noteSilence(nowMs: number, silentMs: number): void {
    const learnedMs = this.learnedMs(nowMs);
    if (2 * silentMs >= learnedMs)
      this.learned = { ms: Math.max(learnedMs, HEADROOM * silentMs), atMs: nowMs };
  }

  forgetSilences(): void {
    this.learned = { ms: 0, atMs: 0 };
  }

  /** It holds for a time, and then halves each minute. */
  private learnedMs(nowMs: number): number {
    const { ms, atMs } = this.learned;
    return ms / 2 ** (Math.max(0, nowMs - atMs - SILENCE_MEMORY_MS) / SILENCE_HALF_LIFE_MS);
  }
}
