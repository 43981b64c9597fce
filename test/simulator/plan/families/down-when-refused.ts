/** Members with `down-when-refused`, masters that restart immediately or die in turn, and firewalls that make a live master look dead. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import {
  ACTIVE_MASTER,
  DECIDERS,
  ONE_DECIDER,
  ONE_REPLICA,
  REPLICAS,
  type Fault,
} from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { Plan } from '../plan.js';
import { drawTimes, withFaults, type Family } from './family.js';

const REJECTED: readonly (readonly string[])[] = [
  [DECIDERS],
  [DECIDERS],
  [ONE_DECIDER],
  [DECIDERS, ONE_REPLICA],
  [DECIDERS, REPLICAS],
];

export const downWhenRefused: Family = {
  name: 'down-when-refused',
  // The setting changes the course of nearly every run, so only runs that name the family get it.
  share: 0,
  add(plan, random) {
    if (plan.kind === 'replication') return plan;
    const firewalls = Array.from({ length: between(random, 0, 2) }, (): Fault => ({
      kind: 'firewall',
      target: ACTIVE_MASTER,
      rejected: oneOf(random, REJECTED),
      ...drawTimes(random, plan),
    }));
    return withFaults({ ...plan, isDownWhenRefused: true }, [...firewalls, ...drawKills(random, plan)]);
  },
};

/** Each master is killed soon after the one before it, and a service manager starts it again. */
function drawKills(random: SeededRandom, plan: Plan): Fault[] {
  const { atMs } = drawTimes(random, plan);
  const gapMs = between(random, 100, 1500);
  return Array.from({ length: oneOf(random, [0, 1, 1, 2, 5]) }, (_, index) => ({
    kind: 'kill',
    target: ACTIVE_MASTER,
    atMs: atMs + index * gapMs,
    forMs: between(random, 1, oneOf(random, [30, 300])),
  }));
}
