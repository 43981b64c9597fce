/** When the master of a durable group changes its record, and whom it asks meanwhile. */
import { describe, expect, it } from 'vitest';
import type { VoterStatus } from '../../../../src/failover/durable/voter-status.js';
import type { GroupRecord } from '../../../../src/failover/durable/membership-record.js';
import { Leader } from '../../../../src/failover/durable/leader.js';
import { Poller } from '../../../../src/failover/durable/member-poll.js';
import type { Step } from '../../../../src/failover/durable/election-policy.js';
import type { ReplicaLink, ServerFacts } from '../../../../src/failover/durable/server-facts.js';
import { REPLICA_SILENCE_MS } from '../../../../src/failover/durable/timeouts.js';
import { responseOf, DrivenMachine } from '../../../support/driven-machine.js';
import { memberId, recordOf } from '../../../support/durable-world.js';

const addressOf = (number: number) => ({ host: `host-${number}`, port: 1 });
/** Enough for a joint record and the one after it. */
const ROUND_TRIPS = 10;

/** The master with the number 0. Its disk and the linked replicas answer at once. */
class Master {
  nowMs = 0;
  facts: ServerFacts;
  /** What differs from a sound link, by the number of each linked replica. */
  readonly links = new Map<number, Partial<ReplicaLink>>();
  /** The answers to its polls, by host. Other hosts are silent. */
  readonly answers = new Map<string, VoterStatus>();
  readonly polls: { host: string; atMs: number }[] = [];
  readonly member = new DrivenMachine().machine.member;
  readonly leader: Leader;
  private readonly poller = new Poller();

  constructor(size: number, changes: Partial<GroupRecord> = {}, facts: Partial<ServerFacts> = {}) {
    const members = Array.from({ length: size }, (_, number) => ({
      id: memberId(number),
      ...addressOf(number),
    }));
    const record = { ...recordOf(size - 1, 1), members, ...changes };
    const { acknowledgements } = record;
    this.facts = new DrivenMachine({ address: addressOf(0), acknowledgements, ...facts }).facts;
    this.member.id = memberId(0);
    const step = this.step();
    this.leader = new Leader(this.member, this.poller, step, record, []);
    this.perform(step);
  }

  link(...numbers: number[]): this {
    this.links.clear();
    for (const number of numbers) this.links.set(number, {});
    return this.settle();
  }

  /** Takes all steps that need no time. */
  settle(facts: Partial<ServerFacts> = {}): this {
    this.facts = { ...this.facts, ...facts };
    for (let trip = 0; trip < ROUND_TRIPS; trip++) {
      const step = this.step();
      this.poller.advance(step);
      this.leader.advance(step);
      this.perform(step);
    }
    return this;
  }

  advance(ms: number): void {
    const endMs = this.nowMs + ms;
    while (this.nowMs < endMs) {
      this.nowMs += 100;
      this.settle();
    }
  }

  get memberIds(): string[] {
    return this.leader.record.members.map(({ id }) => id);
  }

  private step(): Step {
    const { offset } = this.facts;
    const replicas = [...this.links].map(([number, changes]) => ({
      link: number,
      introduction: { ...responseOf(number, null) },
      hasCheckedMaster: true,
      address: addressOf(number),
      isOnline: true,
      ackOffset: offset,
      receivedOffset: offset,
      countedOffset: offset,
      hasSavedRecords: true,
      resumedOffset: 0,
      silentMs: 0,
      ...changes,
    }));
    const policy = new DrivenMachine().machine.policyFor(this.facts);
    return { nowMs: this.nowMs, facts: { ...this.facts, replicas }, policy, actions: [] };
  }

  private perform(step: Step): void {
    for (const action of step.actions) {
      if (action.do === 'append') {
        this.facts = { ...this.facts, offset: this.facts.offset + 100 };
        this.leader.onAppended(this.facts.offset);
      } else if (action.do === 'ask') {
        const answer = this.answers.get(action.address.host);
        this.polls.push({ host: action.address.host, atMs: this.nowMs });
        if (answer !== undefined)
          this.poller.onResponse(step, action.poll, action.address, answer, undefined);
      }
    }
    if (this.member.saves.beginWrite(this.nowMs)) this.member.saves.endWrite(true, this.nowMs);
  }
}

