/** Commands pile up at a paused master, and then the proxy's links break with replies in flight, several times in a row. */
import { ACTIVE_MASTER, MASTER, type Fault } from '../../faults/fault.js';
import { between } from '../draw.js';
import { PROXY } from '../server-names.js';
import { withFaults, type Family } from './family.js';

export const lostReplies: Family = {
  name: 'lost-replies',
  share: 0.25,
  add(plan, random) {
    if (plan.kind === 'replication' || plan.hasBurstClient !== true) return plan;
    const target = plan.kind === 'cluster' ? ACTIVE_MASTER : MASTER;
    const pauseMs = between(random, 800, 1600);
    let atMs = between(random, 0, plan.chaosMs >> 2);
    const args = ['CLIENT', 'PAUSE', String(pauseMs), 'WRITE'];
    const faults: Fault[] = [{ kind: 'command', target, args, atMs, forMs: 0 }];
    atMs += pauseMs;
    for (let left = between(random, 1, 3); left > 0; left--) {
      atMs += between(random, 50, 600);
      const forMs = between(random, 100, 600);
      faults.push({ kind: 'one-way', from: [target], to: [PROXY], atMs, forMs });
      atMs += forMs - 1;
      faults.push({ kind: 'cut', left: [PROXY], right: [target], atMs, forMs: 0 });
    }
    return withFaults(
      plan,
      faults.filter((fault) => fault.atMs <= plan.chaosMs),
    );
  },
};
