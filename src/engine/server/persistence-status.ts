/**
 * The state of saving and loading, for INFO. Persistence updates it. Without persistence it keeps its initial
 * values.
 */
import type { ProgressTracker } from './progress-tracker.js';

export interface LoadingProgress {
  readonly startedAtMs: number;
  readonly totalBytes: number;
  loadedBytes: number;
  readonly tracker: Pick<ProgressTracker, 'secondsLeft'>;
  /** True if clients read the old dataset until the end (diskless loading into a second dataset). */
  readonly isAsync: boolean;
}

/** A file with data that the server would otherwise have destroyed (persistence/rescued-files/). */
export interface RescuedFileStatus {
  readonly kind: { readonly reason: string; readonly format: string };
  readonly path: string;
  readonly sizeBytes: number;
}

export class PersistenceStatus {
  loading: LoadingProgress | null = null;
  /** Whether a replica has discarded its keys and has not loaded new ones. Its files must then not be replaced. */
  isDatasetLost = false;
  /** Whether a restarted master withholds its dataset, because it may lack writes. Clients wait for that as for a load. */
  isDatasetInDoubt = false;
  saveKeysProcessed = 0;
  saveKeysTotal = 0;
  /** Memory of the old values that the running save, and the last one, kept because the keys changed. */
  saveCopiedBytes = 0;
  lastSaveCopiedBytes = 0;

  dirtyAtLastSave = 0;
  backgroundSaveInProgress = false;
  lastSaveAtMs = 0;
  lastBackgroundSaveOk = true;
  lastBackgroundSaveSeconds = -1;
  backgroundSaveStartedAtMs = 0;
  saves = 0;
  lastLoadKeysExpired = 0;
  lastLoadKeysLoaded = 0;

  /** The most valuable first. */
  rescuedFiles: readonly RescuedFileStatus[] = [];

  aofEnabled = false;
  aofRewriteInProgress = false;
  aofRewriteScheduled = false;
  aofLastRewriteSeconds = -1;
  aofRewriteStartedAtMs = 0;
  aofLastRewriteOk = true;
  aofRewrites = 0;
  aofRewriteFailuresInARow = 0;
  aofLastWriteOk = true;
  aofCurrentSizeBytes = 0;
  aofBaseSizeBytes = 0;
  aofNextRewriteBytes = 0;
  /** The free space on the AOF's disk; null if the system does not report it. */
  aofDiskFreeBytes: number | null = null;
  aofBufferedBytes = 0;
  aofPendingSyncs = 0;
  aofDelayedSyncs = 0;
}
