/** Deliberate faults in the votes of sentinels and cluster nodes, and in their choice of a successor. */
import { DatasetLineage } from '../../../src/cluster/elections/dataset-lineage.js';
import { ClusterView } from '../../../src/cluster/view/cluster-view.js';
import { NodesStore } from '../../../src/cluster/nodes-file/store.js';
import { FailureAgreement } from '../../../src/failover/detection/failure-agreement.js';
import { Election } from '../../../src/failover/sentinel/election.js';
import { SentinelLeadership } from '../../../src/failover/sentinel/sentinel-leadership.js';
import type { LeadershipFacts } from '../../../src/failover/sentinel/sentinel-leadership-types.js';
import { VoteLedger } from '../../../src/failover/voting/vote-ledger.js';
import { FileSystem } from '../../../src/base/platform/virtual/disk/file-system.js';
import { GroupDatasetHistory } from '../../../src/sentinel/history/group-dataset-history.js';
import { ConfigurationStore } from '../../../src/sentinel/configuration/configuration-store.js';
import {
  abandonedSwitchoverScenario,
  at,
  clusterScenario,
  deathInSwitchoverScenario,
  REPLICA_MOVES,
  sentinelScenario,
  otherGroupScenario,
} from '../../simulator/scenarios/scenarios.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { testMutations } from './mutation.js';
import { patch, type Patch } from './patch.js';

const MASTER_DIES = at(2000, 6000, { kind: 'kill', target: 'server-1' });
const ON_MOUNTS = [1, 2, 3].map((number) => at(0, 60_000, { kind: 'mount', target: `sentinel-${number}` }));
const NODE_DIES = at(2000, 6000, { kind: 'kill', target: 'm1' });

/** A plan in which several sentinels stand for election in the same epoch, because of the slow network. */
function rivalCandidates(seed: string): Plan {
  const plan = sentinelScenario(seed, [MASTER_DIES], { sentinels: 5, quorum: 2 });
  return { ...plan, latency: { minMs: 20, maxMs: 80 } };
}

function withLeadershipFacts(wrong: Partial<LeadershipFacts>): Patch[] {
  return patch(
    SentinelLeadership,
    'step',
    (original) =>
      function (this: SentinelLeadership, input, nowMs, around) {
        return original.call(this, input, nowMs, { ...around, ...wrong });
      },
  );
}

