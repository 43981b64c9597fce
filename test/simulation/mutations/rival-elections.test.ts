/** Deliberate faults in the elections of sentinels with many masters, and of a cluster with `cluster-election-delay fast`. */
import { ElectionRanking } from '../../../src/cluster/elections/election-ranking.js';
import { Ballot } from '../../../src/failover/cluster/cluster-candidacy.js';
import { VoteCommitment } from '../../../src/failover/voting/vote-commitment.js';
import { VoteLedger } from '../../../src/failover/voting/vote-ledger.js';
import type { Fault } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { at, clusterScenario, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { FailoverVoter } from '../../../src/cluster/elections/failover-voter.js';
import { BusMessageSender } from '../../../src/cluster/messaging/bus-message-sender.js';
import { testMutations } from './mutation.js';
import { all, patch, type Patch } from './patch.js';

const DEATH = at(3000, 9000, { kind: 'kill', target: 'm1' });

function slow(left: string[], right: string[], ms: number): Fault {
  return at(0, 3000, { kind: 'slow-link', left, right, minMs: ms, maxMs: ms });
}

/** Three masters die together, and one sentinel is enough to agree on that. */
function mastersDie(seed: string, slowLinks: readonly Fault[]): Plan {
  const topology = { otherMasters: 3, quorum: 1, replicas: 1, upstreams: ['server-1'] };
  const plan = sentinelScenario(seed, [...slowLinks, at(100, 2500, { kind: 'other-masters-die' })], topology);
  return { ...plan, chaosMs: 3000, workload: { ...plan.workload, clients: 1, thinkMs: 500 } };
}

/** The first sentinel stands for one master, and its requests are late. The second one stands for the two others. */
function candidatesForDifferentMasters(seed: string): Plan {
  return mastersDie(seed, [
    slow(['sentinel-1'], ['sentinel-2', 'sentinel-3'], 100),
    slow(['sentinel-1', 'sentinel-3'], ['other-2-a', 'other-3-a'], 300),
    slow(['sentinel-2', 'sentinel-3'], ['other-1-a'], 300),
  ]);
}

/** Two sentinels hear late from each other, so both stand for election. Each of them sees another master die last. */
function candidatesInDifferentEpochs(seed: string): Plan {
  return mastersDie(seed, [
    slow(['sentinel-1'], ['sentinel-2'], 200),
    slow(['sentinel-1'], ['other-2-a'], 5),
    slow(['sentinel-2'], ['other-1-a'], 5),
    slow(['sentinel-1', 'sentinel-2'], ['other-1-b', 'other-2-b', 'other-3-b'], 100),
  ]);
}

/** Each election opens an epoch of its own, so the sentinels get into different epochs. */
function separateEpochs(): Patch[] {
  return patch(
    VoteLedger,
    'startCandidacy',
    (original) =>
      function (this: VoteLedger, subject, self) {
        return original.call(this, subject, self);
      },
  );
}

testMutations([
  {
    name: 'the election for one master voids those for the others',
    apply: () =>
      all(
        separateEpochs(),
        patch(
          VoteLedger,
          'request',
          (original) =>
            function (this: VoteLedger, subject, epoch, candidate) {
              return original.call(this, subject, epoch, candidate);
            },
        ),
      ),
    plan: candidatesForDifferentMasters,
    timings: 30,
    rules: ['separate-elections'],
  },
  {
    name: 'a sentinel votes for a second candidate while the first one is at work',
    apply: () =>
      all(
        separateEpochs(),
        patch(VoteCommitment, 'excludes', () => () => false),
      ),
    plan: candidatesInDifferentEpochs,
    timings: 5,
    rules: ['one-leader-at-a-time'],
  },
  {
    name: 'a fast replica does not give way to one with more data',
    apply: () =>
      patch(ElectionRanking, 'exactRank', () => () => ({ rank: 0, isRankCertain: true, queuePosition: 0 })),
    // Both replicas in turn lack the last writes.
    plan: (seed) =>
      clusterScenario(
        seed,
        [
          at(2500, 2000, { kind: 'partition', left: [seed.endsWith('1') ? 'r1-1' : 'r1-2'], right: ['m1'] }),
          DEATH,
        ],
        { replicas: [2, 1, 1], electionDelay: 'fast' },
      ),
    timings: 4,
    rules: ['best-placed'],
  },
  {
    name: 'votes of an earlier epoch count in a repeated election',
    apply: () =>
      patch(
        Ballot,
        'open',
        (original) =>
          function (this: Ballot, epoch) {
            const voters = [...this.voters];
            original.call(this, epoch);
            for (const voter of voters) this.add(voter, epoch);
          },
      ),
    // The replica reaches one of the two voters in its first epoch, and the other one in its second epoch.
    plan: (seed) =>
      clusterScenario(
        seed,
        [
          DEATH,
          at(3500, 1500, { kind: 'partition', left: ['r1-1'], right: ['m3'] }),
          at(4550, 4000, { kind: 'partition', left: ['r1-1'], right: ['m2'] }),
        ],
        { electionDelay: 'fast' },
      ),
    timings: 3,
    rules: ['election-majority'],
  },
  {
    name: 'a master grants a repeated request against a master that has recovered',
    apply: () =>
      patch(
        FailoverVoter,
        'handleRequest',
        (original) =>
          function (this: FailoverVoter, candidate, header) {
            original.call(this, candidate, { ...header, isConditional: false });
          },
      ),
    // The first requests are lost with their connections. By the next one the voters hear m1 again, and its replica does not.
    plan: (seed) =>
      clusterScenario(
        seed,
        [
          at(1000, 1100, { kind: 'kill', target: 'm1' }),
          at(1000, 4000, { kind: 'partition', left: ['m1'], right: ['r1-1'] }),
          at(1900, 700, { kind: 'slow-link', left: ['r1-1'], right: ['m2', 'm3'], minMs: 300, maxMs: 300 }),
          at(2600, 0, { kind: 'cut', left: ['r1-1'], right: ['m2', 'm3'] }),
        ],
        { electionDelay: 'fast' },
      ),
    timings: 3,
    rules: ['recovered-master'],
  },
  {
    name: 'the first request for votes has no condition',
    apply: () =>
      patch(
        BusMessageSender,
        'requestVotes',
        (original) =>
          function (this: BusMessageSender, flags, except) {
            original.call(this, { ...flags, isConditional: false }, except);
          },
      ),
    // The replica reads the FAIL message when the voters hear m1 again.
    plan: (seed) =>
      clusterScenario(
        seed,
        [at(1000, 1800, { kind: 'pause', target: 'm1' }), at(1000, 2300, { kind: 'pause', target: 'r1-1' })],
        { electionDelay: 'fast' },
      ),
    timings: 3,
    rules: ['recovered-master'],
  },
]);
