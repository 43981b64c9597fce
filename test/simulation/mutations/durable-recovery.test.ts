/** Deliberate faults in the way that a durable group gets a master again. */
import { MasterHealth } from '../../../src/cluster/failure-detection/master-health.js';
import { CandidateCatchUp } from '../../../src/failover/durable/candidate-catch-up.js';
import { GroupMachine } from '../../../src/failover/durable/group-machine.js';
import { allMembers } from '../../../src/failover/durable/membership-record.js';
import { VoterState } from '../../../src/failover/durable/voter-state.js';
import { DurableGroup } from '../../../src/replication/group/durable-group.js';
import { lastWritesAtPriorityZeroScenario } from '../../simulator/scenarios/durable-scenarios.js';
import {
  masterCutFromReplicas,
  masterDiesAfterReplacement,
  modeSwitchedOn,
  shardMasterCutFromReplicas,
} from '../../simulator/scenarios/operator-scenarios.js';
import { testMutations } from './mutation.js';
import { patch, wrapGetter } from './patch.js';

testMutations([
  {
    name: 'no candidate copies the last writes from a replica that must not take over',
    apply: () => patch(CandidateCatchUp, 'onElectionLost', () => () => undefined),
    plan: lastWritesAtPriorityZeroScenario,
    rules: ['availability'],
  },
  {
    name: 'a changed mode repeats no handshake',
    apply: () =>
      patch(
        GroupMachine,
        'step',
        (original) =>
          function (this: GroupMachine, ...args) {
            const { persist, actions } = original.apply(this, args);
            return {
              persist,
              actions: actions.filter((each) => each.do !== 'reconnect' && each.do !== 'disconnect'),
            };
          },
      ),
    plan: modeSwitchedOn,
    rules: ['liveness', 'availability'],
  },
  {
    name: 'a replaced replica stays a member',
    apply: () =>
      patch(
        VoterState,
        'propose',
        (original) =>
          function (this: VoterState, record, position) {
            // The master proposes the removal again and again. A revision that is never saved ends that.
            const removesOnly =
              record.former !== null && record.members.length < record.former.members.length;
            return removesOnly
              ? Infinity
              : original.call(this, { ...record, members: allMembers(record) }, position);
          },
      ),
    plan: masterDiesAfterReplacement,
    rules: ['availability', 'liveness'],
  },
  {
    name: 'an isolated master answers sentinels',
    apply: () => wrapGetter(DurableGroup, 'requestsReplacement', () => false),
    plan: masterCutFromReplicas,
    rules: ['availability'],
  },
  {
    name: 'a shard keeps its isolated master',
    apply: () => wrapGetter(MasterHealth, 'hasLostMaster', () => false),
    plan: shardMasterCutFromReplicas,
    rules: ['availability'],
  },
]);
