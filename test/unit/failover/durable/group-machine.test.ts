/** Scripts of events for the state machine of a durable group: what it saves before it speaks. */
import { describe, expect, it } from 'vitest';
import { formatVoterStatus, type VoterStatus } from '../../../../src/failover/durable/voter-status.js';
import type { GroupRecord } from '../../../../src/failover/durable/membership-record.js';
import type { StartupState, PollResult } from '../../../../src/failover/durable/state-machine-types.js';
import type { ReplicaLink } from '../../../../src/failover/durable/server-facts.js';
import { STALL_MS } from '../../../../src/failover/durable/timeouts.js';
import { responseOf, DrivenMachine, startReplica } from '../../../support/driven-machine.js';
import { memberId } from '../../../support/durable-world.js';

const SAVED = { kind: 'persisted', error: null } as const;
const FAILED = { kind: 'persisted', error: 'No space left on device' } as const;
const CANNOT_SAVE = 'this server cannot write its durable-group-file or its log';
const LATER_TERM = { number: 5, owner: memberId(2) };

describe('a replica with its own timer', () => {
  it.each([
    [false, true],
    [true, false],
  ])('after the master has said that it is unable: link up again %s, campaign %s', (isLinkUp, campaigns) => {
    const replica = startReplica();
    replica.send({ kind: 'look' }, { electionTimeoutMs: 3000, isLinkUp: false, masterSilentMs: 3000 });
    replica.nowMs += 1000;
    replica.send({ kind: 'look' });
    const master = responseOf(0, replica.record);
    replica.respond('master', { ...master, isMaster: true, hasLostMaster: true, priority: 0 });
    // The third member is silent, so the poll lasts.
    replica.nowMs += 500;
    replica.send({ kind: 'look' }, isLinkUp ? { isLinkUp, masterSilentMs: 0 } : {});
    expect(replica.machine.isCampaigning).toBe(campaigns);
  });
});

describe('a voter', () => {
  it('closes the link to its master at once, and answers when its promise is on disk', () => {
    const replica = startReplica();
    expect(replica.send({ kind: 'vote-requested', request: 1, term: LATER_TERM })).toMatchObject({
      persist: { promised: LATER_TERM },
      actions: [{ do: 'fence' }],
    });
    expect(replica.send(SAVED).actions).toMatchObject([{ do: 'vote', status: { promised: LATER_TERM } }]);
  });

  it('refuses when the write of its promise hangs', () => {
    const replica = startReplica();
    replica.send({ kind: 'vote-requested', request: 1, term: LATER_TERM });
    replica.nowMs += STALL_MS;
    replica.send({ kind: 'look' });
    expect(replica.actions('vote')).toMatchObject([{ request: 1, status: null }]);
  });

  it('refuses while the promise is not on disk, also when it is asked again', () => {
    const replica = startReplica();
    replica.send({ kind: 'vote-requested', request: 1, term: LATER_TERM });
    replica.send(FAILED);
    expect(replica.actions('vote')).toMatchObject([{ request: 1, status: null }]);
    replica.send({ kind: 'vote-requested', request: 2, term: LATER_TERM });
    expect(replica.actions('vote')).toMatchObject([{ request: 2, status: null }]);
    replica.nowMs = replica.machine.wakeAtMs;
    expect(replica.send({ kind: 'look' }).persist).toMatchObject({ promised: LATER_TERM });
  });
});

