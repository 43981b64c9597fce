/** The plans and faults that the scenarios and the mutations share. */
import { maxOf } from '../../../src/base/platform/arrays.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { Fault, FaultDetail } from '../faults/fault.js';
import type {
  ClusterPlan,
  PlannedCluster,
  Plan,
  ReplicationPlan,
  SentinelPlan,
  PlannedSentinelGroup,
  PlannedServers,
} from '../plan/plan.js';

export interface Scenario {
  readonly name: string;
  /** The events, and the result that must hold. */
  readonly story: string;
  readonly plan: Plan;
}

export const CONDITIONS = {
  workload: { clients: 2, thinkMs: 40, waitShare: 0.3, mixShare: 0 },
  keySaveDelayMicroseconds: 0,
  latency: 0.5,
  syncLatency: { minMs: 1, maxMs: 10 },
  splitsChunks: false,
  clocks: new Map(),
} as const;

const SERVERS: PlannedServers = {
  replicas: 2,
  upstreams: ['server-1', 'server-1'],
  persistence: 'aof-always',
  backlogBytes: 1024 * 1024,
  isDiskless: true,
};

const SENTINELS: PlannedSentinelGroup = {
  ...SERVERS,
  sentinels: 3,
  quorum: 2,
  downAfterMs: 1000,
  failoverTimeoutMs: 6000,
  parallelSyncs: 1,
};

export const ALL_SERVERS = ['server-1', 'server-2', 'server-3'];
export const SENTINEL_NAMES = ['sentinel-1', 'sentinel-2', 'sentinel-3'];

const CLUSTER: PlannedCluster = {
  masters: 3,
  replicas: [1, 1, 1],
  nodeTimeoutMs: 1000,
  persistence: 'aof-always',
  requiresFullCoverage: false,
};

/** A fault of a scenario: when, for how long, what. */
export function at(atMs: number, forMs: number, detail: FaultDetail): Fault {
  return { ...detail, atMs, forMs };
}

/** A plan with three sentinels, a master, two replicas and these faults. */
export function sentinelScenario(
  seed: string,
  faults: readonly Fault[],
  topology: Partial<PlannedSentinelGroup> = {},
): SentinelPlan {
  return {
    ...CONDITIONS,
    kind: 'sentinel',
    seed,
    topology: { ...SENTINELS, ...topology },
    chaosMs: chaosMs(faults),
    faults,
  };
}

/** As {@link sentinelScenario}, without sentinels. */
export function replicationScenario(
  seed: string,
  faults: readonly Fault[],
  topology: Partial<PlannedServers> = {},
): ReplicationPlan {
  return {
    ...CONDITIONS,
    kind: 'replication',
    seed,
    topology: { ...SERVERS, ...topology },
    chaosMs: chaosMs(faults),
    faults,
  };
}

/** A plan with a cluster of three masters with one replica each, and these faults. */
export function clusterScenario(
  seed: string,
  faults: readonly Fault[],
  topology: Partial<PlannedCluster> = {},
): ClusterPlan {
  return {
    ...CONDITIONS,
    kind: 'cluster',
    seed,
    topology: { ...CLUSTER, ...topology },
    chaosMs: chaosMs(faults),
    faults,
  };
}

/** In a cluster scenario: a slot of the first master. */
export const MOVED_SLOT = keySlot('{b}');
/**
 * In a cluster scenario: a slot is moved from m1 to m2 over a link with a latency of 200 ms. The source sends the keys
 * at about 3850 ms, m2 takes them at 4050 ms, and m1 gets the reply at 4250 ms.
 */
export const SLOW_MOVE: readonly Fault[] = [
  at(1000, 7000, { kind: 'slow-link', left: ['m1'], right: ['m2'], minMs: 200, maxMs: 200 }),
  at(3000, 0, { kind: 'slot-move', slot: MOVED_SLOT, target: 'm2', steps: 4 }),
];

/**
 * In a cluster scenario: the replica of m3 is assigned to m1, which it cannot reach, and m1 dies. The replica has much
 * more of another stream than m1's own replica has of m1's stream.
 */
export const REPLICA_MOVES: readonly Fault[] = [
  at(1000, 0, { kind: 'command', target: 'm3', args: ['SET', '{a}large', 'x'.repeat(100_000)] }),
  at(3000, 20_000, { kind: 'partition', left: ['r3-1'], right: ['m1'] }),
  at(3100, 0, { kind: 'replica-move', target: 'r3-1', master: 'm1' }),
  at(5000, 15_000, { kind: 'kill', target: 'm1' }),
];

/**
 * A replica of another group, with much more data, is assigned to the group. When the sentinels know the replica and
 * the master dies, the replica has not received its first snapshot yet.
 */
const OTHER_REPLICA_JOINS: readonly Fault[] = [
  at(1000, 0, { kind: 'command', target: 'stranger-1', args: ['SET', 'large', 'x'.repeat(1_000_000)] }),
  at(3000, 0, {
    kind: 'command',
    target: 'server-1',
    args: ['CONFIG', 'SET', 'repl-diskless-sync-delay', '60'],
  }),
  at(3500, 0, { kind: 'replica-move', target: 'stranger-2', master: 'server-1' }),
  at(16_000, 8000, { kind: 'kill', target: 'server-1' }),
];

