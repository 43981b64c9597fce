/** Derives the phases and the promotions of a failover from its steps. */
import type { StepKind } from '../../../../failover/steps.js';
import type { Observation, TimedEvent } from '../trial/observation.js';
import type { Phase, PhaseMark } from '../results.js';
import type { Mode } from '../settings.js';
import { rounded } from '../topology-statistics.js';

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

export interface Promotion {
  readonly atMs: number;
  readonly isOfFaultedShard: boolean;
}

/** The replicas that became masters, in order. All sentinels report the same switch, and its leader also the promotion; they count once. */
export function promotionsOf(
  mode: Mode,
  events: readonly TimedEvent[],
  { servers }: Observation['faulted'],
): Promotion[] {
  const steps = events
    .filter(({ event }) => event === 'promoted' || (mode === 'sentinel' && event === 'switched'))
    .sort((a, b) => a.atMs - b.atMs);
  return steps
    .filter((step) => mode === 'cluster' || step === steps.find(({ replica }) => replica === step.replica))
    .map(({ atMs, observer }) => ({
      atMs,
      isOfFaultedShard: mode === 'sentinel' || servers.includes(observer),
    }));
}

/** The time of the first promotion that replaced the faulted master. */
export function promotedMsOf(promotions: readonly Promotion[]): number | null {
  return promotions.find(({ isOfFaultedShard }) => isOfFaultedShard)?.atMs ?? null;
}
