/** The state of the backup of `vedette serve`, from the reports of its members. Pure. */
import { formatDuration } from '../../../base/text/format.js';
import type { BackupReport } from '../../../member/model/status-report.js';
import type { BackupStatus } from './status.js';

/** A follower is at most five seconds behind, and a failover or a change of follower takes less than this time. */
export const OLD_BACKUP_MS = 60_000;
/** A follower that reports no problem may be taking a large snapshot, but not for longer than this. */
export const STOPPED_BACKUP_MS = 15 * 60_000;

export function backupStatus(reports: readonly BackupReport[], nowMs: number): BackupStatus | undefined {
  if (reports.length === 0) return undefined;
  const [{ place, newestMs }] = [...reports].sort((a, b) => (b.newestMs ?? 0) - (a.newestMs ?? 0));
  const problem = reports.find((report) => report.problem !== null)?.problem ?? null;
  return { place, newestMs, ageMs: newestMs === null ? null : Math.max(0, nowMs - newestMs), problem };
}

export function backupText({ place, ageMs }: BackupStatus): string {
  return ageMs === null
    ? `There is no restore point in ${place} yet.`
    : `The latest restore point in ${place} is ${formatDuration(ageMs)} old.`;
}
