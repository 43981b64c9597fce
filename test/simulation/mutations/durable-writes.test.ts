/** Deliberate faults in durable groups. Each one breaks a rule that keeps acknowledged writes and reads correct. */
import { isSameAddress } from '../../../src/failover/durable/addresses.js';
import { GroupMachine } from '../../../src/failover/durable/group-machine.js';
import { hasMember } from '../../../src/failover/durable/membership-record.js';
import { VoterState } from '../../../src/failover/durable/voter-state.js';
import { StateSaveTracker } from '../../../src/failover/durable/state-save-tracker.js';
import { NO_TERM } from '../../../src/failover/durable/term.js';
import { Voter } from '../../../src/failover/durable/voter.js';
import { WriteQuorumWait } from '../../../src/replication/group/write-quorum-wait.js';
import { ReadLease } from '../../../src/replication/group/read-lease.js';
import { MemberOffsets } from '../../../src/replication/group/member-offsets.js';
import { UncommittedWriteKeys } from '../../../src/replication/group/uncommitted-write-keys.js';
import { RepliesAwaitingDurability } from '../../../src/engine/server/clients/replies-awaiting-durability.js';
import { ReplicaSession } from '../../../src/replication/master/replica-session.js';
import { Acknowledger } from '../../../src/replication/replica/acknowledger.js';
import {
  cutOffScenario,
  durableScenario,
  ISOLATED_CANDIDATE,
  LONGER_OLD_HISTORY,
  masterAloneWithLogScenario,
  NEWCOMER_ELECTED,
  powerLossDuringBatchesScenario,
  PROMISE_NEEDED,
  promotionWithinLeaseScenario,
  REPLACED_WITH_REPLIES,
  IN_SYNC_REPLICA_LOST,
  NEW_REPLICA_JOINS_ISOLATED_MASTER,
  VOTER_STAYS_WITH_MASTER,
} from '../../simulator/scenarios/durable-scenarios.js';
import { replicasAtOneAddress, unwritableGroupFile } from '../../simulator/scenarios/operator-scenarios.js';
import { patchAnswer, patchFacts, takeRecoveringForWhole } from './durable-patches.js';
import { testMutations } from './mutation.js';
import { patch } from './patch.js';

const RULES = ['durable-writes', 'linearizable'];