export function otherGroupScenario(seed: string): SentinelPlan {
  // A replica may be chosen while its link was down for at most ten times down-after-milliseconds. The longer time
  // keeps this replica eligible.
  return sentinelScenario(seed, OTHER_REPLICA_JOINS, { hasOtherGroup: true, downAfterMs: 3000 });
}

export function noFailover(target: string, isSet: boolean): FaultDetail {
  const args = ['CONFIG', 'SET', 'cluster-replica-no-failover', isSet ? 'yes' : 'no'];
  return { kind: 'command', target, args };
}

/**
 * In a cluster scenario: the target is paused while keys are on their way to it, until after its replica has replaced
 * it.
 */
export const REPLACED_TARGET: readonly Fault[] = [
  at(1000, 7000, { kind: 'slow-link', left: ['m1'], right: ['m2'], minMs: 200, maxMs: 200 }),
  at(3000, 0, { kind: 'slot-move', slot: MOVED_SLOT, target: 'm2', steps: 4, migrateTimeoutMs: 10_000 }),
  at(3950, 4000, { kind: 'pause', target: 'm2' }),
];
/**
 * In a cluster scenario: the first move leaves a cached connection. The keys of another slot are sent over it and take
 * three seconds. The first MIGRATE gives up after one second, and a second MIGRATE is complete before these keys
 * arrive.
 */
export const LATE_MOVE: readonly Fault[] = [
  at(2000, 0, { kind: 'slot-move', slot: keySlot('{f}'), target: 'm2', steps: 4 }),
  at(3000, 500, { kind: 'slow-link', left: ['m1'], right: ['m2'], minMs: 3000, maxMs: 3000 }),
  at(3100, 0, { kind: 'slot-move', slot: MOVED_SLOT, target: 'm2', steps: 4, replaces: true }),
  at(4500, 0, { kind: 'slot-move', slot: MOVED_SLOT, target: 'm2', steps: 4, replaces: true }),
];

/**
 * In a cluster scenario: a slot migrates atomically from m1 to m2 over a link with a latency of 100 ms. m2 takes ownership at about 4100
 * ms, and m1 learns of it 100 ms later.
 */
export const ATOMIC_MOVE: readonly Fault[] = [
  at(1000, 7000, { kind: 'slow-link', left: ['m1'], right: ['m2'], minMs: 100, maxMs: 100 }),
  at(3000, 0, { kind: 'whole-slot-move', slot: MOVED_SLOT, count: 1, target: 'm2' }),
];

/**
 * In a cluster scenario: as in {@link SLOW_MOVE}, m2 takes the slot at about 4250 ms. Just before, m1 has got two new epochs
 * with slots of m3. Its claims in these epochs are still on their way to m2.
 */
export const OUTBID_MOVE: readonly Fault[] = [
  at(1000, 7000, {
    kind: 'slow-link',
    left: ['m2'],
    right: ['m3', 'r1-1', 'r2-1', 'r3-1'],
    minMs: 200,
    maxMs: 200,
  }),
  ...SLOW_MOVE,
  at(4080, 0, { kind: 'whole-slot-move', slot: 16_000, count: 1, target: 'm1' }),
  at(4150, 0, { kind: 'whole-slot-move', slot: 16_001, count: 1, target: 'm1' }),
];

/** In a sentinel scenario: the master restarts before it is suspected. */
export const EMPTY_MASTER: readonly Fault[] = [at(3000, 200, { kind: 'kill', target: 'server-1' })];
export const WITHOUT_PERSISTENCE = { downAfterMs: 3000, persistence: 'none' } as const;

/** The master saves a snapshot, accepts further writes, and restarts before it is suspected. */
export function oldSnapshotScenario(seed: string): SentinelPlan {
  const faults = [
    at(0, 0, { kind: 'setting', name: 'save', value: '3600 1', targets: ALL_SERVERS, gapMs: 0 }),
    at(1000, 0, { kind: 'command', target: 'server-1', args: ['SAVE'] }),
    at(4000, 20, { kind: 'kill', target: 'server-1' }),
  ];
  return sentinelScenario(seed, faults, { downAfterMs: 10_000, persistence: 'rdb' });
}

/** The former master returns while its successor, which has served for long, is down. */
export function staleMasterScenario(seed: string): SentinelPlan {
  const faults = [
    at(1000, 20_000, { kind: 'kill', target: 'server-1' }),
    at(19_000, 25_000, { kind: 'kill', target: 'server-2' }),
  ];
  return sentinelScenario(seed, faults, { replicas: 1, upstreams: ['server-1'] });
}

