/** The state of the backup of `vedette serve`, from the reports of its members. Pure. */
import { formatDuration } from '../../../base/text/format.js';
import { latestKnown } from '../../../member/model/backup-knowledge.js';
import type { BackupReport } from '../../../member/model/status-report.js';
import type { BackupStatus } from './status.js';

export function backupStatus(reports: readonly BackupReport[], nowMs: number): BackupStatus | undefined {
  if (reports.length === 0) return undefined;
  const { place, newestMs } = latestKnown(reports);
  const problem = reports.find((report) => report.problem !== null)?.problem ?? null;
  return { place, newestMs, ageMs: newestMs === null ? null : Math.max(0, nowMs - newestMs), problem };
}

export function backupText({ place, ageMs }: BackupStatus): string {
  return ageMs === null
    ? `No restore point is known in ${place}.`
    : `The latest restore point in ${place} is ${formatDuration(ageMs)} old.`;
}
