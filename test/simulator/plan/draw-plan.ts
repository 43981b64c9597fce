/** Draws the plan of a run from its seed. The bounds are those of the topologies that the rules are made for. */
import { SeededRandom, type Duration } from '../../../src/base/platform/virtual/index.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { TAGS } from '../workload/cluster-client.js';
import type { Fault, FaultDetail, FaultKind } from '../faults/fault.js';
import { between, oneOf } from './draw.js';
import { drawFaults } from './draw-faults.js';
import type {
  ClockPlan,
  ClusterPlan,
  Persistence,
  Plan,
  ReplicationPlan,
  RunKind,
  SentinelPlan,
  PlannedServers,
  Workload,
} from './plan.js';

type Extra = Map<FaultKind, (random: SeededRandom) => FaultDetail>;

/**
 * Share of the clusters in which every master has two replicas. Other clusters with more than four masters have at most
 * one replica per master.
 */
const TWO_REPLICAS_SHARE = 0.07;
/** Share of the clusters with replicas in which operators assign some replicas to other masters. */
const MOVING_SHARE = 0.2;
const MAX_REPLICA_MOVES = 3;
/** Share of the clusters in which operators migrate slots atomically. */
const ATOMIC_MOVES_SHARE = 0.3;
const MAX_ATOMIC_MOVES = 4;
/** Share of the topologies with votes in which the files with votes are mount points. */
const MOUNT_SHARE = 0.25;
/** Share of the topologies with the guards that are off by default. */
const GUARDED_SHARE = 0.5;
/** Share of the topologies whose servers have `data-loss-guards no`. In half of these the sentinels have it too. */
const UNGUARDED_SHARE = 0.25;

/** The plan that belongs to a seed. */
export function drawPlan(kind: RunKind, seed: string): Plan {
  const plain = drawPlainPlan(kind, seed);
  const random = new SeededRandom(`${kind}/${seed}/mix`);
  const plan = {
    ...plain,
    workload: { ...plain.workload, mixShare: oneOf(random, [0, 0.3, 1]) },
    keySaveDelayMicroseconds: oneOf(random, [0, 0, 500, 5000]),
  };
  const whole =
    plan.kind === 'cluster'
      ? withAtomicSlotMoves(
          withElectionDelay(
            withReplicaMoves(random.chance(TWO_REPLICAS_SHARE) ? withTwoReplicasEach(plan) : plan),
          ),
        )
      : plan;
  // These guards concern automatic failovers.
  const hasGuards =
    kind !== 'replication' && new SeededRandom(`${kind}/${seed}/guards`).chance(GUARDED_SHARE);
  const guarded = withUnguardedMembers(hasGuards ? { ...whole, hasGuards } : whole);
  return new SeededRandom(`${kind}/${seed}/mounts`).chance(MOUNT_SHARE) ? onMounts(guarded) : guarded;
}

/** The same plan as {@link drawPlan}, but every cluster has fast elections and atomic slot migrations. */
export function drawFastMovesPlan(kind: RunKind, seed: string): Plan {
  const plan = drawPlan(kind, seed);
  if (plan.kind !== 'cluster') return plan;
  const fast: ClusterPlan = { ...plan, topology: { ...plan.topology, electionDelay: 'fast' } };
  return plan.faults.some((fault) => fault.kind === 'whole-slot-move') ? fast : withAtomicSlotMoves(fast, 1);
}

function withUnguardedMembers(plan: Plan): Plan {
  const random = new SeededRandom(`${plan.kind}/${plan.seed}/unguarded`);
  if (!random.chance(UNGUARDED_SHARE)) return plan;
  return { ...plan, unguarded: plan.kind === 'sentinel' && random.chance(0.5) ? 'servers' : 'all' };
}

/** The files of all voters are mount points. */
function onMounts(plan: Plan): Plan {
  const { chaosMs } = plan;
  const mounts = votersOf(plan).map((target): Fault => ({ kind: 'mount', target, atMs: 0, forMs: chaosMs }));
  return { ...plan, faults: [...mounts, ...plan.faults] };
}

function votersOf({ kind, topology }: Plan): readonly string[] {
  if (kind === 'sentinel') return numbered('sentinel', topology.sentinels);
  return kind === 'cluster' ? numbered('m', topology.masters, '') : [];
}

/**
 * In some clusters operators assign replicas to other masters. In half of those, replicas may be elected however old
 * their data are.
 */
