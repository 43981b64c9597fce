/** Deliberate faults in the members of `vedette serve`. */
import { NO_CHANGES } from '../../src/administration/changes.js';
import { ReplicaInquiry } from '../../src/administration/replica-inquiry.js';
import { FailureDetector } from '../../src/cluster/failure-detector.js';
import { CatchUp } from '../../src/failover/durable/catch-up.js';
import { DiskPace } from '../../src/failover/durable/disk-pace.js';
import { Leader } from '../../src/failover/durable/leader.js';
import { LogClaims } from '../../src/failover/durable/log-claim.js';
import { Lookout } from '../../src/failover/durable/lookout.js';
import { MemberState } from '../../src/failover/durable/member-state.js';
import { Poll, Poller } from '../../src/failover/durable/poll.js';
import { SaveProgress } from '../../src/failover/durable/save-progress.js';
import { WitnessTracker } from '../../src/failover/durable/witness-tracker.js';
import { DurableGroup } from '../../src/replication/group/durable-group.js';
import { GroupFile } from '../../src/replication/group/group-file.js';
import { Commit } from '../../src/serve/access/commit.js';
import { Ledger } from '../../src/serve/access/ledger.js';
import { Admitter } from '../../src/serve/copies/admitter.js';
import { Departure } from '../../src/serve/departure.js';
import { Outlook } from '../../src/serve/decisions/outlook.js';
import { ClusterKeeper } from '../../src/serve/keepers/cluster-keeper.js';
import { FormerCopy } from '../../src/serve/keepers/former-copy.js';
import { GroupKeeper } from '../../src/serve/keepers/group-keeper.js';
import type { KeeperContext } from '../../src/serve/keepers/keeper.js';
import { Peers, type Contacts } from '../../src/serve/peers/peers.js';
import { StallWatch } from '../../src/server/dispatch/stall-watch.js';
import { FOR_GOOD, type Fault, type Procedure } from '../../src/simulator/faults/fault.js';
import { drawServedPlan } from '../../src/simulator/plan/draw-served-plan.js';
import { withServedOperator } from '../../src/simulator/plan/families/index.js';
import type { PlannedMembers, ServedPlan } from '../../src/simulator/plan/plan.js';
import { at } from '../../src/simulator/scenarios/scenarios.js';
import {
  namedScenario,
  servedScenario,
  slowReplacementInCluster,
  witnessChange,
} from '../../src/simulator/scenarios/served-scenarios.js';
import { patchFacts, takeRecoveringForWhole } from './durable-mutations.js';
import { all, patch, patchGetter, type Mutation } from './mutation.js';

function twoLostDisks(seed: string): ServedPlan {
  return servedScenario(
    seed,
    ['node-1', 'node-2'].map((target) => at(1000, 100, { kind: 'replacement', target })),
  );
}

function withProcedure(name: Procedure, members?: Partial<PlannedMembers>): (seed: string) => ServedPlan {
  return (seed) => ({
    ...servedScenario(seed, [], members),
    trials: [at(0, 0, { kind: 'procedure', name })],
  });
}

function withChanges(seed: string, ...faults: Fault[]): ServedPlan {
  return { ...servedScenario(seed, faults), changeEveryMs: 30 };
}

/** The replicas of the first shard learn that their master has failed. They meet again only when the voters have it back. */
function masterBackForVotersOnly(seed: string): ServedPlan {
  const others = [4, 5, 6, 7, 8, 9].map((number) => `node-${number}`);
  const faults = [
    at(200, FOR_GOOD, { kind: 'partition', left: ['node-1'], right: ['node-2', 'node-3'] }),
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
    at(300, FOR_GOOD, { kind: 'partition', left: ['node-1'], right: others }),
  ];
  return servedScenario(seed, faults, { shape: 'cluster' });
}

/** The replica has connected again, but with slow disks a record that left it out would still hold when the master is cut off. */
function resetAndLostMaster(seed: string): ServedPlan {
  const faults = [
    at(700, 0, { kind: 'cut', left: ['node-1'], right: null }),
    at(880, FOR_GOOD, { kind: 'partition', left: ['node-1'], right: null }),
  ];
  return { ...servedScenario(seed, faults, { shape: 'witness' }), syncLatency: 50 };
}

