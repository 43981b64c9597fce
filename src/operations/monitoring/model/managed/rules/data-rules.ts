/** Findings about the data of a group: other data that it may stand in for, its backup, and its consistency check. */
import {
  currentEvidence,
  REMOUNT_ADVICE,
  sidecarConditions,
  startEmptyCommand,
  WITHHELD,
} from '../../../../../member/decisions/empty-start-guard.js';
import { GroupView } from '../../../../../member/decisions/group-view.js';
import { isWithheld } from '../../../../../member/model/dataset-identity.js';
import type { MemberName } from '../../../../../member/model/member-list.js';
import { enumerated } from '../../../../../base/text/format.js';
import { advice } from '../../advice/step.js';
import { backupStatus, OLD_BACKUP_MS, STOPPED_BACKUP_MS } from '../../backup-status.js';
import { consistencyOf } from '../../consistency-check-results.js';
import { differenceIn } from '../../findings/data-inconsistency.js';
import type { BackupStatus } from '../../status.js';
import { sanitized } from '../admin-command-advice.js';
import type { GroupContext } from '../members.js';
import type { GroupRule } from './rule.js';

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

const otherData: GroupRule = function* (context) {
  const { group } = context;
  const view = GroupView.of(group.reports);
  if (view === null) return;
  const { name } = view.localMember;
  if (!isGroupWithheld(context)) {
    const datasets = new Set(view.all.flatMap(({ awaitedDatasets }) => awaitedDatasets ?? []));
    for (const { text, detail = '', command = '' } of sidecarConditions(name, [...datasets])) {
      const title = text.replace(/\.$/, '');
      yield {
        code: 'other-dataset',
        severity: 'at-risk',
        title,
        members: [],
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
    code: 'other-dataset',
    severity: 'down',
    title: WITHHELD,
    members: [],
    reason: [...signs.map(({ text }) => sanitized(text)), REMOUNT_ADVICE].join(' '),
    commands: [
      ...(restores.length > 0 ? [advice('Otherwise restore the backup:'), ...restores] : []),
      advice('Or start empty:'),
      group.step(startEmptyCommand(name)),
    ],
  };
};

const oldBackup: GroupRule = function* (context) {
  const backup = backupOf(context);
  if (
    backup === undefined ||
    (backup.ageMs === null ? backup.problem === null : backup.ageMs < OLD_BACKUP_MS)
  )
    return;
  const hasStopped = backup.problem !== null || (backup.ageMs ?? 0) > STOPPED_BACKUP_MS;
  yield {
    code: 'old-backup',
    severity: hasStopped ? 'at-risk' : 'advice',
    title: backup.problem === null ? 'The backup lacks the latest writes' : 'The backup has stopped',
    members: [],
    reason: backup.problem ?? "It may be taking a snapshot. See the members' logs for details.",
    commands: [],
  };
};

const splitBackup: GroupRule = function* ({ group }) {
  for (const { name, backup } of group.reports) {
    if (backup?.unsharedWith === undefined || backup.unsharedWith.length === 0) continue;
    return yield {
      code: 'split-backup',
      severity: 'at-risk',
      title: 'The members do not share their backup directory',
      members: [],
      reason: `${name} does not see the files that ${enumerated(backup.unsharedWith)} stored in ${backup.place}. Each directory gets only a part of the archive.`,
      commands: [
        advice(
          `Mount one shared file system at ${backup.place} on all members, or give them --backup s3://BUCKET/PREFIX.`,
        ),
      ],
    };
  }
};

const differentData: GroupRule = function* ({ groups, readings, members, group }) {
  for (const shard of groups) {
    const result = consistencyOf(shard, readings.timeMs);
    if (result?.outcome !== 'inconsistent') continue;
    const owners = result.differing.map((name) => members.at(name)?.member ?? (name as MemberName));
    const resyncs = result.hasMajority
      ? owners.map((name) => group.step(`vedette group resync ${name}`))
      : [];
    const warning = advice(
      'List the keys and save what you need, because the resynchronization loses the values that differ:',
    );
    yield {
      ...differenceIn(result),
      members: result.differing.map((name) => members.at(name)?.addresses[0] ?? name),
      commands: [
        ...(resyncs.length > 0 ? [warning] : []),
        group.step(`vedette verify ${owners[0]}`),
        ...resyncs,
      ],
    };
  }
};

export const DATA_RULES: readonly GroupRule[] = [otherData, oldBackup, splitBackup, differentData];
