/** The rule about a group that may stand in for other data. */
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
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext } from '../../managed/members.js';
import type { Explanations } from '../rule.js';

/** Whether the group is waiting for its data. A member that has just started may not know yet that the wait has ended. */
export function isGroupWithheld({ group: { reports } }: GroupContext): boolean {
  const formed = reports.filter(({ group }) => group !== null);
  return formed.length > 0 && formed.every(({ group, identity }) => isWithheld(group, identity));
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
