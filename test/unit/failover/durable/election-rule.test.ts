import { describe, expect, it } from 'vitest';
import {
  formatRecord,
  parseRecord,
  type GroupRecord,
} from '../../../../src/failover/durable/membership-record.js';
import { type VoterStatus } from '../../../../src/failover/durable/voter-status.js';
import {
  nextRecord,
  revertedRecord,
  type MembershipFacts,
} from '../../../../src/failover/durable/membership-change.js';
import {
  guessedVoters,
  NO_HINTS,
  type PeerHints,
} from '../../../../src/failover/durable/policies/inferred-voters.js';
import { NO_HISTORY } from '../../../../src/failover/durable/history-position.js';
import { isCommitted, requirementsOf } from '../../../../src/failover/durable/quorum.js';
import { decideElection } from '../../../../src/failover/durable/election-rule.js';
import { NO_TERM, type MemberId, type Term } from '../../../../src/failover/durable/term.js';
import { LONG_ABSENCE_MS, SHORT_ABSENCE_MS } from '../../../../src/failover/durable/timeouts.js';

const id = (letter: string): MemberId => letter.repeat(40) as MemberId;
const A = id('a');
const B = id('b');
const C = id('c');
const FIRST: Term = { number: 1, owner: A };
const SECOND: Term = { number: 2, owner: B };

const member = (which: MemberId) => ({ id: which, host: which.slice(0, 1), port: 6379 });

function record(members: readonly MemberId[], changes: Partial<GroupRecord> = {}): GroupRecord {
  return {
    group: id('0'),
    term: FIRST,
    version: 3,
    master: A,
    acknowledgements: 1,
    members: members.map(member),
    former: null,
    rules: 2,
    witnesses: [],
    away: [],
    since: null,
    ...changes,
  };
}

const THREE = record([A, B, C]);

function answer(which: MemberId, offset: number, changes: Partial<VoterStatus> = {}): VoterStatus {
  return {
    id: which,
    formerIds: [],
    inheritedIds: [],
    promised: SECOND,
    isMaster: false,
    isFollowing: false,
    record: THREE,
    history: offset === 0 ? NO_HISTORY : { term: (changes.record ?? THREE).term, offset },
    boundForMs: 0,
    ...changes,
  };
}

const COMPLETE = { isComplete: true, wiped: [], haveRivalsFailed: false };
const decide = (...answers: VoterStatus[]): ReturnType<typeof decideElection> =>
  decideElection(B, SECOND, answers, COMPLETE);

describe('A record of a durable group is committed', () => {
  const isSafe = (
    members: readonly MemberId[],
    acknowledgements: number,
    has: MemberId[],
    gone: MemberId[],
  ) =>
    isCommitted(record(members, { acknowledgements }), {
      informed: new Set(has),
      retired: new Set(gone),
      formerIds: [],
    });

  it('when as many replicas have it as must have a write', () => {
    expect(isSafe([A, B, C], 1, [B], [])).toBe(true);
    expect(isSafe([A, B, C], 1, [], [])).toBe(false);
    expect(isSafe([A, B, C], 2, [B], [])).toBe(false);
  });

  it('when all must have each write, and those without it do not exist any more', () => {
    expect(isSafe([A, B], 1, [], [B])).toBe(true);
    expect(isSafe([A, B, C], 2, [B], [C])).toBe(true);
    expect(isSafe([A, B, C], 2, [], [C])).toBe(false);
  });

  it('when the heir of a retired member has it, unless that heir counts already', () => {
    const isSafeWith = (heir: MemberId, informed: MemberId[]) =>
      isCommitted(record([A, B, C], { acknowledgements: 2 }), {
        informed: new Set(informed),
        heirs: new Map([[C, heir]]),
        retired: new Set(),
        formerIds: [],
      });
    expect(isSafeWith(id('d'), [B, id('d')])).toBe(true);
    expect(isSafeWith(id('d'), [B])).toBe(false);
    expect(isSafeWith(B, [B])).toBe(false);
  });

  it('not when a replaced member may have made another one master before', () => {
    expect(isSafe([A, B, C], 1, [], [C])).toBe(false);
  });
});