testMutations([
  {
    name: 'a member of a durable group answers a candidate and goes on acknowledging',
    apply: () =>
      patch(
        Voter,
        'handleVoteRequest',
        (original) =>
          function (this: Voter, step, request) {
            return original.call(this, step, request, NO_TERM);
          },
      ),
    plan: (seed) => durableScenario(seed, VOTER_STAYS_WITH_MASTER),
    timings: 5,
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
    timings: 3,
    rules: RULES,
  },
  {
    name: 'with appendfsync always a replica counts before its fsync has ended',
    apply: () => [
      ...patch(Acknowledger, 'isUrgent', () => () => true),
      ...patch(
        ReplicaSession,
        'confirmedOffset',
        (original) =>
          function (this: ReplicaSession, onDisk) {
            const offset = original.call(this, onDisk);
            return onDisk && offset > 0 ? this.ackOffset : offset;
          },
      ),
    ],
    plan: powerLossDuringBatchesScenario,
    timings: 15,
    rules: RULES,
  },
  {
    name: 'with appendfsync always a replica that has got batches counts without an acknowledgement',
    apply: () => {
      const batched = new WeakSet<ReplicaSession>();
      return patch(
        ReplicaSession,
        'confirmedOffset',
        (original) =>
          function (this: ReplicaSession, onDisk) {
            if (this.isSpare && this.pendingBytes > 0) batched.add(this);
            return batched.has(this) ? Infinity : original.call(this, onDisk);
          },
      );
    },
    plan: powerLossDuringBatchesScenario,
    timings: 15,
    rules: RULES,
  },
  {
    name: 'with appendfsync always a read does not wait for the writes of its key',
    apply: () => patch(UncommittedWriteKeys, 'onPropagated', () => () => undefined),
    plan: powerLossDuringBatchesScenario,
    timings: 15,
    rules: ['linearizable'],
  },
  {
    name: 'with appendfsync always a read of confirmed data needs no lease',
    apply: () =>
      patch(
        RepliesAwaitingDurability,
        'mustHold',
        (original) =>
          function (this: RepliesAwaitingDurability, client) {
            client.needsLease = false;
            return original.call(this, client);
          },
      ),
    plan: (seed) => {
      const plan = promotionWithinLeaseScenario(seed);
      return { ...plan, topology: { ...plan.topology, persistence: 'aof-always' } } as typeof plan;
    },
    timings: 10,
    rules: ['linearizable'],
  },
  {
    name: 'a master counts its own copy of a write for members that do not know it',
    apply: () =>
      patch(
        VoterState,
        'adopt',
        (original) =>
          function (this: VoterState, record, offset) {
            const { master, former } = record;
            if (master === this.id && former !== null && !hasMember(former, master))
              this.formerIds = [former.members[0]!.id];
            return original.call(this, record, offset);
          },
      ),
    plan: (seed) => durableScenario(seed, NEWCOMER_ELECTED),
    timings: 5,
    rules: RULES,
  },
  {
    name: 'a candidate asks one member too few',
    apply: () =>
      patchAnswer((answer) => {
        const { record } = answer;
        if (record === null) return answer;
        return { ...answer, record: { ...record, acknowledgements: record.acknowledgements + 1 } };
      }),
    plan: (seed) => durableScenario(seed, ISOLATED_CANDIDATE),
    timings: 3,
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
    timings: 5,
    rules: RULES,
  },
  {
    name: 'a master answers reads without knowing that it still is the master',
    apply: () => patch(ReadLease, 'ageMs', () => () => 0),
    plan: (seed) => cutOffScenario(seed, 1),
    timings: 5,
    rules: RULES,
  },
  {
    name: 'a successor does not wait for the lease of the old master',
    apply: () => patchAnswer((answer) => ({ ...answer, boundForMs: 0 })),
    plan: promotionWithinLeaseScenario,
    timings: 10,
    rules: ['linearizable'],
  },
  {
    name: 'a restarted member forgets whom it has promised to ignore',
    apply: () =>
      patch(
        VoterState,
        'restore',
        (original) =>
          function (this: VoterState, start, facts) {
            original.call(this, start, facts);
            this.promised = NO_TERM;
          },
      ),
    plan: (seed) => durableScenario(seed, PROMISE_NEEDED),
    timings: 30,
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
    plan: (seed) => durableScenario(seed, NEW_REPLICA_JOINS_ISOLATED_MASTER),
    timings: 5,
    rules: RULES,
  },
  {
    name: 'a replica that loads a snapshot counts as if it had the data',
    apply: () => patch(ReplicaSession, 'confirmedOffset', () => () => Infinity),
    plan: (seed) => cutOffScenario(seed, 1),
    timings: 3,
    rules: RULES,
  },
  {
    name: 'a replica that has lost its data is taken for whole',
    apply: takeRecoveringForWhole,
    plan: (seed) => durableScenario(seed, IN_SYNC_REPLICA_LOST),
    timings: 3,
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
    plan: (seed) => durableScenario(seed, NEW_REPLICA_JOINS_ISOLATED_MASTER),
    timings: 5,
    rules: RULES,
  },
  {
    name: 'the replies of a replaced master are sent',
    apply: () =>
      patch(
        WriteQuorumWait,
        'stop',
        () =>
          function (this: WriteQuorumWait) {
            this['server'].heldReplies.update(null);
          },
      ),
    plan: (seed) => durableScenario(seed, REPLACED_WITH_REPLIES),
    timings: 5,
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
    timings: 3,
    rules: RULES,
  },
  {
    name: 'a master is whole after a power failure with any log',
    apply: takeRecoveringForWhole,
    plan: (seed) => masterAloneWithLogScenario(seed, 'aof-everysec'),
    timings: 3,
    rules: RULES,
  },
  {
    name: 'a failed write of the group file counts',
    apply: () =>
      patch(
        StateSaveTracker,
        'endWrite',
        (original) =>
          function (this: StateSaveTracker, _hasSucceeded, nowMs) {
            original.call(this, true, nowMs);
          },
      ),
    plan: unwritableGroupFile,
    timings: 3,
    rules: RULES,
  },
]);
