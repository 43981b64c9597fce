/** The families of the plans for `vedette serve`. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { DEFAULT_DOWN_AFTER_MS } from '../../../../src/member/timeouts.js';
import { PERMANENT, MASTER, PROCEDURES, type Fault, type FaultDetail } from '../../faults/fault.js';
import { CLIENT_MISTAKES, type ClientMistakeName } from '../../serve/client-mistakes.js';
import { CORRUPTIBLE_FILES, CORRUPTION_KINDS, type CorruptibleFile } from '../../serve/file-corruption.js';
import { FINITE_LOADS, type FiniteLoadName } from '../../serve/finite-loads.js';
import { GRAY_TRIALS } from '../../serve/gray-faults.js';
import { MISTAKES, type MistakeName } from '../../serve/mistakes.js';
import { between, oneOf, shuffled } from '../draw.js';
import { drawMachine } from '../draw-served-plan.js';
import type { ServedPlan } from '../plan.js';
import { groupMachinesOf, machinesOf, PROXY } from '../server-names.js';
import { drawTimes, withFaults, type Family } from './family.js';
import { knobs } from './knobs.js';
import { drawEnding, sequences } from './restart-sequences.js';

/** A minority fails permanently, at any time. */
const permanentFaults: Family<ServedPlan> = {
  name: 'lasting-faults',
  share: 0.6,
  add(plan, random) {
    if (plan.faults.some(({ forMs }) => forMs === PERMANENT)) return plan;
    const count = plan.topology.shape === 'five' ? between(random, 1, 2) : 1;
    const faults = Array.from({ length: count }, (): Fault => ({
      ...drawPermanentFault(random, plan),
      atMs: between(random, 0, plan.chaosMs),
      forMs: PERMANENT,
    }));
    return withFaults(plan, faults);
  },
};

function drawPermanentFault(random: SeededRandom, { topology }: ServedPlan): FaultDetail {
  const target = drawMachine(random, topology);
  const machines = groupMachinesOf(topology);
  const other = oneOf(random, machines);
  return oneOf<FaultDetail>(random, [
    drawEnding(random, target),
    drawEnding(random, target),
    drawEnding(random, target),
    { kind: 'pause', target },
    { kind: 'part-pause', target, part: 'server' },
    { kind: 'partition', left: [target], right: null },
    { kind: 'partition', left: [target, 'client-1'], right: null },
    { kind: 'partition', left: [machines[0]], right: [oneOf(random, machines.slice(1))] },
    { kind: 'one-way', from: [other], to: machines.filter((name) => name !== other) },
    { kind: 'one-way', from: machines.filter((name) => name !== other), to: [other] },
    { kind: 'disk-hang', target },
    { kind: 'disk', target, operation: oneOf(random, ['write', 'sync'] as const), code: 'EIO' },
  ]);
}

/** DNS lookups are slow or fail, sometimes permanently. */
const nameOutages: Family<ServedPlan> = {
  name: 'names',
  share: 0.15,
  add(plan, random) {
    const { atMs, forMs } = drawTimes(random, plan);
    const delayMs = oneOf(random, [1, 150, 1500, 10_000]);
    const times = random.chance(0.5) ? { atMs: 0, forMs: PERMANENT } : { atMs, forMs };
    return withFaults(plan, [
      { kind: 'look-ups', names: null, delayMs, fails: random.chance(0.7), ...times },
      // Only new connections need a look-up.
      {
        kind: 'cut',
        left: [MASTER],
        right: null,
        atMs: Math.min(plan.chaosMs, atMs + between(random, 0, forMs)),
        forMs: 0,
      },
    ]);
  },
};

/** All members stop together, and return in any order, sometimes at other addresses. */
const outages: Family<ServedPlan> = {
  name: 'outages',
  share: 0.15,
  add(plan, random) {
    const atMs = between(random, 0, plan.chaosMs - 200);
    const spreadMs = oneOf(random, [0, 0, 20, 200]);
    const ending: FaultDetail = random.chance(0.2)
      ? { kind: 'relocation', target: '', keepsDisk: true }
      : drawEnding(random, '');
    const faults = machinesOf(plan.topology).map((target) => ({
      ...ending,
      target,
      atMs: atMs + between(random, 0, spreadMs),
      forMs: between(random, 200, 2000),
    }));
    return withFaults(plan, faults);
  },
};

