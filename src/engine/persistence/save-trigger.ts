/**
 * Decides when a background save starts by itself, and why: for a save point, for a BGSAVE that was postponed, or after
 * a failed save.
 *
 * A pure function of the state that {@link Saving} has. The caller checks whether a save can begin at this moment,
 * because another save, a rewrite or a load may be running.
 */
import type { SavePoint } from '../../base/config/special-directive-types.js';

/** CONFIG_BGSAVE_RETRY_DELAY in Redis: the time after a failure during which no automatic save starts. */
export const RETRY_DELAY_MS = 5000;
/**
 * The time after a failure until a save is tried without a save point or a BGSAVE. Redis has no such retry. The delay
 * is longer than Redis's, because a client that waits for Redis's delay and then sends BGSAVE must not find a save
 * running.
 */
export const AUTOMATIC_RETRY_DELAY_MS = 10_000;

export interface SavingState {
  readonly savePoints: readonly SavePoint[];
  /** The number of changes since the last successful save. */
  readonly changes: number;
  readonly sinceSuccessMs: number;
  /** The time since the last background save began. */
  readonly sinceAttemptMs: number;
  readonly lastSaveFailed: boolean;
  /** Whether a BGSAVE was postponed because it could not begin. */
  readonly isScheduled: boolean;
  /** Whether clients' writes are refused because saving failed. */
  readonly refusesWrites: boolean;
}

export type DueSave =
  | { readonly reason: 'save-point'; readonly point: SavePoint }
  | { readonly reason: 'scheduled' }
  /**
   * Writes are refused, so the number of changes may never reach a save point. Redis then refuses writes until an
   * operator acts, and refuses the PING of its replicas too.
   */
  | { readonly reason: 'writes-refused' };

export function dueSave(state: SavingState): DueSave | null {
  if (state.lastSaveFailed && state.sinceAttemptMs <= RETRY_DELAY_MS) return null;
  const point = state.savePoints.find(
    ({ changes, seconds }) => state.changes >= changes && state.sinceSuccessMs > seconds * 1000,
  );
  if (point !== undefined) return { reason: 'save-point', point };
  if (state.isScheduled) return { reason: 'scheduled' };
  const mayRetryAutomatically = state.sinceAttemptMs > AUTOMATIC_RETRY_DELAY_MS;
  return state.refusesWrites && mayRetryAutomatically ? { reason: 'writes-refused' } : null;
}
