/** Graceful shutdowns of members: at any time, and while a server saves, rewrites its AOF or synchronizes. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { MASTER, SNAPSHOTTING, SYNCHRONIZING, type Fault, type FaultDetail } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { Plan } from '../plan.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

const SHUTDOWN_METHODS: readonly string[] = [
  'SIGTERM',
  'SIGTERM',
  'SIGTERM',
  'SHUTDOWN',
  'SHUTDOWN SAVE',
  'SHUTDOWN SAVE NOW',
  'SHUTDOWN NOSAVE',
  'SHUTDOWN NOW',
  'SHUTDOWN NOW FORCE',
];
const ABORTED_SHARE = 0.15;

export const shutdowns: Family = {
  name: 'shutdowns',
  share: 0.3,
  add(plan, random) {
    const sentinels = plan.kind === 'sentinel' ? plan.topology.sentinels : 0;
    const members = [
      ...serversOf(plan),
      ...Array.from({ length: sentinels }, (_, index) => `sentinel-${index + 1}`),
    ];
    const faults = Array.from({ length: between(random, 1, 4) }, (): Fault[] => {
      const target = random.chance(0.5) ? MASTER : oneOf(random, members);
      const times = drawTimes(random, plan);
      const shutdown: Fault = { kind: 'shutdown', target, how: oneOf(random, SHUTDOWN_METHODS), ...times };
      if (!random.chance(ABORTED_SHARE)) return [shutdown];
      const atMs = times.atMs + between(random, 0, oneOf(random, [5, 500]));
      return [shutdown, { kind: 'command', target, args: ['SHUTDOWN', 'ABORT'], atMs, forMs: 0 }];
    });
    return withFaults(plan, faults.flat());
  },
};

/** Masters are told to switch over before they stop. Without sentinels the operator would have to redirect the other replicas. */
export const switchovers: Family = {
  name: 'hand-overs',
  share: 0.2,
  add(plan, random) {
    if (plan.kind === 'replication') return plan;
    const faults = Array.from({ length: between(random, 1, 3) }, (): Fault => ({
      kind: 'shutdown',
      target: MASTER,
      how: 'SHUTDOWN FAILOVER',
      ...drawTimes(random, plan),
    }));
    return withFaults(plan, faults);
  },
};

/** Something makes a server begin a snapshot, and something else interrupts it. */
export const snapshotRaces: Family = {
  name: 'snapshot-races',
  share: 0.3,
  add(plan, random) {
    const faults = Array.from({ length: between(random, 1, 3) }, (): Fault[] => {
      const { atMs, forMs } = drawTimes(random, plan);
      const cause = drawCause(random, plan);
      const isSynchronization = cause.kind !== 'command';
      const target = isSynchronization && random.chance(0.5) ? SYNCHRONIZING : SNAPSHOTTING;
      const interruption = drawInterruption(random, plan, target);
      const afterSnapshotMs = random.fraction() * oneOf(random, [0, 1, 10, 200]);
      return [
        { ...cause, atMs, forMs: isSynchronization ? between(random, 20, 300) : 0 },
        { ...interruption, atMs, forMs: interruption.kind === 'shutdown' ? forMs : 0, afterSnapshotMs },
      ];
    });
    return withFaults(plan, faults.flat());
  },
};

function drawCause(random: SeededRandom, plan: Plan): FaultDetail {
  const servers = serversOf(plan);
  // A replica that returns without its data needs a full synchronization.
  if (random.chance(0.3)) return { kind: 'replacement', target: oneOf(random, servers.slice(1)) };
  const args = oneOf(random, [['BGSAVE'], ['BGSAVE'], ['BGREWRITEAOF']]);
  return { kind: 'command', target: random.chance(0.5) ? MASTER : oneOf(random, servers), args };
}

function drawInterruption(random: SeededRandom, plan: Plan, target: string): FaultDetail {
  if (random.chance(0.6)) return { kind: 'shutdown', target, how: oneOf(random, SHUTDOWN_METHODS) };
  // The rules of durable groups and of moved keys take an emptied dataset for a loss.
  const mayFlush = plan.durability === undefined && plan.kind !== 'cluster';
  const args = mayFlush && random.chance(0.5) ? ['FLUSHALL'] : ['DEBUG', 'RELOAD'];
  return { kind: 'command', target, args };
}
