/** Deliberate faults in durable groups. Each one breaks a rule that keeps acknowledged writes and reads correct. */
import { NO_TERM, type MemberId } from '../../src/failover/durable/term.js';
import { AcknowledgedStream } from '../../src/replication/group/acknowledged-stream.js';
import { DurableGroup } from '../../src/replication/group/durable-group.js';
import { GroupKnowledge } from '../../src/replication/group/group-knowledge.js';
import { Lease } from '../../src/replication/group/lease.js';
import { MemberOffsets } from '../../src/replication/group/member-offsets.js';
import { MembershipKeeper } from '../../src/replication/group/membership-keeper.js';
import { formatAnswer } from '../../src/failover/durable/answer-text.js';
import { ReplicaSession } from '../../src/replication/master/replica-session.js';
import { Replica } from '../../src/sentinel/instances/replica.js';
import { drawDurablePlan } from '../../src/simulator/plan/draw-durable-plan.js';
import {
  cutOffScenario,
  durableScenario,
  LONGER_OLD_HISTORY,
  PROMISE_NEEDED,
  STRANGER_JOINS,
} from '../../src/simulator/scenarios/durable-scenarios.js';
import { patch, type Mutation } from './mutation.js';

const RULES = ['durable-writes', 'linearizable'];

/** Replaces a getter of a class until the returned function is called. */
function patchGetter<Class extends object, Name extends keyof Class>(
  { prototype }: { readonly prototype: Class },
  name: Name,
  replace: (original: Class[Name], self: Class) => Class[Name],
): () => void {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name)!;
  Object.defineProperty(prototype, name, {
    ...descriptor,
    get(this: Class) {
      return replace(descriptor.get!.call(this) as Class[Name], this);
    },
  });
  return () => Object.defineProperty(prototype, name, descriptor);
}

function durable(kind: 'replication' | 'sentinel'): Mutation['plan'] {
  return (seed) => drawDurablePlan(kind, seed, 'promised');
}

export const durableMutations: readonly Mutation[] = [
  {
    name: 'a member of a durable group answers a candidate and goes on acknowledging',
    apply: () =>
      patch(
        DurableGroup,
        'prepare',
        () =>
          function (this: DurableGroup, _term, answer) {
            answer(formatAnswer(this.answer));
          },
      ),
    plan: durable('replication'),
    seeds: 60,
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
    plan: durable('replication'),
    seeds: 60,
    rules: RULES,
  },
  {
    name: 'a master counts its own copy of a write for members that do not know it',
    apply: () =>
      patchGetter(DurableGroup, 'record', (record) => {
        if (record === null || record.former === null) return record;
        const master = record.members.filter(({ id }) => id === record.master);
        return { ...record, former: { ...record.former, members: [...record.former.members, ...master] } };
      }),
    plan: (seed) => ({ ...drawDurablePlan('replication', '6888', 'promised'), seed }),
    seeds: 20,
    rules: RULES,
  },
  {
    name: 'sentinels take the group of servers that have come back empty for one with acknowledged writes',
    apply: () =>
      patch(
        Replica,
        'take',
        (original) =>
          function (this: Replica, ...args) {
            original.apply(this, args);
            if (this.durable !== null) this.durable = { ...this.durable, acknowledgements: 0 };
          },
      ),
    plan: (seed) => ({ ...drawDurablePlan('sentinel', '8835', 'promised'), seed }),
    seeds: 20,
    rules: [...RULES, 'liveness'],
  },
  {
    name: 'a candidate asks one member too few',
    apply: () =>
      patchGetter(DurableGroup, 'answer', (answer) => {
        const { record } = answer;
        if (record === null) return answer;
        return { ...answer, record: { ...record, acknowledgements: record.acknowledgements + 1 } };
      }),
    plan: durable('replication'),
    seeds: 60,
    // A restarted master writes the wrong number into its next record, and may then wait for replicas that do not exist.
    rules: [...RULES, 'liveness'],
  },
  {
    name: 'offsets of different histories are compared',
    apply: () =>
      patchGetter(DurableGroup, 'answer', (answer) =>
        answer.record === null
          ? answer
          : { ...answer, record: { ...answer.record, term: { number: 1, owner: NO_TERM.owner } } },
      ),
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
    // With a new id the promise alone would not matter: nobody counts the server before it is a member again.
    name: 'a restarted member keeps its id and forgets whom it has promised to ignore',
    apply: () =>
      patch(
        GroupKnowledge,
        'load',
        (original) =>
          function (this: GroupKnowledge, datasetOffset) {
            original.call(this, datasetOffset);
            this['promisedTerm'] = NO_TERM;
            if (this['formerId'] !== null) this['id'] = this['formerId'];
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
    plan: durable('replication'),
    seeds: 60,
    rules: RULES,
  },
  {
    name: 'a replica that has lost its data keeps its id',
    apply: () =>
      patch(
        GroupKnowledge,
        'load',
        (original) =>
          function (this: GroupKnowledge, datasetOffset) {
            original.call(this, datasetOffset);
            if (this['formerId'] !== null) this['id'] = this['formerId'] as MemberId;
          },
      ),
    plan: durable('replication'),
    seeds: 60,
    rules: RULES,
  },
  {
    name: 'a change of members takes effect before enough members know it',
    apply: () => patch(MembershipKeeper, 'isRecorded' as never, () => (() => true) as never),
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
    plan: durable('replication'),
    seeds: 60,
    rules: RULES,
  },
];
