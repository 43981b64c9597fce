/** Rules that show the conditions which members report. Several members and shards may have the same one, which is shown once. */
import { joinedSentences } from '../../../../../base/text/format.js';
import {
  conditionText,
  type ConditionKind,
  type MemberCondition,
} from '../../../../../member/model/status-conditions.js';
import { describeBlocker } from '../../../../../member/model/status-report.js';
import {
  isOnlyCopy,
  ONLY_COPY_RISK,
  onlyCopyTitle,
} from '../../../../../member/model/unreplicated-master.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext } from '../../managed/members.js';
import type { ReportedGroup } from '../../managed/reported-group.js';
import { FINDING_CODES } from '../../status.js';
import { serversOf } from '../../topology.js';
import type { Explanation, Explanations, Observation } from '../rule.js';
import { lossesIn } from './waiting.js';

/** The kinds of conditions that no rule or cause reads by itself. */
const INFORMATIONAL_CONDITIONS: readonly ConditionKind[] = [
  'lists-differ',
  'passwords-differ',
  'information',
  'weakness',
  'repairable',
  'problem',
];

export function* unformedGroup({ group }: GroupContext): Explanations {
  if (group.isFormed) return;
  const conditions = conditionsIn(group, ['waiting', 'fault', ...INFORMATIONAL_CONDITIONS]);
  yield {
    title: 'The group is not formed yet',
    reason: joinedSentences(conditions.map(textOf)),
    commands: conditions.flatMap(({ commands = [] }) => commands),
    explains: [{ address: null, codes: FINDING_CODES }],
  };
}

export function* reportedConditions(context: GroupContext, earlier: readonly Observation[]): Explanations {
  const { group } = context;
  if (!group.isFormed) return;
  const waiting = lossesIn(context).length > 0 ? [] : conditionsIn(group, ['waiting']);
  for (const condition of [...waiting, ...conditionsIn(group, INFORMATIONAL_CONDITIONS)])
    if (!earlier.some((each) => textOf(each).includes(textOf(condition)))) yield condition;
}

/** The bad links and clocks that the members have measured. They work around these, but have no margin left. */
export function measuredFaults({ group }: GroupContext): Explanations {
  return conditionsIn(group, ['fault']).map(({ title, reason }) => ({ title, reason }));
}

/** The masters that hold the only copy of their data. This uses the master's own INFO, because its member reports it a second later. */
export function* onlyCopies({ groups }: GroupContext, earlier: readonly Observation[]): Explanations {
  for (const { name, response } of groups.flatMap(serversOf)) {
    if (response?.info.get('durable_state') !== 'leading' || !isOnlyCopy(response.info)) continue;
    const title = onlyCopyTitle(name);
    const absence = earlier.find(({ code }) => code === 'member-down');
    yield absence === undefined
      ? { title, reason: ONLY_COPY_RISK }
      : {
          title,
          reason: `${title}. ${ONLY_COPY_RISK}`,
          causedBy: [{ address: absence.members[0], codes: ['member-down'] }],
          isDetail: true,
        };
  }
}

function conditionsIn(group: ReportedGroup, kinds: readonly ConditionKind[]): Explanation[] {
  const { reports, outliers, names } = group;
  const faults = reports
    .flatMap((report) => [report, ...report.servers])
    .flatMap(({ trouble }) => (trouble === undefined ? [] : describeBlocker(trouble)));
  // The finding about differing member lists already reports these conditions.
  const isAboutLists = ({ kind, absent }: MemberCondition): boolean =>
    outliers.length > 0 && (absent === undefined ? kind === 'lists-differ' : !names.includes(absent.name));
  const drafts = new Map<string, Explanation>();
  // A member with a different member list waits for the wrong members, and would place shards on them.
  const conditions = reports.flatMap((report) =>
    report.typedNotes.filter(({ kind }) => !outliers.includes(report) || kind !== 'information'),
  );
  // The members of a shard that leaves a `--cluster` keep the former list until its slots have moved.
  const blocking = outliers.filter(({ name }) => group.layout !== null || group.list.names.includes(name));
  const isComplete = blocking.length === 0 && names.every((name) => group.reportOf(name) !== undefined);
  for (const condition of conditions
    .map(withoutShard)
    .map((each) => (isComplete ? each : withoutRebalance(each)))) {
    const { kind, text, detail = '', command, shard } = condition;
    if (!kinds.includes(kind) || faults.includes(conditionText(condition)) || isAboutLists(condition))
      continue;
    // Each member reports a difference from its own side, and puts a name from its own list into a command, so merge these by kind.
    const key = kind === 'lists-differ' || kind === 'passwords-differ' ? kind : `${text} ${detail}`;
    const steps = command === undefined ? [] : [group.step(command)];
    const draft = drafts.get(key) ?? {
      title: sanitized(text.replace(/\.$/, '')),
      reason: sanitized(detail),
      commands: steps,
    };
    drafts.set(
      key,
      shard === undefined ? draft : { ...draft, members: [...(draft.members ?? []), sanitized(shard)] },
    );
  }
  return [...drafts.values()];
}

/** Removes the advice to rebalance, because that command fails until all members respond. */
function withoutRebalance(condition: MemberCondition): MemberCondition {
  if (condition.command?.startsWith('vedette group rebalance ') !== true) return condition;
  const detail = 'When all members run with the same list, continue with `vedette group rebalance`.';
  return { ...condition, detail, command: undefined };
}

/** Removes the shard's name before the text, which only a member's log needs. */
function withoutShard(condition: MemberCondition): MemberCondition {
  const prefix = `${condition.shard}: `;
  return condition.text.startsWith(prefix)
    ? { ...condition, text: condition.text.slice(prefix.length) }
    : condition;
}

function textOf({ title, reason }: Explanation): string {
  return `${title}. ${reason}`.trimEnd();
}
