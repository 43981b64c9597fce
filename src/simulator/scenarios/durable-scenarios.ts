/** Plans of durable groups for explicit faults. The clients read and write the same keys, quickly. */
import type { Fault } from '../faults/fault.js';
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

/** With plain servers this client reads the past and loses its writes. */
export function cutOffScenario(seed: string, acknowledgements: number): Plan {
  const plan = sentinelScenario(seed, MASTER_AND_CLIENT_CUT_OFF, { downAfterMs: 500 });
  return asDurable(plan, acknowledgements);
}

/** A master with two replicas, of which one must have each write. An operator's program replaces the master. */
export function durableScenario(seed: string, faults: readonly Fault[]): Plan {
  return asDurable(replicationScenario(seed, faults, { persistence: 'none' }), 1);
}

/**
 * The master is cut off and replaced by server-2. Then the other replica restarts without its data, can reach only the
 * former master, and is ordered to follow it.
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

/** The master is cut off with the client that reads, and is replaced at once. Everything is quick, so its lease still holds. */
export function promotionWithinLeaseScenario(seed: string): Plan {
  const plan = durableScenario(seed, [
    at(200, 200, { kind: 'partition', left: ['server-1', 'client-1'], right: ['server-2', 'server-3'] }),
    at(200, 200, { kind: 'firewall', target: 'server-1', rejected: ['client-2', 'client-3'] }),
    at(200, 0, { kind: 'promotion', target: 'server-2' }),
  ]);
  return { ...plan, workload: { ...plan.workload, thinkMs: 2 }, latency: 0.1, syncLatency: 1, chaosMs: 500 };
}

/** A replica joins a master that is cut off from all members of its group. */
export const STRANGER_JOINS: readonly Fault[] = [
  at(1000, 5000, { kind: 'partition', left: ['server-1', 'server-4', 'client-2'], right: null }),
  at(1050, 4000, { kind: 'guest', target: 'server-4' }),
];

/** The master is cut off, and its stream grows more than that of its successor. When it returns, the successor hangs. */
export const LONGER_OLD_HISTORY: readonly Fault[] = [
  at(1000, 4000, { kind: 'partition', left: ['server-1', 'operator', 'client-2'], right: null }),
  at(1100, 0, { kind: 'command', target: 'server-1', args: ['SET', 'large', 'x'.repeat(100_000)] }),
  at(4990, 6000, { kind: 'pause', target: 'server-2' }),
];

/** The master loses power while one replica is behind and the other one hangs. Only its log can tell what it had. */
export function masterAloneWithLogScenario(seed: string, persistence: 'aof-always' | 'aof-everysec'): Plan {
  const faults = [
    at(500, 1000, { kind: 'partition', left: ['server-1'], right: ['server-2'] }),
    at(1400, 50, { kind: 'power-loss', target: 'server-1', torn: false }),
    at(1400, 4000, { kind: 'pause', target: 'server-3' }),
  ];
  return asDurable(replicationScenario(seed, faults, { persistence }), 1);
}
