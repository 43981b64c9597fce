/** Deliberate faults in the choice between two durable groups, which a switch-on in the middle of a failover can leave. */
import { Follower } from '../../../src/failover/durable/follower.js';
import { Leader } from '../../../src/failover/durable/leader.js';
import { MonitoredMaster } from '../../../src/sentinel/instances/master.js';
import type { Fault, FaultDetail } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { at, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { patch, patchGetter } from './patch.js';

const SERVERS = ['server-1', 'server-2', 'server-3', 'server-4', 'server-5'];
const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];

function acknowledge(value: string): FaultDetail {
  return { kind: 'setting', name: 'min-replicas-to-acknowledge', value, targets: SERVERS, gapMs: 10 };
}

/** The first master and server-2 are cut off when the mode comes on. The sentinels stay with the group of the other three. */
function twoGroups(seed: string, ...later: Fault[]): Plan {
  const faults = [
    at(500, 3000, {
      kind: 'partition',
      left: SERVERS.slice(0, 2),
      right: [...SERVERS.slice(2), ...SENTINELS],
    }),
    at(2000, 0, acknowledge('1')),
    ...later,
  ];
  return switchedOn(seed, faults);
}

/**
 * server-4 and server-5 form a group of their own while the sentinels' master has the mode on, and no replica yet. Its group
 * forms at 1500 ms.
 */
function lateFirstGroup(seed: string, ...cuts: Fault[]): Plan {
  const order = (atMs: number, target: string, command: string): Fault =>
    at(atMs, 0, { kind: 'command', target, args: command.split(' ') });
  return switchedOn(seed, [
    order(300, 'server-4', 'REPLICAOF NO ONE'),
    order(400, 'server-5', 'REPLICAOF server-4 6379'),
    ...['server-1', 'server-4', 'server-5'].map((name) =>
      order(500, name, 'CONFIG SET min-replicas-to-acknowledge 1'),
    ),
    ...cuts,
    at(1500, 0, acknowledge('1')),
  ]);
}

function cut(atMs: number, forMs: number, left: string[], right: string[]): Fault {
  return at(atMs, forMs, { kind: 'partition', left, right });
}

function switchedOn(seed: string, faults: readonly Fault[]): Plan {
  const plan = sentinelScenario(seed, faults, {
    replicas: 4,
    upstreams: SERVERS.slice(1).map(() => 'server-1'),
    persistence: 'none',
    downAfterMs: 200,
    failoverTimeoutMs: 2000,
  });
  return { ...plan, durability: { acknowledgements: 1, exceedsPromise: false, isOffAtFirst: true } };
}

testMutations([
  {
    name: 'a member of a second group takes over although it was sent to the first one',
    apply: () => patchGetter(Follower, 'isSentToWorkingGroup', () => false),
    plan: (seed) => twoGroups(seed, at(5500, 100, { kind: 'kill', target: 'server-1' })),
    rules: ['durable-writes'],
  },
  {
    name: 'sentinels promote a member of a second group',
    apply: () => patch(MonitoredMaster, 'isOfSecondGroup', () => () => false),
    plan: (seed) => twoGroups(seed, at(6000, 1000, { kind: 'kill', target: '@master' })),
    timings: 2,
    rules: ['durable-writes'],
  },
  {
    name: 'a master records a setting for which its group is too small',
    apply: () => patch(Leader, 'isTooSmallFor', () => () => false),
    plan: (seed) => twoGroups(seed, at(6000, 0, acknowledge('3'))),
    rules: ['durable-writes'],
  },
  {
    name: 'a master does not tell the sentinels that its group has formed',
    apply: () => patch(Leader, 'becomesFormedWith', () => () => false),
    // The sentinels see the second group first, and can elect a leader only when the first one has formed.
    plan: (seed) =>
      lateFirstGroup(
        seed,
        cut(100, 1200, SERVERS.slice(3), SENTINELS),
        cut(100, 3000, SERVERS.slice(1, 3), SENTINELS),
        cut(1200, 700, ['sentinel-1'], SENTINELS.slice(1)),
        cut(1200, 700, ['sentinel-2'], ['sentinel-3']),
      ),
    timings: 3,
    rules: ['chosen-group'],
  },
  {
    name: 'one sentinel that lacks the answer of its master leaves it for a second group',
    apply: () => patchGetter(MonitoredMaster, 'mayHaveNews', () => false),
    // sentinel-1 misses the formation of the first group, and only it sees the second one.
    plan: (seed) =>
      lateFirstGroup(
        seed,
        cut(100, 1900, SERVERS.slice(3), ['sentinel-1']),
        cut(100, 3000, SERVERS.slice(3), SENTINELS.slice(1)),
        cut(1000, 2000, SERVERS.slice(0, 3), ['sentinel-1']),
      ),
    timings: 3,
    rules: ['chosen-group'],
  },
]);
