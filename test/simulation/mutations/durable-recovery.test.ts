/** Deliberate faults in the way that a durable group gets a master again. */
import { MasterFitness } from '../../../src/cluster/master-fitness.js';
import { CatchUp } from '../../../src/failover/durable/catch-up.js';
import { Encounters } from '../../../src/failover/durable/encounters.js';
import { GroupMachine } from '../../../src/failover/durable/group-machine.js';
import { allMembers } from '../../../src/failover/durable/group-record.js';
import { MemberState } from '../../../src/failover/durable/member-state.js';
import { DurableGroup } from '../../../src/replication/group/durable-group.js';
import { drawDurablePlan } from '../../../src/simulator/plan/draw-durable-plan.js';
import { withOperator } from '../../../src/simulator/plan/families/index.js';
import { lastWritesAtPriorityZeroScenario } from '../../../src/simulator/scenarios/durable-scenarios.js';
import {
  masterCutFromReplicas,
  masterDiesAfterReplacement,
  modeSwitchedOn,
  shardMasterCutFromReplicas,
} from '../../../src/simulator/scenarios/operator-scenarios.js';
import { patchAnswer } from './durable-patches.js';
import { testMutations } from './mutation.js';
import { all, patch, wrapGetter } from './patch.js';

testMutations([
  {
    name: 'no candidate copies the last writes from a replica that must not take over',
    apply: () => patch(CatchUp, 'noteDefeat', () => () => undefined),
    plan: lastWritesAtPriorityZeroScenario,
    rules: ['availability'],
  },
  {
    name: 'members do not ask a server that has called them from an unknown address',
    apply: () =>
      all(
        patch(MemberState, 'noteAnnouncement', () => () => undefined),
        patch(MemberState, 'noteVisitor', () => () => undefined),
      ),
    plan: () => withOperator(drawDurablePlan('sentinel', '9600036', 'promised'), ['random', 'proxy']),
    rules: ['availability'],
  },
  {
    name: 'a new server with copied keys and no record is taken for the member at its address',
    apply: () => patchAnswer((answer) => ({ ...answer, hasCopiedData: undefined })),
    plan: () => withOperator(drawDurablePlan('replication', '1100000058', 'promised')),
    rules: ['liveness'],
  },
  {
    name: 'no replica takes over from a deposed master that its sentinels hold on to',
    apply: () => patchAnswer((answer) => ({ ...answer, isIncumbent: false })),
    plan: () => withOperator(drawDurablePlan('sentinel', '136500204', 'promised'), ['random', 'relocations']),
    rules: ['availability', 'liveness'],
  },
  {
    name: 'no replica takes over when the others are empty or have just restarted',
    apply: () => patchAnswer((answer) => ({ ...answer, isRestored: false })),
    plan: () => ({
      ...withOperator(drawDurablePlan('sentinel', '143300118', 'promised'), ['random', 'proxy']),
      seed: 'mutation-26',
    }),
    rules: ['availability', 'liveness'],
  },
  {
    name: 'an empty server that has met the group begins another one when it is promoted',
    apply: () => patch(Encounters, 'noteGroup', () => () => undefined),
    plan: () => ({
      ...withOperator(drawDurablePlan('replication', '22500947', 'promised')),
      seed: 'mutation-2',
    }),
    rules: ['liveness'],
  },
  {
    name: 'a member loses its vote when durable mode is switched off and on there',
    apply: () => patch(MemberState, 'resumeVote', () => () => undefined),
    plan: () => withOperator(drawDurablePlan('sentinel', '9500042', 'promised'), ['random', 'proxy']),
    rules: ['liveness'],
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
        MemberState,
        'propose',
        (original) =>
          function (this: MemberState, record, position) {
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
    apply: () => wrapGetter(DurableGroup, 'asksToBeReplaced', () => false),
    plan: masterCutFromReplicas,
    rules: ['availability'],
  },
  {
    name: 'a shard keeps its isolated master',
    apply: () => wrapGetter(MasterFitness, 'hasLostMaster', () => false),
    plan: shardMasterCutFromReplicas,
    rules: ['availability'],
  },
]);
