/**
 * Draws plans of durable groups. They are short, and their clients are quick, because a fault of a protocol shows within
 * seconds, and many seeds find more than long runs.
 */
import { SeededRandom, type Duration } from '../../../src/base/platform/virtual/index.js';
import { MASTER, type Fault, type FaultDetail, type FaultKind } from '../faults/fault.js';
import { between, oneOf } from './draw.js';
import { COMMON, drawDetail, INSTANTANEOUS, type Targets } from './draw-faults.js';
import { withElectionDelay } from './draw-plan.js';
import type { ClockPlan, Plan, PlannedCluster, PlannedServers, RunKind } from './plan.js';

/**
 * `promised`: the faults stay within the group's fault tolerance. `beyond`: more nodes may lose their data together. `plain`: the plans of
 * `promised` with non-durable servers, which lose writes and serve stale reads.
 */
export const DURABLE_PLANS = ['promised', 'beyond', 'plain'] as const;
export type DurablePlans = (typeof DURABLE_PLANS)[number];

/** Data nodes of a group, and how many replicas acknowledge. */
const GROUPS: readonly (readonly [number, number])[] = [
  [2, 1],
  [3, 1],
  [3, 1],
  [3, 1],
  [3, 2],
  [5, 2],
];
const MAX_FAULTS = 6;
const ENABLED_SHARE = 0.4;
/** The common faults, except those that hit several machines together and disk errors. */
const KINDS = COMMON.filter((kind) => kind !== 'blackout' && kind !== 'disk');

type Extra = Map<FaultKind, (random: SeededRandom) => FaultDetail>;

export function drawDurablePlan(kind: RunKind, seed: string, plans: DurablePlans): Plan {
  const random = new SeededRandom(`${kind}/${seed}/durable`);
  const [nodes, acknowledgements] = oneOf(random, GROUPS);
  const group = drawGroup(random, kind, seed, nodes);
  const plan = group.kind === 'cluster' ? withElectionDelay(group) : group;
  return {
    ...plan,
    durability: {
      acknowledgements: plans === 'plain' ? 0 : acknowledgements,
      exceedsPromise: plans === 'beyond',
    },
  };
}

function drawGroup(random: SeededRandom, kind: RunKind, seed: string, nodes: number): Plan {
  const extra: Extra = new Map();
  const servers = kind === 'cluster' ? [] : numbered('server', nodes);
  switch (kind) {
    case 'replication': {
      extra.set('promotion', (from) => ({ kind: 'promotion', target: oneOf(from, servers) }));
      addServerFaults(extra, servers, servers);
      const topology = drawServers(random, nodes);
      return { kind, topology, ...drawConditions(random, seed, { servers, sentinels: [] }, extra) };
    }
    case 'sentinel': {
      const sentinels = numbered('sentinel', 3);
      addServerFaults(extra, servers, sentinels);
      const topology = {
        ...drawServers(random, nodes),
        sentinels: sentinels.length,
        quorum: 2,
        downAfterMs: oneOf(random, [200, 500]),
        failoverTimeoutMs: 2000,
        parallelSyncs: between(random, 1, 2),
      };
      return { kind, topology, ...drawConditions(random, seed, { servers, sentinels }, extra) };
    }
    case 'cluster': {
      // Only the first shard is large, because each node costs time.
      const replicas = nodes === 2 ? [1, 1, 1] : [nodes - 1, 0, 0];
      const names = replicas.flatMap((count, index) => [
        `m${index + 1}`,
        ...Array.from({ length: count }, (_, number) => `r${index + 1}-${number + 1}`),
      ]);
      const shard = names.filter((name) => name.includes('1'));
      extra.set('manual-failover', (from) => ({
        kind: 'manual-failover',
        target: oneOf(from, shard),
        how: oneOf(from, ['', 'FORCE']),
      }));
      extra.set('replacement', (from) => ({ kind: 'replacement', target: oneOf(from, shard) }));
      const topology: PlannedCluster = {
        masters: replicas.length,
        replicas,
        nodeTimeoutMs: 500,
        persistence: drawPersistence(random),
        requiresFullCoverage: false,
      };
      return { kind, topology, ...drawConditions(random, seed, { servers: names, sentinels: [] }, extra) };
    }
  }
}

