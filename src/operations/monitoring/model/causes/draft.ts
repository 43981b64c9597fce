/** A cause while it is made. Its texts still have the addresses of servers and sentinels. */
import type { MemberNote } from '../../reading/reading.js';
import type { Observation, Scene } from '../findings/rule.js';
import type { Step } from '../findings/shell.js';
import { SEVERITIES, type FindingCode } from '../status.js';

export interface Draft extends Observation {
  /** Those of the findings that it stands for. */
  readonly codes: readonly FindingCode[];
  /** The title names the members. */
  readonly isAbsence?: boolean;
  readonly sinceMs?: number | null;
}

export function draftOf(observation: Observation): Draft {
  return { ...observation, codes: [observation.code] };
}

export function draftOfNote(note: Pick<MemberNote, 'title' | 'reason' | 'command'>): Draft {
  const { title, reason } = note;
  return {
    code: 'member-trouble',
    codes: [],
    severity: 'advice',
    title,
    members: [],
    reason,
    commands: stepsOf(note),
  };
}

export function stepsOf({ command }: Pick<MemberNote, 'command'>): Step[] {
  return command === null ? [] : [{ kind: 'command', line: command }];
}

/** The cause, which now also stands for these findings. */
export function absorbing(cause: Draft, effects: readonly Draft[]): Draft {
  const all = [cause, ...effects];
  return {
    ...cause,
    severity: SEVERITIES.find((severity) => all.some((each) => each.severity === severity))!,
    codes: [...new Set(all.flatMap(({ codes }) => codes))],
  };
}

/** The addresses that a finding is about. The word of a member is about all its parts. */
export function concernedBy({ code, members }: Observation, { served }: Scene): readonly string[] {
  if (code !== 'member-trouble') return members;
  return members.flatMap(
    (member) => served?.all.find(({ addresses }) => addresses.includes(member))?.addresses ?? [member],
  );
}
