/** Scripts of events for the state machine of a durable group: what it saves before it speaks. */
import { describe, expect, it } from 'vitest';
import type { GroupAnswer } from '../../../../src/failover/durable/answer.js';
import type { GroupRecord } from '../../../../src/failover/durable/group-record.js';
import type { ReplicaLink } from '../../../../src/failover/durable/steps.js';
import { NO_TERM } from '../../../../src/failover/durable/term.js';
import { DrivenMachine } from '../../../support/driven-machine.js';
import { memberId, recordOf } from '../../../support/durable-world.js';

const SAVED = { kind: 'persisted', error: null } as const;
const FAILED = { kind: 'persisted', error: 'No space left on device' } as const;
const LATER_TERM = { number: 5, owner: memberId(2) };

function answerOf(number: number, record: GroupRecord | null): GroupAnswer {
  const promised = record?.term ?? NO_TERM;
  const id = memberId(number);
  return {
    id,
    formerId: null,
    promised,
    isMaster: false,
    isFollowing: false,
    record,
    offset: 100,
    boundForMs: 0,
  };
}

/** A replica that is a member beside `master` and `other`, with its state on disk. */
function startReplica(): DrivenMachine & { readonly record: GroupRecord } {
  const replica = new DrivenMachine({ master: { host: 'master', port: 1 }, offset: 100 });
  const members = [
    { id: memberId(0), host: 'master', port: 1 },
    { id: replica.machine.member.id, host: 'self', port: 1 },
    { id: memberId(2), host: 'other', port: 1 },
  ];
  const record = { ...recordOf(2, 1), members };
  replica.send({ kind: 'started', saved: null, dataset: null });
  replica.send({ kind: 'record-received', record });
  replica.send(SAVED);
  return Object.assign(replica, { record });
}

describe('a voter', () => {
  it('closes the link to its master at once, and answers when its promise is on disk', () => {
    const replica = startReplica();
    expect(replica.send({ kind: 'vote-requested', request: 1, term: LATER_TERM })).toMatchObject({
      persist: { promised: LATER_TERM },
      actions: [{ do: 'fence' }],
    });
    expect(replica.send(SAVED).actions).toMatchObject([{ do: 'vote', answer: { promised: LATER_TERM } }]);
  });

  it('refuses while the promise is not on disk, also when it is asked again', () => {
    const replica = startReplica();
    replica.send({ kind: 'vote-requested', request: 1, term: LATER_TERM });
    replica.send(FAILED);
    expect(replica.actions('vote')).toMatchObject([{ request: 1, answer: null }]);
    replica.send({ kind: 'vote-requested', request: 2, term: LATER_TERM });
    expect(replica.actions('vote')).toMatchObject([{ request: 2, answer: null }]);
    replica.nowMs = replica.machine.wakeAtMs;
    expect(replica.send({ kind: 'look' }).persist).toMatchObject({ promised: LATER_TERM });
  });
});

describe('a candidate', () => {
  it('does not take a late answer of the pre-vote for a promise', () => {
    const replica = startReplica();
    replica.send({ kind: 'campaign', request: 1, cause: 'ordered' });
    const [{ poll, address }] = replica.actions('ask');
    replica.answer('other', answerOf(2, replica.record));
    const [, vote] = replica.actions('ask');
    replica.send(SAVED);
    replica.send({ kind: 'answered', poll, address, result: answerOf(0, replica.record) });
    expect(replica.actions('campaign-ended')).toEqual([]);
    const result = { ...answerOf(2, replica.record), promised: vote.term };
    replica.send({ kind: 'answered', poll: vote.poll, address: vote.address, result });
    expect(replica.actions('campaign-ended')).toMatchObject([{ refusal: null }]);
  });

  it('answers each caller, also when its role changes meanwhile', () => {
    const replica = startReplica();
    for (const request of [1, 2]) replica.send({ kind: 'campaign', request, cause: 'ordered' });
    replica.send({ kind: 'demoted' });
    expect(replica.actions('campaign-ended').map(({ request }) => request)).toEqual([1, 2]);
  });
});

