/**
 * All servers lose power at the same moment under `appendfsync always`, so no acknowledged write may be lost. Most blackouts are aimed at a
 * step that changes the files of an AOF, which the family provokes.
 */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { ACTIVE_MASTER, DECIDERS, PERMANENT, REPLICAS, type Fault } from '../../faults/fault.js';
import type { LogStep } from '../../run/log-steps.js';
import { between, oneOf, shuffled } from '../draw.js';
import type { AnyPlan, Plan, ServedPlan } from '../plan.js';
import { groupMachinesOf, machinesOf } from '../server-names.js';
import { serversOf, withFaults, type Family } from './family.js';

const AIMS = ['any time', 'checkpoint', 'rewrite', 'full resynchronization', 'rewind'] as const;
type Aim = (typeof AIMS)[number] | 'slot move' | LogStep;

/** The share of the plans without other faults, in which the rules are strictest. */
export const ALONE_SHARE = 0.6;
export const FREQUENT_REWRITES = ['auto-aof-rewrite-min-size 4kb', 'auto-aof-rewrite-percentage 50'];
/** The time for the provoked step to happen. */
const STEP_MS = 2000;

/** After the blackout the servers return together, or a minority stays down permanently. */
export const servedBlackouts: Family<ServedPlan> = {
  name: 'blackouts',
  share: 0.25,
  add(plan, random) {
    const { topology } = plan;
    const changes = plan.faults.filter(({ kind }) => kind === 'layout-change');
    const aim = changes.length > 0 && random.chance(0.5) ? 'slot move' : oneOf(random, AIMS);
    const atMs = aim === 'slot move' ? changes[0].atMs : between(random, 0, plan.chaosMs);
    const machines = groupMachinesOf(topology);
    const awayMs = 2 * topology.downAfterMs + between(random, 500, 1500);
    const causes: Fault[] = [];
    // The first machine is the first master.
    if (aim === 'rewind')
      causes.push({
        kind: 'partition',
        left: machines.slice(0, 1),
        right: machines.slice(1),
        atMs,
        forMs: awayMs,
      });
    if (aim === 'full resynchronization')
      causes.push({ kind: 'replacement', target: oneOf(random, machines), atMs, forMs: 100 });
    const spareCount = topology.shardCount === undefined ? (machines.length - 1) >> 1 : 1;
    const absent = shuffled(random, machines).slice(0, random.chance(0.6) ? spareCount : 0);
    const returning = machinesOf(topology).filter((name) => !absent.includes(name));
    const common = {
      kind: 'blackout',
      torn: random.chance(0.7),
      atMs,
      ...drawAim(random, plan, aim),
    } as const;
    const forMs = between(random, 20, 500);
    const faults: Fault[] = [...causes, { ...common, targets: returning, forMs }];
    if (absent.length > 0) faults.push({ ...common, targets: absent, forMs: PERMANENT });
    // A second blackout hits the servers while they complete their AOFs.
    if (random.chance(0.3))
      faults.push({ ...common, ...drawAim(random, plan, 'start'), targets: returning, forMs });
    const directives = [...(topology.directives ?? []), ...(aim === 'rewrite' ? FREQUENT_REWRITES : [])];
    return withFaults(
      {
        ...plan,
        topology: { ...topology, persistence: 'aof-always', directives },
        chaosMs: Math.max(plan.chaosMs, atMs + (aim === 'rewind' ? awayMs : 0) + STEP_MS),
        faults: random.chance(ALONE_SHARE) ? changes : plan.faults,
      },
      faults,
    );
  },
};

export const blackouts: Family = {
  name: 'blackouts',
  share: 0.15,
  add(plan, random) {
    // Such a change may switch the log or its fsyncs off.
    if (plan.durability === undefined || plan.faults.some(({ kind }) => kind === 'setting')) return plan;
    const aim = oneOf(random, AIMS);
    const atMs = between(random, 0, plan.chaosMs);
    const causes = provoke(random, plan, aim, atMs);
    const blackout: Fault = {
      kind: 'outage',
      how: random.chance(0.7) ? 'torn' : 'power-loss',
      spreadMs: 0,
      hitsSentinels: random.chance(0.5),
      atMs,
      forMs: between(random, 20, 1500),
      ...drawAim(random, plan, aim),
    };
    const synced = { ...plan, topology: { ...plan.topology, persistence: 'aof-always' } } as Plan;
    return withFaults(
      {
        ...synced,
        chaosMs: Math.max(plan.chaosMs, atMs + (causes.at(0)?.forMs ?? 0) + STEP_MS),
        faults: random.chance(ALONE_SHARE) ? [] : plan.faults,
      },
      [blackout, ...causes],
    );
  },
};

function provoke(random: SeededRandom, plan: Plan, aim: Aim, atMs: number): Fault[] {
  const target = random.chance(0.5) ? ACTIVE_MASTER : oneOf(random, serversOf(plan));
  if (aim === 'rewrite') return [{ kind: 'command', target, args: ['BGREWRITEAOF'], atMs, forMs: 0 }];
  if (aim === 'full resynchronization') return [{ kind: 'replacement', target, atMs, forMs: 100 }];
  if (aim !== 'rewind') return [];
  const forMs = between(random, 2000, 4000);
  return [{ kind: 'partition', left: [ACTIVE_MASTER], right: [REPLICAS, DECIDERS], atMs, forMs }];
}

/** A step takes up to a dozen fsyncs. */
export function drawAim(
  random: SeededRandom,
  { syncLatency }: AnyPlan,
  aim: Aim,
): Partial<Pick<Fault, 'afterStep' | 'afterRewindMs' | 'afterMoveMs'>> {
  const syncMs = typeof syncLatency === 'number' ? syncLatency : syncLatency.maxMs / 2;
  const delayMs = random.fraction() * syncMs * oneOf(random, aim === 'checkpoint' ? [1, 3] : [1, 4, 12]);
  if (aim === 'any time') return {};
  if (aim === 'rewind') return { afterRewindMs: delayMs };
  return aim === 'slot move'
    ? { afterMoveMs: oneOf(random, [1, 10]) * delayMs }
    : { afterStep: { step: aim, delayMs } };
}
