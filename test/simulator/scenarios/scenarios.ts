/** Known failure scenarios from the issue trackers of Redis and its clients, each as an explicit plan. */
import { maxOf } from '../../../src/base/platform/arrays.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { MASTER, type Fault, type FaultDetail } from '../faults/fault.js';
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

const CONDITIONS = {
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

const SENTINEL_NAMES = ['sentinel-1', 'sentinel-2', 'sentinel-3'];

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

function noFailover(target: string, isSet: boolean): FaultDetail {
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
function unguardedServersScenario(seed: string): SentinelPlan {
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

const ALL_SERVERS = ['server-1', 'server-2', 'server-3'];
const ALL_SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
const LAST_EPOCH = '9223372036854775807';
/** -1 as a signed number, the same as Redis reads it (2^64 - 1), and a number beyond 64 bits. */
const ABSURD_EPOCHS = ['-1', '18446744073709551615', '99999999999999999999999'];

/** A hello message of a sentinel that does not exist, for a master that does not exist. */
function forgedHello(epoch: string): FaultDetail {
  const hello = `10.9.9.9,26379,${'f'.repeat(40)},${epoch},mymaster,10.9.9.8,6379,${epoch}`;
  return { kind: 'command', target: 'server-1', args: ['PUBLISH', '__sentinel__:hello', hello] };
}

export const scenarios: readonly Scenario[] = [
  {
    name: 'all servers and sentinels lose power together',
    story:
      'All members start again at the same time: there is one master, and with appendfsync always no acknowledged write is lost.',
    plan: sentinelScenario('both-sides', [
      at(3000, 1500, { kind: 'blackout', targets: [...ALL_SERVERS, ...ALL_SENTINELS], torn: true }),
    ]),
  },
  {
    name: 'a master restarts from its log before it is suspected',
    story: 'The log has every acknowledged write, so the replicas lose nothing and no failover happens.',
    plan: sentinelScenario('reborn-with-log', [at(3000, 200, { kind: 'kill', target: 'server-1' })], {
      downAfterMs: 3000,
    }),
  },
  {
    name: 'a master without persistence restarts before it is suspected',
    story:
      'The master comes back empty, and without the guards its replicas copy the empty dataset, as in Redis. All members must agree and continue.',
    plan: { ...sentinelScenario('reborn-empty', EMPTY_MASTER, WITHOUT_PERSISTENCE), unguarded: 'all' },
  },
  {
    name: 'a master without persistence restarts, and its replicas refuse it',
    story:
      'The master comes back empty before it is suspected. The replicas keep the data, and one of them replaces the master.',
    plan: sentinelScenario('refused-empty', EMPTY_MASTER, WITHOUT_PERSISTENCE),
  },
  {
    name: 'a master restarts empty, and only the sentinels have guards',
    story: 'The sentinels promote a replica before the master sends its snapshot.',
    plan: unguardedServersScenario('unguarded-servers'),
  },
  {
    name: 'a master restarts from an old snapshot',
    story: 'The replicas have more than the snapshot. They keep it, and one of them replaces the master.',
    plan: oldSnapshotScenario('old-snapshot'),
  },
  {
    name: 'a master of a cluster restarts empty before it is suspected',
    story: 'Its replica keeps the data, and takes over.',
    plan: emptyShardMasterScenario('empty-shard-master'),
  },
  {
    name: 'a stale former master is the only candidate',
    story: 'The sentinels do not promote it. They wait for its successor, which has all writes.',
    plan: staleMasterScenario('stale-master'),
  },
  {
    name: 'the successor of a stale former master comes back as an empty replica',
    story:
      'The sentinels stop waiting for the successor, and promote the former master, which has the last copy.',
    plan: emptySuccessorScenario('empty-successor'),
  },
  {
    name: 'an operator promotes a replica that has lost its dataset',
    story:
      'It does not claim the history of that dataset, so the others save all their keys before they follow it.',
    plan: promotedAfterFailedLoadScenario('promoted-after-failed-load'),
  },
  {
    name: 'a former master rejoins while its disk fails',
    story: 'It keeps the writes that the failover has discarded until it can save them.',
    plan: failingDiskScenario('failing-disk'),
  },
  {
    name: 'a master restarts after its AOF was switched off',
    story: 'It loads the AOF, because that is newer than its snapshot.',
    plan: switchedOffLogScenario('switched-off-log', 1000),
  },
  {
    name: "an unrelated master gets the master's address while the replicas are away",
    story:
      'The sentinels take it for their restarted master, and replace it when the replicas return. It saves its keys.',
    plan: mistakenMasterScenario('mistaken-master'),
  },
  {
    name: "an unrelated master gets a replica's address",
    story: 'The sentinels leave it and its replica alone, and take their own replica back when it returns.',
    plan: reusedAddressScenario('reused-address'),
  },
  {
    name: 'an operator orders a failover in a healthy group',
    story: 'The master hands over to a replica, which then has every acknowledged write.',
    plan: plannedFailoverScenario('planned-failover'),
  },
  {
    name: 'a switchover prefers a zone whose replica lags',
    story: 'The master waits until that replica has caught up, so no write is lost.',
    plan: {
      ...sentinelScenario('lagging-zone', [
        at(1000, 3000, {
          kind: 'slow-link',
          left: ['server-1'],
          right: ['server-3'],
          minMs: 200,
          maxMs: 200,
        }),
        at(2000, 0, { kind: 'manual-failover', target: 'sentinel-1', how: 'COORDINATED' }),
      ]),
      hasGuards: true,
      workload: { ...CONDITIONS.workload, waitShare: 0 },
    },
  },
  {
    name: 'the master dies during a coordinated switchover',
    story: 'The switchover ends with ODOWN, and a failover follows without a wait for the failover timeout.',
    plan: deathInSwitchoverScenario('death-in-switchover'),
  },
  {
    name: 'the master gives up a coordinated switchover, and dies later',
    story: 'The sentinel ends the switchover too, so the sentinels are free to replace the master.',
    plan: abandonedSwitchoverScenario('abandoned-switchover'),
  },
  {
    name: 'a former master returns with a higher offset',
    story:
      'The master is cut off together with a client that continues to write to it, and a replica is promoted. The former master returns with a longer stream of its own history and must save it, and replace it by the new one.',
    plan: isolatedMasterScenario('higher-offset'),
  },
  {
    name: 'a master is cut off from its replicas but not from the sentinels',
    story: 'No failover happens, and the replicas catch up afterwards.',
    plan: sentinelScenario('partial', [
      at(2000, 8000, { kind: 'partition', left: ['server-1'], right: ['server-2', 'server-3'] }),
    ]),
  },
  {
    name: 'hello messages bring invalid epochs',
    story:
      'Hello messages with epochs of -1 and beyond 64 bits are published. Then the master dies, and the election still succeeds.',
    plan: sentinelScenario('absurd-epoch', [
      ...ABSURD_EPOCHS.map((epoch, index) => at(1000 + index, 0, forgedHello(epoch))),
      at(3000, 10_000, { kind: 'kill', target: 'server-1' }),
    ]),
  },
  {
    name: 'two sentinels have the same id',
    story:
      'Two of three sentinels were cloned with their configuration file and its id. Each ignores the other one, the third takes them for one sentinel, and both may win with its one vote. They choose a replica by the same facts: no epoch may have two masters, and at the end all agree.',
    plan: sentinelScenario('copied-id', [at(3000, 10_000, { kind: 'kill', target: 'server-1' })], {
      copies: ['sentinel-2', 'sentinel-3'],
    }),
  },
  {
    name: 'two masters of a cluster fail together',
    story:
      'Two of five masters lose power at the same moment. A replica replaces each of them, each in an epoch of its own.',
    plan: clusterScenario(
      'two-masters',
      [at(2000, 15_000, { kind: 'blackout', targets: ['m1', 'm2'], torn: true })],
      { masters: 5, replicas: [1, 1, 0, 0, 0] },
    ),
  },
  {
    name: 'an operator switches a shard back and forth four times',
    story:
      'The manual failovers follow each other faster than voters may vote again for the same shard. Each needs votes of its own.',
    // Voters wait twice the node timeout before they vote for the same shard again.
    plan: clusterScenario(
      'a-b-a-b',
      ['r1-1', 'm1', 'r1-1', 'm1'].map((target, index) =>
        at(2000 + 600 * index, 0, { kind: 'manual-failover', target, how: '' }),
      ),
      { nodeTimeoutMs: 500 },
    ),
  },
  {
    name: 'a new master fails before the other replica has synchronized with it',
    story:
      "A master hangs, and one of its two replicas takes over and hangs as well. The other replica has not reached the new master yet, but it has the first master's data and takes over with them.",
    plan: clusterScenario(
      'two-deaths',
      [
        at(1000, 0, noFailover('r1-2', true)),
        at(2000, 30_000, { kind: 'pause', target: 'm1' }),
        at(2000, 30_000, { kind: 'partition', left: ['r1-1'], right: ['r1-2'] }),
        at(7000, 25_000, { kind: 'pause', target: 'r1-1' }),
        at(7000, 0, noFailover('r1-2', false)),
      ],
      { replicas: [2, 1, 1] },
    ),
  },
  {
    name: 'a replica still has the data of another shard',
    story:
      "A replica is assigned to another master, which dies before they have synchronized. The replica has more data, but those of another shard. The master's own replica must take over.",
    plan: clusterScenario('data-of-another-shard', REPLICA_MOVES, { validityFactor: 0 }),
  },
  {
    name: 'a replica still has the data of another sentinel group',
    story:
      "A replica of another master is assigned to the group, whose master dies before they have synchronized. The replica has more data, but not the group's, so it must not be promoted.",
    plan: otherGroupScenario('data-of-another-group'),
  },
  {
    name: 'the target of a MIGRATE dies before it replies',
    story:
      'The target has taken the keys and loses power before the source gets the reply. Its replica takes over. The source keeps every key without a reply.',
    plan: clusterScenario('target-dies', [
      ...SLOW_MOVE,
      at(4150, 8000, { kind: 'power-loss', target: 'm2', torn: true }),
    ]),
  },
  {
    name: 'the replies of a MIGRATE are lost, and the keys are sent again',
    story:
      'The connection breaks after the target has taken the keys and before the source gets the replies. The source sends the keys over a new connection, and they replace the copies at the target.',
    plan: clusterScenario('answers-lost', [
      ...SLOW_MOVE,
      at(4150, 0, { kind: 'cut', left: ['m1'], right: ['m2'] }),
    ]),
  },
  {
    name: 'the target of a MIGRATE is paused and replaced',
    story:
      'The keys are in the socket buffers of the target when its process is paused. Its replica takes over, and then the process continues. It must not accept the keys, because the source would delete the only lasting copy.',
    plan: clusterScenario('target-stands-still', REPLACED_TARGET),
  },
  {
    name: 'the keys of an abandoned MIGRATE arrive after those of the next one',
    story:
      'The keys of the first MIGRATE are delayed until it gives up. A second MIGRATE moves the same keys over another connection. The delayed keys must not replace them.',
    plan: clusterScenario('late-migrate', LATE_MOVE),
  },
  {
    name: 'the source of a slot outbids its target',
    story:
      'The keys have moved, and the target has taken the slot. Then it gets a claim of the source, which has just taken a greater epoch for other slots. The target must keep the keys, and have the slot in the end.',
    plan: clusterScenario('outbid-target', OUTBID_MOVE),
  },
  {
    name: 'the target of whole slots dies when it has just taken them',
    story:
      'The source has granted the slots, and the target has taken them. The target dies before the source learns of it. The replica of the target must have the slots in the end, with all keys.',
    plan: clusterScenario('taken-and-dead', [...ATOMIC_MOVE, at(4130, 8000, { kind: 'kill', target: 'm2' })]),
  },
  {
    name: 'a node restarts without resetting the links of the others',
    story:
      'A node hangs until the others hold it to have failed. Then its machine restarts so fast that no connection is reset. The others wait for replies on links that the new process does not know, while it writes to them on links of its own. They must replace their links and accept the node again.',
    plan: clusterScenario(
      'unknown-link',
      [
        at(3000, 15_600, { kind: 'pause', target: 'm3' }),
        at(18_500, 60, { kind: 'power-loss', target: 'm3', torn: false }),
      ],
      // The node must write to each of the others more often than every half node timeout.
      { nodeTimeoutMs: 10_000, replicas: [0, 0, 0] },
    ),
  },
  {
    name: 'a replica is promoted while its master runs',
    story:
      'An operator promotes a replica that is behind because of a slow link. The former master follows it without a gap.',
    plan: replicationScenario('promoted-behind', [
      at(1000, 4000, { kind: 'slow-link', left: ['server-1'], right: ['server-2'], minMs: 200, maxMs: 900 }),
      at(3000, 0, { kind: 'promotion', target: 'server-2' }),
      at(6000, 0, { kind: 'promotion', target: 'server-1' }),
    ]),
  },
  {
    name: 'failovers are ordered on both sides of a partition',
    story:
      'Both take the same epoch, because ordered failovers need no votes, and name different masters. When the partition ends, the roles of the servers show which configuration holds, and all sentinels adopt it.',
    plan: sentinelScenario('two-orders-5', [
      at(1000, 15_000, {
        kind: 'partition',
        left: ['sentinel-1', 'sentinel-2', 'server-3'],
        right: ['sentinel-3', 'server-2'],
      }),
      at(4500, 0, { kind: 'manual-failover', target: 'sentinel-1', how: '' }),
      at(4500, 0, { kind: 'manual-failover', target: 'sentinel-3', how: '' }),
    ]),
  },
  {
    name: 'a hello message brings the greatest epoch',
    story: 'No sentinel can start an election any more, which is logged. The master stays known.',
    plan: sentinelScenario('last-epoch', [
      at(1000, 0, {
        kind: 'command',
        target: MASTER,
        args: [
          'PUBLISH',
          '__sentinel__:hello',
          `10.9.9.9,26379,${'e'.repeat(40)},${LAST_EPOCH},mymaster,10.9.9.8,6379,0`,
        ],
      }),
    ]),
  },
  {
    name: 'the configuration files of sentinels are mount points',
    story:
      'A rename onto a mount point fails. The sentinels save their votes all the same, lose power in the middle of the election, and vote once per epoch.',
    plan: sentinelScenario('mounted-files', [
      ...SENTINEL_NAMES.map((target) => at(0, 20_000, { kind: 'mount', target })),
      at(2000, 10_000, { kind: 'kill', target: 'server-1' }),
      at(3015, 500, { kind: 'blackout', targets: SENTINEL_NAMES, torn: true }),
    ]),
  },
];
