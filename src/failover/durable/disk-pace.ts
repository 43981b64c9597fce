/**
 * Whether a voter's disk is slow. An election waits for writes of the candidate's and the voters' files. With fixed limits it would begin
 * again for ever on disks that exceed them, so each limit grows by the time that these writes usually take.
 */
import type { GroupAnswer } from './answer.js';
import { GIVE_UP_MS, RESPONSE_MS } from './times.js';

export class DiskPace {
  /** The usual time of an fsync of the log. The file is seldom written, so only this shows a slow disk before an election. */
  fsyncMs = 0;
  #usualMs = 0;
  #lastMs = 0;

  /** The usual time of a write, which syncs the file and its folder; undefined on a quick disk. */
  get slowSaveMs(): number | undefined {
    const usualMs = Math.min(Math.max(this.#usualMs, 2 * this.fsyncMs), GIVE_UP_MS);
    return usualMs > RESPONSE_MS ? Math.ceil(usualMs) : undefined;
  }

  /** One long write may have hung, so the shorter of the last two counts. */
  noteWrite(durationMs: number): void {
    this.#usualMs = Math.min(durationMs, this.#lastMs);
    this.#lastMs = durationMs;
  }
}

/** The further time that these voters need for a promise. It may have to wait for the write before it. */
export function savingDelayMs(voters: readonly Pick<GroupAnswer, 'slowSaveMs'>[]): number {
  const slowestMs = voters.reduce((ms, { slowSaveMs = 0 }) => Math.max(ms, slowSaveMs), 0);
  return 2 * Math.min(slowestMs, GIVE_UP_MS);
}