describe('an absent member', () => {
  it('has been away since its silence began, although its link is open', () => {
    const master = new Master(3).link(1, 2);
    master.links.set(2, { silentMs: REPLICA_SILENCE_MS });
    expect(master.settle().leader.record.away).toEqual([memberId(2)]);
  });

  it('that is surplus goes at once if an earlier master has waited for it', () => {
    const master = new Master(4, { away: [memberId(3)] }).link(1, 2);
    expect(master.memberIds).toEqual([0, 1, 2].map(memberId));
  });

  it('goes at once if the list does not name it any more', () => {
    const master = new Master(
      5,
      { acknowledgements: 2 },
      { acknowledgements: 1, peers: [1, 2].map(addressOf) },
    );
    master.link(1, 2, 3, 4);
    expect(master.memberIds).toHaveLength(5);
    expect(master.link(1, 2).memberIds).toEqual([0, 1, 2].map(memberId));
  });

  it('is asked by a group that is too small, because its machine may have been replaced', () => {
    const master = new Master(2, { acknowledgements: 2 }).link();
    master.advance(1000);
    expect(master.polls).toMatchObject([{ host: 'host-1' }]);
  });
});

describe('a higher setting is not recorded', () => {
  const UNCHANGED = { acknowledgements: 1, former: null };

  it('while a member that it needs is away', () => {
    const master = new Master(3).link(1, 2).link(1);
    expect(master.settle({ acknowledgements: 2 }).leader.record).toMatchObject(UNCHANGED);
    expect(master.link(1, 2).leader.record).toMatchObject({ acknowledgements: 2, former: null });
  });

  it('with a replica that has not responded since, because it may just have died', () => {
    const master = new Master(3).link(1, 2);
    const { offset } = master.facts;
    master.links.set(2, { ackOffset: offset, receivedOffset: offset, countedOffset: offset });
    expect(master.settle({ acknowledgements: 2 }).leader.record).toMatchObject(UNCHANGED);
  });
});

describe('a replica that returns under a new id', () => {
  const introduction = { ...responseOf(7, null), formerIds: [memberId(1)] };

  it('does not count twice while the link of its former process seems to be up', () => {
    const master = new Master(3).link(1, 2);
    master.links.set(7, { introduction, address: addressOf(1) });
    expect(master.settle().memberIds).toEqual([0, 2, 7].map(memberId));
  });

  it('does not block the commit of a record that names both ids', () => {
    const members = [0, 1, 7].map((number) => ({ id: memberId(number), ...addressOf(number) }));
    const master = new Master(3, { acknowledgements: 2, members });
    master.links.set(7, { introduction: { ...introduction, inheritedIds: [memberId(1)] } });
    expect(master.settle().leader.isEstablished).toBe(true);
  });
});

it('a master keeps a retired id while a record without it would need an absent member', () => {
  const master = new Master(4, { acknowledgements: 2 }).link(1, 2, 3);
  master.member.formerIds = [memberId(1)];
  expect(master.link(2).leader.record).toMatchObject({ version: 1, former: null });
  expect(master.link(2, 3).memberIds).toEqual([0, 2, 3].map(memberId));
});

it('a master notices that the machine of a new member was replaced during the change of members', () => {
  const { members } = new Master(2).leader.record;
  const master = new Master(3, { acknowledgements: 2, former: { acknowledgements: 1, members } });
  master.answers.set('host-2', responseOf(7, null));
  master.link(1).links.set(7, { address: addressOf(2) });
  master.advance(2000);
  expect(master.memberIds).toEqual([0, 1, 7].map(memberId));
});

describe('beside a witness', () => {
  function withWitness(): Master {
    const master = new Master(3, { witnesses: [memberId(2)] }, { witness: addressOf(2) });
    master.answers.set('host-2', { ...responseOf(2, master.leader.record), isWitness: true });
    return master.link(1);
  }

  it('a replica that has lost its link still counts while it waits for a name server that is down', () => {
    const master = withWitness().link();
    master.advance(300);
    expect(master.leader.record.away).toEqual([]);
    master.advance(1000);
    expect(master.leader.record.away).toEqual([memberId(1)]);
  });

  it('the poll of a dead witness does not hold up the next one, which may find its successor', () => {
    const master = withWitness();
    master.answers.clear();
    master.advance(2500);
    expect(master.polls.map(({ atMs }) => atMs)).toEqual([0, 1000, 2000]);
  });
});
