/**
 * Distinguishes a faulty link from a congested one while a server has heavy traffic. Pure.
 *
 * Both stall probes, but a congested link keeps its throughput, whereas a flapping or lossy one falls far below what it has carried without
 * stalls.
 */
import { LINK_WINDOW_MS } from '../timeouts.js';

/** A throughput must be sustained for this time, because the server reports a moving average, which one large value raises only briefly. */
const SUSTAINED_MS = 3000;
const DEGRADED_SHARE = 0.5;

export class ThroughputBaseline {
  private sustained: readonly { readonly atMs: number; readonly bytesPerSecond: number }[] = [];
  private periodStartMs: number | null = null;
  private lowestBytesPerSecond = Infinity;

  /** @param bytesPerSecond the server's traffic during a probe; 0 if the probe was late */
  add(atMs: number, bytesPerSecond: number): void {
    this.periodStartMs ??= atMs;
    this.lowestBytesPerSecond = Math.min(this.lowestBytesPerSecond, bytesPerSecond);
    if (bytesPerSecond > 0) {
      if (atMs - this.periodStartMs < SUSTAINED_MS) return;
      this.sustained = [...this.recent(atMs), { atMs, bytesPerSecond: this.lowestBytesPerSecond }];
    }
    this.periodStartMs = null;
    this.lowestBytesPerSecond = Infinity;
  }

  mayCongest(atMs: number, bytesPerSecond: number): boolean {
    return (
      bytesPerSecond > 0 &&
      this.recent(atMs).every((period) => bytesPerSecond >= DEGRADED_SHARE * period.bytesPerSecond)
    );
  }

  private recent(nowMs: number): typeof this.sustained {
    return this.sustained.filter(({ atMs }) => nowMs - atMs <= LINK_WINDOW_MS);
  }
}
