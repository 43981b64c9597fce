/** Deliberate faults after which the bare servers of a durable group do not get over a burst of faults. */
import { CandidateCatchUp } from '../../../src/failover/durable/candidate-catch-up.js';
import { VoterState } from '../../../src/failover/durable/voter-state.js';
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { Reinstatement } from '../../../src/sentinel/failover/master-reinstatement.js';
import { BareGroup } from '../../support/bare-group.js';
import type { Burst } from '../bursts/plans.js';
import { BurstRun } from '../bursts/run.js';
import { testMutationsWith, type Runner } from './mutation.js';
import { patch } from './patch.js';

const runBurst: Runner<Burst> = (burst) => {
  try {
    const lost = new BurstRun(burst).execute();
    return lost.length === 0 ? null : { rule: 'durable-writes', report: `lost: ${lost.join()}` };
  } catch (error) {
    if (!(error instanceof Error) || !error.message.startsWith('The group does not serve.')) throw error;
    return { rule: 'majority-serves', report: error.message };
  }
};

/** On slow disks a fault is likely to come between two writes that belong together. */
function onSlowDisks(burst: Omit<Burst, 'seed' | 'slowestSyncMs'>): (seed: string) => Burst {
  return (seed) => ({ ...burst, slowestSyncMs: 40, seed: new SeededRandom(seed).integer(2 ** 31) });
}

testMutationsWith(runBurst, [
  {
    name: 'no server of a directed group gets the last writes of a replica with priority 0',
    apply: () => patch(CandidateCatchUp, 'onElectionLost', () => () => undefined),
    plan: onSlowDisks({
      shape: 'directed',
      fsync: 'everysec',
      barred: 'b',
      steps: [{ action: 'blackout', target: 2, until: 'campaign' }],
      absent: 4,
    }),
    timings: 30,
    rules: ['majority-serves'],
  },
]);

/** `a` executes a write while it campaigns, and restarts. With `b` gone, only a whole `a` can show that no write is missing. */
const restartAfterCampaign: Runner<null> = () => {
  const group = new BareGroup({ shape: 'directed', fsync: 'always' });
  group.each('ac', 'kill');
  group.each('b', 'freeze');
  group.each('a', 'start');
  group.until(() => group.stateOf('a')?.stateName === 'standing');
  group.send('a', ['SET', 'unplaced', 1], () => undefined);
  group.advance(100);
  group.each('ab', 'kill');
  group.each('ac', 'start');
  return group.acceptsWrite(10_000) ? null : { rule: 'majority-serves', report: group.describe() };
};

testMutationsWith(restartAfterCampaign, [
  {
    name: 'a master that has written during its campaign is recovering after its next start',
    apply: () =>
      patch(
        VoterState,
        'restore',
        (original) =>
          function (this: VoterState, start, facts) {
            const saved = start.saved && { ...start.saved, claim: null };
            original.call(this, start.dataset?.ending === 'unplaced' ? { ...start, saved } : start, facts);
          },
      ),
    plan: () => null,
    rules: ['majority-serves'],
  },
]);

/** The sentinels miss the switchover from `a` to `c`, and then `c` dies. They still monitor `a`, and `b` has priority 0. */
const missedSwitchover: Runner<{ readonly isBehind: boolean }> = ({ isBehind }) => {
  const group = new BareGroup({ shape: 'sentinels', fsync: 'always', barred: 'b' });
  const reconnectSentinels = group.cut('xy', 'abc');
  group.send('a', ['FAILOVER', 'TO', group.address('c'), 6379], () => undefined);
  group.untilHolds(() => group.masters.join() === 'c');
  group.send('b', ['REPLICAOF', group.address('c'), 6379], () => undefined);
  group.untilHolds(() => group.stateOf('c')?.status().leadership?.survivesFailure === true);
  if (isBehind) group.cut('a', 'c');
  group.write();
  group.advance(100);
  group.each('c', 'kill');
  reconnectSentinels();
  return group.acceptsWrite(40_000) ? null : { rule: 'majority-serves', report: group.describe() };
};

testMutationsWith(
  missedSwitchover,
  [false, true].map((isBehind) => ({
    name: `sentinels never promote the monitored server, which ${isBehind ? 'lacks' : 'has'} the last write`,
    apply: () => patch(Reinstatement, 'isDue', () => () => false),
    plan: () => ({ isBehind }),
    rules: ['majority-serves'],
  })),
);
