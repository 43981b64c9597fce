/** Deliberate faults in durable groups. Each one breaks a rule that keeps acknowledged writes and reads correct. */
import { MasterFitness } from '../../src/cluster/master-fitness.js';
import { isSameAddress } from '../../src/failover/durable/addresses.js';
import { CatchUp } from '../../src/failover/durable/catch-up.js';
import { Encounters } from '../../src/failover/durable/encounters.js';
import { GroupMachine } from '../../src/failover/durable/group-machine.js';
import { allMembers, hasMember } from '../../src/failover/durable/group-record.js';
import { MemberSearch } from '../../src/failover/durable/member-search.js';
import { MemberState } from '../../src/failover/durable/member-state.js';
import { SaveProgress } from '../../src/failover/durable/save-progress.js';
import type { ServerFacts } from '../../src/failover/durable/steps.js';
import { NO_TERM } from '../../src/failover/durable/term.js';
import { Voter } from '../../src/failover/durable/voter.js';
import { AcknowledgedStream } from '../../src/replication/group/acknowledged-stream.js';
import { DurableGroup } from '../../src/replication/group/durable-group.js';
import { Lease } from '../../src/replication/group/lease.js';
import { MemberOffsets } from '../../src/replication/group/member-offsets.js';
import { ReplicaSession } from '../../src/replication/master/replica-session.js';
import { MonitoredMaster } from '../../src/sentinel/instances/master.js';
import { ServerInstance } from '../../src/sentinel/instances/server-instance.js';
import { drawDurablePlan } from '../../src/simulator/plan/draw-durable-plan.js';
import { withOperator } from '../../src/simulator/plan/families/index.js';
import {
  cutOffScenario,
  durableScenario,
  lastWritesAtPriorityZeroScenario,
  LONE_CANDIDATE,
  LONGER_OLD_HISTORY,
  masterAloneWithLogScenario,
  NEWCOMER_ELECTED,
  PROMISE_NEEDED,
  promotionWithinLeaseScenario,
  REPLACED_WITH_REPLIES,
  SECOND_COPY_LOST,
  STRANGER_JOINS,
  VOTER_STAYS_WITH_MASTER,
} from '../../src/simulator/scenarios/durable-scenarios.js';
import {
  masterCutFromReplicas,
  masterDiesAfterReplacement,
  modeSwitchedOn,
  replicasAtOneAddress,
  shardMasterCutFromReplicas,
  unwritableGroupFile,
} from '../../src/simulator/scenarios/operator-scenarios.js';
import { all, patch, wrapGetter, type Mutation } from './mutation.js';

const RULES = ['durable-writes', 'linearizable'];

/** Changes the description that each server gives of itself. */
export function patchAnswer(change: (answer: Description) => Description): () => void {
  return patch(
    MemberState,
    'describe',
    (original) =>
      function (this: MemberState, facts) {
        return change(original.call(this, facts));
      },
  );
}

/** Changes the facts that each server's state machine decides by. */
export function patchFacts(change: (facts: ServerFacts, machine: GroupMachine) => ServerFacts): () => void {
  return patch(
    GroupMachine,
    'step',
    (original) =>
      function (this: GroupMachine, event, nowMs, facts) {
        return original.call(this, event, nowMs, change(facts, this));
      },
  );
}

/** Each server takes its copy for whole after a restart. */
export function takeRecoveringForWhole(): () => void {
  return patch(
    MemberState,
    'restore',
    (original) =>
      function (this: MemberState, start, facts) {
        original.call(this, start, facts);
        this.noteWhole();
      },
  );
}

type TakeReport = ServerInstance['takeReport'];
type Description = ReturnType<MemberState['describe']>;

