/** Findings about the data of a group: other data that it may stand in for, its backup, and its consistency check. */
import {
  presentSigns,
  REMOUNT,
  sidecarNotes,
  startEmpty,
  WITHHELD,
} from '../../../../../member/decisions/empty-start.js';
import { GroupView } from '../../../../../member/decisions/group-view.js';
import { isWithheld } from '../../../../../member/model/dataset.js';
import type { MemberName } from '../../../../../member/model/member-list.js';
import { advice } from '../../advice/step.js';
import { backupStatus, OLD_BACKUP_MS, STOPPED_BACKUP_MS } from '../../backup.js';
import { consistencyOf } from '../../consistency.js';
import { differenceIn } from '../../findings/different-data.js';
import type { BackupStatus } from '../../status.js';
import { shown } from '../command-words.js';
import type { GroupScene } from '../members.js';
import type { GroupRule } from './rule.js';

/** Whether the group is waiting for its data. A member that has just started may not know yet that the wait has ended. */
export function isGroupWithheld({ group: { reports } }: GroupScene): boolean {
  const formed = reports.filter(({ group }) => group !== null);
  return formed.length > 0 && formed.every(({ group, identity }) => isWithheld(group, identity));
}

export function backupOf(scene: GroupScene): BackupStatus | undefined {
  const { group, readings } = scene;
  if (isGroupWithheld(scene)) return undefined;
  return backupStatus(
    group.reports.flatMap(({ backup }) => backup ?? []),
    readings.timeMs,
  );
}

const otherData: GroupRule = function* (scene) {
  const { group } = scene;
  const view = GroupView.of(group.reports);
  if (view === null) return;
  const { name } = view.own;
  if (!isGroupWithheld(scene)) {
    const datasets = new Set(view.all.flatMap(({ awaitedDatasets }) => awaitedDatasets ?? []));
    for (const { text, detail = '', command = '' } of sidecarNotes(name, [...datasets])) {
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
  const signs = presentSigns(view);
  const locations = signs.flatMap(({ kind, location }) => (kind === 'backup' ? (location ?? []) : []));
  const restores = locations.map((location) => group.restoreStep(location, name));
  yield {
    code: 'other-dataset',
    severity: 'down',
    title: WITHHELD,
    members: [],
    reason: [...signs.map(({ text }) => shown(text)), REMOUNT].join(' '),
    commands: [
      ...(restores.length > 0 ? [advice('Otherwise restore the backup:'), ...restores] : []),
      advice('Or start empty:'),
      group.step(startEmpty(name)),
    ],
  };
};

const oldBackup: GroupRule = function* (scene) {
  const backup = backupOf(scene);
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

export const DATA_RULES: readonly GroupRule[] = [otherData, oldBackup, differentData];
