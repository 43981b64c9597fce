import { describe, expect, it } from 'vitest';
import {
  formatRecord,
  parseRecord,
  type GroupRecord,
} from '../../../../src/failover/durable/group-record.js';
import type { GroupAnswer } from '../../../../src/failover/durable/answer.js';
import {
  LONG_ABSENCE_MS,
  nextRecord,
  revertedRecord,
  SHORT_ABSENCE_MS,
  type MembershipFacts,
} from '../../../../src/failover/durable/membership-change.js';
import { isCommitted } from '../../../../src/failover/durable/quorum.js';
import { decideSuccession } from '../../../../src/failover/durable/succession.js';
import { NO_TERM, type MemberId, type Term } from '../../../../src/failover/durable/term.js';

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
    ...changes,
  };
}

const THREE = record([A, B, C]);

function answer(which: MemberId, offset: number, changes: Partial<GroupAnswer> = {}): GroupAnswer {
  return {
    id: which,
    formerId: null,
    promised: SECOND,
    isMaster: false,
    isFollowing: false,
    record: THREE,
    offset,
    boundForMs: 0,
    ...changes,
  };
}

const decide = (...answers: GroupAnswer[]): ReturnType<typeof decideSuccession> =>
  decideSuccession(B, SECOND, answers);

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

  it('not when a replaced member may have made another one master before', () => {
    expect(isSafe([A, B, C], 1, [], [C])).toBe(false);
  });
});