export const durableMutations: readonly Mutation[] = [
  {
    name: 'no candidate copies the last writes from a replica that must not take over',
    apply: () => patch(CatchUp, 'noteDefeat', () => () => undefined),
    plan: lastWritesAtPriorityZeroScenario,
    seeds: 1,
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
    seeds: 1,
    rules: ['availability'],
  },
  {
    name: 'recovering copies elect without a second look for one that does not count',
    apply: () => patch(MemberSearch, 'awaitsCopy', () => () => false),
    plan: () => withOperator(drawDurablePlan('cluster', '980004631', 'promised')),
    seeds: 1,
    rules: ['durable-writes'],
  },
  {
    name: 'a new server with copied keys and no record is taken for the member at its address',
    apply: () => patchAnswer((answer) => ({ ...answer, hasCopiedData: undefined })),
    plan: () => withOperator(drawDurablePlan('replication', '1100000058', 'promised')),
    seeds: 1,
    rules: ['liveness'],
  },
  {
    name: 'no replica takes over from a deposed master that its sentinels hold on to',
    apply: () => patchAnswer((answer) => ({ ...answer, isIncumbent: false })),
    plan: () => withOperator(drawDurablePlan('sentinel', '136500204', 'promised'), ['random', 'relocations']),
    seeds: 1,
    rules: ['availability', 'liveness'],
  },
  {
    name: 'no replica takes over when the others are empty or have just restarted',
    apply: () => patchAnswer((answer) => ({ ...answer, isRestored: false })),
    plan: () => ({
      ...withOperator(drawDurablePlan('sentinel', '143300118', 'promised'), ['random', 'proxy']),
      seed: 'mutation-26',
    }),
    seeds: 1,
    rules: ['availability', 'liveness'],
  },
  {
    name: 'an empty server that has met the group begins another one when it is promoted',
    apply: () => patch(Encounters, 'noteGroup', () => () => undefined),
    plan: () => ({
      ...withOperator(drawDurablePlan('replication', '22500947', 'promised')),
      seed: 'mutation-2',
    }),
    seeds: 1,
    rules: ['liveness'],
  },
  {
    name: 'a member loses its vote when durable mode is switched off and on there',
    apply: () => patch(MemberState, 'resumeVote', () => () => undefined),
    plan: () => withOperator(drawDurablePlan('sentinel', '9500042', 'promised'), ['random', 'proxy']),
    seeds: 1,
    rules: ['liveness'],
  },
  {
    name: 'a member of a durable group answers a candidate and goes on acknowledging',
    apply: () =>
      patch(
        Voter,
        'takeRequest',
        (original) =>
          function (this: Voter, step, request) {
            return original.call(this, step, request, NO_TERM);
          },
      ),
    plan: (seed) => durableScenario(seed, VOTER_STAYS_WITH_MASTER),
    seeds: 5,
    rules: RULES,
  },
  {
    name: 'a write is acknowledged before a replica has it',
    apply: () =>
      patch(
        MemberOffsets,
        'measure',
        (original) =>
          function (this: MemberOffsets, group, sessions, onDisk) {
            original.call(this, group, sessions, onDisk);
            this.reachedOffset = Infinity;
          },
      ),
    plan: (seed) => cutOffScenario(seed, 1),
    seeds: 3,
    rules: RULES,
  },
  {
    name: 'a master counts its own copy of a write for members that do not know it',
    apply: () =>
      patch(
        MemberState,
        'adopt',
        (original) =>
          function (this: MemberState, record, offset) {
            const { master, former } = record;
            if (master === this.id && former !== null && !hasMember(former, master))
              this.formerIds = [former.members[0]!.id];
            return original.call(this, record, offset);
          },
      ),
    plan: (seed) => durableScenario(seed, NEWCOMER_ELECTED),
    seeds: 5,
    rules: RULES,
  },
  {
    name: 'sentinels take the group of servers that have come back empty for one with acknowledged writes',
    apply: () =>
      all(
        // This rule keeps them from the promotion too.
        patch(MonitoredMaster, 'isOfSecondGroup', () => () => false),
        patch(
          ServerInstance,
          'takeReport' as never,
          (original: TakeReport) =>
            function (this: ServerInstance, ...args: Parameters<TakeReport>) {
              original.apply(this, args);
              if (this.durable !== null) this.durable = { ...this.durable, acknowledgements: 0 };
            } as never,
        ),
      ),
    plan: () => drawDurablePlan('sentinel', '7475', 'promised'),
    seeds: 1,
    rules: [...RULES, 'liveness', 'availability'],
  },
  {
    name: 'a candidate asks one member too few',
    apply: () =>
      patchAnswer((answer) => {
        const { record } = answer;
        if (record === null) return answer;
        return { ...answer, record: { ...record, acknowledgements: record.acknowledgements + 1 } };
      }),
    plan: (seed) => durableScenario(seed, LONE_CANDIDATE),
    seeds: 3,
    // A restarted master writes the wrong number into its next record, and may then wait for replicas that do not exist.
    rules: [...RULES, 'liveness', 'availability'],
  },
  {
    name: 'offsets of different histories are compared',
    apply: () =>
      patchAnswer((answer) => ({
        ...answer,
        history: { ...answer.history, term: { ...NO_TERM, number: 1 } },
      })),
    plan: (seed) => durableScenario(seed, LONGER_OLD_HISTORY),
    seeds: 5,
    rules: RULES,
  },
  {
    name: 'a master answers reads without knowing that it still is the master',
    apply: () => patch(Lease, 'ageMs', () => () => 0),
    plan: (seed) => cutOffScenario(seed, 1),
    seeds: 5,
    rules: RULES,
  },
  {
    name: 'a successor does not wait for the lease of the old master',
    apply: () => patchAnswer((answer) => ({ ...answer, boundForMs: 0 })),
    plan: promotionWithinLeaseScenario,
    seeds: 10,
    rules: ['linearizable'],
  },
  {
    name: 'a restarted member forgets whom it has promised to ignore',
    apply: () =>
      patch(
        MemberState,
        'restore',
        (original) =>
          function (this: MemberState, start, facts) {
            original.call(this, start, facts);
            this.promised = NO_TERM;
          },
      ),
    plan: (seed) => durableScenario(seed, PROMISE_NEEDED),
    seeds: 30,
    rules: RULES,
  },
  {
    name: 'a replica counts before it is a member',
    apply: () =>
      patch(
        MemberOffsets,
        'measure',
        (original) =>
          function (this: MemberOffsets, group, sessions, onDisk) {
            original.call(this, group, sessions, onDisk);
            const offsets = sessions.map((session) => session.confirmedOffset(onDisk)).sort((a, b) => b - a);
            const needed = group.record?.acknowledgements ?? Infinity;
            if (offsets.length < needed) return;
            this.reachedOffset = offsets[needed - 1];
            this.canConfirmWrites = true;
            this.canConfirmReads = true;
          },
      ),
    plan: (seed) => durableScenario(seed, STRANGER_JOINS),
    seeds: 5,
    rules: RULES,
  },
  {
    name: 'a replica that loads a snapshot counts as if it had the data',
    apply: () => patch(ReplicaSession, 'confirmedOffset', () => () => Infinity),
    plan: (seed) => cutOffScenario(seed, 1),
    seeds: 3,
    rules: RULES,
  },
  {
    name: 'a replica that has lost its data is taken for whole',
    apply: takeRecoveringForWhole,
    plan: (seed) => durableScenario(seed, SECOND_COPY_LOST),
    seeds: 3,
    rules: RULES,
  },
  {
    name: 'a change of members takes effect before enough members know it',
    apply: () =>
      patchFacts((facts, { member }) => {
        // Each replica claims to stand in for all members.
        const inheritedIds = member.record?.members.map(({ id }) => id) ?? [];
        const replicas = facts.replicas.map((each) => ({
          ...each,
          introduction: { ...each.introduction, inheritedIds },
        }));
        return { ...facts, replicas };
      }),
    plan: (seed) => durableScenario(seed, STRANGER_JOINS),
    seeds: 5,
    rules: RULES,
  },
  {
    name: 'the replies of a replaced master are sent',
    apply: () =>
      patch(
        AcknowledgedStream,
        'stop',
        () =>
          function (this: AcknowledgedStream) {
            this['server'].heldReplies.update(null);
          },
      ),
    plan: (seed) => durableScenario(seed, REPLACED_WITH_REPLIES),
    seeds: 5,
    rules: RULES,
  },
  {
    name: 'members are told apart by their address',
    apply: () =>
      patch(
        GroupMachine,
        'step',
        (original) =>
          function (this: GroupMachine, event, nowMs, facts) {
            // The last replica at an address claims the ids of the others.
            const replicas = facts.replicas.map((replica, index) => {
              const last = facts.replicas.findLastIndex(({ address }) =>
                isSameAddress(address, replica.address),
              );
              const formerIds = (this.member.record?.members ?? [])
                .filter(
                  (each) =>
                    index === last &&
                    each.id !== replica.introduction.id &&
                    isSameAddress(each, replica.address),
                )
                .map(({ id }) => id);
              return { ...replica, introduction: { ...replica.introduction, formerIds } };
            });
            return original.call(this, event, nowMs, { ...facts, replicas });
          },
      ),
    plan: replicasAtOneAddress,
    seeds: 3,
    rules: RULES,
  },
  {
    name: 'a master is whole after a power failure with any log',
    apply: takeRecoveringForWhole,
    plan: (seed) => masterAloneWithLogScenario(seed, 'aof-everysec'),
    seeds: 3,
    rules: RULES,
  },
  {
    name: 'a failed write of the group file counts',
    apply: () =>
      patch(
        SaveProgress,
        'endWrite',
        (original) =>
          function (this: SaveProgress, _hasSucceeded, nowMs) {
            original.call(this, true, nowMs);
          },
      ),
    plan: unwritableGroupFile,
    seeds: 3,
    rules: RULES,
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
    seeds: 1,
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
    seeds: 1,
    rules: ['availability', 'liveness'],
  },
  {
    name: 'an isolated master answers sentinels',
    apply: () => wrapGetter(DurableGroup, 'asksToBeReplaced', () => false),
    plan: masterCutFromReplicas,
    seeds: 1,
    rules: ['availability'],
  },
  {
    name: 'a shard keeps its isolated master',
    apply: () => wrapGetter(MasterFitness, 'hasLostMaster', () => false),
    plan: shardMasterCutFromReplicas,
    seeds: 1,
    rules: ['availability'],
  },
];