describe('a candidate', () => {
  it('does not take a late answer of the pre-vote for a promise', () => {
    const replica = startReplica();
    replica.send({ kind: 'campaign', request: 1, cause: 'ordered' });
    const [{ poll, address }] = replica.actions('ask');
    replica.respond('other', responseOf(2, replica.record));
    const [, vote] = replica.actions('ask');
    replica.send(SAVED);
    replica.send({ kind: 'answered', poll, address, result: responseOf(0, replica.record) });
    expect(replica.actions('campaign-ended')).toEqual([]);
    const result = { ...responseOf(2, replica.record), promised: vote.term };
    replica.send({ kind: 'answered', poll: vote.poll, address: vote.address, result });
    expect(replica.actions('campaign-ended')).toMatchObject([{ refusal: null }]);
  });

  it.each([
    [{ isLogStalled: true }, CANNOT_SAVE],
    [{ isClusterNode: true, isOnlyClusterNode: true }, 'cluster'],
  ])('asks nobody with %j', (facts, reason) => {
    const replica = startReplica();
    replica.send({ kind: 'campaign', request: 1, cause: 'ordered' }, facts);
    expect(replica.actions('ask')).toEqual([]);
    expect(replica.actions('campaign-ended')[0].refusal).toContain(reason);
  });

  it('loses despite enough votes if it cannot save its own promise', () => {
    const replica = startReplica();
    replica.send({ kind: 'campaign', request: 1, cause: 'ordered' });
    replica.respond('other', responseOf(2, replica.record));
    const [{ term }] = replica.actions('ask');
    replica.respond('other', { ...responseOf(2, replica.record), promised: term });
    expect(replica.actions('campaign-ended')).toEqual([]);
    replica.send(FAILED);
    expect(replica.actions('campaign-ended')).toMatchObject([{ refusal: CANNOT_SAVE }]);
  });

  it('does not depose a master if too few members could save their votes', () => {
    const replica = startReplica();
    replica.send({ kind: 'campaign', request: 1, cause: 'master-failed' }, { isClusterNode: true });
    for (const { poll, address } of replica.actions('ask')) {
      const isMaster = address.host === 'master';
      const result = { ...responseOf(isMaster ? 0 : 2, replica.record), isMaster, cannotSave: true };
      replica.send({ kind: 'answered', poll, address, result });
    }
    expect(replica.actions('campaign-ended')[0].refusal).toContain('too few members can write');
    expect(replica.machine.member.promised).toEqual(replica.record.term);
  });

  it('waits for members that are all slow, and gives up a silent one after twice their time', () => {
    const replica = startReplica();
    const startMs = replica.nowMs;
    replica.send({ kind: 'campaign', request: 1, cause: 'master-failed' }, { isClusterNode: true });
    const { poll, address } = replica.actions('ask').find((ask) => ask.address.host === 'other')!;
    replica.nowMs += 800;
    replica.send({ kind: 'look' });
    expect(replica.actions('campaign-ended')).toEqual([]);
    const answer = responseOf(2, replica.record);
    const result = { ...answer, history: { ...answer.history, offset: 200 } };
    replica.send({ kind: 'answered', poll, address, result });
    expect(replica.machine.wakeAtMs).toBe(startMs + 1600);
  });

  describe('whose peer is recovering too', () => {
    function answerPreVote(server: DrivenMachine, peer: VoterStatus, away: PollResult): void {
      for (const { poll, address } of server.actions('ask'))
        server.send({ kind: 'answered', poll, address, result: address.host === 'master' ? peer : away });
    }

    function askTwice(secondResult: (record: GroupRecord) => PollResult): DrivenMachine {
      const before = startReplica();
      const record = { ...before.record, version: before.record.version + 1, away: [memberId(2)] };
      before.send({ kind: 'record-received', record });
      const server = new DrivenMachine({ master: { host: 'master', port: 1 } });
      server.start({ saved: before.machine.member.persistent });
      const { history } = server.machine.status(server);
      const peer = { ...responseOf(0, record), isRecovering: true, history };
      server.send({ kind: 'campaign', request: 1, cause: 'ordered' });
      answerPreVote(server, peer, 'refused');
      expect(server.actions('fence')).toEqual([]);
      server.nowMs += 500;
      server.send({ kind: 'look' });
      answerPreVote(server, peer, secondResult(record));
      return server;
    }

    it('yields to a longer copy that does not count, and starts a moment later', () => {
      const server = askTwice((record) => ({ ...responseOf(2, record), isRecovering: true }));
      expect(server.actions('campaign-ended')).toMatchObject([
        { refusal: 'another member (22222222) has more of the data' },
      ]);
    });

    it('goes on if that copy stays away', () => {
      expect(askTwice(() => 'refused').actions('fence')).toHaveLength(1);
    });
  });

  it('answers each caller, also when its role changes meanwhile', () => {
    const replica = startReplica();
    for (const request of [1, 2]) replica.send({ kind: 'campaign', request, cause: 'ordered' });
    replica.send({ kind: 'demoted' });
    expect(replica.actions('campaign-ended').map(({ request }) => request)).toEqual([1, 2]);
  });
});

describe('a server that has given its promise during a handshake', () => {
  function synchronize(event: 'master' | 'successor', term: typeof LATER_TERM): DrivenMachine {
    const server = startReplica();
    const other = { ...responseOf(2, server.record), isMaster: event === 'master' };
    server.send({ kind: 'handshake-begun' });
    if (event === 'master') server.send({ kind: 'master-introduced', master: other });
    else server.send({ kind: 'successor-introduced', successor: other });
    expect(server.machine.follower.refusal).toBeNull();
    server.send({ kind: 'vote-requested', request: 1, term });
    server.send({ kind: 'synchronized' });
    return server;
  }

  it('keeps the link to the successor that has this promise', () => {
    expect(synchronize('successor', LATER_TERM).actions('reconnect')).toEqual([]);
  });

  it('leaves its successor if another candidate has the promise', () => {
    expect(synchronize('successor', { number: 5, owner: memberId(0) }).actions('reconnect')).toHaveLength(1);
  });

  it('repeats the handshake with any other master', () => {
    expect(synchronize('master', LATER_TERM).actions('reconnect')).toHaveLength(1);
  });
});