function withReplicaMoves(plan: ClusterPlan): ClusterPlan {
  const random = new SeededRandom(`${plan.kind}/${plan.seed}/replica-moves`);
  const { topology, chaosMs } = plan;
  const replicas = topology.replicas.flatMap((count, index) => numbered(`r${index + 1}`, count));
  if (replicas.length === 0 || !random.chance(MOVING_SHARE)) return plan;
  const masters = numbered('m', topology.masters, '');
  const moves = Array.from({ length: between(random, 1, MAX_REPLICA_MOVES) }, (): Fault => {
    const [target, master] = [oneOf(random, replicas), oneOf(random, masters)];
    return { kind: 'replica-move', target, master, atMs: between(random, 0, chaosMs), forMs: 0 };
  });
  const faults = [...plan.faults, ...moves].sort((a, b) => a.atMs - b.atMs);
  return { ...plan, topology: { ...topology, validityFactor: oneOf(random, [0, 10]) }, faults };
}

/** In half of the clusters replicas ask for votes without a fixed delay. */
export function withElectionDelay(plan: ClusterPlan): ClusterPlan {
  const random = new SeededRandom(`${plan.kind}/${plan.seed}/election-delay`);
  return random.chance(0.5) ? { ...plan, topology: { ...plan.topology, electionDelay: 'fast' } } : plan;
}

/** In some clusters operators migrate slots atomically, and sometimes cancel the migration. */
function withAtomicSlotMoves(plan: ClusterPlan, share = ATOMIC_MOVES_SHARE): ClusterPlan {
  const random = new SeededRandom(`${plan.kind}/${plan.seed}/whole-slots`);
  const { topology, chaosMs } = plan;
  if (!random.chance(share)) return plan;
  const masters = numbered('m', topology.masters, '');
  const moves = Array.from({ length: between(random, 1, MAX_ATOMIC_MOVES) }, (): Fault => {
    const slot = keySlot(oneOf(random, TAGS));
    const count = oneOf(random, [1, 100, 5000]);
    const target = oneOf(random, masters);
    return { kind: 'whole-slot-move', slot, count, target, atMs: between(random, 0, chaosMs), forMs: 0 };
  });
  if (random.chance(0.2)) {
    const args = ['CLUSTER', 'CANCELSLOTMIGRATIONS'];
    const atMs = (moves[0]?.atMs ?? 0) + between(random, 0, 20);
    moves.push({ kind: 'command', target: oneOf(random, masters), args, atMs, forMs: 0 });
  }
  return { ...plan, faults: [...plan.faults, ...moves].sort((a, b) => a.atMs - b.atMs) };
}

/** Every master has two replicas, so that faults may spare some of them. */
function withTwoReplicasEach(plan: ClusterPlan): ClusterPlan {
  const { topology } = plan;
  return { ...plan, topology: { ...topology, replicas: topology.replicas.map(() => 2) } };
}

/**
 * The plan of a seed without commands on shared keys, slow snapshots, extra replicas, moves of replicas and whole slots,
 * fast elections and mount points.
 */
function drawPlainPlan(kind: RunKind, seed: string): Plan {
  const random = new SeededRandom(`${kind}/${seed}/plan`);
  switch (kind) {
    case 'sentinel':
      return drawSentinelPlan(random, seed);
    case 'replication':
      return drawReplicationPlan(random, seed);
    case 'cluster':
      return drawClusterPlan(random, seed);
  }
}

function drawSentinelPlan(random: SeededRandom, seed: string): SentinelPlan {
  const servers = drawServers(random);
  const sentinels = oneOf(random, [1, 2, 3, 3, 3, 4, 5]);
  const usualQuorum = Math.floor(sentinels / 2) + 1;
  const topology = {
    ...servers,
    sentinels,
    quorum: random.chance(0.6) ? usualQuorum : between(random, 1, sentinels),
    downAfterMs: oneOf(random, [300, 1000, 1000, 3000]),
    failoverTimeoutMs: oneOf(random, [3000, 6000, 10_000, 20_000]),
    parallelSyncs: between(random, 1, 2),
  };
  const names = { servers: serverNames(servers.replicas), sentinels: numbered('sentinel', sentinels) };
  const orders = names.sentinels.flatMap((target) => ['', 'COORDINATED'].map((how) => ({ target, how })));
  const extra: Extra = new Map([
    ['manual-failover', (from) => ({ kind: 'manual-failover', ...oneOf(from, orders) })],
  ]);
  return { kind: 'sentinel', topology, ...drawConditions(random, seed, names, extra) };
}

