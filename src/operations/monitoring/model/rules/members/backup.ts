/** Rules about the backup of a group. Its health is the age of the newest restore point, whatever the followers are doing. */
import { enumerated } from '../../../../../base/text/format.js';
import { advice } from '../../advice/step.js';
import { backupStatus } from '../../backup-status.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext } from '../../managed/members.js';
import type { BackupStatus } from '../../status.js';
import type { Explanations } from '../rule.js';
import { effectsAt } from '../finding-references.js';
import { isGroupWithheld } from './other-dataset.js';

/** A working follower is at most five seconds behind, and a failover or a change of follower adds less than ten. */
const LATE_BACKUP_MS = 15_000;
/** A follower that has stored a restore point before, and reports no problem, may be busy for this long. */
const OLD_BACKUP_MS = 60_000;
/** A follower that reports no problem may be taking a large snapshot, but not for longer than this. */
const STOPPED_BACKUP_MS = 15 * 60_000;

export function backupOf(context: GroupContext): BackupStatus | undefined {
  const { group, readings } = context;
  if (isGroupWithheld(context)) return undefined;
  const own = group.reports.flatMap(({ backup }) => backup ?? []);
  if (own.length > 0) return backupStatus(own, readings.timeMs);
  const silent = group.reports
    .flatMap(({ silentBackups = [] }) => silentBackups)
    .filter(({ name }) => group.reportOf(name) === undefined);
  const names = enumerated([...new Set(silent.map(({ name }) => group.nameOf(name)))]);
  const problem = `No member that answers has --backup. Start ${names}, and give that flag to all members.`;
  return backupStatus(
    silent.map(({ backup }) => ({ ...backup, problem })),
    readings.timeMs,
  );
}

export function* oldBackup(context: GroupContext): Explanations {
  const backup = backupOf(context);
  if (backup === undefined) return;
  const { newestMs, problem } = backup;
  const ageMs = backup.ageMs ?? Infinity;
  const states = context.group.reports.flatMap((report) => report.backup ?? []);
  const hasStored = states.some(({ runsSinceMs }) => runsSinceMs !== null && runsSinceMs <= (newestMs ?? 0));
  const limitMs = states.length === 0 ? 0 : problem === null && hasStored ? OLD_BACKUP_MS : LATE_BACKUP_MS;
  if (ageMs < limitMs) return;
  const stopped = context.groups.filter(({ verdict }) => verdict.outage !== null).map(({ master }) => master);
  yield {
    severity: problem !== null || ageMs > STOPPED_BACKUP_MS ? 'at-risk' : 'advice',
    title:
      problem !== null
        ? 'The backup has stopped'
        : newestMs === null
          ? 'The backup has no restore point yet'
          : 'The backup lacks the latest writes',
    reason:
      problem === null
        ? "It may be taking a snapshot. See the members' logs for details."
        : sanitized(problem).replace(/\.?$/, '.'),
    causedBy: effectsAt(stopped, 'master-down'),
  };
}

export function* splitBackup({ group }: GroupContext): Explanations {
  for (const { name, backup } of group.reports) {
    if (backup?.unsharedWith === undefined || backup.unsharedWith.length === 0) continue;
    const { place, unsharedWith } = backup;
    return yield {
      title: 'The members do not share their backup directory',
      reason: `${name} does not see the files that ${enumerated(unsharedWith)} stored in ${place}. Each directory gets only a part of the archive.`,
      commands: [
        advice(
          `Mount one shared file system at ${place} on all members, or give them --backup s3://BUCKET/PREFIX.`,
        ),
      ],
    };
  }
}
