/**
 * Divides the steps that the instances have seen into outages, each of one master. Pure. Each time is by the instance's own clock.
 *
 * An outage ends with a promotion, or with evidence that the master has worked again. A promotion belongs to one epoch. An instance that
 * only announces another master proves none, because it also does that after a reshard, and when it catches up with the others.
 */
import type { HistoryStep } from '../../../failover/failover-history.js';
import { STEPS, type StepKind } from '../../../failover/steps.js';

export interface Step extends HistoryStep {
  /** The address of the instance that has seen the step. */
  readonly observer: string;
  /** When the observer's process started, to within a second. Absent if that is unknown. */
  readonly startedMs?: number;
  /** For a step that signals a failure: when the observer last heard from the master. Absent if it may not have since its own start. */
  readonly heardMs?: number;
  /** For an announcement: a node's view has shown the successor as the master's replica before, which proves a promotion. */
  readonly isPromotion?: true;
}

export interface Outage {
  readonly steps: Step[];
  /** The first announcement of another master. */
  switched: Step | null;
  /** Whether later steps about this master belong to another outage. */
  isOver: boolean;
}

export const FAILURE_EVENTS: readonly StepKind[] = [
  'fault',
  'found-dead',
  'master-refused',
  'suspected',
  'confirmed',
];
const ELECTION_EVENTS: readonly StepKind[] = ['attempt-started', 'vote-cast', 'elected'];

/** Steps of different instances that are closer than this may be in either order. */
const CLOCK_MARGIN_MS = 2000;
/** A switchover that has had no step for this long is unrelated to a later failure. */
const IDLE_SWITCHOVER_MS = 5000;

/** The oldest outage comes first. */
export function outagesOf(steps: readonly Step[]): Outage[] {
  const outages: Outage[] = [];
  const latest = new Map<string, Outage>();
  const end = (master: string): void => {
    const outage = latest.get(master);
    if (outage !== undefined) outage.isOver = true;
    latest.delete(master);
  };
  for (const step of steps.toSorted((a, b) => a.timeMs - b.timeMs)) {
    let outage = latest.get(step.master);
    if (outage === undefined || beginsAnother(step, outage)) {
      // A vote may be reported before the start of its election.
      if (STEPS[step.event].startsFailover !== true && step.event !== 'vote-cast') continue;
      // An instance that catches up must not keep the others from adding their steps.
      if (outage?.switched && step.event === 'switched') continue;
      end(step.master);
      outages.push((outage = { steps: [], switched: null, isOver: false }));
      latest.set(step.master, outage);
    }
    if (outage.switched !== null && step.event === 'cleared') continue;
    outage.steps.push(step);
    if (step.event === 'cleared' && suspectersOf(outage).length === 0) end(step.master);
    if (step.event === 'switched' && outage.switched === null) {
      outage.switched = step;
      // The new master's next failure is another outage.
      end(step.replica);
    }
  }
  const elections = new Set(outages.filter(hasElection).map(promotionIn));
  return outages.filter((outage) => {
    const { steps, switched } = outage;
    if (switched === null) return steps.some(({ event }) => STEPS[event].startsFailover);
    // The voters may have restarted since. Then an instance that has seen the master fail stands in for them.
    const isWitnessed =
      steps.some(({ heardMs }) => heardMs !== undefined) && !elections.has(promotionIn(outage));
    return isWitnessed || hasElection(outage);
  });
}

function promotionIn({ switched }: Outage): string {
  return `${switched?.replica} ${switched?.epoch}`;
}

/** Whether the announced master was elected here. The announcements of stock sentinels have no epoch, and only follow promotions. */
function hasElection({ steps, switched }: Outage): boolean {
  const proves = ({ event, epoch, isPromotion }: Step): boolean =>
    event === 'promoted' ||
    isPromotion === true ||
    (ELECTION_EVENTS.includes(event) && epoch === switched?.epoch);
  return switched !== null && (switched.epoch === undefined || steps.some(proves));
}

function beginsAnother(step: Step, outage: Outage): boolean {
  const { event, timeMs, heardMs = -Infinity } = step;
  const { steps, switched } = outage;
  if (switched !== null) return !isLateStep(step, steps, switched);
  const isFailure = FAILURE_EVENTS.includes(event);
  if (!isFailure && event !== 'attempt-started') return false;
  if (isSwitchover(outage)) return isAborted(outage) || timeMs - steps.at(-1)!.timeMs > IDLE_SWITCHOVER_MS;
  // A sentinel counts the silence anew after SENTINEL RESET, so only one that no longer suspected the master has really heard it.
  if (!isFailure || suspectersOf(outage).some((each) => isSameProcess(each, step))) return false;
  // An instance that is cut off may have suspected the master long before it failed, and one that has stopped never withdraws that.
  if (event === 'fault' && isOnlySuspicion(outage)) return true;
  const failedMs = steps.findLast((each) => FAILURE_EVENTS.includes(each.event))!.timeMs;
  const recovery = steps.findLast(({ observer }) => observer === step.observer);
  return (
    heardMs - failedMs > CLOCK_MARGIN_MS ||
    (recovery?.event === 'cleared' && timeMs - recovery.timeMs > CLOCK_MARGIN_MS)
  );
}

/**
 * Whether a step belongs to a promotion that is already known. Its observer must have been running then, and not have announced it yet.
 * The epoch alone does not decide, because a topology that is reset uses its epochs again.
 */
function isLateStep(step: Step, steps: readonly Step[], switched: Step): boolean {
  const { event, epoch, replica, startedMs = -Infinity } = step;
  if (event === 'fault' || startedMs > switched.timeMs) return false;
  if (steps.some((each) => each.event === 'switched' && each.observer === step.observer))
    return event === 'ended';
  if (event === 'switched') return replica === switched.replica;
  // A shard's winner raises its epoch after others may have announced it.
  if (event === 'elected')
    return steps.some((each) => each.event === 'attempt-started' && each.observer === step.observer);
  return !(Number(epoch) > Number(switched.epoch));
}

/** The suspicions that their observers have not withdrawn. */
function suspectersOf({ steps }: Outage): Step[] {
  const latest = new Map(
    steps
      .filter(({ event }) => ['fault', 'suspected', 'cleared'].includes(event))
      .map((step) => [step.observer, step]),
  );
  return [...latest.values()].filter(({ event }) => event !== 'cleared');
}

function isSameProcess(a: Step, b: Step): boolean {
  return a.observer === b.observer && !((b.startedMs ?? -Infinity) > a.timeMs);
}

export function isSwitchover({ steps }: { readonly steps: readonly Step[] }): boolean {
  return !steps.some(({ event }) => FAILURE_EVENTS.includes(event));
}

/** Whether every instance that has started an attempt has aborted it. */
export function isAborted({ steps }: Outage): boolean {
  const count = (kind: StepKind): number => steps.filter(({ event }) => event === kind).length;
  return count('aborted') >= Math.max(1, count('attempt-started'));
}

/** Whether instances have suspected the master, and nothing has come of it. */
export function isOnlySuspicion({ steps }: { readonly steps: readonly Step[] }): boolean {
  return steps.every(({ event }) => ['silent', 'suspected', 'held-back', 'cleared'].includes(event));
}
