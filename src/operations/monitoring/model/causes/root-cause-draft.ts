/** A cause under construction. Its lists of instances and targets still have addresses instead of names. */
import type { Observation } from '../findings/rule.js';
import { SEVERITIES, type FindingCode } from '../status.js';

export interface CauseDraft extends Observation {
  readonly codes: readonly FindingCode[];
  /** Whether instances are down, so that the title names them. */
  readonly isAbsence?: boolean;
  readonly sinceMs?: number | null;
}

export function draftOf(observation: Observation): CauseDraft {
  return { ...observation, codes: [observation.code] };
}

/** The cause, which now also stands for these findings. */
export function absorbing(cause: CauseDraft, effects: readonly CauseDraft[]): CauseDraft {
  const all = [cause, ...effects];
  return {
    ...cause,
    severity: SEVERITIES.find((severity) => all.some((each) => each.severity === severity))!,
    codes: [...new Set(all.flatMap(({ codes }) => codes))],
  };
}

export function concernedBy({ members, concerns = [] }: Observation): readonly string[] {
  return [...members, ...concerns];
}
