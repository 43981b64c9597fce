/** Deliberate faults in `data-loss-guards`. */
import { ReplicaMigration } from '../../../src/cluster/membership/replica-migration.js';
import { AsyncReplicaGuard } from '../../../src/replication/data-loss-guard/async-replica-guard.js';
import { RescuedFiles } from '../../../src/engine/persistence/rescued-files/rescued-files.js';
import type { ServerFacts } from '../../../src/replication/dataset/server-facts.js';
import { History } from '../../../src/replication/stream/history.js';
import { FailoverRunner } from '../../../src/sentinel/failover/failover-runner.js';
import { DatasetHistoryChecks } from '../../../src/sentinel/history/dataset-history-checks.js';
import { MasterDataLoss } from '../../../src/sentinel/history/master-data-loss.js';
import { MonitoredMaster } from '../../../src/sentinel/instances/master.js';
import { Replica } from '../../../src/sentinel/instances/replica.js';
import { DECIDERS } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import {
  at,
  clusterScenario,
  EMPTY_MASTER,
  emptyShardMasterScenario,
  emptySuccessorScenario,
  failingDiskScenario,
  isolatedMasterScenario,
  mistakenMasterScenario,
  oldSnapshotScenario,
  plannedFailoverScenario,
  promotedAfterFailedLoadScenario,
  replicationScenario,
  reusedAddressScenario,
  sentinelScenario,
  staleMasterScenario,
  WITHOUT_PERSISTENCE,
} from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { all, patch, patchGetter, patchPrivate, type Patch } from './patch.js';

/** A replica takes such a master for one that has all of its writes. */
function trustMasters(isTrusted: (master: ServerFacts) => boolean = () => true): Patch[] {
  const trusting = new WeakSet<AsyncReplicaGuard>();
  return all(
    patch(
      AsyncReplicaGuard,
      'onReport',
      (original) =>
        function (this: AsyncReplicaGuard, master) {
          if (master === null || !isTrusted(master)) {
            trusting.delete(this);
            return original.call(this, master);
          }
          trusting.add(this);
          return { kind: 'confirm' };
        },
    ),
    patch(
      AsyncReplicaGuard,
      'allowsReplacement',
      (original) =>
        function (this: AsyncReplicaGuard, position) {
          return trusting.has(this) || original.call(this, position);
        },
    ),
  );
}

/** The sentinels are cut off for a while, so that only the replicas' own guard protects them. */
function withLateSentinels(plan: Plan): Plan {
  const partition = at(900, 6000, { kind: 'partition', left: [DECIDERS], right: null });
  return { ...plan, faults: [partition, ...plan.faults], chaosMs: 9000 };
}

function secondEmptyStart(seed: string): Plan {
  const faults = [
    at(1000, 100, { kind: 'replacement', target: 'server-1' }),
    at(2500, 100, { kind: 'shutdown', target: 'server-1', how: 'SIGTERM' }),
  ];
  return withLateSentinels(sentinelScenario(seed, faults));
}

/** The replicas are behind, so a failover that does not wait for them loses writes. */
function failoverWithSlowReplicas(seed: string): Plan {
  const plan = plannedFailoverScenario(seed);
  return {
    ...plan,
    latency: { minMs: 1, maxMs: 20 },
    workload: { ...plan.workload, thinkMs: 2, waitShare: 0 },
  };
}

/** A shard loses its replica. Before one of the first shard's two replicas is due to migrate there, their master dies. */
function migrationFromDeadMaster(seed: string): Plan {
  const faults = [
    at(1000, 40_000, { kind: 'kill', target: 'r2-1' }),
    at(13_000, 28_000, { kind: 'kill', target: 'm1' }),
    at(13_000, 28_000, { kind: 'kill', target: 'r1-2' }),
  ];
  return clusterScenario(seed, faults, { replicas: [2, 1, 1], nodeTimeoutMs: 8000, persistence: 'none' });
}

/** An unrelated master gets the master's address while the replicas respond. Later an operator orders a failover. */
function failoverAfterReuse(seed: string): Plan {
  return sentinelScenario(
    seed,
    [
      at(1000, 30_000, { kind: 'unrelated-group', target: 'server-1', stays: false }),
      at(24_000, 0, { kind: 'manual-failover', target: 'sentinel-1', how: '' }),
    ],
    { downAfterMs: 10_000 },
  );
}

