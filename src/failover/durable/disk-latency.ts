/**
 * Measures whether a voter's disk is slow. An election waits for writes of the candidate's and the voters' group files. With fixed timeouts
 * it would restart for ever on disks that exceed them, so each timeout grows by the usual duration of these writes.
 */
import type { VoterStatus } from './voter-status.js';
import { GIVE_UP_MS, RESPONSE_TIMEOUT_MS } from './timeouts.js';

export class DiskLatency {
  /** The usual duration of an fsync of the AOF. The group file is seldom written, so only this reveals a slow disk before an election. */
  fsyncMs = 0;
  #usualMs = 0;
  #lastMs = 0;

  /** The usual duration of a write of the group file, which syncs the file and its directory; undefined on a fast disk. */
  get slowSaveMs(): number | undefined {
    const usualMs = Math.min(Math.max(this.#usualMs, 2 * this.fsyncMs), GIVE_UP_MS);
    return usualMs > RESPONSE_TIMEOUT_MS ? Math.ceil(usualMs) : undefined;
  }

  /** The shorter of the last two durations is used, because a single long write may be an outlier. */
  recordWrite(durationMs: number): void {
    this.#usualMs = Math.min(durationMs, this.#lastMs);
    this.#lastMs = durationMs;
  }
}

/** The extra time that these voters need to persist a promise: two writes, because one may already be in progress. */
export function savingDelayMs(voters: readonly Pick<VoterStatus, 'slowSaveMs'>[]): number {
  const slowestMs = voters.reduce((ms, { slowSaveMs = 0 }) => Math.max(ms, slowSaveMs), 0);
  return 2 * Math.min(slowestMs, GIVE_UP_MS);
}
