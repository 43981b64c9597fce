/** Deliberate faults in the way that members come back at other addresses or with a new id, and in the way that they leave. */
import { FailureDetector } from '../../../src/cluster/failure-detection/failure-detector.js';
import { NodeRediscovery } from '../../../src/cluster/membership/node-rediscovery.js';
import { LocalRole } from '../../../src/cluster/membership/local-role.js';
import type { KnownNode } from '../../../src/cluster/view/node.js';
import { SentinelRequests } from '../../../src/replication/switchover/sentinel-requests.js';
import { SuccessorCandidates } from '../../../src/replication/switchover/successor-candidates.js';
import { ReplicaSession } from '../../../src/replication/master/replica-session.js';
import { Reinstatement } from '../../../src/sentinel/failover/master-reinstatement.js';
import { Peer } from '../../../src/sentinel/instances/peer.js';
import { ACTIVE_MASTER } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { at, clusterScenario, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { all, patch, patchGetter, patchPrivate, type Patch } from './patch.js';

function renumbered(isSwapped: boolean): (seed: string) => Plan {
  const fault = at(1000, 300, { kind: 'renumbering', isSwapped, names: 'stale' });
  return (seed) => ({ ...clusterScenario(seed, [fault], { persistence: 'aof-always' }), hasHostnames: true });
}

/** The guards would keep the data and replace the master too, and so hide the mutations. */
function masterWithNewId(seed: string): Plan {
  const trial = at(0, 500, { kind: 'new-identity', target: ACTIVE_MASTER, returnMs: 100 });
  return { ...clusterScenario(seed, []), chaosMs: 1000, trials: [trial], unguarded: 'all' };
}

/** No client sends WAIT, because the mutation breaks that promise too. */
function laggingHandOver(seed: string): Plan {
  const plan = sentinelScenario(seed, [
    at(1000, 1000, {
      kind: 'slow-link',
      left: ['server-1'],
      right: ['server-2', 'server-3'],
      minMs: 200,
      maxMs: 200,
    }),
    at(1500, 3000, { kind: 'shutdown', target: 'server-1', how: 'SHUTDOWN FAILOVER' }),
  ]);
  return { ...plan, workload: { ...plan.workload, waitShare: 0 } };
}

/** The master hands over while no sentinel runs. It comes back with a replica that has stopped earlier, and without its successor. */
function missedHandOver(seed: string): Plan {
  const stop = (atMs: number, forMs: number, target: string, how = 'SIGTERM') =>
    at(atMs, forMs, { kind: 'shutdown', target, how });
  return sentinelScenario(seed, [
    stop(1000, 3000, 'server-3'),
    ...['sentinel-1', 'sentinel-2', 'sentinel-3'].map((name) => stop(1500, 3000, name)),
    stop(2000, 2000, 'server-1', 'SHUTDOWN FAILOVER'),
    stop(3500, 40_000, 'server-2'),
  ]);
}

/** Two of five sentinels run when the master dies, and one of them has the address of a third. */
function sentinelAtForeignAddress(seed: string): Plan {
  const faults = [
    ...['sentinel-4', 'sentinel-5'].map((target) => at(500, 12_000, { kind: 'kill', target })),
    at(1000, 11_000, { kind: 'address-reuse', target: 'sentinel-2', former: 'sentinel-3' }),
    at(6000, 5000, { kind: 'kill', target: 'server-1' }),
  ];
  return sentinelScenario(seed, faults, { sentinels: 5 });
}

const trustAddresses = (): Patch[] => patch(LocalRole, 'identifyMaster', () => () => 'master');

function ignoreWithoutAddress(original: (node: KnownNode, nowMs: number) => number) {
  return function (this: FailureDetector, node: KnownNode, nowMs: number): number {
    return node.hasNoAddress ? Infinity : original.call(this, node, nowMs);
  };
}

testMutations([
  {
    name: 'a cluster node does not look for the others by their names',
    apply: () => patch(NodeRediscovery, 'runDue', () => () => Infinity),
    plan: renumbered(false),
    rules: ['availability', 'liveness'],
  },
  {
    name: 'a cluster replica follows the master of another shard at the address of its own',
    apply: trustAddresses,
    // The guards would refuse that master too, and so hide the mutation.
    plan: (seed) => ({ ...renumbered(true)(seed), unguarded: 'all' }),
    timings: 6,
    rules: ['own-master'],
  },
  {
    name: 'a cluster replica follows an empty node at the address of its master',
    apply: trustAddresses,
    plan: masterWithNewId,
    rules: ['own-master'],
  },
  {
    name: 'a master without an address is never suspected',
    apply: () =>
      patchPrivate(FailureDetector, (self: FailureDetector) => self['check'], ignoreWithoutAddress),
    plan: masterWithNewId,
    rules: ['availability'],
  },
  {
    name: 'a master that shuts down hands over to a replica that lags',
    apply: () =>
      all(
        patch(ReplicaSession, 'hasApplied', () => () => true),
        patch(SuccessorCandidates, 'accepts', () => () => true),
        patch(SentinelRequests, 'isSettled', () => () => true),
      ),
    plan: laggingHandOver,
    timings: 3,
    rules: ['hand-over'],
  },
  {
    name: 'sentinels that have missed a hand-over pass over the former master',
    apply: () => patch(Reinstatement, 'isDue', () => () => false),
    plan: missedHandOver,
    rules: ['former-master'],
  },
  {
    name: 'a sentinel that answers at two addresses has two votes',
    apply: () =>
      patchGetter(Peer, 'countedId', function (this: Peer) {
        return this.runId;
      }),
    plan: sentinelAtForeignAddress,
    timings: 6,
    rules: ['election-majority'],
  },
]);
