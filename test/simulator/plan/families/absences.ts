/** A replica is absent for longer than the in-memory backlog covers. Meanwhile AOFs are rewritten, and the master may restart. */
import { MASTER, type Fault } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

export const absences: Family = {
  name: 'absences',
  share: 0.25,
  add(plan, random) {
    const targets = serversOf(plan);
    if (!plan.topology.persistence.startsWith('aof') || targets.length < 2) return plan;
    const { atMs } = drawTimes(random, plan);
    const forMs = between(random, 2000, 8000);
    const during = (): number => Math.min(plan.chaosMs, atMs + between(random, 0, forMs));
    const setting = (name: string, value: string): Fault => ({
      kind: 'setting',
      name,
      value,
      targets,
      gapMs: 0,
      atMs: 0,
      forMs: 0,
    });
    const command = (target: string, args: string[]): Fault => ({
      kind: 'command',
      target,
      args,
      atMs: during(),
      forMs: 0,
    });
    const faults: Fault[] = [
      setting('repl-backlog-size', '16kb'),
      setting('repl-backlog-disk-size', oneOf(random, ['0', '48kb', '128mb', '128mb'])),
      { kind: 'kill', target: oneOf(random, targets.slice(1)), atMs, forMs },
      ...targets.filter(() => random.chance(0.6)).map((target) => command(target, ['BGREWRITEAOF'])),
    ];
    if (random.chance(0.5))
      faults.push({ kind: 'kill', target: MASTER, ...drawTimes(random, plan), atMs: during() });
    return withFaults(plan, faults);
  },
};