describe('A candidate in a durable group', () => {
  it('succeeds when enough members have no more data than it has', () => {
    expect(decide(answer(B, 100), answer(C, 100))).toMatchObject({ kind: 'succeed', winnerKind: 'member' });
    expect(decide(answer(B, 100), answer(C, 90))).toMatchObject({ kind: 'succeed' });
  });

  it('is refused while a write could be on members that did not answer', () => {
    expect(decide(answer(B, 100))).toEqual({
      kind: 'refuse',
      why: {
        kind: 'too-few-answers',
        responses: 1,
        needed: 2,
        missing: [A, C].map((each) => ({ host: member(each).host, port: 6379 })),
      },
    });
  });

  it('counts no member twice, not even itself when it has the address of a former member', () => {
    expect(decide(answer(B, 10), answer(B, 10))).toMatchObject({
      why: { kind: 'too-few-answers', responses: 1 },
    });
  });

  it('is refused when another member has more', () => {
    expect(decide(answer(B, 100), answer(C, 101))).toEqual({
      kind: 'refuse',
      why: { kind: 'behind', best: C },
    });
  });

  it('is refused if its data are from before its record, whatever the term of that record', () => {
    const restarted = answer(id('d'), 0, { formerIds: [B], record: record([A, B], { term: SECOND }) });
    const other = answer(A, 100, { record: record([A, B]) });
    expect(decideElection(id('d'), SECOND, [restarted, other], COMPLETE)).toMatchObject({ kind: 'refuse' });
    expect(decideElection(A, SECOND, [other, restarted], COMPLETE)).toMatchObject({ kind: 'succeed' });
  });

  it('ignores writes that only the former master has', () => {
    expect(decide(answer(B, 100), answer(C, 100), answer(A, 120))).toMatchObject({ kind: 'succeed' });
  });

  it('compares offsets only within one term', () => {
    const later = record([A, B, C], { term: { number: 2, owner: C }, master: C });
    expect(decide(answer(B, 500), answer(C, 100, { record: later }))).toMatchObject({
      why: { kind: 'behind', best: C },
    });
  });

  it('does not count a server that has lost its data', () => {
    const empty = answer(id('d'), 0, { formerIds: [C] });
    expect(decide(answer(B, 100), empty)).toMatchObject({ why: { kind: 'too-few-answers' } });
    // When all members have answered, nobody else can have more.
    expect(decide(answer(B, 100), empty, answer(A, 100))).toMatchObject({ kind: 'succeed' });
    const emptyMaster = answer(id('e'), 0, { formerIds: [A] });
    expect(decide(answer(B, 100), empty, emptyMaster)).toMatchObject({
      kind: 'succeed',
      winnerKind: 'alone',
    });
  });

  it('keeps the other members if it has all data under a new id', () => {
    const restarted = answer(id('d'), 100, { formerIds: [A] });
    const decision = decideElection(id('d'), SECOND, [restarted, answer(B, 100), answer(C, 90)], COMPLETE);
    expect(decision).toMatchObject({ kind: 'succeed', winnerKind: 'newcomer' });
    // They could choose another master without it, so it must not go on without them.
    expect(decideElection(id('d'), SECOND, [restarted, answer(B, 100)], COMPLETE)).toMatchObject({
      why: { kind: 'too-few-answers' },
    });
    const former = { acknowledgements: 1, members: THREE.members };
    const changing = record([A, B, C], { former, version: 4 });
    const answers = [restarted, answer(B, 100, { record: changing }), answer(C, 90)];
    expect(decideElection(id('d'), SECOND, answers, COMPLETE)).toMatchObject({ kind: 'refuse' });
  });

  it('takes the vote of a server that has the file of a member under a new id, but not its copy', () => {
    const heir = answer(id('d'), 100, { formerIds: [C], inheritedIds: [C] });
    expect(decide(answer(B, 100), heir)).toMatchObject({ why: { kind: 'missing-copies' } });
    expect(decideElection(heir.id, SECOND, [heir, answer(A, 100)], COMPLETE)).toMatchObject({
      winnerKind: 'member',
    });
  });

  it('counts a member that was restored from its log only when no reachable member has more', () => {
    const restored = answer(A, 90, { isRestored: true });
    expect(
      decideElection(B, SECOND, [answer(B, 100), restored], { ...COMPLETE, isComplete: false }),
    ).toMatchObject({ kind: 'refuse' });
    expect(decide(answer(B, 100), restored)).toMatchObject({ kind: 'succeed', winnerKind: 'member' });
    expect(decide(answer(B, 100), restored, answer(C, 110))).toMatchObject({ why: { kind: 'behind' } });
  });

  it('passes over a longer copy that has not won, but only with whole copies in every set', () => {
    const longer = answer(A, 110, { isRecovering: true, isRestored: true });
    const own = answer(B, 100, { isRestored: true });
    const after = (third: VoterStatus) =>
      decideElection(B, SECOND, [own, longer, third], { ...COMPLETE, haveRivalsFailed: true });
    expect(decide(own, longer, answer(C, 90))).toMatchObject({ why: { kind: 'behind' } });
    expect(after(answer(C, 90))).toMatchObject({ kind: 'succeed' });
    expect(after(answer(C, 90, { isRecovering: true }))).toMatchObject({ why: { kind: 'behind' } });
  });

  it('waits for the end of promises to the former master, unless that has answered', () => {
    const bound = answer(C, 100, { boundForMs: 200 });
    expect(decide(answer(B, 100), bound)).toMatchObject({ waitMs: 200 });
    expect(decide(answer(B, 100), bound, answer(A, 100))).toMatchObject({ waitMs: 0 });
  });

  it('needs the old and the new members while these change', () => {
    const former = { acknowledgements: 1, members: THREE.members };
    const changing = record([A, B], { former });
    const two = [answer(B, 100, { record: changing })];
    expect(decide(...two)).toMatchObject({ why: { kind: 'too-few-answers', needed: 2 } });
    expect(decide(...two, answer(C, 100))).toMatchObject({ kind: 'succeed' });
  });

  it('gives way to a later term, and is refused as long as it is no member', () => {
    const later: Term = { number: 3, owner: C };
    expect(decide(answer(B, 100), answer(C, 100, { promised: later }))).toEqual({
      kind: 'refuse',
      why: { kind: 'outbid', by: later, isMaster: false },
    });
    expect(decide(answer(B, 0, { record: null, promised: NO_TERM }))).toMatchObject({
      why: { kind: 'no-member' },
    });
  });
});