describe('a server that has given its promise during a handshake', () => {
  function synchronise(event: 'master' | 'successor', term: typeof LATER_TERM): DrivenMachine {
    const server = startReplica();
    const other = { ...answerOf(2, server.record), isMaster: event === 'master' };
    server.send({ kind: 'handshake-begun' });
    if (event === 'master') server.send({ kind: 'master-introduced', master: other });
    else server.send({ kind: 'successor-introduced', successor: other });
    expect(server.machine.follower.refusal).toBeNull();
    server.send({ kind: 'vote-requested', request: 1, term });
    server.send({ kind: 'synchronised' });
    return server;
  }

  it('keeps the link to the successor that has this promise', () => {
    expect(synchronise('successor', LATER_TERM).actions('reconnect')).toEqual([]);
  });

  it('leaves its successor if another candidate has the promise', () => {
    expect(synchronise('successor', { number: 5, owner: memberId(0) }).actions('reconnect')).toHaveLength(1);
  });

  it('repeats the handshake with any other master', () => {
    expect(synchronise('master', LATER_TERM).actions('reconnect')).toHaveLength(1);
  });
});

it('a master appends a change of members only when the change is on disk', () => {
  const master = new DrivenMachine();
  master.send({ kind: 'started', saved: null, dataset: null });
  master.send({ kind: 'appended', offset: 100 }, { offset: 100 });
  master.send(SAVED);
  const replica: ReplicaLink = {
    link: 1,
    introduction: answerOf(1, null),
    hasCheckedMaster: true,
    address: { host: 'replica', port: 1 },
    isOnline: true,
    ackOffset: 100,
    resumedOffset: 0,
    silentMs: 0,
  };
  const joint = master.send({ kind: 'look' }, { replicas: [replica] }).persist?.record;
  expect(joint?.members).toHaveLength(2);
  expect(master.actions('append')).toEqual([]);
  master.send(FAILED);
  expect(master.actions('append')).toEqual([]);
  master.nowMs += 1000;
  expect(master.send({ kind: 'look' }).persist?.record).toEqual(joint);
  master.send(SAVED);
  expect(master.actions('append')).toEqual([{ do: 'append', record: joint }]);
});

describe('a server tells the ids that it has given up', () => {
  it('after two restarts, although no record has named the id between them', () => {
    const { machine } = startReplica();
    const restart = (before: typeof machine): DrivenMachine => {
      const after = new DrivenMachine({ master: { host: 'master', port: 1 } }, `after ${before.member.id}`);
      after.send({ kind: 'started', saved: before.member.persistent, dataset: null });
      return after;
    };
    const second = restart(machine).machine;
    const third = restart(second);
    expect(third.machine.answer(third.facts)).toMatchObject({
      formerId: machine.member.id,
      formerIds: [second.member.id, machine.member.id],
    });
  });

  it('after a snapshot that broke off, and keeps the id that it told before the next one', () => {
    const replica = startReplica();
    const { member } = replica.machine;
    const first = member.id;
    for (let attempt = 0; attempt < 2; attempt++) {
      replica.send({ kind: 'handshake-begun' });
      replica.send({ kind: 'dataset-discarded' });
    }
    const told = replica.machine.answer(replica.facts);
    expect(told.formerId).toBe(first);
    expect(replica.send({ kind: 'synchronised' }).persist).toMatchObject({ id: told.id, formerIds: [first] });
  });
});

it('a master tells the sentinels when durable mode is switched off', () => {
  const master = new DrivenMachine();
  master.send({ kind: 'started', saved: null, dataset: null });
  expect(master.send({ kind: 'look' }, { acknowledgements: 0 }).actions).toContainEqual({ do: 'announce' });
});
