/** Joins the steps that the members have seen into failovers. Pure. Each time is that of the member's own clock. */
import type { HistoryStep } from '../../../failover/history.js';
import { STEPS } from '../../../failover/steps.js';

export interface Step extends HistoryStep {
  /** The address of the member that has seen it. */
  readonly observer: string;
}

export interface Failover {
  /** The address of the master that was to be replaced. */
  readonly master: string;
  readonly successor: string | null;
  readonly outcome: 'replaced' | 'recovered' | 'open';
  readonly startMs: number;
  /** The phases that have ended, in their order. */
  readonly phases: readonly { readonly phase: string; readonly ms: number }[];
  readonly steps: readonly Step[];
}

/** A member that hears of a failover within this time adds its steps to that failover. */
const LATE_STEPS_MS = 60_000;

interface Draft {
  readonly steps: Step[];
  readonly suspecting: Set<string>;
  switched: Step | null;
}

/** The oldest first. */
export function failoversOf(steps: readonly Step[]): Failover[] {
  const drafts: Draft[] = [];
  const current = new Map<string, Draft>();
  for (const step of steps.toSorted((a, b) => a.timeMs - b.timeMs)) {
    let draft = current.get(step.master);
    const isLate = step.timeMs - (draft?.switched?.timeMs ?? Infinity) > LATE_STEPS_MS;
    // A member that is cut off may have suspected the master long before it failed.
    const isNewFault = step.event === 'fault' && draft !== undefined && isOnlySuspicion(draft);
    if (draft === undefined || isNewFault || (isLate && step.event === 'attempt-started')) {
      if (STEPS[step.event].opens !== true) continue;
      drafts.push((draft = { steps: [], suspecting: new Set(), switched: null }));
      current.set(step.master, draft);
    }
    const isRecovery = step.event === 'cleared';
    if (draft.switched !== null && isRecovery) continue;
    draft.steps.push(step);
    if (step.event === 'suspected' || step.event === 'fault') draft.suspecting.add(step.observer);
    if (isRecovery && draft.suspecting.delete(step.observer) && draft.suspecting.size === 0)
      current.delete(step.master);
    if (step.event === 'switched' && draft.switched === null) {
      draft.switched = step;
      // The new master's next failure is another failover.
      current.delete(step.replica);
    }
  }
  return drafts.map(({ steps: own, switched }) => {
    const [first] = own;
    // The outage has begun with the master's silence, a whole timeout before the suspicion.
    if (first.event === 'suspected' && (first.silentMs ?? 0) > 0) own.unshift(silenceBefore(first));
    const [{ master, timeMs: startMs }] = own;
    let lastMs = startMs;
    const phases = Object.entries(STEPS).flatMap(([event, { ends: phase }]) => {
      const end = own.find((step) => step.event === event);
      if (phase === undefined || end === undefined) return [];
      // Nodes of Redis reveal no election. The time up to their switch is not that of the announcement.
      if (event === 'switched' && !own.some((step) => step.event === 'promoted')) return [];
      const ms = Math.max(0, end.timeMs - lastMs);
      lastMs += ms;
      return [{ phase, ms }];
    });
    const outcome =
      switched !== null ? 'replaced' : current.get(master)?.steps === own ? 'open' : 'recovered';
    return { master, successor: switched?.replica ?? null, outcome, startMs, phases, steps: own };
  });
}

function silenceBefore({ silentMs = 0, ...suspicion }: Step): Step {
  return {
    ...suspicion,
    timeMs: suspicion.timeMs - silentMs,
    event: 'silent',
    text: 'the master stops answering',
  };
}

/** Whether members have missed the master, and nothing has come of it. */
function isOnlySuspicion({ steps }: Pick<Failover, 'steps'>): boolean {
  return steps.every(({ event }) => ['silent', 'suspected', 'held-back', 'cleared'].includes(event));
}

/**
 * A member that is cut off suspects all masters. That is its disagreement, and no failover of a master that answers.
 * A failover that was held back stays in the history, because the master may have been down.
 */
export function isFalseAlarm(failover: Failover, isMasterAnswering: boolean): boolean {
  if (!isOnlySuspicion(failover)) return false;
  return failover.outcome === 'open'
    ? isMasterAnswering
    : !failover.steps.some(({ event }) => event === 'held-back');
}

/** Joins equal steps into one, at the time of the first. `others` counts the further members that have seen it. */
export function joinedSteps({ steps }: Failover): (Step & { readonly others: number })[] {
  const joined = new Map<string, { first: Step; observers: Set<string> }>();
  for (const step of steps) {
    const { first, observers } = joined.get(step.text) ?? { first: step, observers: new Set<string>() };
    joined.set(step.text, { first, observers: observers.add(step.observer) });
  }
  return [...joined.values()].map(({ first, observers }) => ({ ...first, others: observers.size - 1 }));
}

export function titleOf({ master, successor, outcome }: Failover): string {
  if (outcome === 'replaced') return `${master} was replaced by ${successor}`;
  return outcome === 'open' ? `${master} is not replaced yet` : `${master} came back`;
}