/** @param failoverTargets the members that accept a manual failover command */
function addServerFaults(extra: Extra, servers: readonly string[], failoverTargets: readonly string[]): void {
  let guests = 0;
  extra.set('manual-failover', (from) => ({
    kind: 'manual-failover',
    target: oneOf(from, failoverTargets),
    how: '',
  }));
  extra.set('replacement', (from) => ({
    kind: 'replacement',
    target: from.chance(0.4) ? MASTER : oneOf(from, servers),
  }));
  extra.set('guest', () => ({ kind: 'guest', target: `server-${servers.length + ++guests}` }));
}

function drawServers(random: SeededRandom, nodes: number): PlannedServers {
  return {
    replicas: nodes - 1,
    upstreams: Array.from({ length: nodes - 1 }, () => 'server-1'),
    persistence: drawPersistence(random),
    backlogBytes: oneOf(random, [16 * 1024, 1024 * 1024]),
    isDiskless: random.chance(0.5),
  };
}

function drawPersistence(random: SeededRandom) {
  return oneOf(random, ['none', 'none', 'rdb', 'aof-everysec', 'aof-always'] as const);
}

function drawConditions(
  random: SeededRandom,
  seed: string,
  names: { readonly servers: readonly string[]; readonly sentinels: readonly string[] },
  extra: Extra,
) {
  const workload = {
    clients: between(random, 2, 3),
    thinkMs: oneOf(random, [5, 20]),
    waitShare: 0,
    mixShare: 0,
  };
  const clients = numbered('client', workload.clients);
  const chaosMs = between(random, 3000, 9000);
  return {
    seed,
    workload,
    latency: oneOf<Duration>(random, [0.5, { minMs: 0.1, maxMs: 2 }, { minMs: 0.2, maxMs: 20 }]),
    syncLatency: oneOf<Duration>(random, [1, { minMs: 1, maxMs: 10 }, { minMs: 1, maxMs: 100 }]),
    keySaveDelayMicroseconds: oneOf(random, [0, 0, 500]),
    splitsChunks: random.chance(0.25),
    clocks: drawClocks(random, [...names.servers, ...names.sentinels]),
    chaosMs,
    faults: drawFaults(random, { ...names, clients, extra }, chaosMs),
  };
}

/** Some kinds of faults hide the effects of others, so each run has a random subset of them. */
function drawFaults(random: SeededRandom, targets: Targets, chaosMs: number): Fault[] {
  const possible = [...KINDS, ...targets.extra.keys()];
  const enabled = possible.filter(() => random.chance(ENABLED_SHARE));
  if (enabled.length === 0) enabled.push(oneOf(random, possible));
  const faults = Array.from({ length: between(random, 1, MAX_FAULTS) }, (): Fault => {
    const kind = oneOf(random, enabled);
    const detail = drawDetail(random, kind, targets);
    const atMs = between(random, 0, chaosMs);
    const [min, max] = oneOf(random, [
      [20, 300],
      [300, 1500],
      [1500, 6000],
    ] as const);
    return { ...detail, atMs, forMs: INSTANTANEOUS.has(kind) ? 0 : between(random, min, max) };
  });
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/** Most clocks gain or lose up to half a percent. */
export function drawClocks(random: SeededRandom, names: readonly string[]): ReadonlyMap<string, ClockPlan> {
  const entries = names.map((name): [string, ClockPlan] => [
    name,
    { wallClockOffsetMs: 0, clockRate: 1 + (random.fraction() - 0.5) / 100 },
  ]);
  return new Map(random.chance(0.3) ? [] : entries);
}

function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}-${index + 1}`);
}