describe('A candidate in a durable group', () => {
  it('succeeds when enough members have no more data than it has', () => {
    expect(decide(answer(B, 100), answer(C, 100))).toMatchObject({ kind: 'succeed', manner: 'member' });
    expect(decide(answer(B, 100), answer(C, 90))).toMatchObject({ kind: 'succeed' });
  });

  it('is refused while a write could be on members that did not answer', () => {
    expect(decide(answer(B, 100))).toEqual({
      kind: 'refuse',
      why: { kind: 'too-few-answers', answers: 1, needed: 2 },
    });
  });

  it('counts no member twice, not even itself when it has the address of a former member', () => {
    expect(decide(answer(B, 10), answer(B, 10))).toMatchObject({
      why: { kind: 'too-few-answers', answers: 1 },
    });
  });

  it('is refused when another member has more', () => {
    expect(decide(answer(B, 100), answer(C, 101))).toEqual({
      kind: 'refuse',
      why: { kind: 'behind', best: C },
    });
  });

  it('is refused if its data are from before its record, whatever the term of that record', () => {
    const restarted = answer(id('d'), 0, { formerId: B, record: record([A, B], { term: SECOND }) });
    const other = answer(A, 100, { record: record([A, B]) });
    expect(decideSuccession(id('d'), SECOND, [restarted, other])).toMatchObject({ kind: 'refuse' });
    expect(decideSuccession(A, SECOND, [other, restarted])).toMatchObject({ kind: 'succeed' });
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
    const empty = answer(id('d'), 0, { formerId: C });
    expect(decide(answer(B, 100), empty)).toMatchObject({ why: { kind: 'too-few-answers' } });
    // When all members have answered, nobody else can have more.
    expect(decide(answer(B, 100), empty, answer(A, 100))).toMatchObject({ kind: 'succeed' });
    const emptyMaster = answer(id('e'), 0, { formerId: A });
    expect(decide(answer(B, 100), empty, emptyMaster)).toMatchObject({ kind: 'succeed', manner: 'alone' });
  });

  it('keeps the other members if it has restarted with all data', () => {
    const restarted = answer(id('d'), 100, { formerId: A });
    const decision = decideSuccession(id('d'), SECOND, [restarted, answer(B, 100), answer(C, 90)]);
    expect(decision).toMatchObject({ kind: 'succeed', manner: 'newcomer' });
    // They could choose another master without it, so it must not go on without them.
    expect(decideSuccession(id('d'), SECOND, [restarted, answer(B, 100)])).toMatchObject({
      why: { kind: 'too-few-answers' },
    });
    const former = { acknowledgements: 1, members: THREE.members };
    const changing = record([A, B, C], { former, version: 4 });
    const answers = [restarted, answer(B, 100, { record: changing }), answer(C, 90)];
    expect(decideSuccession(id('d'), SECOND, answers)).toMatchObject({ kind: 'refuse' });
  });

  it('counts a member that was restored from its log only when no reachable member has more', () => {
    const restored = answer(A, 90, { isRestored: true });
    expect(decideSuccession(B, SECOND, [answer(B, 100), restored], false)).toMatchObject({ kind: 'refuse' });
    expect(decide(answer(B, 100), restored)).toMatchObject({ kind: 'succeed', manner: 'member' });
    expect(decide(answer(B, 100), restored, answer(C, 110))).toMatchObject({ why: { kind: 'behind' } });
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

describe('The members of a durable group', () => {
  const D = id('d');
  const facts: MembershipFacts = {
    self: member(A),
    replicas: [],
    absentMs: new Map(),
    retired: new Set(),
    acknowledgements: 1,
  };
  const idsAfter = (before: GroupRecord, changes: Partial<MembershipFacts>): MemberId[] | undefined =>
    nextRecord(before, { ...facts, ...changes })?.members.map((one) => one.id);

  it('change in two steps', () => {
    const two = record([A, B]);
    const replicas = [member(B), member(C)];
    const first = nextRecord(two, { ...facts, replicas });
    expect(first).toMatchObject({ version: 4, former: { members: two.members } });
    expect(first?.members.map((one) => one.id)).toEqual([A, B, C]);
    const second = nextRecord(first!, { ...facts, replicas });
    expect(second).toMatchObject({ version: 5, former: null });
    expect(nextRecord(second!, { ...facts, replicas })).toBeNull();
  });

  it('stay members while they are away, until that lasts long and the group can spare them', () => {
    const replicas = [member(B)];
    expect(idsAfter(THREE, { replicas, absentMs: new Map([[C, LONG_ABSENCE_MS - 1]]) })).toBeUndefined();
    expect(idsAfter(THREE, { replicas, absentMs: new Map([[C, LONG_ABSENCE_MS]]) })).toEqual([A, B]);
    expect(
      idsAfter(THREE, {
        absentMs: new Map([
          [B, LONG_ABSENCE_MS],
          [C, LONG_ABSENCE_MS],
        ]),
      }),
    ).toBeUndefined();
  });

  it('are removed after a short absence if the others survive as many failures without them', () => {
    const replicas = [member(B), member(D)];
    const absentMs = new Map([[C, SHORT_ABSENCE_MS]]);
    expect(idsAfter(THREE, { replicas })).toEqual([A, B, D]);
    expect(idsAfter(record([A, B, C, D]), { replicas, absentMs })).toEqual([A, B, D]);
    expect(idsAfter(record([A, B, C, D]), { replicas })).toBeUndefined();
    expect(
      idsAfter(record([A, B, C, D], { acknowledgements: 2 }), { replicas, absentMs, acknowledgements: 2 }),
    ).toBeUndefined();
  });

  it('are replaced by a server that has retired their id, and not by one at the same address', () => {
    const two = record([A, B]);
    const replicas = [{ ...member(B), id: D }];
    expect(idsAfter(two, { replicas })).toEqual([A, D, B]);
    expect(idsAfter(two, { replicas, retired: new Set([B]) })).toEqual([A, D]);
  });

  it('stay as they were if the master does not want an incomplete change any more', () => {
    const replicas = [member(B)];
    const joint = nextRecord(THREE, { ...facts, replicas, acknowledgements: 2 })!;
    expect(revertedRecord(joint, { ...facts, replicas, acknowledgements: 2 })).toBeNull();
    expect(revertedRecord(joint, { ...facts, replicas })).toEqual({ ...THREE, version: 5 });
  });

  it('get their master with its address as soon as that is known', () => {
    const unknown = { ...THREE, members: [{ ...member(A), host: '' }, member(B), member(C)] };
    const replicas = [member(B), member(C)];
    expect(nextRecord(unknown, { ...facts, replicas })?.members).toContainEqual(member(A));
    expect(nextRecord(unknown, { ...facts, self: { ...member(A), host: '' }, replicas })).toBeNull();
  });

  it('are written and read without a change, and other text is refused', () => {
    const changing = record([A, B], { former: { acknowledgements: 2, members: THREE.members } });
    expect(parseRecord(formatRecord(changing))).toEqual(changing);
    for (const text of ['', '{}', '[]', 'null', formatRecord(THREE).replace('"version":3', '"version":-1')]) {
      expect(parseRecord(text)).toBeNull();
    }
  });
});