describe('A recovering server', () => {
  const recovering = { isRecovering: true };
  const since = { term: FIRST, offset: 50 };
  const withoutC = record([A, B, C], { away: [C], since });

  it('votes, but does not show that a write is missing nowhere', () => {
    expect(decide(answer(B, 100), answer(C, 100, recovering))).toEqual({
      kind: 'refuse',
      why: { kind: 'missing-copies', missing: [{ host: 'a', port: 6379 }] },
    });
    expect(decide(answer(B, 100, recovering), answer(A, 100))).toMatchObject({ kind: 'succeed' });
  });

  it('is enough as a voter if its copy does not count', () => {
    const answers = [answer(B, 100, { record: withoutC }), answer(C, 10, recovering)];
    expect(decide(...answers)).toMatchObject({ kind: 'succeed', winnerKind: 'member' });
  });

  it('leads if all copies that count have answered and it has the longest history', () => {
    const answers = [answer(B, 100, { ...recovering, record: withoutC }), answer(A, 90, recovering)];
    expect(decide(...answers)).toMatchObject({ kind: 'succeed' });
    expect(decide(answers[0], answer(A, 110, recovering))).toMatchObject({
      why: { kind: 'behind', best: A },
    });
    expect(decide(answers[0], answer(A, 0, { ...recovering, isLoading: true }))).toMatchObject({
      kind: 'refuse',
    });
  });

  it('does not trust a record that is ahead of its data', () => {
    const answers = [answer(B, 40, { ...recovering, record: withoutC }), answer(A, 40, recovering)];
    expect(decide(...answers)).toMatchObject({ why: { kind: 'missing-copies', missing: [{ host: 'c' }] } });
  });
});

describe('Beside a witness', () => {
  const both = record([A, B, C], { witnesses: [C], since: { term: FIRST, offset: 10 } });
  const alone = { ...both, version: 4, away: [B], since: { term: FIRST, offset: 100 } };
  const witness = (known: GroupRecord): VoterStatus => answer(C, 0, { record: known, isWitness: true });

  it('a write needs the replica as long as its copy counts', () => {
    expect(requirementsOf(both, [])).toEqual([{ replicas: [B], needed: 1 }]);
    expect(requirementsOf(alone, [])).toEqual([{ replicas: [], needed: 0 }]);
  });

  it('the replica is elected with the vote of the witness, unless that knows its copy to be stale', () => {
    const own = answer(B, 100, { record: both });
    expect(decide(own, witness(both))).toMatchObject({ kind: 'succeed' });
    expect(decide(own, witness(alone))).toMatchObject({ why: { kind: 'missing-copies' } });
  });

  it('a replica that counts again is not elected before it has the writes that the master took alone', () => {
    const again = { ...alone, version: 5, away: [], since: { term: FIRST, offset: 300 } };
    expect(decide(answer(B, 200, { record: alone }), witness(again))).toMatchObject({ kind: 'refuse' });
    expect(decide(answer(B, 300, { record: alone }), witness(again))).toMatchObject({ kind: 'succeed' });
  });
});

