/** Deliberate faults after which the bare servers of a durable group do not get over a burst of faults. */
import { CatchUp } from '../../../src/failover/durable/catch-up.js';
import { VoterState } from '../../../src/failover/durable/voter-state.js';
import { SeededRandom } from '../../../src/platform/virtual/index.js';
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
    apply: () => patch(CatchUp, 'noteDefeat', () => () => undefined),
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
    plan: onSlowDisks({
      shape: 'sentinels',
      fsync: 'always',
      barred: null,
      steps: [
        { action: 'isolate', target: 4, until: 'victory' },
        { action: 'start-all', target: 'candidate', until: 'change' },
        { action: 'start-all', target: 'candidate', until: 12 },
        { action: 'mend', target: 0, until: 600 },
        { action: 'restart', target: 3, until: 0 },
        { action: 'stop', target: 2, until: 0 },
        { action: 'mend', target: 0, until: 'campaign' },
        { action: 'stop', target: 1, until: 600 },
        { action: 'blackout', target: 4, until: 600 },
      ],
      absent: 4,
    }),
    timings: 30,
    rules: ['majority-serves'],
  },
]);