/** Two members lose their disks together. */
const twoLostDisks: Family<ServedPlan> = {
  name: 'two-lost-disks',
  share: 0.04,
  add(plan, random) {
    const atMs = between(random, 0, plan.chaosMs);
    const faults = shuffled(random, groupMachinesOf(plan.topology))
      .slice(0, 2)
      .map((target): Fault => ({
        kind: 'replacement',
        target,
        atMs,
        forMs: between(random, 1, oneOf(random, [50, 3000])),
      }));
    return withFaults(plan, faults);
  },
};

/**
 * One kind of a member's files gets zeros or an older content, or is truncated, emptied or removed. That counts as a lost disk, except
 * for the components' configuration. The family `corrupt-logs` truncates logs.
 */
const corruptedFiles: Family<ServedPlan> = {
  name: 'damaged-files',
  share: 0.1,
  add(plan, random) {
    const files = Object.keys(CORRUPTIBLE_FILES) as CorruptibleFile[];
    const file = oneOf(
      random,
      plan.topology.shape === 'cluster' ? files : files.filter((each) => each !== 'nodes'),
    );
    const harm = oneOf(random, file === 'log' ? (['zeros', 'removed'] as const) : CORRUPTION_KINDS);
    const target = drawMachine(random, plan.topology);
    return withFaults(plan, [{ kind: 'damage', target, file, harm, ...drawTimes(random, plan) }]);
  },
};

/** Members fail while they form their group. One of them may lose its disk. */
const formations: Family<ServedPlan> = {
  name: 'formations',
  share: 0.15,
  add(plan, random) {
    const startSpreadMs = 1000;
    const faults = Array.from({ length: between(random, 1, 5) }, (_, index): Fault => {
      const target = oneOf(random, machinesOf(plan.topology));
      const mayLoseDisk = index === 0 && plan.topology.shape !== 'cluster' && random.chance(0.4);
      const detail = oneOf<FaultDetail>(random, [
        { kind: 'kill', target },
        { kind: 'part-kill', target, part: 'server' },
        { kind: 'power-loss', target, torn: true },
        { kind: 'pause', target },
        { kind: 'partition', left: [target], right: null },
      ]);
      const times = { atMs: between(random, 0, 2 * startSpreadMs), forMs: between(random, 1, 400) };
      return { ...(mayLoseDisk ? { kind: 'replacement', target } : detail), ...times, isFromStart: true };
    });
    return withFaults({ ...plan, topology: { ...plan.topology, startSpreadMs } }, faults);
  },
};

/** Pipelines and a subscriber use a `--proxy-only`, whose connections to the master fail. */
const proxy: Family<ServedPlan> = {
  name: 'proxy',
  share: 0.2,
  add(plan, random) {
    const [left, right] = [[PROXY], [MASTER]];
    const faults = Array.from({ length: between(random, 0, 3) }, (): Fault => ({
      ...oneOf<FaultDetail>(random, [
        { kind: 'cut', left, right },
        { kind: 'cut', left, right, isOneSided: true },
        { kind: 'partition', left, right },
        { kind: 'one-way', from: right, to: left },
        { kind: 'drop', left, right },
      ]),
      ...drawTimes(random, plan),
    }));
    return withFaults(
      {
        ...plan,
        proxyClients: 1,
        subscribers: 'may be closed',
        hasBlockedReader: true,
        hasBurstClient: true,
      },
      faults,
    );
  },
};

/** Trials from the manual: a rolling restart, a replaced machine, a resize, a new password. */
const procedures: Family<ServedPlan> = {
  name: 'procedures',
  share: 0.1,
  add(plan, random) {
    // The further proxy keeps its list and its password.
    if (plan.proxyClients !== undefined) return plan;
    const trials = Array.from({ length: between(random, 1, 2) }, (): Fault => ({
      kind: 'procedure',
      name: oneOf(random, PROCEDURES),
      atMs: 0,
      forMs: 0,
    }));
    return { ...plan, trials };
  },
};

/**
 * A member dies at any step of a replacement, a resize or a change of the witness, and a replaced machine may return.
 * Only on request, because such a run takes three times as long.
 */
const listFailures: Family<ServedPlan> = {
  name: 'list-failures',
  share: 0,
  add(plan, random) {
    const { shape } = plan.topology;
    // Two members need each other, and the further proxy keeps its list.
    if (shape === 'two' || shape === 'cluster' || plan.proxyClients !== undefined) return plan;
    const name =
      shape === 'witness' || random.chance(0.2)
        ? 'a failure while the witness changes'
        : 'a failure while the list changes';
    return { ...plan, trials: [{ kind: 'procedure', name, atMs: 0, forMs: 0 }] };
  },
};

