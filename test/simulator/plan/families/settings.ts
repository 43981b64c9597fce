/** Settings that an operator changes while the servers run. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import type { Fault } from '../../faults/fault.js';
import { between, oneOf, shuffled } from '../draw.js';
import type { Plan } from '../plan.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

const YES_OR_NO = ['yes', 'no'];
/** Setting names with their possible values. `appendonly` is listed several times, because changing it has the most effects. */
const SETTINGS: readonly (readonly [string, readonly string[]])[] = [
  ['appendonly', YES_OR_NO],
  ['appendonly', YES_OR_NO],
  ['appendonly', YES_OR_NO],
  ['appendfsync', ['always', 'everysec', 'no']],
  ['aof-use-rdb-preamble', YES_OR_NO],
  ['auto-aof-rewrite-min-size', ['16kb', '64mb']],
  ['save', ['', '2 1']],
  ['repl-diskless-sync', YES_OR_NO],
  ['repl-diskless-load', ['disabled', 'on-empty-db', 'swapdb']],
  ['repl-backlog-size', ['16kb', '4mb']],
  ['repl-ping-replica-period', ['1', '5']],
  ['hz', ['5', '20']],
];
/** The share of the changes that are made at one server, and without CONFIG REWRITE. */
const FORGOTTEN_SHARE = 0.3;

export const settings: Family = {
  name: 'settings',
  share: 0.25,
  add(plan, random) {
    // Few settings in a run, so that each one changes back and forth.
    const chosen = [oneOf(random, SETTINGS), oneOf(random, SETTINGS)];
    const faults = Array.from({ length: between(random, 1, 5) }, (): Fault => {
      const [name, values] = oneOf(random, chosen);
      const change = drawChange(random, plan, name, oneOf(random, values));
      if (!random.chance(FORGOTTEN_SHARE)) return change;
      const { targets, value, atMs } = change;
      return { kind: 'command', target: targets[0], args: ['CONFIG', 'SET', name, value], atMs, forMs: 0 };
    });
    return withFaults(plan, faults);
  },
};

/** `min-replicas-to-acknowledge` goes on, off and to other values. Some groups begin without it. */
export const modeChanges: Family = {
  name: 'mode-changes',
  share: 0.25,
  add(plan, random) {
    const { durability } = plan;
    if (durability === undefined || durability.acknowledgements === 0) return plan;
    const isOffAtFirst = random.chance(0.4);
    const times = Array.from({ length: between(random, 1, 3) }, () => drawTimes(random, plan).atMs);
    const replicas = serversOf(plan).length - 1;
    let value = isOffAtFirst ? 0 : durability.acknowledgements;
    const faults = times
      .sort((a, b) => a - b)
      .map((atMs): Fault => {
        value = value > 0 && random.chance(0.6) ? 0 : between(random, 1, replicas);
        return { ...drawChange(random, plan, 'min-replicas-to-acknowledge', String(value)), atMs };
      });
    return withFaults(isOffAtFirst ? { ...plan, durability: { ...durability, isOffAtFirst } } : plan, faults);
  },
};

function drawChange(
  random: SeededRandom,
  plan: Plan,
  name: string,
  value: string,
): Extract<Fault, { kind: 'setting' }> {
  const targets = shuffled(random, serversOf(plan));
  const gapMs = oneOf(random, [0, 10, 200, 1000]);
  return { kind: 'setting', name, value, targets, gapMs, atMs: drawTimes(random, plan).atMs, forMs: 0 };
}