testMutations([
  {
    name: 'a voter grants every vote request',
    apply: () =>
      patch(
        VoteLedger,
        'request',
        (original) =>
          function (this: VoteLedger, subject, epoch, candidate) {
            const answer = original.call(this, subject, epoch, candidate);
            return answer.vote.epoch === epoch
              ? { ...answer, granted: true, vote: { epoch, candidate } }
              : answer;
          },
      ),
    plan: rivalCandidates,
    timings: 5,
    rules: ['one-vote-per-epoch', 'one-leader-per-epoch'],
  },
  {
    name: 'a sentinel does not save its vote',
    apply: () =>
      patch(
        ConfigurationStore,
        'save',
        () =>
          function (callback = null) {
            callback?.(true);
          },
      ),
    plan: (seed) => sentinelScenario(seed, [MASTER_DIES]),
    rules: ['durable-votes'],
  },
  {
    name: 'replacing the text of a mounted file changes only its length',
    apply: () =>
      patch(
        FileSystem,
        'change',
        (original) =>
          function (this: FileSystem, path, change) {
            if (change.kind === 'truncate') original.call(this, path, change);
          },
      ),
    plan: (seed) => sentinelScenario(seed, [...ON_MOUNTS, MASTER_DIES]),
    rules: ['durable-votes'],
  },
  {
    name: 'a cluster node sends its vote before the vote is on disk',
    apply: () =>
      patch(
        NodesStore,
        'whenSafeToSend',
        () =>
          function (run) {
            run();
          },
      ),
    plan: (seed) => clusterScenario(seed, [NODE_DIES]),
    rules: ['durable-votes'],
  },
  {
    name: 'an election does not begin a new epoch',
    apply: () =>
      patch(
        VoteLedger,
        'startCandidacy',
        (original) =>
          function (this: VoteLedger, subject, self) {
            const { epoch } = this.voteOn(subject);
            return epoch > 0n ? epoch : original.call(this, subject, self);
          },
      ),
    plan: (seed) =>
      sentinelScenario(seed, [MASTER_DIES, at(14_000, 6000, { kind: 'kill', target: '@master' })]),
    timings: 5,
    rules: ['one-vote-per-epoch', 'one-leader-per-epoch', 'election-majority', 'config-epochs', 'liveness'],
  },
  {
    name: 'a single sentinel confirms that a master is down',
    apply: () =>
      patch(
        FailureAgreement,
        'evaluate',
        (original) =>
          function (this: FailureAgreement, nowMs, suspected, agreeing) {
            return original.call(this, nowMs, suspected, agreeing, 1);
          },
      ),
    plan: (seed) =>
      sentinelScenario(seed, [
        at(1000, 4000, { kind: 'partition', left: ['sentinel-1'], right: ['server-1'] }),
      ]),
    rules: ['agreement-quorum'],
  },
  {
    name: 'a candidate counts itself as the whole electorate',
    apply: () =>
      patch(
        Election,
        'step',
        (original) =>
          function (this: Election, input, nowMs, around) {
            return original.call(this, input, nowMs, { ...around, peers: [], quorum: 1 });
          },
      ),
    plan: (seed) => sentinelScenario(seed, [MASTER_DIES]),
    rules: ['election-majority', 'one-leader-per-epoch'],
  },
  {
    name: 'the replica with the least data is promoted',
    apply: () =>
      patch(
        SentinelLeadership,
        'step',
        (original) =>
          function (this: SentinelLeadership, input, nowMs, around) {
            const replicas = around.replicas.map((replica) => ({ ...replica, offset: -replica.offset }));
            return original.call(this, input, nowMs, { ...around, replicas });
          },
      ),
    plan: (seed) =>
      sentinelScenario(seed, [
        at(1000, 8000, { kind: 'partition', left: ['server-1'], right: ['server-3'] }),
        at(3000, 6000, { kind: 'kill', target: 'server-1' }),
      ]),
    timings: 3,
    rules: ['best-replica'],
  },
  {
    name: 'a leader takes the replica with the least data for one that has taken over',
    apply: () =>
      patch(
        SentinelLeadership,
        'step',
        (original) =>
          function (this: SentinelLeadership, input, nowMs, around) {
            const successor =
              around.replicas.toSorted((a, b) => Number(a.offset - b.offset)).at(0)?.name ?? null;
            return original.call(this, input, nowMs, { ...around, successor });
          },
      ),
    plan: (seed) =>
      sentinelScenario(seed, [
        at(1000, 8000, { kind: 'partition', left: ['server-1'], right: ['server-3'] }),
        at(3000, 6000, { kind: 'kill', target: 'server-1' }),
      ]),
    timings: 3,
    rules: ['best-replica'],
  },
  {
    name: 'a switchover goes on when its master is ODOWN',
    apply: () => withLeadershipFacts({ isMasterLost: false }),
    plan: deathInSwitchoverScenario,
    rules: ['stuck-switchover'],
  },
  {
    name: 'a switchover goes on when its master has given up FAILOVER',
    apply: () => withLeadershipFacts({ masterService: { kind: 'unconfirmed' } }),
    plan: abandonedSwitchoverScenario,
    rules: ['stuck-switchover'],
  },
  {
    name: 'a replica does not notice that it belongs to another shard',
    apply: () => patch(DatasetLineage, 'beforeFollowing', () => () => false),
    plan: (seed) => clusterScenario(seed, REPLICA_MOVES, { validityFactor: 0 }),
    timings: 3,
    rules: ['shard-data'],
  },
  {
    name: 'a sentinel does not distinguish the data of different groups',
    apply: () => patch(GroupDatasetHistory, 'generationOf', () => () => 1),
    // The guards would refuse that replica for a second reason.
    plan: (seed) => ({ ...otherGroupScenario(seed), unguarded: 'all' }),
    timings: 3,
    rules: ['best-replica'],
  },
  {
    name: 'the old owner of slots stays in the view',
    apply: () =>
      patch(
        ClusterView,
        'setOwnerOfAll',
        (original) =>
          function (this: ClusterView, slots, owner) {
            for (const [former, share] of this.byOwner(slots)) {
              if (former === null || owner === null || owner === this.myself)
                original.call(this, share, owner);
            }
          },
      ),
    plan: (seed) => clusterScenario(seed, [NODE_DIES]),
    rules: ['liveness', 'slot-owners', 'unexpected-error'],
  },
]);
