/** Joins the steps that the instances have seen into failovers. Pure. Each time is by the instance's own clock. */
import { formatDuration } from '../../../base/text/format.js';
import type { HistoryStep } from '../../../failover/failover-history.js';
import { STEPS, type StepKind } from '../../../failover/steps.js';
import { inCausalOrder } from './causal-order.js';

export interface Step extends HistoryStep {
  /** The address of the instance that has seen the step. */
  readonly observer: string;
  /** For a step that signals a failure: when the observer last heard from the master. Absent if it may not have since its own start. */
  readonly heardMs?: number;
}

export interface TimelineStep extends Step {
  readonly observerName: string;
  /** The time since the start of the failover. Unlike `timeMs`, it never decreases from one step to the next. */
  readonly offsetMs: number;
}

export interface Failover {
  /** The master's name at the sentinels, or the name of its shard. Null if that is not known. */
  readonly name: string | null;
  /** The address of the master that was to be replaced. */
  readonly master: string;
  readonly successor: string | null;
  /** `aborted`: a switchover has not replaced a working master. */
  readonly outcome: 'replaced' | 'recovered' | 'aborted' | 'open';
  /** The epoch in which the successor was elected, if an instance reports it. */
  readonly epoch: string | null;
  readonly startMs: number;
  /** The time until the successor was announced. */
  readonly totalMs: number | null;
  readonly title: string;
  /** The phases that have ended, in their order. */
  readonly phases: readonly { readonly phase: string; readonly ms: number }[];
  /** In causal order. */
  readonly steps: readonly TimelineStep[];
}

export interface Names {
  /** The name of the instance or member at an address. */
  instance(address: string): string;
  /** The name of the master or shard that these steps are about. */
  group(steps: readonly Step[]): string | null;
}

const PLAIN_NAMES: Names = {
  instance: (address) => address,
  group: (steps) => steps.find(({ name }) => name !== '')?.name ?? null,
};

export const FAILURE_EVENTS: readonly StepKind[] = [
  'fault',
  'found-dead',
  'master-refused',
  'suspected',
  'confirmed',
];

/** An instance that hears of a failover within this time adds its steps to that failover. */
const LATE_STEPS_MS = 60_000;
/** Steps of different instances that are closer than this may be in either order. */
const CLOCK_MARGIN_MS = 2000;
/** A switchover that has had no step for this long is unrelated to a later failure. */
const IDLE_SWITCHOVER_MS = 5000;

interface FailoverDraft {
  readonly steps: Step[];
  readonly suspecting: Set<string>;
  switched: Step | null;
}

