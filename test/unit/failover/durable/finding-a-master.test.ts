/** Scripts of events in which the servers of a durable group have moved, restarted or lost their master. */
import { describe, expect, it } from 'vitest';
import type { VoterStatus } from '../../../../src/failover/durable/voter-status.js';
import type { GroupRecord } from '../../../../src/failover/durable/membership-record.js';
import { storedTerm } from '../../../../src/failover/durable/history-position.js';
import { PassedOverCampaign } from '../../../../src/failover/durable/policies/sentinel-directed-policy.js';
import type { PollResult } from '../../../../src/failover/durable/state-machine-types.js';
import { DEFERRAL_MS } from '../../../../src/failover/durable/timeouts.js';
import { responseOf, DrivenMachine, startReplica } from '../../../support/driven-machine.js';
import { memberId, recordOf } from '../../../support/durable-world.js';

const SAVED = { kind: 'persisted', error: null } as const;
const ORDER = { kind: 'campaign', request: 1, cause: 'ordered' } as const;
const LATER_TERM = { number: 5, owner: memberId(2) };
const ELSEWHERE = { host: 'elsewhere', port: 1 };
const MASTER = { host: 'master', port: 1 };

/** Answers the questions of the last output. The hosts without a result are unreachable. */
function answerAll(server: DrivenMachine, results: Record<string, PollResult>): void {
  for (const { poll, address } of server.actions('ask'))
    server.send({ kind: 'answered', poll, address, result: results[address.host] ?? 'unreachable' });
}

function askedHosts(server: DrivenMachine): string[] {
  return server.actions('ask').map(({ address }) => address.host);
}

/** Lets the time pass until the replica asks the others by itself. */
function lookAround(server: DrivenMachine): void {
  server.send({ kind: 'look' });
  server.nowMs = server.machine.wakeAtMs;
  server.send({ kind: 'look' });
}

/** Wins an election with the vote of `other`. */
function win(replica: ReturnType<typeof startReplica>): void {
  const other = responseOf(2, replica.record);
  replica.send(ORDER);
  replica.respond('other', other);
  answerAll(replica, { other: { ...other, promised: replica.actions('ask')[0]!.term } });
  replica.send(SAVED);
  expect(replica.actions('campaign-ended')).toMatchObject([{ refusal: null }]);
}

describe('a candidate also asks', () => {
  it('the members of a later record, when it lacks answers', () => {
    const replica = startReplica();
    const further = [3, 4].map((number) => ({ id: memberId(number), host: `new-${number}`, port: 1 }));
    const later = { ...replica.record, version: 2, members: [...replica.record.members, ...further] };
    replica.send(ORDER);
    answerAll(replica, { other: responseOf(2, later) });
    expect(askedHosts(replica)).toEqual(expect.arrayContaining(['new-3', 'new-4']));
  });

  it('a replica that is no member, when every copy is recovering', () => {
    const { record, machine } = startReplica();
    const server = new DrivenMachine({ master: MASTER });
    server.start({ saved: machine.member.persistent });
    const recovering = { isRecovering: true, history: server.machine.status(server).history };
    server.send(ORDER);
    answerAll(server, {
      master: { ...responseOf(0, record), ...recovering, visitors: [ELSEWHERE] },
      other: { ...responseOf(2, record), ...recovering },
    });
    expect(askedHosts(server)).toContain('elsewhere');
  });

  it('a later master that has announced itself from an unknown address', () => {
    const replica = startReplica();
    const record = { ...replica.record, term: LATER_TERM, master: memberId(2) };
    replica.send({ kind: 'leader-announced', record, peerHost: 'elsewhere' });
    replica.send(ORDER);
    expect(askedHosts(replica)).toContain('elsewhere');
  });
});

describe('the winner of an election', () => {
  it('leaves no more time to the candidate that it has outbid', () => {
    const replica = startReplica();
    replica.send({ kind: 'vote-requested', request: 9, term: LATER_TERM });
    replica.send(SAVED);
    expect(replica.machine.timer.awaitsCandidate(replica.nowMs)).toBe(true);
    win(replica);
    expect(replica.machine.timer.awaitsCandidate(replica.nowMs)).toBe(false);
  });

  it('ends a further campaign at its promotion, because that one would end its term', () => {
    const replica = startReplica();
    win(replica);
    replica.send({ kind: 'campaign', request: 2, cause: 'master-failed' }, { isClusterNode: true });
    replica.send({ kind: 'promoted' }, { master: null });
    expect([replica.machine.leader !== null, replica.machine.isCampaigning]).toEqual([true, false]);
  });

  it('drops the member at whose address it has answered itself', () => {
    const members = ['master', 'self', 'other'].map((host, number) => ({
      id: memberId(number),
      host,
      port: 1,
    }));
    const record = { ...recordOf(2, 2), members };
    const server = new DrivenMachine({
      master: MASTER,
      acknowledgements: 2,
      offset: 100,
      term: storedTerm(record),
    });
    server.start();
    server.send({ kind: 'record-received', record });
    server.send(SAVED);
    const [master, other] = [responseOf(0, record), responseOf(2, record)];
    server.send(ORDER);
    const [first, ...rest] = server
      .actions('ask')
      .toSorted((a, b) => b.address.host.localeCompare(a.address.host));
    server.send({ kind: 'answered', ...first!, result: server.machine.status(server) });
    server.send({ kind: 'answered', ...rest[0]!, result: other });
    const promised = server.actions('ask')[0]!.term;
    answerAll(server, { master: { ...master, promised }, other: { ...other, promised } });
    server.send(SAVED);
    server.send({ kind: 'promoted' }, { master: null });
    expect(server.machine.member.record?.members.map(({ id }) => id).sort()).toEqual(
      [memberId(0), memberId(2), server.machine.member.id].sort(),
    );
  });

  it('leads as the only member only when that record is on its disk', () => {
    const replica = startReplica();
    replica.send({ kind: 'loss-accepted' });
    replica.send(SAVED);
    replica.send({ kind: 'promoted' }, { master: null });
    expect(replica.machine.leader).toBeNull();
    replica.send(SAVED);
    expect(replica.machine.leader).not.toBeNull();
  });
});

