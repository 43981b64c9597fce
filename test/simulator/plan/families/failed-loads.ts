/** A replica loses its dataset in a full resynchronization, and often the master dies meanwhile. */
import { MASTER, type Fault } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

export const failedLoads: Family = {
  name: 'failed-loads',
  share: 0.15,
  add(plan, random) {
    const target = oneOf(random, serversOf(plan).slice(1));
    const times = drawTimes(random, plan);
    const faults: Fault[] = [{ kind: 'failed-load', target, ...times }];
    const during = (): number => times.atMs + between(random, 0, times.forMs);
    if (random.chance(0.3))
      faults.push({ kind: 'kill', target, atMs: during(), forMs: between(random, 20, 300) });
    if (random.chance(0.7))
      faults.push({ kind: 'kill', target: MASTER, ...drawTimes(random, plan), atMs: during() });
    return withFaults(plan, faults);
  },
};
