/** Derives the phases of a failover from its steps. */
import type { StepKind } from '../../../../failover/steps.js';
import type { TimedEvent } from '../trial/observation.js';
import type { Phase, PhaseMark } from '../results.js';
import type { Mode } from '../settings.js';
import { rounded } from '../statistics.js';

/** `every`: the first step of each observer; `first`: only the earliest step. */
const RULES: readonly (readonly [phase: Phase, which: 'every' | 'first', ...kinds: StepKind[]])[] = [
  ['suspected', 'every', 'suspected'],
  ['confirmed', 'first', 'confirmed'],
  ['scheduled', 'first', 'delayed'],
  ['election', 'first', 'attempt-started'],
  ['vote', 'every', 'vote-cast'],
  // A node is promoted by its election.
  ['elected', 'first', 'elected', 'promoted'],
  ['promoted', 'first', 'promoted'],
  ['announced', 'every', 'switched'],
];

export function phasesOf(
  mode: Mode,
  events: readonly TimedEvent[],
  faulted: string,
  faultMs: number,
): PhaseMark[] {
  // Members also suspect replicas and other sentinels. A node's suspicion may arrive after its view has the new master.
  const isAboutFault = ({ master, replica }: TimedEvent) =>
    master === faulted || (mode === 'cluster' && replica === faulted);
  const inOrder = events
    .filter((step) => (step.event !== 'suspected' && step.event !== 'confirmed') || isAboutFault(step))
    .filter(({ atMs }) => atMs >= faultMs)
    .sort((a, b) => a.atMs - b.atMs);
  return RULES.flatMap(([phase, which, ...kinds]) =>
    inOrder
      .filter(({ event }) => kinds.includes(event))
      .filter(
        ({ observer }, index, all) =>
          index === all.findIndex((other) => which === 'first' || other.observer === observer),
      )
      .map(({ observer, atMs }) => ({ phase, observer, atMs: rounded(atMs - faultMs) })),
  );
}

/** Number of replicas that became masters. All sentinels report the same switch, which counts once. */
export function promotionsIn(mode: Mode, events: readonly TimedEvent[]): number {
  if (mode === 'cluster') return events.filter(({ event }) => event === 'promoted').length;
  const switches = events.filter(({ event }) => event === 'switched');
  return new Set(switches.map(({ master, replica }) => `${master} ${replica}`)).size;
}
