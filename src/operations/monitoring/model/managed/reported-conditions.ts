/**
 * Turns the conditions that members report into causes. Several members and shards may have the same condition, which is shown once. Pure.
 */
import {
  conditionText,
  type MemberCondition,
  type ConditionKind,
} from '../../../../member/model/status-conditions.js';
import { describeBlocker } from '../../../../member/model/status-report.js';
import type { Step } from '../advice/step.js';
import type { CauseDraft } from '../causes/root-cause-draft.js';
import { sanitized } from './admin-command-advice.js';
import type { ReportedGroup } from './reported-group.js';

/** A cause that stands for no finding. */
export function remark(title: string, reason: string, commands: readonly Step[] = []): CauseDraft {
  return { code: 'member-trouble', codes: [], severity: 'advice', title, members: [], reason, commands };
}

export function conditionsIn(group: ReportedGroup, kinds: readonly ConditionKind[]): CauseDraft[] {
  const { reports, outliers, names } = group;
  const faults = reports
    .flatMap((report) => [report, ...report.servers])
    .flatMap(({ trouble }) => (trouble === undefined ? [] : describeBlocker(trouble)));
  // The finding about differing member lists already reports these conditions.
  const isAboutLists = ({ kind, absent }: MemberCondition): boolean =>
    outliers.length > 0 && (absent === undefined ? kind === 'lists-differ' : !names.includes(absent.name));
  const drafts = new Map<string, CauseDraft>();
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
    const draft = drafts.get(key) ?? remark(sanitized(text.replace(/\.$/, '')), sanitized(detail), steps);
    drafts.set(key, {
      ...draft,
      members: [...new Set([...draft.members, ...(shard === undefined ? [] : [sanitized(shard)])])],
    });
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
