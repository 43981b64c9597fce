/** Disks that fail in durable groups: entirely, or only for the group's state file. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { ACTIVE_MASTER, GROUP_FILE, type Fault, type FaultDetail } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { Plan } from '../plan.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

type DiskFault = Omit<Extract<FaultDetail, { kind: 'disk' }>, 'target'>;

export const durableDisks: Family = {
  name: 'durable-disks',
  share: 0.3,
  add(plan, random) {
    if (plan.durability === undefined) return plan;
    const faults = Array.from({ length: between(random, 1, 2) }, (): Fault[] => {
      const operation = oneOf(random, ['write', 'sync', 'rename', 'open'] as const);
      const disk: DiskFault = { kind: 'disk', operation, code: oneOf(random, ['EIO', 'ENOSPC'] as const) };
      return oneOf(random, [wholeDisk, groupFile, groupFileWhileForming])(random, plan, disk);
    });
    return withFaults(plan, faults.flat());
  },
};

function wholeDisk(random: SeededRandom, plan: Plan, disk: DiskFault): Fault[] {
  const target = random.chance(0.5) ? ACTIVE_MASTER : oneOf(random, serversOf(plan));
  return [{ ...disk, target, ...drawTimes(random, plan) }];
}

/** The file is written when members or terms change, so a server restarts meanwhile. */
function groupFile(random: SeededRandom, plan: Plan, disk: DiskFault): Fault[] {
  const times = drawTimes(random, plan);
  const servers = serversOf(plan);
  return [
    { ...disk, target: oneOf(random, servers), path: GROUP_FILE, ...times },
    restart(random, oneOf(random, servers), times.atMs + between(random, 0, times.forMs)),
  ];
}

/** The master's file fails before its replicas reach it. A restart shows what the file holds. */
function groupFileWhileForming(random: SeededRandom, plan: Plan, disk: DiskFault): Fault[] {
  const [target, ...replicas] = serversOf(plan);
  const joinMs = between(random, 50, 400);
  const times = { atMs: between(random, 0, joinMs), forMs: between(random, 500, 3000) };
  return [
    { kind: 'partition', left: [target], right: replicas, atMs: 0, forMs: joinMs, isFromStart: true },
    { ...disk, target, path: GROUP_FILE, ...times, isFromStart: true },
    restart(random, target, between(random, 0, 3000)),
  ];
}

function restart(random: SeededRandom, target: string, atMs: number): Fault {
  return { kind: 'kill', target, atMs, forMs: between(random, 20, oneOf(random, [100, 3000])) };
}
