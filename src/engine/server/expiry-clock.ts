/**
 * The time by which keys expire. On a plain server it is the machine's clock, as in Redis.
 *
 * In a group of `vedette serve` it ignores steps of that clock, and its member corrects it to the time of the majority.
 */
import type { Clock } from '../../base/platform/platform.js';

/** Smaller steps and offsets of the machine's clock are followed, because they are within the error of measuring them. */
export const CLOCK_TOLERANCE_MS = 250;

export class ExpiryClock {
  /** This clock minus the machine's; null while it follows the machine. */
  correctionMs: number | null = null;
  /** The wall clock minus the monotonic one at the last reading. Only a step changes that quickly. */
  private originMs = 0;

  constructor(private readonly clock: Clock) {}

  nowMs(): number {
    return this.at(this.clock.nowMs(), this.clock.monotonicMs());
  }

  /** As {@link nowMs}, for a caller that has just read both clocks. */
  at(wallMs: number, monotonicMs: number): number {
    if (this.correctionMs === null) return this.clock.datasetMs?.() ?? wallMs;
    const stepMs = wallMs - monotonicMs - this.originMs;
    this.originMs += stepMs;
    if (Math.abs(stepMs) > CLOCK_TOLERANCE_MS) this.ignoreStep(stepMs);
    return wallMs + this.correctionMs;
  }

  /**
   * Returns false if the correction is outdated, because the machine's clock may have stepped since it was computed.
   * @param computedAtMs on the machine's clock
   */
  correct(correctionMs: number | null, computedAtMs: number): boolean {
    const wallMs = this.clock.nowMs();
    if (Math.abs(wallMs - computedAtMs) > 4 * CLOCK_TOLERANCE_MS) return false;
    this.originMs = wallMs - this.clock.monotonicMs();
    this.correctionMs = correctionMs;
    return true;
  }

  ignoreStep(stepMs: number): void {
    const correctionMs = Math.round((this.correctionMs ?? 0) - stepMs);
    this.correctionMs = Math.abs(correctionMs) > CLOCK_TOLERANCE_MS ? correctionMs : 0;
  }
}