/** The oldest failover comes first. */
export function failoversOf(steps: readonly Step[], names = PLAIN_NAMES): Failover[] {
  const drafts: FailoverDraft[] = [];
  const current = new Map<string, FailoverDraft>();
  for (const step of steps.toSorted((a, b) => a.timeMs - b.timeMs)) {
    let draft = current.get(step.master);
    if (draft === undefined || beginsAnother(step, draft)) {
      // A vote may be reported before the start of its election.
      if (STEPS[step.event].startsFailover !== true && step.event !== 'vote-cast') continue;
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
  return drafts
    .filter((draft) => draft.steps.some(({ event }) => STEPS[event].startsFailover))
    .map((draft) => failoverOf(draft, current.get(draft.steps[0].master) === draft, names));
}

/** Whether a step shows that the master has worked since the steps of the draft. */
function beginsAnother(step: Step, draft: FailoverDraft): boolean {
  const { event, timeMs, observer, heardMs = -Infinity } = step;
  const { steps, switched } = draft;
  const isFailure = FAILURE_EVENTS.includes(event);
  if (switched !== null) return event === 'attempt-started' && timeMs - switched.timeMs > LATE_STEPS_MS;
  if (!isFailure && event !== 'attempt-started') return false;
  if (isSwitchover(draft)) return isAborted(draft) || timeMs - steps.at(-1)!.timeMs > IDLE_SWITCHOVER_MS;
  if (!isFailure) return false;
  // An instance that is cut off may have suspected the master long before it failed.
  if (isOnlySuspicion(draft) && (event === 'fault' || heardMs > steps[0].timeMs + CLOCK_MARGIN_MS))
    return true;
  // An instance that has stopped never withdraws its suspicion.
  const recovery = steps.findLast((each) => each.observer === observer);
  return recovery?.event === 'cleared' && timeMs - recovery.timeMs > CLOCK_MARGIN_MS;
}

function isSwitchover({ steps }: FailoverDraft): boolean {
  return !steps.some(({ event }) => FAILURE_EVENTS.includes(event));
}

/** Whether every instance that has started an attempt has aborted it. */
function isAborted({ steps }: FailoverDraft): boolean {
  const count = (kind: StepKind): number => steps.filter(({ event }) => event === kind).length;
  return count('aborted') >= Math.max(1, count('attempt-started'));
}

function failoverOf(draft: FailoverDraft, isCurrent: boolean, names: Names): Failover {
  const steps = timelineOf(inCausalOrder(draft.steps), names);
  const [{ master, timeMs }] = steps;
  const switched = steps.find(({ event }) => event === 'switched');
  const isGivenUp = isSwitchover(draft) && (!isCurrent || isAborted(draft));
  const epochAt = (kind: StepKind) => steps.findLast(({ event, epoch }) => event === kind && epoch)?.epoch;
  const facts = {
    name: names.group(steps),
    master,
    successor: switched?.replica ?? null,
    outcome: switched ? 'replaced' : isGivenUp ? 'aborted' : isCurrent ? 'open' : 'recovered',
    epoch: switched === undefined ? null : (switched.epoch ?? epochAt('elected') ?? null),
    startMs: timeMs,
    totalMs: switched?.offsetMs ?? null,
  } as const;
  return { ...facts, title: titleOf(facts, names), phases: phasesOf(steps), steps };
}

function timelineOf(ordered: readonly Step[], names: Names): TimelineStep[] {
  const [first] = ordered;
  // The outage has begun with the master's silence, a whole timeout before the suspicion.
  const isSilent = first.event === 'suspected' && (first.silentMs ?? 0) > 0;
  const steps = isSilent ? [silenceBefore(first), ...ordered] : ordered;
  // A step may be reported late, but it has not happened after its effects.
  const times = steps.map(({ timeMs }) => timeMs);
  for (let index = times.length - 2; index >= 0; index--)
    times[index] = Math.min(times[index], times[index + 1]);
  return steps.map((step, index) => ({
    ...step,
    observerName: names.instance(step.observer),
    offsetMs: times[index] - times[0],
  }));
}

function phasesOf(steps: readonly TimelineStep[]): Failover['phases'] {
  let lastMs = 0;
  return Object.entries(STEPS).flatMap(([event, { endsPhase: phase }]) => {
    const end = steps.find((step) => step.event === event);
    if (phase === undefined || end === undefined) return [];
    // Redis nodes reveal no election, so the time up to their switch cannot be attributed to the announcement.
    if (event === 'switched' && !steps.some((step) => step.event === 'promoted')) return [];
    const ms = Math.max(0, end.offsetMs - lastMs);
    lastMs += ms;
    return [{ phase, ms }];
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

/** Whether instances have suspected the master, and nothing has come of it. */
function isOnlySuspicion({ steps }: { readonly steps: readonly Step[] }): boolean {
  return steps.every(({ event }) => ['silent', 'suspected', 'held-back', 'cleared'].includes(event));
}

/**
 * Whether a failover is only the suspicion of a cut-off instance, while the master responds. A failover that was held back stays in the
 * history, because the master may have been down.
 */
export function isFalseAlarm(failover: Failover, isMasterAnswering: boolean): boolean {
  if (!isOnlySuspicion(failover)) return false;
  return failover.outcome === 'open'
    ? isMasterAnswering
    : !failover.steps.some(({ event }) => event === 'held-back');
}

/** Merges equal steps into one, at the time of the first. `others` counts the further instances that have seen it. */
export function joinedSteps({ steps }: Failover): (TimelineStep & { readonly others: number })[] {
  const joined = new Map<string, { first: TimelineStep; observers: Set<string> }>();
  for (const step of steps) {
    const { first, observers } = joined.get(step.text) ?? { first: step, observers: new Set<string>() };
    joined.set(step.text, { first, observers: observers.add(step.observer) });
  }
  return [...joined.values()].map(({ first, observers }) => ({ ...first, others: observers.size - 1 }));
}

function titleOf(failover: Omit<Failover, 'title' | 'phases' | 'steps'>, names: Names): string {
  const { name, successor, outcome, epoch, totalMs } = failover;
  const master = names.instance(failover.master);
  const result = {
    replaced: `${master} was replaced by ${names.instance(successor ?? '')} in ${formatDuration(totalMs ?? 0)}`,
    recovered: `${master} came back`,
    aborted: `the switchover from ${master} was aborted`,
    open: `${master} is not replaced yet`,
  }[outcome];
  return `${name === null ? '' : `${name}: `}${result}${epoch === null ? '' : ` (epoch ${epoch})`}`;
}
