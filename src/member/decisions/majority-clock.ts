/**
 * The time of a group or shard is the time on which a majority of its clocks agrees. All offsets are relative to this machine's clock.
 * Pure.
 */
import { CLOCK_TOLERANCE_MS } from '../../engine/server/expiry-clock.js';
import { majorityOf } from '../../failover/voting/vote-count.js';

/**
 * The clock correction that this member's server should have; null if it has none yet, and too few clocks are known.
 *
 * The group's time moves only if a majority of the clocks is ahead of it, or a majority is behind it. So two survivors that disagree keep
 * it.
 * @param offsetsMs the known clock offsets of the other voters
 * @param currentMs the current correction. If it is null, as at the start, the earliest possible time is chosen, because a late expiry
 * loses no data.
 */
export function decideCorrection(
  voterCount: number,
  offsetsMs: readonly number[],
  currentMs: number | null,
): number | null {
  const clocksMs = [0, ...offsetsMs].sort((a, b) => a - b);
  const majority = majorityOf(voterCount);
  if (clocksMs.length < majority) return currentMs;
  const [earliestMs, latestMs] = [clocksMs[clocksMs.length - majority], clocksMs[majority - 1]];
  const wantedMs = Math.min(latestMs, Math.max(earliestMs, currentMs ?? -Infinity));
  if (Math.abs(wantedMs) <= CLOCK_TOLERANCE_MS) return 0;
  const keptMs = currentMs ?? 0;
  return Math.abs(wantedMs - keptMs) <= 2 * CLOCK_TOLERANCE_MS ? keptMs : Math.round(wantedMs);
}
