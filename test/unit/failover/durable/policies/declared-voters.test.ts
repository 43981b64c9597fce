/** The voters that follow from the names and wishes of the members of `vedette serve`. */
import { expect, test } from 'vitest';
import {
  formatRecord,
  parseRecord,
  type GroupRecord,
} from '../../../../../src/failover/durable/membership-record.js';
import { nextRecord, type MembershipFacts } from '../../../../../src/failover/durable/membership-change.js';
import { declaredVoters } from '../../../../../src/failover/durable/policies/declared-voters.js';
import type { MemberId } from '../../../../../src/failover/durable/term.js';
import { recordOf } from '../../../../support/durable-world.js';

const DAY_MS = 86_400_000;
const idOf = (letter: string): MemberId => letter.repeat(40) as MemberId;
/** All servers have one address, because it must decide nothing. */
const serverOf = (letter: string) => ({ id: idOf(letter), host: 'proxy', port: 6379 });
const votersOf = ({ members }: GroupRecord): string =>
  members
    .map(({ id }) => id[0])
    .sort()
    .join('');

function groupOf([...names]: string): GroupRecord {
  const members = names.map((name) => ({ name, ...serverOf(name) }));
  const acknowledgements = (names.length - 1) / 2;
  return {
    ...recordOf(2, 1),
    master: idOf('a'),
    acknowledgements,
    members,
    list: { names, version: 0, dismissed: [] },
  };
}

/** @param running `id[=name]:wish[@version]` of each server, with the master first. An outside replica has only an id. */
function settled(record: GroupRecord, running: string): GroupRecord {
  const servers = running.split(' ').map(([letter]) => serverOf(letter));
  const declarants = [...running.matchAll(/(\w)(?:=(\w))?:(\w+)(?:@(\d))?/g)].map(
    ([, id, name = id, names, version = 0]) => ({
      id: idOf(id),
      formerIds: [],
      name,
      wish: { names: [...names], version: Number(version) },
    }),
  );
  const absent = record.members.filter(({ id }) => !servers.some((each) => each.id === id));
  const facts: MembershipFacts = {
    self: servers[0],
    formerIds: [],
    replicas: servers.slice(1),
    witness: null,
    absentMs: new Map(absent.map(({ id }) => [id, DAY_MS])),
    expected: [],
    retired: new Set(),
    acknowledgements: 1,
    acknowledged: { term: record.term, offset: 0 },
  };
  const next = nextRecord(record, facts, () => declaredVoters(record, facts, declarants) ?? record);
  return next === null ? record : settled(parseRecord(formatRecord(next))!, running);
}

test.each([
  ['an absent member keeps its vote', 'abc', 'a:abc b:abc', 'abc'],
  ['an outside replica gets no vote', 'abc', 'a:abc b:abc f', 'abc'],
  ['the wish of the master alone takes no vote', 'abc', 'a:ab b:abc', 'abc'],
  ['a list of one takes no vote', 'abc', 'a:a b:a c:a', 'abc'],
  ['two of five take no vote', 'abcde', 'a:abc b:abc c:abcde', 'abcde'],
  [
    'applicants vote, and outvote no listed member',
    'abc',
    'a:abdef b:abc c:abc d:abdef e:abdef f:abdef',
    'abcdef',
  ],
  ['an applicant with a shorter wish takes no vote', 'abc', 'a:abc b:abc d:ad', 'abcd'],
  ['an applicant takes no vote of a member that it lists', 'abc', 'a:abc b:abc d:abcd', 'abcd'],
  ['a member keeps its vote until its successor has one', 'abc', 'a:abd b:abd c:abc', 'abc'],
  ['a dropped member is no applicant', 'abc', 'a:abd b:abd c:abc d:abd', 'abd'],
  ['a dropped member votes while a listed one is absent', 'abcde', 'a:abcd b:abcd c:abcd e:abcde', 'abcde'],
  ['a dropped master keeps its own vote', 'abc', 'a:abc b:bcd c:bcd d:bcd', 'abcd'],
  ['all members of a list can agree on it', 'abcde', 'a:ab b:ab c:abcde d:abcde e:abcde', 'ab'],
  ['an empty folder replaces the voter of its name', 'abc', 'a:abc b:abc f=c:abc', 'abf'],
  ['a second server of a name gets no vote beside the first', 'abc', 'a:abc f=c:abc c:abc', 'abc'],
  ['the first of two swapped folders takes no vote', 'abc', 'a:abc b=c:abc', 'abc'],
  ['the latest layout is the list of a shard', 'abc', 'a:abc@1 b:abc@1 c:abc@1 d:abd@2', 'abd'],
])('%s', (_, before, running, after) => {
  expect(votersOf(settled(groupOf(before), running))).toBe(after);
});

test('a new member holds the vote of a lost one, which gets it back only while it is listed', () => {
  const during = settled(groupOf('abc'), 'a:abc b:abc d:abd');
  expect([votersOf(during), during.list?.names.join('')]).toEqual(['abd', 'abc']);
  expect(votersOf(settled(during, 'a:abc b:abc c:abc'))).toBe('abc');
  expect(votersOf(settled(during, 'a:abd b:abd c:abc d:abd'))).toBe('abd');
});

test('a server that returns after its layout has dropped it votes only until the listed ones do', () => {
  const forced = { ...groupOf('abc'), members: groupOf('a').members };
  const during = settled(forced, 'a:abd@2 c:abc@1');
  expect(votersOf(during)).toBe('ac');
  const after = settled(during, 'a:abd@2 b:abd@2 c:abc@1 d:abd@2');
  expect([votersOf(after), votersOf(settled(after, 'a:abd@2 b:abd@2 c:abc@1'))]).toEqual(['abd', 'abd']);
});

test('a growth that is given up leaves the group as it was', () => {
  const grown = settled(groupOf('abc'), 'a:abc b:abc c:abc d:abcde e:abcde');
  expect([votersOf(grown), grown.acknowledgements]).toEqual(['abcde', 2]);
  const after = settled(grown, 'a:abc b:abc c:abc');
  expect([votersOf(after), after.acknowledgements]).toEqual(['abc', 1]);
});

test('a record gets its list when all members have declared themselves, and still reads as rules 2', () => {
  const older = { ...groupOf('abc'), members: [...'abcf'].map(serverOf), list: undefined };
  expect(settled(older, 'a:abc b:abc c f').list).toBeUndefined();
  const after = settled(older, 'a:abc b:abc c:abc f');
  expect(votersOf(after)).toBe('abc');
  expect(JSON.parse(formatRecord(after))).toMatchObject({ rules: 2, list: { rules: 3, names: [...'abc'] } });
});
