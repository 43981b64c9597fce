/** Plans of durable groups for explicit faults. The clients read and write the same keys, quickly. */
import { GROUP_FILE, type Fault } from '../faults/fault.js';
import type { Plan } from '../plan/plan.js';
import { at, replicationScenario, sentinelScenario } from './scenarios.js';

/**
 * The plan with clients that read, in a durable group.
 * @param acknowledgements `min-replicas-to-acknowledge`; 0: plain servers with the same clients
 */
export function asDurable<Kind extends Plan>(plan: Kind, acknowledgements: number): Kind {
  return {
    ...plan,
    workload: { clients: 3, thinkMs: 10, waitShare: 0, mixShare: 0 },
    durability: { acknowledgements, exceedsPromise: false },
  };
}

/** The master is cut off together with a client, from everybody else. */
export const MASTER_AND_CLIENT_CUT_OFF: readonly Fault[] = [
  at(1000, 5000, { kind: 'partition', left: ['server-1', 'client-1'], right: null }),
];

/** With non-durable servers the cut-off client gets stale reads and loses its writes. */
export function cutOffScenario(seed: string, acknowledgements: number): Plan {
  const plan = sentinelScenario(seed, MASTER_AND_CLIENT_CUT_OFF, { downAfterMs: 500 });
  return asDurable(plan, acknowledgements);
}

/** A master with two replicas, of which one must have each write. An operator's program replaces the master. */
export function durableScenario(seed: string, faults: readonly Fault[]): Plan {
  return asDurable(replicationScenario(seed, faults, { persistence: 'none' }), 1);
}

/**
 * The master is cut off and replaced by server-2. Then the other replica restarts without its data, can reach only the former master, and
 * is told to follow it.
 */
export const PROMISE_NEEDED: readonly Fault[] = [
  at(1000, 8000, {
    kind: 'partition',
    left: ['server-1', 'client-2'],
    right: ['server-2', 'failover-operator', 'client-1', 'client-3'],
  }),
  at(1000, 4000, { kind: 'partition', left: ['server-1'], right: ['server-3'] }),
  at(4950, 4050, { kind: 'partition', left: ['server-3'], right: ['server-2', 'failover-operator'] }),
  at(5000, 100, { kind: 'kill', target: 'server-3' }),
  at(5300, 0, { kind: 'command', target: 'server-3', args: ['REPLICAOF', 'server-1', '6379'] }),
];

/** The master is cut off with the reading client, and is replaced immediately, while its lease is still valid. */
export function promotionWithinLeaseScenario(seed: string): Plan {
  const plan = durableScenario(seed, [
    at(200, 200, {
      kind: 'partition',
      left: ['server-1', 'client-1'],
      right: ['server-2', 'server-3', 'failover-operator'],
    }),
    // A read would wait for a write that no replica confirms, so the writers go first.
    at(195, 200, { kind: 'firewall', target: 'server-1', rejected: ['client-2', 'client-3'] }),
    at(200, 0, { kind: 'promotion', target: 'server-2' }),
  ]);
  return { ...plan, workload: { ...plan.workload, thinkMs: 2 }, latency: 0.1, syncLatency: 1, chaosMs: 500 };
}

/** Only the master and server-2 have the last writes. Then server-2 restarts without its data, and the master hangs. */
export const IN_SYNC_REPLICA_LOST: readonly Fault[] = [
  at(1000, 600, { kind: 'partition', left: ['server-1'], right: ['server-3'] }),
  at(1000, 0, { kind: 'cut', left: ['server-1'], right: ['server-3'] }),
  at(1500, 50, { kind: 'kill', target: 'server-2' }),
  at(1500, 4000, { kind: 'pause', target: 'server-1' }),
];

/** A replica that is cut off from both other servers is told to become master. */
export const ISOLATED_CANDIDATE: readonly Fault[] = [
  at(1000, 1500, { kind: 'partition', left: ['server-2'], right: ['server-1', 'server-3'] }),
  at(1300, 0, { kind: 'promotion', target: 'server-2' }),
];

/** The master is replaced during a short partition, and learns of it while its clients still wait for their replies. */
export const REPLACED_WITH_REPLIES: readonly Fault[] = [
  at(1000, 300, { kind: 'partition', left: ['server-1'], right: ['server-2', 'server-3'] }),
  at(1000, 2000, { kind: 'partition', left: ['server-1'], right: ['failover-operator'] }),
  at(1010, 0, { kind: 'promotion', target: 'server-2' }),
];

