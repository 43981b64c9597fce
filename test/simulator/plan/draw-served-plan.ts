/** Draws plans for the members of `vedette serve`, with the settings that they ship with. No fault waits for the group to recover. */
import { SeededRandom, type Duration } from '../../../src/base/platform/virtual/index.js';
import { MASTER, type Fault, type FaultDetail, type FaultKind } from '../faults/fault.js';
import { between, oneOf } from './draw.js';
import { drawClocks } from './draw-durable-plan.js';
import { COMMON, drawDetail, INSTANTANEOUS } from './draw-faults.js';
import type { PlannedMembers, ServedPlan } from './plan.js';
import { groupMachinesOf, machinesOf } from './server-names.js';

/** The shares in percent. A cluster is rare, because its nine members cost much time. */
const SHAPES = [
  ['three', 52],
  ['witness', 24],
  ['five', 12],
  ['two', 8],
  ['cluster', 4],
] as const;
const MAX_FAULTS = 4;
const ENABLED_SHARE = 0.3;
/** The operator sends no commands to the components of a member. */
const KINDS = COMMON.filter((kind) => kind !== 'command');

type Extra = Map<FaultKind, (random: SeededRandom) => FaultDetail>;

export function drawServedPlan(seed: string, given: Partial<PlannedMembers> = {}): ServedPlan {
  const random = new SeededRandom(`serve/${seed}/plan`);
  const topology: PlannedMembers = {
    shape: oneOf(
      random,
      SHAPES.flatMap(([shape, share]) => Array.from({ length: share }, () => shape)),
    ),
    persistence: random.chance(0.75) ? 'aof-always' : 'aof-everysec',
    downAfterMs: oneOf(random, [500, 500, 1000]),
    startSpreadMs: oneOf(random, [0, 300]),
    acceptsLoss: random.chance(0.5),
    ...given,
  };
  const chaosMs = between(random, 1500, 5000);
  const workload = { clients: 3, thinkMs: oneOf(random, [30, 60]), waitShare: 0, mixShare: 0 };
  return {
    kind: 'serve',
    seed,
    topology,
    durability: { acknowledgements: topology.shape === 'five' ? 2 : 1, exceedsPromise: false },
    workload,
    latency: oneOf<Duration>(random, [0.5, { minMs: 0.1, maxMs: 2 }, { minMs: 0.2, maxMs: 20 }]),
    syncLatency: oneOf<Duration>(random, [1, { minMs: 1, maxMs: 10 }, { minMs: 1, maxMs: 100 }]),
    keySaveDelayMicroseconds: 0,
    splitsChunks: random.chance(0.1),
    clocks: drawClocks(random, machinesOf(topology)),
    chaosMs,
    faults: drawFaults(random, topology, chaosMs),
  };
}

/** The master or any member that keeps the clients' keys. */
export function drawMachine(random: SeededRandom, topology: PlannedMembers): string {
  return random.chance(0.4) ? MASTER : oneOf(random, groupMachinesOf(topology));
}

function drawFaults(random: SeededRandom, topology: PlannedMembers, chaosMs: number): Fault[] {
  const target = (): string => drawMachine(random, topology);
  const extra: Extra = new Map();
  extra.set('shutdown', () => ({ kind: 'shutdown', target: target(), how: 'SIGTERM' }));
  extra.set('reboot', () => ({ kind: 'reboot', target: target() }));
  extra.set('part-kill', () => ({ kind: 'part-kill', target: target(), part: 'server' }));
  extra.set('part-pause', () => ({ kind: 'part-pause', target: target(), part: 'server' }));
  extra.set('disk-hang', () => ({ kind: 'disk-hang', target: target() }));
  extra.set('replacement', () => ({ kind: 'replacement', target: target() }));
  extra.set('relocation', () => ({ kind: 'relocation', target: target(), keepsDisk: random.chance(0.7) }));
  const clients = ['client-1', 'client-2', 'client-3'];
  const targets = { servers: machinesOf(topology), sentinels: [], clients, extra };
  const possible = [...KINDS, ...extra.keys()];
  const enabled = possible.filter(() => random.chance(ENABLED_SHARE));
  if (enabled.length === 0) enabled.push(oneOf(random, possible));
  const faults = Array.from({ length: between(random, 1, MAX_FAULTS) }, (): Fault => {
    const kind = oneOf(random, enabled);
    const isInstantaneous = INSTANTANEOUS.has(kind) || kind === 'part-kill';
    const forMs = isInstantaneous ? 0 : between(random, 20, oneOf(random, [300, 1500, 4000]));
    return { ...drawDetail(random, kind, targets), atMs: between(random, 0, chaosMs), forMs };
  });
  return faults.sort((a, b) => a.atMs - b.atMs);
}