function drawReplicationPlan(random: SeededRandom, seed: string): ReplicationPlan {
  const topology = drawServers(random);
  const names = { servers: serverNames(topology.replicas), sentinels: [] };
  const extra: Extra = new Map();
  extra.set('promotion', (from) => ({ kind: 'promotion', target: oneOf(from, names.servers) }));
  extra.set('manual-failover', (from) => ({
    kind: 'manual-failover',
    target: oneOf(from, names.servers),
    how: '',
  }));
  return { kind: 'replication', topology, ...drawConditions(random, seed, names, extra) };
}

function drawClusterPlan(random: SeededRandom, seed: string): ClusterPlan {
  const masters = oneOf(random, [3, 3, 3, 4, 5, 7]);
  const replicas = Array.from({ length: masters }, () => between(random, 0, masters > 4 ? 1 : 2));
  const topology = {
    masters,
    replicas,
    nodeTimeoutMs: oneOf(random, [500, 1000, 2000]),
    persistence: drawPersistence(random),
    requiresFullCoverage: random.chance(0.5),
  };
  const masterNames = numbered('m', masters, '');
  const replicaNames = replicas.flatMap((count, index) => numbered(`r${index + 1}`, count));
  const names = { servers: [...masterNames, ...replicaNames], sentinels: [] };
  const extra: Extra = new Map();
  extra.set('slot-move', (from) => ({
    kind: 'slot-move',
    slot: keySlot(oneOf(from, TAGS)),
    target: oneOf(from, masterNames),
    steps: between(from, 1, 4),
  }));
  if (replicaNames.length > 0) {
    extra.set('manual-failover', (from) => ({
      kind: 'manual-failover',
      target: oneOf(from, names.servers),
      how: oneOf(from, ['', '', 'FORCE']),
    }));
  }
  return { kind: 'cluster', topology, ...drawConditions(random, seed, names, extra) };
}

function drawServers(random: SeededRandom): PlannedServers {
  const replicas = between(random, 1, 4);
  const upstreams = Array.from({ length: replicas }, (_, index) =>
    index > 0 && random.chance(0.2) ? `server-${between(random, 2, index + 1)}` : 'server-1',
  );
  return {
    replicas,
    upstreams,
    persistence: drawPersistence(random),
    backlogBytes: oneOf(random, [16 * 1024, 64 * 1024, 1024 * 1024]),
    isDiskless: random.chance(0.5),
  };
}

function drawPersistence(random: SeededRandom): Persistence {
  return oneOf(random, ['none', 'rdb', 'aof-everysec', 'aof-always'] as const);
}

function drawConditions(
  random: SeededRandom,
  seed: string,
  names: { readonly servers: readonly string[]; readonly sentinels: readonly string[] },
  extra: Extra,
) {
  const workload: Workload = {
    clients: between(random, 1, 2),
    thinkMs: oneOf(random, [20, 60, 200]),
    waitShare: oneOf(random, [0, 0.1, 0.5]),
    mixShare: 0,
  };
  const clients = numbered('client', workload.clients);
  const chaosMs = between(random, 10_000, 45_000);
  return {
    seed,
    workload,
    latency: drawLatency(random),
    syncLatency: oneOf<Duration>(random, [1, { minMs: 1, maxMs: 10 }, { minMs: 1, maxMs: 150 }]),
    keySaveDelayMicroseconds: 0,
    splitsChunks: random.chance(0.25),
    clocks: drawClocks(random, [...names.servers, ...names.sentinels]),
    chaosMs,
    faults: drawFaults(random, { ...names, clients, extra }, chaosMs),
  };
}

function drawLatency(random: SeededRandom): Duration {
  return oneOf<Duration>(random, [0.5, { minMs: 0.1, maxMs: 2 }, { minMs: 0.2, maxMs: 20 }]);
}

/**
 * Half of the runs have exact clocks. In the others some clocks are off, and some gain or lose up to half a percent.
 */
function drawClocks(random: SeededRandom, names: readonly string[]): ReadonlyMap<string, ClockPlan> {
  const clocks = new Map<string, ClockPlan>();
  if (random.chance(0.5)) return clocks;
  for (const name of names) {
    clocks.set(name, {
      wallClockOffsetMs: random.chance(0.5) ? 0 : between(random, -5000, 5000),
      clockRate: random.chance(0.5) ? 1 : 1 + (random.fraction() - 0.5) / 100,
    });
  }
  return clocks;
}

function serverNames(replicas: number): string[] {
  return numbered('server', replicas + 1);
}

function numbered(prefix: string, count: number, separator = '-'): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${separator}${index + 1}`);
}
