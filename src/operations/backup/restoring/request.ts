/** The input and the result of a restore, whatever its target. */
import type { SlotSet } from '../../../cluster/view/slots.js';
import type { AccessReport } from './acl-and-config-plan.js';
import type { Source } from './dataset.js';
import type { Contents } from '../format/snapshot-walk.js';

export interface RestoreRequest {
  readonly source: Source;
  /** The point in time to restore; null for the newest restore point. */
  readonly untilMs: number | null;
  /** A glob pattern as bytes. Only matching keys are restored, and only they count as the target's data. */
  readonly pattern: string | null;
  /** Only the keys of these slots are restored. */
  readonly slots?: SlotSet;
  readonly replaces: boolean;
  readonly isDryRun: boolean;
  /** Data that were backed up during an incomplete restore are taken as they are. */
  readonly allowsIncomplete?: boolean;
  /** The operator accepts masters that serve clients during the restore. It then overwrites no key. */
  readonly servesIncomplete?: boolean;
  /** What to do with users and settings. By default they are restored only into a group that has not changed its own. */
  readonly access?: 'replace' | 'skip';
}

export interface RestoreObserver {
  /** @param total null while the backup is checked */
  onProgress(done: Contents, total: Contents | null): void;
  onWarning(text: string): void;
}

export interface RestoreResult {
  readonly timeMs: number | null;
  readonly contents: Contents;
  /** The addresses of the masters, or the file. */
  readonly targets: readonly string[];
  /** The keys of the target that were deleted first. */
  readonly replacedKeys: number;
  /** Only for a restore that overwrites no key: the keys of the backup that the target had already, and that it keeps. */
  readonly keptKeys?: number;
  /** The target already had part of the same restore. */
  readonly isRepeated: boolean;
  readonly access?: AccessReport;
}