it.each([
  [true, 1],
  [false, 0],
])(
  'a replica whose overdue fsync ends, and was in its introduction (%s), reconnects %i times',
  (wasSent, count) => {
    const replica = startReplica();
    replica.send({ kind: 'handshake-begun' }, { isFsyncOverdue: wasSent });
    replica.send({ kind: 'look' }, { isLinkUp: true, isFsyncOverdue: true });
    expect(replica.actions('reconnect')).toEqual([]);
    replica.send({ kind: 'look' }, { isLinkUp: true, isFsyncOverdue: false });
    expect(replica.actions('reconnect')).toHaveLength(count);
  },
);

it.each([
  [true, 1],
  [false, 0],
])(
  'a former master that has needed a snapshot (%s) greets its successor %i more times',
  (hasSnapshot, count) => {
    const server = startReplica();
    server.send({ kind: 'handshake-begun' });
    server.send({ kind: 'successor-introduced', successor: responseOf(2, server.record) });
    if (hasSnapshot) server.send({ kind: 'dataset-discarded' });
    server.send({ kind: 'synchronized' });
    server.send({
      kind: 'record-received',
      record: { ...server.record, term: LATER_TERM, master: memberId(2) },
    });
    expect(server.actions('reconnect')).toHaveLength(count);
  },
);

it('a master appends a change of members only when the change is on disk', () => {
  const master = new DrivenMachine();
  master.start();
  master.send({ kind: 'appended', offset: 100 }, { offset: 100 });
  master.send(SAVED);
  const replica: ReplicaLink = {
    link: 1,
    introduction: responseOf(1, null),
    hasCheckedMaster: true,
    address: { host: 'replica', port: 1 },
    isOnline: true,
    ackOffset: 100,
    receivedOffset: 100,
    countedOffset: 100,
    hasSavedRecords: true,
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

describe('the id of a server', () => {
  function restart({ machine }: DrivenMachine, found: Partial<StartupState> = {}): DrivenMachine {
    const after = new DrivenMachine({ master: { host: 'master', port: 1 } }, `after ${machine.member.id}`);
    after.start({ saved: machine.member.persistent, ...found });
    return after;
  }

  it('outlives a restart without data, after which the server is recovering', () => {
    const first = startReplica();
    const second = restart(first);
    expect(second.machine.status(second)).toMatchObject({
      id: first.machine.member.id,
      formerIds: [],
      isRecovering: true,
    });
  });

  it('outlives a snapshot that broke off', () => {
    const replica = startReplica();
    const { id } = replica.machine.member;
    for (let attempt = 0; attempt < 2; attempt++) {
      replica.send({ kind: 'handshake-begun' });
      replica.send({ kind: 'dataset-discarded' });
    }
    expect(replica.machine.status(replica)).toMatchObject({ id, isRecovering: true, history: { offset: 0 } });
  });

  it('is given up with each copy of its file, and the server tells all former ones', () => {
    const first = startReplica();
    const second = restart(first, { isFileCopied: true });
    const third = restart(second, { isFileCopied: true });
    expect(JSON.parse(formatVoterStatus(third.machine.status(third)))).toMatchObject({
      formerIds: [second.machine.member.id, first.machine.member.id],
    });
  });
});

it('a replica that would begin to lead is a broken invariant', () => {
  const replica = startReplica();
  replica.send({ kind: 'loss-accepted' });
  replica.send({ kind: 'promoted' });
  replica.send(SAVED);
  expect(() => replica.send(SAVED)).toThrow('only a master can lead');
});

it('a master tells the sentinels when durable mode is switched off', () => {
  const master = new DrivenMachine();
  master.start();
  expect(master.send({ kind: 'look' }, { acknowledgements: 0 }).actions).toContainEqual({ do: 'announce' });
});

it('a master that does not lead tells the sentinels too', () => {
  const master = new DrivenMachine();
  master.start();
  master.send({ kind: 'vote-requested', request: 1, term: LATER_TERM });
  expect(master.machine.leader).toBeNull();
  expect(master.send({ kind: 'look' }, { acknowledgements: 0 }).actions).toContainEqual({ do: 'announce' });
});