describe('a master', () => {
  function ignoredMaster(): DrivenMachine {
    const master = new DrivenMachine();
    master.start();
    master.send(SAVED);
    const replica = { ...responseOf(1, master.machine.member.record), promised: LATER_TERM };
    master.send({ kind: 'replica-introduced', replica });
    master.nowMs += 2000;
    return master;
  }

  it('outbids in one election the promise of a replica that is no member yet', () => {
    const master = ignoredMaster();
    master.send({ kind: 'look' });
    expect(master.machine.member.promised.number).toBeGreaterThan(LATER_TERM.number);
  });

  it('does not campaign while it hands over', () => {
    const master = ignoredMaster();
    master.send({ kind: 'look' }, { mayAppend: false });
    expect(master.machine.isCampaigning).toBe(false);
  });
});

describe('a replica', () => {
  it('saves the host at which it has reached a master that does not know its own', () => {
    const replica = startReplica();
    const [master, ...others] = replica.record.members;
    const record = { ...replica.record, version: 2, members: [{ ...master!, host: '' }, ...others] };
    replica.send({ kind: 'master-introduced', master: { ...responseOf(0, record), isMaster: true } });
    expect(replica.send({ kind: 'record-received', record }).persist?.record?.members[0]).toEqual(master);
  });

  it('follows a new master that has moved since its record', () => {
    const replica = startReplica();
    const record = { ...replica.record, term: LATER_TERM, master: memberId(2) };
    replica.send({ kind: 'candidate-seen', address: ELSEWHERE });
    lookAround(replica);
    answerAll(replica, {});
    replica.respond('elsewhere', { ...responseOf(2, record), isMaster: true });
    expect(replica.actions('follow')).toMatchObject([{ master: ELSEWHERE }]);
  });

  it('follows a master that does not know its own host to where it has asked from', () => {
    const replica = startReplica();
    const members = [...replica.record.members, { id: memberId(3), host: '', port: 1 }];
    const record = { ...replica.record, term: LATER_TERM, master: memberId(3), members };
    replica.send({ kind: 'leader-announced', record, peerHost: 'elsewhere' }, { electionTimeoutMs: 1000 });
    expect(replica.actions('follow')).toMatchObject([{ master: ELSEWHERE }]);
  });

  it('follows a master to its local address, if it shares the recorded one with another member', () => {
    const replica = startReplica();
    const members = replica.record.members.map(({ id, host, port }) => ({
      id,
      host: 'gateway',
      port,
      local: { host, port },
    }));
    const record = { ...replica.record, term: LATER_TERM, master: memberId(2), members };
    replica.send({ kind: 'leader-announced', record, peerHost: 'gateway' }, { electionTimeoutMs: 1000 });
    expect(replica.actions('follow')).toMatchObject([{ master: { host: 'other', port: 1 } }]);
  });

  it('ends no election in the middle of a handshake, because a promotion would close the link', () => {
    const replica = startReplica();
    replica.send(ORDER);
    replica.nowMs = replica.machine.wakeAtMs;
    replica.send({ kind: 'handshake-begun' });
    expect(replica.actions('campaign-ended')).toEqual([]);
    replica.send({ kind: 'look' });
    expect(replica.actions('campaign-ended')).toHaveLength(1);
  });

  it('repeats a handshake during which its master was elected, to learn when its copy is whole', () => {
    const replica = startReplica();
    const master = { ...responseOf(2, replica.record), isFollowing: true };
    replica.send({ kind: 'handshake-begun' }, { master: { host: 'other', port: 1 } });
    replica.send({ kind: 'master-introduced', master });
    for (const kind of ['dataset-discarded', 'synchronized'] as const) replica.send({ kind });
    const record = { ...replica.record, term: LATER_TERM, master: memberId(2) };
    replica.send({ kind: 'record-received', record });
    expect(replica.actions('reconnect')).toHaveLength(1);
  });

  it('closes a silent link when too few members answer, so that others see that the group waits', () => {
    const replica = startReplica();
    replica.send({ kind: 'handshake-begun' });
    replica.send({ kind: 'look' }, { electionTimeoutMs: 1000, isLinkUp: true, masterSilentMs: 1000 });
    answerAll(replica, {});
    expect(replica.actions('reconnect')).toHaveLength(1);
  });

  it('with its own timer waits only for a time for a longer copy that does not win', () => {
    const replica = startReplica();
    const other = { ...responseOf(2, replica.record), history: { term: replica.record.term, offset: 200 } };
    replica.send({ kind: 'look' }, { electionTimeoutMs: 1000 });
    lookAround(replica);
    answerAll(replica, { other });
    const { nowMs, machine } = replica;
    expect([nowMs, nowMs + DEFERRAL_MS].map((atMs) => machine.timer.haveRivalsFailed(atMs))).toEqual([
      false,
      true,
    ]);
  });

  it('takes a new server with copied keys and no record for the successor of the member at its address', () => {
    const successor = new DrivenMachine({ master: MASTER }, 'successor');
    successor.start();
    successor.send({ kind: 'dataset-discarded' });
    successor.send({ kind: 'synchronized' }, { isEmpty: false });
    const replica = startReplica();
    const other = { ...responseOf(2, replica.record), isRestored: true };
    replica.send({ kind: 'look' }, { priority: 1 });
    lookAround(replica);
    answerAll(replica, { master: successor.machine.status(successor), other });
    expect(replica.machine.isCampaigning).toBe(true);
  });
});