/** After an operator's mistake a copied directory starts no component (`copies-apart`), and an affected member reports why (`names-cause`). */
const mistakes: Family<ServedPlan> = {
  name: 'mistakes',
  share: 0.1,
  add(plan, random) {
    // In the other shapes one member's mistake removes the only spare replica, or needs another kind of member list.
    if (plan.topology.shape !== 'three' && plan.topology.shape !== 'five') return plan;
    const name = oneOf(random, Object.keys(MISTAKES) as MistakeName[]);
    return { ...plan, trials: [{ kind: 'procedure', name, atMs: 0, forMs: 0 }, ...(plan.trials ?? [])] };
  },
};

/**
 * An endless or fatal script may cost one server, and any other such command two. Its client gets an error, also when it retries an
 * endless one (`own-client`). Other clients get none.
 */
const carelessClients: Family<ServedPlan> = {
  name: 'careless-clients',
  share: 0.1,
  add(plan, random) {
    // In the other shapes a lost master leaves no spare replica, and these clients do not support clusters.
    if (plan.topology.shape !== 'three' && plan.topology.shape !== 'five') return plan;
    const name = oneOf(random, Object.keys(CLIENT_MISTAKES) as ClientMistakeName[]);
    return { ...plan, trials: [{ kind: 'procedure', name, atMs: 0, forMs: 0 }, ...(plan.trials ?? [])] };
  },
};

/** With `--down-after` a slow command is meant to replace its master, so only plans with `default-times` get a load. */
const finiteLoads: Family<ServedPlan> = {
  name: 'finite-loads',
  share: 0.3,
  add(plan, random) {
    if (plan.topology.watchesMachines !== true) return plan;
    const name = oneOf(random, Object.keys(FINITE_LOADS) as FiniteLoadName[]);
    return { ...plan, trials: [{ kind: 'procedure', name, atMs: 0, forMs: 0 }, ...(plan.trials ?? [])] };
  },
};

/**
 * A master with a bad link is replaced and stays replaced, unless all links are bad (`sound-master`). A proxy that is cut off from the
 * master pauses for at most 2 s (`detour`). Keys expire by the majority's time through clock offsets and steps (`timely-expiry`).
 * The time limits of these trials are for the default timeouts, and for groups with a spare replica.
 */
const grayFaults: Family<ServedPlan> = {
  name: 'gray-faults',
  share: 0.2,
  add(plan, random) {
    const { shape, watchesMachines } = plan.topology;
    if (watchesMachines !== true || shape === 'two' || shape === 'witness') return plan;
    // A clock that has jumped earlier would be a second wrong one.
    const hasJump = plan.faults.some(({ kind }) => kind === 'clock-jump');
    const name = oneOf(
      random,
      GRAY_TRIALS.filter((each) => !hasJump || !each.includes('clock')),
    );
    return { ...plan, trials: [...(plan.trials ?? []), { kind: 'procedure', name, atMs: 0, forMs: 0 }] };
  },
};

/** A further client changes users and settings all the time. */
const administration: Family<ServedPlan> = {
  name: 'administration',
  share: 0.3,
  add: (plan, random) => ({ ...plan, changeEveryMs: oneOf(random, [30, 100, 400]) }),
};

/**
 * A client on each member's machine waits for every reply, and `short-pauses` bounds its latency.
 * Only on request, because the run must go on until the pause after its last fault has ended.
 */
const pauses: Family<ServedPlan> = {
  name: 'pauses',
  share: 0,
  add: (plan) => ({ ...plan, hasLocalClients: true, chaosMs: plan.chaosMs + 6000, trials: [] }),
};

/** The members have no `--down-after`. */
export const defaultTimes: Family<ServedPlan> = {
  name: 'default-times',
  share: 0.3,
  add: (plan) => ({
    ...plan,
    topology: { ...plan.topology, downAfterMs: DEFAULT_DOWN_AFTER_MS, watchesMachines: true },
  }),
};

export const SERVED_FAMILIES: readonly Family<ServedPlan>[] = [
  defaultTimes,
  sequences,
  permanentFaults,
  nameOutages,
  outages,
  twoLostDisks,
  formations,
  proxy,
  procedures,
  listFailures,
  mistakes,
  carelessClients,
  finiteLoads,
  grayFaults,
  administration,
  corruptedFiles,
  pauses,
  knobs,
];

/** The families that also apply with `--shards`. */
export const MACHINE_FAMILIES: readonly Family<ServedPlan>[] = [
  defaultTimes,
  sequences,
  permanentFaults,
  nameOutages,
  outages,
  formations,
  proxy,
  administration,
  pauses,
  knobs,
];
