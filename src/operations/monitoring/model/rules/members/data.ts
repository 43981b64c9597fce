/** Rules about the data of a group: other data that it may stand in for, and its backup. */
import {
  currentEvidence,
  REMOUNT_ADVICE,
  sidecarConditions,
  startEmptyCommand,
  WITHHELD,
} from '../../../../../member/decisions/empty-start-guard.js';
import { GroupView } from '../../../../../member/decisions/group-view.js';
import { isWithheld } from '../../../../../member/model/dataset-identity.js';
import { advice } from '../../advice/step.js';
import { backupStatus, OLD_BACKUP_MS, STOPPED_BACKUP_MS } from '../../backup-status.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext } from '../../managed/members.js';
import type { BackupStatus } from '../../status.js';
import type { Explanations } from '../rule.js';

/** Whether the group is waiting for its data. A member that has just started may not know yet that the wait has ended. */
export function isGroupWithheld({ group: { reports } }: GroupContext): boolean {
  const formed = reports.filter(({ group }) => group !== null);
  return formed.length > 0 && formed.every(({ group, identity }) => isWithheld(group, identity));
}

export function backupOf(context: GroupContext): BackupStatus | undefined {
  const { group, readings } = context;
  if (isGroupWithheld(context)) return undefined;
  return backupStatus(
    group.reports.flatMap(({ backup }) => backup ?? []),
    readings.timeMs,
  );
}

export function* otherData(context: GroupContext): Explanations {
  const { group } = context;
  const view = GroupView.of(group.reports);
  if (view === null) return;
  const { name } = view.localMember;
  if (!isGroupWithheld(context)) {
    const datasets = new Set(view.all.flatMap(({ awaitedDatasets }) => awaitedDatasets ?? []));
    for (const { text, detail = '', command = '' } of sidecarConditions(name, [...datasets])) {
      const title = text.replace(/\.$/, '');
      yield {
        title,
        reason: detail,
        commands: [group.step(command)],
      };
    }
    return;
  }
  const signs = currentEvidence(view);
  const locations = signs.flatMap(({ kind, location }) => (kind === 'backup' ? (location ?? []) : []));
  const restores = locations.map((location) => group.restoreStep(location, name));
  yield {
    severity: 'down',
    title: WITHHELD,
    reason: [...signs.map(({ text }) => sanitized(text)), REMOUNT_ADVICE].join(' '),
    commands: [
      ...(restores.length > 0 ? [advice('Otherwise restore the backup:'), ...restores] : []),
      advice('Or start empty:'),
      group.step(startEmptyCommand(name)),
    ],
  };
}

export function* oldBackup(context: GroupContext): Explanations {
  const backup = backupOf(context);
  if (
    backup === undefined ||
    (backup.ageMs === null ? backup.problem === null : backup.ageMs < OLD_BACKUP_MS)
  )
    return;
  const hasStopped = backup.problem !== null || (backup.ageMs ?? 0) > STOPPED_BACKUP_MS;
  yield {
    severity: hasStopped ? 'at-risk' : 'advice',
    title: backup.problem === null ? 'The backup lacks the latest writes' : 'The backup has stopped',
    reason: backup.problem ?? "It may be taking a snapshot. See the members' logs for details.",
  };
}