describe('a group that others direct elects a master without their order', () => {
  const earlier = recordOf(2, 1);
  const record: GroupRecord = { ...earlier, term: { number: 2, owner: memberId(0) } };
  const other = responseOf(2, record);

  function needsMaster(own: number, peers: VoterStatus[], wiped: number[] = []): boolean {
    const { machine, facts } = new DrivenMachine({ master: MASTER });
    const step = { nowMs: 0, facts, policy: machine.policyFor(facts), actions: [] };
    return new PassedOverCampaign(machine).isNeeded(step, {
      record,
      self: responseOf(own, record),
      peers,
      wiped: wiped.map(memberId),
    });
  }

  it('not if its master is only dead', () => {
    expect(needsMaster(1, [other])).toBe(false);
  });

  it('if they may know only a master of an earlier term', () => {
    expect(needsMaster(1, [{ ...responseOf(2, earlier), isMaster: true }])).toBe(true);
  });

  it('if they may know only a deposed master of an earlier term', () => {
    expect(needsMaster(1, [{ ...responseOf(2, earlier), isIncumbent: true }])).toBe(true);
  });

  it('if they have chosen a replica that is behind', () => {
    expect(needsMaster(1, [{ ...other, wasBehind: true, history: { term: record.term, offset: 50 } }])).toBe(
      true,
    );
  });

  it('if the master is empty and the other replica has just restarted', () => {
    expect(needsMaster(1, [responseOf(7, null), { ...other, isRestored: true }], [0])).toBe(true);
  });

  it('if the recorded master has become a replica, and the others have just restarted', () => {
    const { machine, facts } = new DrivenMachine({ master: MASTER, masterSilentMs: 0 });
    const step = { nowMs: 0, facts, policy: machine.policyFor(facts), actions: [] };
    machine.timer.onMasterFound(0);
    const peers = [{ ...other, isRestored: true }];
    expect(
      new PassedOverCampaign(machine).isNeeded(step, {
        record,
        self: responseOf(0, record),
        peers,
        wiped: [],
      }),
    ).toBe(true);
  });
});

it('an empty server that has met the group begins no other one when it is promoted', () => {
  const server = new DrivenMachine({ master: MASTER });
  server.start();
  server.send({ kind: 'replica-introduced', replica: responseOf(1, recordOf(2, 1)) });
  server.send(ORDER);
  expect(server.actions('campaign-ended')).toMatchObject([{ refusal: expect.any(String) }]);
});

describe('a member answers for its former id', () => {
  it('with its vote, after durable mode was switched off and on there', () => {
    const replica = startReplica();
    const { id } = replica.machine.member;
    for (const acknowledgements of [0, 1]) replica.send({ kind: 'look' }, { acknowledgements });
    replica.send({ kind: 'record-received', record: replica.record });
    expect(replica.machine.status(replica).inheritedIds).toEqual([id]);
  });

  it('after a restart without durable mode', () => {
    const { member } = startReplica().machine;
    const server = new DrivenMachine({ master: MASTER, acknowledgements: 0 }, 'restarted');
    server.start({ saved: member.persistent });
    server.send({ kind: 'look' }, { acknowledgements: 1 });
    expect(server.machine.status(server).formerIds).toEqual([member.id]);
  });
});
