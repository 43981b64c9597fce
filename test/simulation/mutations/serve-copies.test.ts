/** Deliberate faults in the judgment of which copies of a `vedette serve` group have all writes. */
import { DurabilityClaims } from '../../../src/failover/durable/durability-claim.js';
import { VoterState } from '../../../src/failover/durable/voter-state.js';
import { Poller } from '../../../src/failover/durable/member-poll.js';
import { WitnessTracker } from '../../../src/failover/durable/witness-tracker.js';
import { GroupStateFile } from '../../../src/replication/group/group-state-file.js';
import { namedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { takeRecoveringForWhole } from './durable-patches.js';
import { testMutations } from './mutation.js';
import { all, patch } from './patch.js';

testMutations([
  {
    name: 'a recovering copy is taken for whole',
    apply: takeRecoveringForWhole,
    plan: (seed) =>
      namedScenario('with everysec two fail together, and one returns from a power failure', seed),
    timings: 5,
    rules: ['durable-writes'],
  },
  {
    name: 'a copy that no longer counts is taken as evidence',
    apply: () =>
      patch(
        Poller,
        'onResponse',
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
    timings: 3,
    rules: ['durable-writes'],
  },
  {
    name: 'the witness does not tell how much the only copy had on disk',
    apply: () =>
      patch(
        Poller,
        'onResponse',
        (original) =>
          function (this: Poller, step, id, address, result, peerHost) {
            const answer = typeof result === 'string' ? result : { ...result, masterSyncedOffset: undefined };
            original.call(this, step, id, address, answer, peerHost);
          },
      ),
    plan: (seed) =>
      namedScenario('beside a witness the only copy that counts comes back with an older log', seed),
    timings: 3,
    rules: ['durable-writes'],
  },
  {
    name: 'an older content of a vote is taken for the present one',
    apply: () =>
      patch(
        GroupStateFile,
        'read',
        (original) =>
          function (this: GroupStateFile) {
            return { ...original.call(this), isFileCopied: false };
          },
      ),
    plan: (seed) =>
      namedScenario(
        'the witness gets its file from before the stale copy left, while the master is away',
        seed,
      ),
    timings: 3,
    rules: ['durable-writes'],
  },
  {
    name: 'a restored file is taken to have the latest record',
    apply: () =>
      patch(
        VoterState,
        'describe',
        (original) =>
          function (this: VoterState, facts) {
            const answer = original.call(this, facts);
            return answer.isRecovering ? { ...answer, id: answer.inheritedIds[0] ?? answer.id } : answer;
          },
      ),
    plan: (seed) =>
      namedScenario('a former master meets a member whose folder is from before the failover', seed),
    timings: 3,
    rules: ['durable-writes'],
  },
  {
    name: 'the mark of an orderly stop stays',
    apply: () =>
      all(
        patch(
          DurabilityClaims,
          'update',
          (original) =>
            function (this: DurabilityClaims, ...args) {
              if (this.current?.kind !== 'stopped') original.apply(this, args);
            },
        ),
        patch(
          DurabilityClaims,
          'limitOffset',
          (original) =>
            function (this: DurabilityClaims, log) {
              return this.current?.kind === 'stopped' ? Infinity : original.call(this, log);
            },
        ),
      ),
    plan: (seed) => namedScenario('the same after that one has stopped in order before', seed),
    timings: 5,
    rules: ['durable-writes'],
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
    timings: 3,
    rules: ['durable-writes', 'linearizable'],
  },
]);
