/** Presents each outage as a failover, with its outcome, its phases and its timeline. Pure. */
import { formatDuration } from '../../../base/text/format.js';
import { STEPS, type StepKind } from '../../../failover/steps.js';
import { inCausalOrder } from './causal-order.js';
import {
  FAILURE_EVENTS,
  isAborted,
  isOnlySuspicion,
  isSwitchover,
  outagesOf,
  type Outage,
  type Step,
} from './outages.js';

export type { Step };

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
  /** The time until the successor was announced; null without one, and if no instance reports the start. */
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

/** What a master is now: one that works, one that is still down, or no longer a master. */
export type MasterState = 'serving' | 'down' | 'former';

/** The steps that only show that an instance has not heard of the successor yet, if they follow its announcement. */
const OUTDATED_EVENTS: readonly StepKind[] = [...FAILURE_EVENTS, 'held-back', 'attempt-started', 'aborted'];

/** The oldest failover comes first. */
export function failoversOf(
  steps: readonly Step[],
  names = PLAIN_NAMES,
  stateOf: (master: string) => MasterState = () => 'down',
): Failover[] {
  return outagesOf(steps)
    .map((outage) => failoverOf(outage, names, stateOf(outage.steps[0].master)))
    .filter((failover) => failover !== null);
}

/** Null for the suspicion of an instance that was cut off. A failover that was held back stays, because the master may have been down. */
function failoverOf(outage: Outage, names: Names, state: MasterState): Failover | null {
  const isHeldBack = outage.isOver && outage.steps.some(({ event }) => event === 'held-back');
  const isOpen = !outage.isOver && state === 'down';
  if (isOnlySuspicion(outage) && !isOpen && !isHeldBack) return null;
  const ordered = inCausalOrder(withOneEpoch(outage.steps));
  const switchIndex =
    outage.switched === null ? Infinity : ordered.findIndex(({ event }) => event === 'switched');
  const current = ordered.filter(
    ({ event }, index) => index < switchIndex || !OUTDATED_EVENTS.includes(event),
  );
  const steps = timelineOf(current, names);
  const [{ master, timeMs }] = steps;
  const switched = steps.find(({ event }) => event === 'switched');
  const unreplaced = isSwitchover(outage)
    ? outage.isOver || isAborted(outage)
      ? 'aborted'
      : 'open'
    : isOpen
      ? 'open'
      : 'recovered';
  // A confirmation or a vote has an earlier start that nobody reports. A successor reports its own switchover only after its longest wait.
  const isTimed = steps.some(({ event, observerName }) =>
    isSwitchover(outage)
      ? event === 'attempt-started' && observerName !== names.instance(switched?.replica ?? '')
      : event !== 'confirmed' && FAILURE_EVENTS.includes(event),
  );
  const facts = {
    name: names.group(steps),
    master,
    successor: switched?.replica ?? null,
    outcome: switched ? 'replaced' : unreplaced,
    epoch: switched?.epoch ?? null,
    startMs: timeMs,
    totalMs: switched && isTimed ? switched.offsetMs : null,
  } as const;
  const isBack = outage.isOver || state === 'serving';
  const title = titleOf(facts, names, { isBack, isPlanned: isSwitchover(outage) });
  return { ...facts, title, phases: isTimed ? phasesOf(steps) : [], steps };
}

/**
 * Gives the winning attempt and all announcements the epoch that was won. Stock sentinels announce none, and a shard that elects by itself
 * gets its epoch only afterwards.
 */
function withOneEpoch(steps: readonly Step[]): readonly Step[] {
  const { epoch, observer } = steps.findLast(({ event }) => event === 'elected') ?? {};
  if (epoch === undefined) return steps;
  const attempt = steps.findLast((step) => step.event === 'attempt-started' && step.observer === observer);
  return steps.map((step) =>
    step === attempt || step.event === 'switched'
      ? { ...step, epoch, text: step.text.replace(/epoch \d+/, `epoch ${epoch}`) }
      : step,
  );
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

/** Merges equal steps into one, at the time of the first. `others` counts the further instances that have seen it. */
export function joinedSteps({ steps }: Failover): (TimelineStep & { readonly others: number })[] {
  const joined = new Map<string, { first: TimelineStep; observers: Set<string> }>();
  for (const step of steps) {
    const { first, observers } = joined.get(step.text) ?? { first: step, observers: new Set<string>() };
    joined.set(step.text, { first, observers: observers.add(step.observer) });
  }
  return [...joined.values()].map(({ first, observers }) => ({ ...first, others: observers.size - 1 }));
}

function titleOf(
  failover: Omit<Failover, 'title' | 'phases' | 'steps'>,
  names: Names,
  { isBack, isPlanned }: { isBack: boolean; isPlanned: boolean },
): string {
  const { name, successor, outcome, epoch, totalMs } = failover;
  const master = names.instance(failover.master);
  const how = totalMs !== null ? ` in ${formatDuration(totalMs)}` : isPlanned ? ' in a switchover' : '';
  const result = {
    replaced: `${master} was replaced by ${names.instance(successor ?? '')}${how}`,
    recovered: isBack ? `${master} came back` : `the outage of ${master} has ended`,
    aborted: `the switchover from ${master} was aborted`,
    open: `${master} is not replaced yet`,
  }[outcome];
  return `${name === null ? '' : `${name}: `}${result}${epoch === null ? '' : ` (epoch ${epoch})`}`;
}
