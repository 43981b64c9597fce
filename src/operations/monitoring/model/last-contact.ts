/** When an instance has stopped responding. A voter that has never heard it counts from its own start, which proves nothing. Pure. */
import { maxOf } from '../../../base/platform/arrays.js';
import { numberIn } from '../../../client/printable-text.js';
import type { InstanceResponse, Reading } from '../reading/instance-responses.js';

/** The margin after a process's start. INFO rounds the uptime to seconds, and is not read at the same time as the view. */
const UPTIME_ERROR_MS = 2000;

/** Whether a time on the monotonic clock is after the start of the process that has responded. */
export function isAfterStart({ info, atMs }: InstanceResponse, timeMs: number): boolean {
  return timeMs > atMs - 1000 * (numberIn(info, 'uptime_in_seconds') ?? 0) + UPTIME_ERROR_MS;
}

/** @param contactsMs the wall-clock times at which voters have really heard the instance */
export function lostMsOf(reading: Reading | undefined, contactsMs: readonly number[]): number | null {
  const timesMs = [...contactsMs, reading?.lostMs ?? []].flat();
  return timesMs.length === 0 ? null : Math.round(maxOf(timesMs));
}