testMutations([
  {
    name: 'a replica migrates away from a dead master',
    // The saved file would hide that the shard has lost its last copy.
    apply: () =>
      all(
        patchPrivate(
          ReplicaMigration,
          (self) => self['mayLeave'],
          () => () => true,
        ),
        patch(RescuedFiles, 'saveSnapshot', () => (_reason, done) => done(null)),
      ),
    plan: migrationFromDeadMaster,
    timings: 8,
    rules: ['kept-writes'],
  },
  {
    name: 'a replica copies the dataset of a master that has come back empty',
    apply: trustMasters,
    plan: (seed) => withLateSentinels(sentinelScenario(seed, EMPTY_MASTER, WITHOUT_PERSISTENCE)),
    rules: ['kept-writes'],
  },
  {
    name: 'a replica copies the dataset of a master that has come back with an old snapshot',
    apply: () => trustMasters(({ keyCount }) => keyCount > 0),
    plan: (seed) => withLateSentinels(oldSnapshotScenario(seed)),
    rules: ['kept-writes'],
  },
  {
    name: 'a replica trusts an empty master after its second start',
    apply: () => {
      const runIds = new Set<string>();
      return trustMasters(({ runId }) => runIds.add(runId).size > 2);
    },
    plan: secondEmptyStart,
    rules: ['kept-writes'],
  },
  {
    name: 'a replica in a cluster copies the dataset of a master that has come back empty',
    apply: trustMasters,
    plan: emptyShardMasterScenario,
    timings: 2,
    rules: ['kept-writes'],
  },
  {
    name: 'a former master does not save the writes that the failover discards',
    apply: () => patch(RescuedFiles, 'saveTail', () => (_reason, _source, _offset, done) => done(null)),
    plan: isolatedMasterScenario,
    rules: ['kept-writes'],
  },
  {
    name: 'a replica without sentinels follows an empty master, and does not save its data',
    apply: () => patch(RescuedFiles, 'saveSnapshot', () => (_doubt, done) => done(null)),
    plan: (seed) => replicationScenario(seed, [at(2000, 100, { kind: 'replacement', target: 'server-1' })]),
    rules: ['kept-writes'],
  },
  {
    name: 'a former master takes every failed save for a full disk',
    apply: () =>
      patch(
        RescuedFiles,
        'saveSnapshot',
        (original) =>
          function (this: RescuedFiles, reason, done) {
            original.call(this, reason, (problem) => done(problem, true));
          },
      ),
    plan: failingDiskScenario,
    rules: ['kept-writes'],
  },
  {
    name: 'a replica that has lost its dataset claims its history as a master',
    apply: () => patch(History, 'forgetAll', () => () => undefined),
    plan: promotedAfterFailedLoadScenario,
    rules: ['kept-writes'],
  },
  {
    name: 'sentinels wait for a master that has come back as an empty replica',
    apply: () => patchGetter(MonitoredMaster, 'isEmptyReplica', () => false),
    plan: emptySuccessorScenario,
    rules: ['availability'],
  },
  {
    name: 'sentinels promote a stale former master',
    apply: () =>
      patchPrivate(
        Replica,
        (self) => self['historyProblem'],
        () => () => null,
      ),
    plan: staleMasterScenario,
    timings: 2,
    rules: ['stale-promotion'],
  },
  {
    name: "sentinels reconfigure an unrelated master at a replica's address",
    apply: () =>
      all(
        patchGetter(Replica, 'isOutsider', () => false),
        patch(DatasetHistoryChecks, 'mayReconfigure', () => () => true),
      ),
    plan: reusedAddressScenario,
    rules: ['unrelated-group'],
  },
  {
    name: 'sentinels take an unrelated master for their own although its replicas have the data',
    apply: () =>
      patch(
        MasterDataLoss,
        'update',
        (original) =>
          function (this: MasterDataLoss<unknown>, facts) {
            original.call(this, { ...facts, claimants: [] });
          },
      ),
    plan: failoverAfterReuse,
    rules: ['unrelated-group'],
  },
  {
    name: 'an unrelated master that the sentinels have taken for their own does not save its keys',
    apply: () => patch(RescuedFiles, 'saveSnapshot', () => (_reason, done) => done(null)),
    plan: mistakenMasterScenario,
    rules: ['unrelated-group'],
  },
  {
    name: 'SENTINEL FAILOVER does not wait for the replica',
    apply: () =>
      patch(
        FailoverRunner,
        'requestFailover',
        (original) =>
          function (this: FailoverRunner, master, _mode, outcome) {
            original.call(this, master, 'forced', outcome);
          },
      ),
    plan: failoverWithSlowReplicas,
    timings: 3,
    rules: ['planned-failover'],
  },
]);
