import { HOUR_MS } from '../../../base/platform/units.js';
import type { Claimant } from '../location-ownership.js';
import type { ContinuousBackupReporter } from './continuous-backup-reporter.js';

export interface FollowerSettings {
  /** The retention period: every restore point within it stays restorable. */
  readonly keepMs: number;
  readonly snapshotIntervalMs: number;
  /** The stream stops while more than this waits for the storage. */
  readonly bufferBytes: number;
}

/** The objects that all components of a follower share. */
export interface FollowerContext extends FollowerSettings, Claimant {
  readonly archive: string;
  readonly notes: ContinuousBackupReporter;
}

const DEFAULT_KEEP_MS = 7 * 24 * HOUR_MS;

export function followerSettings(
  bufferMb: number,
  keepMs = DEFAULT_KEEP_MS,
  snapshotIntervalMs?: number,
): FollowerSettings {
  return {
    keepMs,
    snapshotIntervalMs: snapshotIntervalMs ?? Math.min(6 * HOUR_MS, keepMs / 2),
    bufferBytes: bufferMb * 1024 * 1024,
  };
}
