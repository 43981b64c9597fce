import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DEFAULT_ENCODING_LIMITS } from '../../../../../src/data/keyspace/encoding-limits.js';
import { DetachedValue, TypeCode, type Value } from '../../../../../src/data/keyspace/value.js';
import { MemberSet } from '../../../../../src/data/value-types/set/member-set.js';
import { SET } from '../../../../../src/data/value-types/set/type.js';

function rangeOf(text: string): [Buffer, number, number] {
  return [Buffer.from(text, 'latin1'), 0, text.length];
}

function setOf(members: readonly string[]): MemberSet {
  const set = new MemberSet(new DetachedValue(TypeCode.Set, DEFAULT_ENCODING_LIMITS));
  for (const member of members) set.add(...rangeOf(member));
  return set;
}

function integers(count: number): string[] {
  return Array.from({ length: count }, (_, i) => String(i));
}

function contentsOf(value: Value): string[] {
  const members: string[] = [];
  for (const set = new MemberSet(value); set.next();)
    members.push(set.bytes.toString('latin1', set.start, set.end));
  return members;
}

/** Integers around the limits of each width and of safe integers, in ascending order. */
const EDGES = [15n, 31n, 53n, 63n]
  .flatMap((bits) => [-1n, 1n].flatMap((sign) => [-2n, -1n, 0n, 1n].map((step) => sign * 2n ** bits + step)))
  .filter((integer) => BigInt.asIntN(64, integer) === integer)
  .sort((a, b) => (a < b ? -1 : 1))
  .map(String);

describe('a set', () => {
  it('behaves as a Set in every form, and its frozen values and copies never change', async () => {
    const operation = fc.record({
      kind: fc.constantFrom('add', 'add', 'remove', 'freeze', 'copy'),
      members: fc.oneof(
        fc.subarray(EDGES),
        fc.constantFrom(5, 100, 600).map(integers),
        fc.subarray(['', 'a', '01', '-0', '9223372036854775808', 'x'.repeat(255), 'y'.repeat(40_000)], {
          maxLength: 2,
        }),
      ),
    });
    const forms = new Set<string>();
    await fc.assert(
      fc.property(fc.array(operation, { maxLength: 12 }), (operations) => {
        const set = setOf([]);
        const model = new Set<string>();
        const kept: [Value, string[]][] = [];
        for (const { kind, members } of operations) {
          if (kind === 'freeze' || kind === 'copy') kept.push([set.value[kind](), [...model]]);
          else {
            const changed = members.map((member) => set[kind](...rangeOf(member)));
            expect(changed).toEqual(members.map((member) => model.has(member) === (kind === 'remove')));
            for (const member of members) model[kind === 'add' ? 'add' : 'delete'](member);
          }
          expect(members.filter((member) => set.has(...rangeOf(member)) !== model.has(member))).toEqual([]);
          // As Entry.makeWritable, this ends the sharing of packed bytes.
          if (set.value.large === null) set.value.resize(set.value.length, set.value.length);
          forms.add(`${SET.encoding(set.value)} ${set.value.large === null}`);
        }
        kept.push([set.value, [...model]]);
        for (const [value, members] of kept) expect(contentsOf(value).sort()).toEqual(members.sort());
      }),
    );
    expect(forms.size).toBe(4);
  });

  it('has integers in ascending order, and other members in the order of insertion', async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray(EDGES), (members) => {
        const sorted = EDGES.filter((edge) => members.includes(edge));
        expect(contentsOf(setOf(members).value)).toEqual(sorted);
        expect(contentsOf(setOf([...members, 'word', '0']).value)).toEqual([...sorted, 'word', '0']);
      }),
    );
  });

  it.each([
    ['intset', '512 integers', integers(512)],
    ['hashtable', '513 integers', integers(513)],
    ['listpack', '127 integers and a word', [...integers(127), 'word']],
    ['hashtable', '128 integers and a word', [...integers(128), 'word']],
    ['hashtable', 'a word and 128 integers', ['word', ...integers(128)]],
    ['hashtable', 'a long member', ['1', 'x'.repeat(65)]],
  ])('is encoded as %s with %s', (encoding, _, members) => {
    expect(SET.encoding(setOf(members).value)).toBe(encoding);
  });

  it.each([
    ['intset', 512, true],
    ['hashtable', 513, true],
    ['listpack', 128, false],
    ['hashtable', 129, false],
  ])('begins as %s when it expects %i members, integers: %s', (encoding, count, areIntegers) => {
    const set = setOf([]);
    set.expect(count, areIntegers);
    expect(SET.encoding(set.value)).toBe(encoding);
  });

  it('keeps an integer in two bytes', () => {
    expect(setOf(integers(500)).value.length).toBe(1000);
  });
});