/** An empty member takes the members that have a group for ones that agree to a new group. */
function withFalseAgreement(): () => void {
  const original = Object.getOwnPropertyDescriptor(Peers.prototype, 'contacts')!;
  Object.defineProperty(Peers.prototype, 'contacts', {
    get(this: Peers): Contacts {
      const contacts = new Map(original.get!.call(this) as Contacts);
      const reports = [...contacts.values()].flatMap((contact) =>
        contact.kind === 'answered' ? [contact.report] : [],
      );
      const emptyRoster = reports.find(({ group }) => group === null)?.roster;
      const ownGroup = this['owner'].request(reports[0]?.name).groupToken;
      // The first member founds a group, so the fault shows only while that one has none.
      const hasFirstGroup = reports.some(({ name, group }) => name.startsWith('node-1:') && group !== null);
      if (ownGroup !== null || hasFirstGroup) return contacts;
      for (const report of reports.filter(({ group }) => group !== null)) {
        const agreeing = { ...report, group: null, hasData: false, roster: emptyRoster ?? null };
        contacts.set(report.name, { kind: 'answered', secret: null, report: agreeing, round: 0 });
      }
      return contacts;
    },
  });
  return () => Object.defineProperty(Peers.prototype, 'contacts', original);
}

export const serveMutations: readonly Mutation[] = [
  {
    name: 'whole copies wait for ever for a longer one that cannot win',
    apply: () =>
      all(
        patch(Lookout, 'noteRefusal', () => () => undefined),
        patch(CatchUp, 'noteDefeat', () => () => undefined),
      ),
    plan: () => ({ ...withServedOperator(drawServedPlan('107400234')), seed: 'mutation-1' }),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'replicas that reach their master ignore the reports of the voters',
    apply: () => patch(FailureDetector, 'joinVoters' as never, (() => () => undefined) as never),
    plan: masterForReplicasOnly,
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'replicas hold their master to have failed, although the voters reach it again',
    apply: () => patch(FailureDetector, 'isFailureDenied', () => () => false),
    plan: masterBackForVotersOnly,
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'beside a witness a master goes on as the only copy at each reset of its link',
    apply: () => patch(Leader, 'reconnecting', () => () => []),
    plan: resetAndLostMaster,
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'a change of users or settings is acknowledged, and stays at the master',
    apply: () =>
      all(
        patch(Commit, 'look', () => () => []),
        patch(
          Ledger,
          'merge',
          (original) =>
            function (this: Ledger, shared) {
              original.call(this, { ...shared, changes: NO_CHANGES });
            },
        ),
      ),
    plan: (seed) => withChanges(seed, at(500, 1000, { kind: 'kill', target: 'node-1' })),
    seeds: 1,
    rules: ['lasting-changes'],
  },
  {
    name: 'a member does not save the changes of users and settings',
    apply: () =>
      patch(
        Ledger,
        'update',
        (original) =>
          function (this: Ledger, change) {
            Object.assign(this, { path: '/elsewhere.json' });
            original.call(this, change);
          },
      ),
    plan: (seed) =>
      withChanges(
        seed,
        ...['node-1', 'node-2', 'node-3'].map((target) => at(1000, 100, { kind: 'kill', target })),
      ),
    seeds: 1,
    rules: ['lasting-changes'],
  },
  {
    name: 'a master in doubt ignores the changes of its replicas',
    apply: () =>
      patch(
        ReplicaInquiry,
        'tick',
        (original) =>
          function (this: ReplicaInquiry, isInformed) {
            Object.assign(this, { take: () => undefined });
            original.call(this, isInformed);
          },
      ),
    plan: withProcedure('failover to a hung member'),
    seeds: 1,
    rules: ['lasting-changes'],
  },
  {
    name: 'a member starts its parts without asking for its original',
    apply: () => patch(Admitter, 'admits', () => () => true),
    plan: withProcedure('copied folders'),
    seeds: 1,
    rules: ['copies-apart'],
  },
  {
    name: 'a server does not name a script that takes much memory',
    apply: () => patch(StallWatch, 'noteScriptMemory', () => () => undefined),
    plan: withProcedure('script that takes all memory'),
    seeds: 1,
    rules: ['own-client'],
  },
  {
    name: 'a recovering copy is taken for whole',
    apply: takeRecoveringForWhole,
    plan: (seed) => namedScenario('two fail together, and one returns from a power failure', seed),
    seeds: 5,
    rules: ['durable-writes'],
  },
  {
    name: 'a copy that no longer counts is taken as evidence',
    apply: () =>
      patch(
        Poller,
        'take',
        (original) =>
          function (this: Poller, step, id, address, result, peerHost) {
            const record = typeof result === 'string' ? null : result.record;
            const answer =
              typeof result === 'string' || record === null
                ? result
                : { ...result, record: { ...record, away: [], since: null } };
            original.call(this, step, id, address, answer, peerHost);
          },
      ),
    plan: (seed) =>
      namedScenario('beside a witness the only copy that counts stops, and the stale one starts', seed),
    seeds: 3,
    rules: ['durable-writes'],
  },
  {
    name: 'the witness does not tell how much the only copy had on disk',
    apply: () =>
      patch(
        Poller,
        'take',
        (original) =>
          function (this: Poller, step, id, address, result, peerHost) {
            const answer = typeof result === 'string' ? result : { ...result, masterSyncedOffset: undefined };
            original.call(this, step, id, address, answer, peerHost);
          },
      ),
    plan: (seed) =>
      namedScenario('beside a witness the only copy that counts comes back with an older log', seed),
    seeds: 3,
    rules: ['durable-writes'],
  },
  {
    name: 'an older content of a vote is taken for the present one',
    apply: () =>
      patch(
        GroupFile,
        'read',
        (original) =>
          function (this: GroupFile) {
            return { ...original.call(this), isFileCopied: false };
          },
      ),
    plan: (seed) =>
      namedScenario(
        'the witness gets its file from before the stale copy left, while the master is away',
        seed,
      ),
    seeds: 3,
    rules: ['durable-writes'],
  },
  {
    name: 'a restored file is taken to have the latest record',
    apply: () =>
      patch(
        MemberState,
        'describe',
        (original) =>
          function (this: MemberState, facts) {
            const answer = original.call(this, facts);
            return answer.isRecovering ? { ...answer, id: answer.inheritedIds[0] ?? answer.id } : answer;
          },
      ),
    plan: (seed) =>
      namedScenario('a former master meets a member whose folder is from before the failover', seed),
    seeds: 3,
    rules: ['durable-writes'],
  },
  {
    name: 'the mark of an orderly stop stays',
    apply: () =>
      all(
        patch(
          LogClaims,
          'follow',
          (original) =>
            function (this: LogClaims, ...args) {
              if (this.current?.kind !== 'stopped') original.apply(this, args);
            },
        ),
        patch(
          LogClaims,
          'limitOffset',
          (original) =>
            function (this: LogClaims, log) {
              return this.current?.kind === 'stopped' ? Infinity : original.call(this, log);
            },
        ),
      ),
    plan: (seed) => namedScenario('the same after that one has stopped in order before', seed),
    seeds: 5,
    rules: ['durable-writes'],
  },
  {
    name: 'the claim of a stop is saved before the log',
    apply: () =>
      patch(
        LogClaims,
        'follow',
        (original) =>
          function (this: LogClaims, log, stop) {
            original.call(this, log, stop && { ...stop, isSaved: true });
          },
      ),
    plan: () => withServedOperator(drawServedPlan('1060002800')),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'a master goes on alone without asking the witness',
    apply: () =>
      all(
        patch(
          WitnessTracker,
          'present',
          (original) =>
            function (this: WitnessTracker, record) {
              return [...record.witnesses, ...original.call(this, record)];
            },
        ),
        patch(
          WitnessTracker,
          'informed',
          (original) =>
            function (this: WitnessTracker, record) {
              return record.away.length > 0 ? [...record.witnesses] : original.call(this, record);
            },
        ),
      ),
    plan: (seed) => ({
      ...namedScenario('beside a witness the master is cut off with a client', seed),
      chaosMs: 6000,
    }),
    seeds: 3,
    rules: ['durable-writes', 'linearizable'],
  },
  {
    name: 'a master ends durable mode before its sentinel names it',
    apply: () =>
      patch(
        GroupKeeper as unknown as { prototype: { saveProgress(outlook: Outlook): void } },
        'saveProgress',
        (original) =>
          function (this: GroupKeeper, { own, group, contacts }) {
            const sentinel = own.sentinel && { ...own.sentinel, master: own.name };
            original.call(this, new Outlook({ ...own, sentinel }, group, contacts));
          },
      ),
    plan: withProcedure('one member and back'),
    seeds: 1,
    rules: ['durable-writes'],
  },
  {
    name: 'five voters acknowledge as three do, because their master knows no list',
    apply: () => patchFacts((facts) => (facts.replicas.length > 2 ? { ...facts, peers: [] } : facts)),
    plan: withProcedure('two failures while growing'),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'a member that leaves stays away although the others need its vote',
    apply: () =>
      patch(
        Departure,
        'holdsBack',
        (original) =>
          function (this: Departure, outlook) {
            return original.call(this, outlook) || this.successors.length > 0;
          },
      ),
    plan: withProcedure('a failure as a member leaves'),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'a server ends without the claim of its stop, because its disk has hung before',
    apply: () =>
      patch(
        SaveProgress,
        'isWorthWaiting',
        () =>
          function (this: SaveProgress) {
            return !this.isFailing;
          },
      ),
    plan: withProcedure('failover during a reboot'),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'the limits of an election do not follow slow disks',
    apply: () => patch(DiskPace, 'noteWrite', () => () => undefined),
    plan: withProcedure('failover on slow disks'),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'the master of a shard stays although its disk cannot save a vote',
    apply: () => patchGetter(DurableGroup, 'isFsyncOverdue', () => false),
    plan: withProcedure('failover beside a hung voter', { shape: 'cluster' }),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'a master asks only the witness of its own list',
    apply: () =>
      patch(
        WitnessTracker,
        'observe',
        (original) =>
          function (this: WitnessTracker, record, configured, poll) {
            original.call(this, { ...record, witnesses: [] }, configured, poll);
          },
      ),
    plan: witnessChange,
    seeds: 12,
    rules: ['majority-serves'],
  },
  {
    name: 'a copy gives up its vote as soon as it is started as the witness',
    apply: () => patch(FormerCopy, 'look', () => () => undefined),
    plan: (seed) => witnessChange(seed, 'three'),
    seeds: 4,
    rules: ['majority-serves'],
  },
  {
    name: 'a dead member loses its vote because it is to get another job',
    apply: () => patch(WitnessTracker, 'isChangingJob', () => () => false),
    plan: (seed) => ({
      ...witnessChange(seed),
      trials: [at(0, 0, { kind: 'procedure', name: 'a new job for a dead member' })],
    }),
    seeds: 4,
    rules: ['majority-serves'],
  },
  {
    name: 'a member of a cluster leaves while its successor copies the data',
    apply: () =>
      patch(
        ClusterKeeper,
        'look',
        (original) =>
          function (this: ClusterKeeper, outlook) {
            const mayRetire = outlook.successors?.every(({ isReady }) => isReady) === true;
            return { ...original.call(this, outlook), mayRetire };
          },
      ),
    plan: slowReplacementInCluster,
    seeds: 1,
    rules: ['replaced-first'],
  },
  {
    name: 'a new member takes the vote of a dead one that all still list',
    apply: () =>
      patchFacts((facts) => ({
        ...facts,
        replicas: facts.replicas.map((each) => ({
          ...each,
          introduction: { ...each.introduction, listed: [] },
        })),
      })),
    plan: withProcedure('growth without a dead member'),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'a candidate asks no returning member while it waits for a silent one',
    apply: () =>
      patch(
        Poll,
        'bePatient',
        (original) =>
          function (this: Poll) {
            original.call(this, Infinity);
          },
      ),
    plan: (seed) =>
      withServedOperator(
        servedScenario(seed, [
          at(0, FOR_GOOD, { kind: 'sentinels-hang' }),
          at(100, 3200, { kind: 'kill', target: 'node-3' }),
          at(500, FOR_GOOD, { kind: 'pause', target: 'node-1' }),
        ]),
        ['pauses'],
      ),
    seeds: 1,
    rules: ['short-pauses'],
  },
  {
    name: 'a replica has no election timer',
    apply: () => patch(Lookout, 'watch', () => () => undefined),
    plan: (seed) => namedScenario('the master dies while all sentinels hang', seed),
    seeds: 1,
    rules: ['majority-serves'],
  },
  {
    name: 'an empty member takes a member that has a group for one that agrees to a new group',
    apply: withFalseAgreement,
    plan: twoLostDisks,
    seeds: 3,
    rules: ['one-group'],
  },
  {
    name: 'an empty member starts as the master when the group has none',
    apply: () =>
      patch(
        GroupKeeper,
        'look',
        (original) =>
          function (this: GroupKeeper, outlook) {
            const { folder } = (this as unknown as { context: KeeperContext }).context;
            const [first] = outlook.all
              .filter(({ hasData }) => !hasData)
              .map(({ name }) => name)
              .sort();
            if (
              first === outlook.own.name &&
              outlook.others.every(({ server }) => server?.isLeading !== true) &&
              outlook.others.some(({ server }) => server !== null)
            )
              folder.state = { ...folder.state, isFounding: true };
            return original.call(this, outlook);
          },
      ),
    plan: twoLostDisks,
    seeds: 3,
    rules: ['durable-writes', 'accept-loss', 'liveness'],
  },
];