/** The former master is told to follow its successor, but never reaches it. The successor's new machine replicates the former master. */
export function emptySuccessorScenario(seed: string): SentinelPlan {
  const faults = [
    at(1000, 5000, { kind: 'kill', target: 'server-1' }),
    at(1000, 20_000, { kind: 'partition', left: ['server-1'], right: ['server-2'] }),
    at(17_000, 500, { kind: 'replacement', target: 'server-2' }),
  ];
  return sentinelScenario(seed, faults, { replicas: 1, upstreams: ['server-1'] });
}

/** The replicas are cut off while an unrelated master gets their master's address, and return within its first ten seconds. */
export function mistakenMasterScenario(seed: string): SentinelPlan {
  return sentinelScenario(seed, [
    at(500, 8500, { kind: 'partition', left: ['server-2', 'server-3'], right: null }),
    at(3000, 25_000, { kind: 'unrelated-group', target: 'server-1', stays: false }),
  ]);
}

/** A master saves a snapshot at `saveAtMs`. Its AOF is switched off after 3 seconds, and it restarts after 6. */
export function switchedOffLogScenario(seed: string, saveAtMs: number): ReplicationPlan {
  const faults = [
    at(saveAtMs, 0, { kind: 'command', target: 'server-1', args: ['SAVE'] }),
    at(3000, 0, { kind: 'setting', name: 'appendonly', value: 'no', targets: ['server-1'], gapMs: 0 }),
    at(6000, 100, { kind: 'kill', target: 'server-1' }),
  ];
  return replicationScenario(
    seed,
    faults.toSorted((a, b) => a.atMs - b.atMs),
  );
}

export function promotedAfterFailedLoadScenario(seed: string): ReplicationPlan {
  return replicationScenario(seed, [
    at(2000, 3000, { kind: 'failed-load', target: 'server-2' }),
    at(4000, 0, { kind: 'promotion', target: 'server-2' }),
  ]);
}

export function reusedAddressScenario(seed: string): SentinelPlan {
  return sentinelScenario(seed, [
    at(1000, 25_000, { kind: 'unrelated-group', target: 'server-3', stays: false }),
  ]);
}

export function plannedFailoverScenario(seed: string): SentinelPlan {
  const faults = [at(2000, 0, { kind: 'manual-failover', target: 'sentinel-1', how: '' })];
  return sentinelScenario(seed, faults);
}

/** The master cannot complete a coordinated switchover, because it is cut off from its replicas. These faults follow. */
function pendingSwitchoverScenario(seed: string, faults: readonly Fault[]): SentinelPlan {
  const pending = [
    at(1800, 1200, { kind: 'partition', left: ['server-1'], right: ['server-2', 'server-3'] }),
    at(2000, 0, { kind: 'manual-failover', target: 'sentinel-1', how: 'COORDINATED' }),
  ];
  return sentinelScenario(seed, [...pending, ...faults], { failoverTimeoutMs: 180_000 });
}

export function deathInSwitchoverScenario(seed: string): SentinelPlan {
  return pendingSwitchoverScenario(seed, [at(2500, 8000, { kind: 'kill', target: 'server-1' })]);
}

export function abandonedSwitchoverScenario(seed: string): SentinelPlan {
  return pendingSwitchoverScenario(seed, [
    at(2500, 0, { kind: 'command', target: 'server-1', args: ['FAILOVER', 'ABORT'] }),
    at(8000, 4000, { kind: 'kill', target: 'server-1' }),
  ]);
}

/** A master acknowledges writes that its replicas miss. Its disk then fails, until after it has been replaced and has rejoined. */
export function failingDiskScenario(seed: string): SentinelPlan {
  return sentinelScenario(
    seed,
    [
      at(2000, 4000, { kind: 'partition', left: ['server-1', 'client-1'], right: null }),
      at(3000, 12_000, { kind: 'disk', target: 'server-1', operation: 'write', code: 'EIO' }),
    ],
    { persistence: 'aof-everysec' },
  );
}

/** The master is cut off together with a client that continues to write to it. */
export function isolatedMasterScenario(seed: string): SentinelPlan {
  const faults = [at(2000, 12_000, { kind: 'partition', left: ['server-1', 'client-1'], right: null })];
  return sentinelScenario(seed, faults);
}

/** The servers have no guards and Redis's delay before a snapshot, and the master restarts empty. */
export function unguardedServersScenario(seed: string): SentinelPlan {
  const delay = { name: 'repl-diskless-sync-delay', value: '5', targets: ALL_SERVERS, gapMs: 0 };
  const faults = [at(0, 0, { kind: 'setting', ...delay }), ...EMPTY_MASTER];
  return { ...sentinelScenario(seed, faults, WITHOUT_PERSISTENCE), unguarded: 'servers' };
}

export function emptyShardMasterScenario(seed: string): ClusterPlan {
  const faults = [at(3000, 200, { kind: 'kill', target: 'm1' })];
  return clusterScenario(seed, faults, { persistence: 'none', nodeTimeoutMs: 3000 });
}

/** The time until all faults have ended, and two seconds more. */
function chaosMs(faults: readonly Fault[]): number {
  return (
    maxOf(
      faults.map((fault) => fault.atMs + fault.forMs),
      0,
    ) + 2000
  );
}
