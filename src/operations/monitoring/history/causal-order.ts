/**
 * Orders the steps of one failover so that no effect comes before its cause. Pure.
 *
 * Timestamps alone do not do that: clocks differ, and a member of `vedette serve` reports its candidacy only when it has won.
 */
import { STEPS, type StepKind } from '../../../failover/steps.js';
import type { Step } from './outages.js';

/** For each kind of step, the kinds whose first occurrence it must follow, whichever instance has reported that. */
const CAUSES: Readonly<Partial<Record<StepKind, readonly StepKind[]>>> = {
  confirmed: ['suspected'],
  'attempt-started': ['confirmed'],
  'vote-cast': ['attempt-started'],
  'vote-received': ['vote-cast'],
  elected: ['vote-cast'],
  promoted: ['elected'],
  switched: ['elected', 'promoted'],
};

const USUAL_ORDER = Object.keys(STEPS);

/**
 * Each instance's steps keep their order.
 * @param steps sorted by time
 */
export function inCausalOrder(steps: readonly Step[]): Step[] {
  const ordered: Step[] = [];
  const queues = new Map<string, Step[]>();
  for (const step of steps) if (!queues.get(step.observer)?.push(step)) queues.set(step.observer, [step]);
  const placed = new Set<Step>();
  const byKind = new Map<StepKind, Step[]>();
  for (const step of steps) if (!byKind.get(step.event)?.push(step)) byKind.set(step.event, [step]);
  const isReady = (step: Step): boolean =>
    (CAUSES[step.event] ?? []).every((kind) => {
      const causes = (byKind.get(kind) ?? []).filter((cause) => mayCause(cause, step));
      return causes.length === 0 || causes.some((cause) => placed.has(cause));
    });
  while (ordered.length < steps.length) {
    const heads = [...queues.values()].flatMap((queue) => queue.at(0) ?? []).sort(byTime);
    // If a history is incomplete, no queue's first step may be ready. Fall back to the usual order then.
    const next = heads.find(isReady) ?? heads.sort(byUsualOrder)[0];
    queues.get(next.observer)!.shift();
    placed.add(next);
    ordered.push(next);
  }
  return ordered;
}

/** A candidate's own vote elects nobody. A step without an epoch may belong to any election. */
function mayCause(cause: Step, effect: Step): boolean {
  if (cause.event === 'vote-cast' && cause.observer === effect.observer) return false;
  return cause.epoch === undefined || effect.epoch === undefined || cause.epoch === effect.epoch;
}

function byTime(a: Step, b: Step): number {
  return a.timeMs - b.timeMs || byUsualOrder(a, b);
}

function byUsualOrder(a: Step, b: Step): number {
  return USUAL_ORDER.indexOf(a.event) - USUAL_ORDER.indexOf(b.event);
}
