/** Deliberate faults in the failovers of `vedette serve`. */
import { FailureDetector } from '../../../src/cluster/failure-detection/failure-detector.js';
import { DiskLatency } from '../../../src/failover/durable/disk-latency.js';
import { Leader } from '../../../src/failover/durable/leader.js';
import { SelfElectingPolicy } from '../../../src/failover/durable/policies/self-electing-policy.js';
import { MasterAnnouncer } from '../../../src/member/sentinel-port/master-announcer.js';
import { MemberPoll } from '../../../src/failover/durable/member-poll.js';
import { StateSaveTracker } from '../../../src/failover/durable/state-save-tracker.js';
import { DurableGroup } from '../../../src/replication/group/durable-group.js';
import { PERMANENT } from '../../simulator/faults/fault.js';
import { withServedOperator } from '../../simulator/plan/families/index.js';
import type { ServedPlan } from '../../simulator/plan/plan.js';
import { at } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { simulate, testMutations, testMutationsWith } from './mutation.js';
import { overwrite, patch, patchGetter, patchPrivate } from './patch.js';
import { withProcedure } from './served-plans.js';
import { withVotesOfMasters } from './votes-of-masters.js';

/** The replicas of the first shard learn that their master has failed. They meet again only when the voters have it back. */
function masterBackForVotersOnly(seed: string): ServedPlan {
  const others = [4, 5, 6, 7, 8, 9].map((number) => `node-${number}`);
  const faults = [
    at(200, PERMANENT, { kind: 'partition', left: ['node-1'], right: ['node-2', 'node-3'] }),
    at(200, 3500, { kind: 'partition', left: ['node-2'], right: ['node-3'] }),
    at(200, 1500, { kind: 'partition', left: ['node-1'], right: others }),
  ];
  return servedScenario(seed, faults, { shape: 'cluster' });
}

/** The master of the first shard fails for the voters while its replicas are stopped. */
function masterForReplicasOnly(seed: string): ServedPlan {
  const others = [4, 5, 6, 7, 8, 9].map((number) => `node-${number}`);
  const faults = [
    ...['node-2', 'node-3'].map((target) => at(200, 2000, { kind: 'kill', target })),
    at(300, PERMANENT, { kind: 'partition', left: ['node-1'], right: others }),
  ];
  return servedScenario(seed, faults, { shape: 'cluster' });
}

/** The replica has connected again, but with slow disks a record that left it out would still hold when the master is cut off. */
function resetAndLostMaster(seed: string): ServedPlan {
  const faults = [
    at(700, 0, { kind: 'cut', left: ['node-1'], right: null }),
    at(880, PERMANENT, { kind: 'partition', left: ['node-1'], right: null }),
  ];
  return { ...servedScenario(seed, faults, { shape: 'witness' }), syncLatency: 50 };
}

testMutations([
  {
    name: 'a witness agrees with a refused replica, although its own connection to the master is open',
    apply: () =>
      patch(
        MemberPoll,
        'onResponse',
        (original) =>
          function (this: MemberPoll, nowMs, address, result, peerHost) {
            const answer = typeof result === 'string' ? result : { ...result, isMasterConnected: false };
            original.call(this, nowMs, address, answer, peerHost);
          },
      ),
    plan: (seed) =>
      servedScenario(seed, [at(700, 1000, { kind: 'firewall', target: 'node-1', rejected: ['node-2'] })], {
        shape: 'witness',
        downAfterMs: 2000,
      }),
    rules: ['working-master'],
  },
  {
    name: 'beside a witness a master goes on as the only copy at each reset of its link',
    apply: () => patch(Leader, 'reconnecting', () => () => []),
    plan: resetAndLostMaster,
    rules: ['majority-serves'],
  },
  {
    name: 'a server ends without the claim of its stop, because its disk has hung before',
    apply: () =>
      patch(
        StateSaveTracker,
        'isWorthWaiting',
        () =>
          function (this: StateSaveTracker) {
            return !this.isFailing;
          },
      ),
    // A server that syncs each write needs no such claim.
    plan: withProcedure('failover during a reboot', { persistence: 'aof-everysec' }),
    rules: ['majority-serves'],
  },
  {
    name: 'the limits of an election do not follow slow disks',
    apply: () => patch(DiskLatency, 'recordWrite', () => () => undefined),
    plan: withProcedure('failover on slow disks'),
    rules: ['majority-serves'],
  },
  {
    name: 'a candidate asks no returning member while it waits for a silent one',
    apply: () =>
      patch(
        MemberPoll,
        'awaitFirstResponse',
        (original) =>
          function (this: MemberPoll) {
            original.call(this, Infinity);
          },
      ),
    plan: (seed) =>
      withServedOperator(
        servedScenario(seed, [
          at(100, 3200, { kind: 'kill', target: 'node-3' }),
          at(500, PERMANENT, { kind: 'pause', target: 'node-1' }),
        ]),
        ['pauses'],
      ),
    rules: ['short-pauses'],
  },
  {
    name: 'a member names a new master in the epoch of the former one',
    apply: () =>
      patch(
        MasterAnnouncer,
        'follow',
        (original) =>
          function (this: MasterAnnouncer, groupView) {
            original.call(this, groupView);
            overwrite(this.current, ({ epoch }) => epoch, 1);
          },
      ),
    plan: (seed) => servedScenario(seed, [at(500, 2000, { kind: 'kill', target: 'node-1' })]),
    rules: ['named-master'],
  },
  {
    name: 'a replica has no election timer',
    apply: () => patch(SelfElectingPolicy, 'watchMaster', () => () => null),
    plan: (seed) =>
      servedScenario(seed, [at(500, PERMANENT, { kind: 'power-loss', target: 'node-1', torn: true })]),
    rules: ['majority-serves'],
  },
]);

testMutationsWith<ServedPlan>(
  (plan) => withVotesOfMasters(() => simulate(plan)),
  [
    {
      name: 'replicas that reach their master ignore the reports of the voters',
      apply: () =>
        patchPrivate(
          FailureDetector,
          (self) => self['adoptMajorityReports'],
          () => () => undefined,
        ),
      plan: masterForReplicasOnly,
      rules: ['majority-serves'],
    },
    {
      name: 'replicas hold their master to have failed, although the voters reach it again',
      apply: () => patch(FailureDetector, 'isFailureRetracted', () => () => false),
      plan: masterBackForVotersOnly,
      rules: ['majority-serves'],
    },
    {
      name: 'the master of a shard stays although its disk cannot save a vote',
      apply: () => patchGetter(DurableGroup, 'isFsyncOverdue', () => false),
      // With `always` the hung disk would already cause a failover at the first write.
      plan: withProcedure('failover beside a hung voter', { shape: 'cluster', persistence: 'aof-everysec' }),
      rules: ['majority-serves'],
    },
  ],
);
