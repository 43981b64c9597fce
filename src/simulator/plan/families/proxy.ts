/** A proxy in front of a group with sentinels, clients that send pipelines through it, and the events around it. */
import type { SeededRandom } from '../../../platform/virtual/index.js';
import { DECIDERS, MASTER, type Fault, type FaultDetail } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { SentinelPlan } from '../plan.js';
import { PROXY } from '../server-names.js';
import { drawTimes, withFaults, type Family } from './family.js';

export const proxy: Family = {
  name: 'proxy',
  // Only on request, because its clients make a run slower.
  share: 0,
  add(plan, random) {
    if (plan.kind !== 'sentinel') return plan;
    const faults = Array.from({ length: between(random, 2, 8) }, () => drawFault(random, plan));
    return withFaults({ ...plan, proxyClients: between(random, 1, 3) }, faults);
  },
};

function drawFault(random: SeededRandom, plan: SentinelPlan): Fault {
  const times = drawTimes(random, plan);
  const detail = drawDetail(random);
  if (detail.kind === 'new-sentinels') return { ...detail, ...times, forMs: 0 };
  // A machine that reboots before it is suspected stays the master.
  if (detail.kind === 'power-loss')
    return { ...detail, ...times, forMs: between(random, 1, plan.topology.downAfterMs >> 1) };
  return { ...detail, ...times };
}

function drawDetail(random: SeededRandom): FaultDetail {
  const [left, right] = [[PROXY], [MASTER]];
  return oneOf<FaultDetail>(random, [
    { kind: 'cut', left, right },
    { kind: 'cut', left, right, isOneSided: true },
    { kind: 'partition', left, right },
    { kind: 'one-way', from: left, to: right },
    { kind: 'one-way', from: right, to: left },
    { kind: 'slow-link', left, right, minMs: 5, maxMs: 200 },
    { kind: 'drop', left, right },
    { kind: 'drop', left, right: [DECIDERS] },
    { kind: 'new-sentinels' },
    { kind: 'password-rotation', isProxyFirst: random.chance(0.5) },
    { kind: 'power-loss', target: MASTER, torn: true },
    { kind: 'shutdown', target: MASTER, how: 'SIGTERM' },
    { kind: 'kill', target: MASTER },
    { kind: 'pause', target: MASTER },
    { kind: 'command', target: MASTER, args: ['CLIENT', 'KILL', 'TYPE', 'normal'] },
  ]);
}
