/** A plain master loses its disk, and restarts several times before it can be replaced. */
import { DECIDERS, type Fault } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

export const emptyStarts: Family = {
  name: 'empty-starts',
  share: 0.1,
  add(plan, random) {
    if (plan.kind === 'replication' || plan.durability !== undefined) return plan;
    const [master, ...others] = serversOf(plan);
    const { atMs: lostMs } = drawTimes(random, plan);
    const faults: Fault[] = [
      { kind: 'replacement', target: master, atMs: lostMs, forMs: between(random, 20, 200) },
    ];
    let atMs = lostMs + 200;
    for (let starts = between(random, 1, 4); starts > 0; starts--) {
      atMs += between(random, 10, oneOf(random, [100, 2000]));
      const times = { atMs, forMs: between(random, 20, 200) };
      const target = random.chance(0.8) ? master : oneOf(random, others);
      const isKill = random.chance(0.5);
      faults.push(
        isKill ? { kind: 'kill', target, ...times } : { kind: 'shutdown', target, how: 'SIGTERM', ...times },
      );
      atMs += times.forMs;
    }
    const forMs = atMs + 2000 - lostMs;
    faults.push({ kind: 'partition', left: [DECIDERS], right: null, atMs: lostMs, forMs });
    return withFaults({ ...plan, chaosMs: Math.max(plan.chaosMs, lostMs + forMs) }, faults);
  },
};
