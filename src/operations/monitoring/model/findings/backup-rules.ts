/** Findings about the backup. */
import { backupStatus, OLD_BACKUP_MS } from '../backup.js';
import type { Rule } from './rule.js';

const oldBackup: Rule = function* ({ readings }) {
  const backup = backupStatus(readings.backups ?? [], readings.timeMs);
  if (
    backup === undefined ||
    (backup.ageMs === null ? backup.problem === null : backup.ageMs < OLD_BACKUP_MS)
  )
    return;
  yield {
    code: 'old-backup',
    severity: 'advice',
    title: 'The backup lacks the latest writes',
    members: [],
    reason: backup.problem ?? "It may be taking a snapshot. See the members' logs for details.",
    commands: [],
  };
};

export const BACKUP_RULES: readonly Rule[] = [oldBackup];
