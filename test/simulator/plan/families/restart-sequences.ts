/** Members of `vedette serve` end and start in any order: together, shortly after each other, or seconds apart. A minority stays away. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { PERMANENT, type Fault, type FaultDetail } from '../../faults/fault.js';
import { between, oneOf, shuffled } from '../draw.js';
import type { ServedPlan } from '../plan.js';
import { groupMachinesOf } from '../server-names.js';
import { withFaults, type Family } from './family.js';

/** The share of the plans without other faults, in which serve/majority-table.ts is strictest. */
const ALONE_SHARE = 0.7;

export const sequences: Family<ServedPlan> = {
  name: 'sequences',
  share: 0.45,
  add(plan, random) {
    const machines = groupMachinesOf(plan.topology);
    // Long enough for the group to go on without a member that is away.
    const longMs = 3 * plan.topology.downAfterMs + 2000;
    const faults: Fault[] = [];
    /** The faults of the machines that are down. */
    const down = new Map<string, Fault>();
    let nowMs = between(random, 300, 1000);
    const start = (target: string): void => {
      const fault = down.get(target)!;
      faults.push({ ...fault, forMs: nowMs - fault.atMs + 1 });
      down.delete(target);
    };
    for (let left = between(random, 2, 7); left > 0; left--) {
      const target = oneOf(random, machines);
      if (down.has(target)) start(target);
      else down.set(target, { ...drawEnding(random, target), atMs: nowMs, forMs: PERMANENT });
      const mayServe = 2 * down.size < machines.length;
      nowMs += oneOf(random, [
        0,
        0,
        between(random, 1, 100),
        between(random, 100, 1500),
        mayServe ? longMs : 0,
        mayServe && down.size > 0 ? longMs : 0,
      ]);
    }
    // The member that has been away for the longest time is the most likely one to stay away.
    const order = random.chance(0.5) ? [...down.keys()] : shuffled(random, [...down.keys()]);
    for (const target of order.slice((machines.length - 1) >> 1)) {
      nowMs += oneOf(random, [0, between(random, 1, 1000)]);
      start(target);
    }
    const isAlone = random.chance(ALONE_SHARE);
    const chaosMs = Math.max(nowMs + 200, isAlone ? 0 : plan.chaosMs);
    return withFaults({ ...plan, chaosMs, faults: isAlone ? [] : plan.faults }, [
      ...faults,
      ...down.values(),
    ]);
  },
};

/** One of the ways in which a member ends and keeps its disk. */
export function drawEnding(random: SeededRandom, target: string): Extract<FaultDetail, { target: string }> {
  return oneOf<Extract<FaultDetail, { target: string }>>(random, [
    { kind: 'kill', target },
    { kind: 'kill', target },
    { kind: 'shutdown', target, how: 'SIGTERM' },
    { kind: 'reboot', target },
    { kind: 'power-loss', target, torn: false },
    { kind: 'power-loss', target, torn: true },
  ]);
}