describe('The members of a durable group', () => {
  const D = id('d');
  const facts: MembershipFacts = {
    self: member(A),
    replicas: [],
    witness: null,
    expected: [],
    formerIds: [],
    acknowledged: { term: FIRST, offset: 70 },
    absentMs: new Map(),
    retired: new Set(),
    acknowledgements: 1,
  };
  const guessedRecord = (
    before: GroupRecord,
    given: MembershipFacts & Partial<PeerHints>,
  ): GroupRecord | null =>
    nextRecord(before, given, () => guessedVoters(before, given, { ...NO_HINTS, ...given }));
  const idsAfter = (
    before: GroupRecord,
    changes: Partial<MembershipFacts & PeerHints>,
  ): MemberId[] | undefined => guessedRecord(before, { ...facts, ...changes })?.members.map((one) => one.id);

  it('change in two steps', () => {
    const two = record([A, B]);
    const replicas = [member(B), member(C)];
    const first = guessedRecord(two, { ...facts, replicas });
    expect(first).toMatchObject({ version: 4, former: { members: two.members } });
    expect(first?.members.map((one) => one.id)).toEqual([A, B, C]);
    const second = guessedRecord(first!, { ...facts, replicas });
    expect(second).toMatchObject({ version: 5, former: null });
    expect(guessedRecord(second!, { ...facts, replicas })).toBeNull();
  });

  it('stay voters while they are away, and their copies stop counting if writes can go on', () => {
    const replicas = [member(B)];
    const after = (
      absentMs: number,
      changes: Partial<MembershipFacts & PeerHints> = {},
    ): GroupRecord | null =>
      guessedRecord(THREE, { ...facts, replicas, absentMs: new Map([[C, absentMs]]), ...changes });
    expect(after(SHORT_ABSENCE_MS - 1)).toBeNull();
    const without = { ...THREE, version: 4, away: [C], since: { term: FIRST, offset: 70 } };
    expect(after(SHORT_ABSENCE_MS)).toEqual(without);
    expect(after(LONG_ABSENCE_MS)).toEqual(without);
    expect(after(LONG_ABSENCE_MS, { replicas: [] })).toBeNull();
    const absentMs = new Map([[C, LONG_ABSENCE_MS]]);
    expect(guessedRecord({ ...THREE, rules: 1 }, { ...facts, replicas, absentMs })).toBeNull();
    expect(guessedRecord(without, { ...facts, replicas: [member(B), member(C)] })).toEqual({
      ...THREE,
      version: 5,
    });
  });

  it('are removed after a long absence if the operator lists fewer', () => {
    const listed = { replicas: [member(B)], listedCount: 2 };
    expect(idsAfter(THREE, { ...listed, absentMs: new Map([[C, LONG_ABSENCE_MS - 1]]) })).toEqual([A, B, C]);
    expect(idsAfter(THREE, { ...listed, absentMs: new Map([[C, LONG_ABSENCE_MS]]) })).toEqual([A, B]);
  });

  it('are removed after a short absence if the others survive as many failures without them', () => {
    const replicas = [member(B), member(D)];
    const absentMs = new Map([[C, SHORT_ABSENCE_MS]]);
    expect(idsAfter(THREE, { replicas })).toEqual([A, B, D]);
    expect(idsAfter(record([A, B, C, D]), { replicas, absentMs })).toEqual([A, B, D]);
    expect(idsAfter(record([A, B, C, D]), { replicas })).toBeUndefined();
    expect(
      idsAfter(record([A, B, C, D], { acknowledgements: 2 }), { replicas, absentMs, acknowledgements: 2 }),
    ).toEqual([A, B, C, D]);
  });

  it('are replaced by a server that has retired their id, and not by one at the same address', () => {
    const two = record([A, B]);
    const replicas = [{ ...member(B), id: D }];
    expect(idsAfter(two, { replicas })).toEqual([A, D, B]);
    expect(idsAfter(two, { replicas, retired: new Set([B]) })).toEqual([A, D]);
  });

  it('stay as they were if the master does not want an incomplete change any more', () => {
    const replicas = [member(B)];
    const joint = guessedRecord(THREE, { ...facts, replicas, acknowledgements: 2 })!;
    expect(revertedRecord(joint, { ...facts, replicas, acknowledgements: 2 }, guessedVoters)).toBeNull();
    expect(revertedRecord(joint, { ...facts, replicas }, guessedVoters)).toEqual({ ...THREE, version: 5 });
  });

  it('get their master with its address as soon as that is known', () => {
    const unknown = { ...THREE, members: [{ ...member(A), host: '' }, member(B), member(C)] };
    const replicas = [member(B), member(C)];
    expect(guessedRecord(unknown, { ...facts, replicas })?.members).toContainEqual(member(A));
    expect(guessedRecord(unknown, { ...facts, self: { ...member(A), host: '' }, replicas })).toBeNull();
  });

  it('are written and read without a change, and other text is refused', () => {
    const changing = record([A, B], { former: { acknowledgements: 2, members: THREE.members } });
    expect(parseRecord(formatRecord(changing))).toEqual(changing);
    for (const text of ['', '{}', '[]', 'null', formatRecord(THREE).replace('"version":3', '"version":-1')]) {
      expect(parseRecord(text)).toBeNull();
    }
  });
});