/** server-3 votes for server-2, and no command detaches it from the old master. */
export const VOTER_STAYS_WITH_MASTER: readonly Fault[] = [
  at(950, 0, { kind: 'command', target: 'server-1', args: ['CLIENT', 'PAUSE', '200', 'WRITE'] }),
  at(1000, 2000, { kind: 'partition', left: ['server-1'], right: ['server-2', 'failover-operator'] }),
  at(1000, 2000, { kind: 'partition', left: ['server-3'], right: ['failover-operator'] }),
  at(1010, 0, { kind: 'promotion', target: 'server-2' }),
];

/** A server that is no member yet wins an election, and then reaches only one of the three members. */
export const NEWCOMER_ELECTED: readonly Fault[] = [
  at(500, 1000, { kind: 'disk-hang', target: 'server-1', path: GROUP_FILE }),
  at(550, 8000, { kind: 'guest', target: 'server-4' }),
  at(950, 0, { kind: 'command', target: 'server-1', args: ['CLIENT', 'PAUSE', '200', 'WRITE'] }),
  at(1000, 0, { kind: 'promotion', target: 'server-4' }),
  at(1030, 6000, {
    kind: 'partition',
    left: ['server-1', 'server-3'],
    right: ['server-2', 'server-4', 'failover-operator'],
  }),
];

/** A replica joins a master that is cut off from all members of its group. */
export const NEW_REPLICA_JOINS_ISOLATED_MASTER: readonly Fault[] = [
  at(1000, 5000, {
    kind: 'partition',
    left: ['server-1', 'server-4'],
    right: ['server-2', 'server-3', 'failover-operator', 'client-1', 'client-3'],
  }),
  // The firewall makes client-2 find the old master again immediately.
  at(1000, 5000, { kind: 'firewall', target: 'server-2', rejected: ['client-2'] }),
  at(1000, 5000, { kind: 'firewall', target: 'server-3', rejected: ['client-2'] }),
  at(1050, 4000, { kind: 'guest', target: 'server-4' }),
];

/** The master is cut off, and its stream grows more than that of its successor. When it returns, the successor hangs. */
export const LONGER_OLD_HISTORY: readonly Fault[] = [
  at(1000, 4000, { kind: 'partition', left: ['server-1', 'operator', 'client-2'], right: null }),
  at(1100, 0, { kind: 'command', target: 'server-1', args: ['SET', 'large', 'x'.repeat(100_000)] }),
  at(4990, 6000, { kind: 'pause', target: 'server-2' }),
];

/** Only the master and a replica that must not take over have the last writes. Then the master loses its disk. */
export function lastWritesAtPriorityZeroScenario(seed: string): Plan {
  const faults = [
    at(200, 0, { kind: 'command', target: 'server-2', args: ['CONFIG', 'SET', 'replica-priority', '0'] }),
    at(1000, 600, { kind: 'partition', left: ['server-1'], right: ['server-3'] }),
    at(1000, 0, { kind: 'cut', left: ['server-1'], right: ['server-3'] }),
    at(1500, 4000, { kind: 'replacement', target: 'server-1' }),
  ];
  return asDurable(sentinelScenario(seed, faults, { downAfterMs: 500 }), 1);
}

/** The master loses power while one replica is behind and the other one hangs. Only its log can tell what it had. */
export function masterAloneWithLogScenario(seed: string, persistence: 'aof-always' | 'aof-everysec'): Plan {
  const faults = [
    at(500, 1000, { kind: 'partition', left: ['server-1'], right: ['server-2'] }),
    at(1400, 50, { kind: 'power-loss', target: 'server-1', torn: false }),
    at(1400, 4000, { kind: 'pause', target: 'server-3' }),
  ];
  return asDurable(replicationScenario(seed, faults, { persistence }), 1);
}

/** With `appendfsync always` the replicas' fsyncs hang while one gets batches. Then all lose power, and the replicas continue without the master. */
export function powerLossDuringBatchesScenario(seed: string): Plan {
  const faults = [
    at(260, 41, { kind: 'disk-hang', target: 'server-2', path: '.aof' }),
    at(260, 41, { kind: 'disk-hang', target: 'server-3', path: '.aof' }),
    at(300, 50, { kind: 'outage', how: 'power-loss', spreadMs: 0, hitsSentinels: false }),
    at(300, 900, { kind: 'partition', left: ['server-1'], right: null }),
    at(500, 0, { kind: 'promotion', target: 'server-2' }),
    at(700, 0, { kind: 'promotion', target: 'server-3' }),
  ];
  const plan = asDurable(replicationScenario(seed, faults, { persistence: 'aof-always' }), 1);
  return {
    ...plan,
    workload: { ...plan.workload, thinkMs: 2 },
    latency: 0.1,
    syncLatency: { minMs: 0.2, maxMs: 1 },
  };
}
