/** The handle of sorted sets against a sorted array, in both forms. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DEFAULT_ENCODING_LIMITS } from '../../../../../src/data/keyspace/encoding-limits.js';
import { DetachedValue, TypeCode, type Value } from '../../../../../src/data/keyspace/value.js';
import { searched } from '../../../../../src/data/value-types/sorted-set/range-boundary.js';
import { SortedSet } from '../../../../../src/data/value-types/sorted-set/sorted-set.js';
import { SORTED_SET } from '../../../../../src/data/value-types/sorted-set/type.js';

type Scored = readonly [member: string, score: number];

function emptySet(limits = DEFAULT_ENCODING_LIMITS): SortedSet {
  return new SortedSet(new DetachedValue(TypeCode.SortedSet, limits));
}

function rangeOf(member: string): [Buffer, number, number] {
  return [Buffer.from(`.${member}.`, 'latin1'), 1, 1 + member.length];
}

function put(set: SortedSet, member: string, score: number): void {
  if (set.find(...rangeOf(member))) set.rescore(...rangeOf(member), score);
  else set.insert(...rangeOf(member), score);
}

function current({ bytes, start, end, score }: SortedSet): Scored {
  return [bytes.toString('latin1', start, end), score];
}

/** The content as one text, because vitest compares long arrays slowly. */
function contentOf(value: Value): string {
  const set = new SortedSet(value);
  return Array.from({ length: set.size }, (_, rank) => (set.seek(rank), current(set))).join(' ');
}

function sorted(model: ReadonlyMap<string, number>): Scored[] {
  return [...model].sort((a, b) => (a[1] !== b[1] ? a[1] - b[1] : a[0] < b[0] ? -1 : 1));
}

function expectEqual(set: SortedSet, model: ReadonlyMap<string, number>): void {
  const ordered = sorted(model);
  expect(contentOf(set.value)).toBe(ordered.join(' '));
  const misplaced = ordered.filter(
    ([member, score], rank) => !set.find(...rangeOf(member)) || set.score !== score || set.foundRank !== rank,
  );
  expect(misplaced).toEqual([]);
}

function removeRange(set: SortedSet, model: Map<string, number>, rank: number, count: number): void {
  for (const [member] of sorted(model).slice(rank, rank + count)) model.delete(member);
  set.removeRange(rank, count);
}

const score = fc.oneof(
  fc.nat(3),
  fc.integer({ min: -1000, max: 100_000 }),
  fc.constantFrom(-Infinity, Infinity, 0.5, 2 ** 48 - 1, 2 ** 48, 1e300),
);
const number = fc.nat(600);
const step = fc.oneof(
  fc.record({
    kind: fc.constant('put'),
    number,
    count: fc.constantFrom(1, 1, 20, 150),
    score,
    stride: fc.nat(2),
  }),
  fc.record({ kind: fc.constant('remove'), number, count: fc.constantFrom(1, 100) }),
  fc.record({ kind: fc.constant('remove range'), number, count: fc.constantFrom(1, 10, 1000) }),
  fc.record({ kind: fc.constantFrom('freeze', 'copy') }),
);

describe('A sorted set', () => {
  it('equals a sorted array after any changes, and its copies and frozen values never change', async () => {
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 30, size: 'max' }),
        fc.constantFrom(0, 70, 300),
        score,
        (steps, width, bound) => {
          const set = emptySet();
          const model = new Map<string, number>();
          const kept: [DetachedValue, string][] = [];
          const memberOf = (n: number): string =>
            n === 0 ? '' : String(n).padStart(n % 3 === 0 ? width : 0, '\xfe');
          for (const each of steps) {
            // An entry does this before each change.
            if (set.value.large === null) set.value.resize(set.value.length, set.value.length);
            if (each.kind === 'put') {
              for (let i = 0; i < each.count; i++) {
                put(set, memberOf(each.number + i), each.score + i * each.stride);
                model.set(memberOf(each.number + i), each.score + i * each.stride);
              }
            } else if (each.kind === 'remove') {
              for (let n = each.number; n < each.number + each.count; n++) {
                const isFound = set.find(...rangeOf(memberOf(n)));
                expect(isFound).toBe(model.delete(memberOf(n)));
                if (isFound) set.removeFound();
              }
            } else if (each.kind === 'remove range') {
              const rank = each.number % (model.size + 1);
              removeRange(set, model, rank, Math.min(each.count, model.size - rank));
            } else
              kept.push([
                each.kind === 'copy' ? set.value.copy() : set.value.freeze(),
                sorted(model).join(' '),
              ]);
          }
          expectEqual(set, model);
          const scores = [...model.values()];
          expect(set.countBefore(searched.atScore(bound, false))).toBe(
            scores.filter((s) => s < bound).length,
          );
          expect(set.countBefore(searched.atScore(bound, true))).toBe(
            scores.filter((s) => s <= bound).length,
          );
          const scanned = Array.from(
            { length: set.rewind().size },
            (_, at) => (set.value.large === null ? set.seek(at) : set.seekEntry(at), current(set)),
          );
          expect(sorted(new Map(scanned)).join(' ')).toBe(sorted(model).join(' '));
          // Another set takes the blocks that this one gives back.
          (set.value as DetachedValue).free();
          const other = emptySet();
          for (let i = 0; i < 300; i++) put(other, `other${i}`, i);
          for (const [value, content] of kept) {
            expect(contentOf(value)).toBe(content);
            value.free();
          }
        },
      ),
      { seed: 28, numRuns: 120 },
    );
  });

  it.each([
    ['ascending', (i: number) => i],
    ['descending', (i: number) => -i],
    ['scattered', (i: number) => (i * 7919) % 1009],
  ])(
    'keeps a tree of three levels in order after %s insertions, and shrinks with removals',
    (_name, scoreOf) => {
      const set = emptySet();
      const model = new Map(Array.from({ length: 20_000 }, (_, i) => [`member${i}`, scoreOf(i) + 0]));
      for (const [member, each] of model) put(set, member, each);
      expectEqual(set, model);
      const { sizeBytes } = set.value;
      expect(sizeBytes / set.size).toBeGreaterThan(50);
      expect(sizeBytes / set.size).toBeLessThan(90);
      const [frozen, content] = [set.value.freeze(), contentOf(set.value)];
      removeRange(set, model, 0, 3000);
      removeRange(set, model, 14_000, 3000);
      removeRange(set, model, 5000, 3000);
      for (const [i, member] of [...model.keys()].entries()) {
        if (i % 20 === 0 || !set.find(...rangeOf(member))) continue;
        set.removeFound();
        model.delete(member);
      }
      expectEqual(set, model);
      expect(set.value.sizeBytes).toBeLessThan(sizeBytes / 5);
      expect(contentOf(frozen)).toBe(content);
      frozen.free();
    },
  );

  it('follows the members that move when removals leave few in a segment of a much larger set', () => {
    const set = emptySet();
    const model = new Map<string, number>();
    for (let i = 0; i < 1500; i++) model.set(String(i).padEnd(6000, '.'), (i * 7) % 1500);
    for (const [member, score] of model) put(set, member, score);
    for (const rank of [0, 300, 100]) removeRange(set, model, rank, 290);
    expectEqual(set, model);
  });

  it.each([50, 500])('finds bounds by member among %i equal scores', (size) => {
    const set = emptySet();
    const memberOf = (n: number): string => String(n).padStart(4, '0');
    for (let i = 0; i < size; i++) put(set, memberOf(2 * i), 7);
    for (let n = 0; n < 2 * size; n++) {
      expect(set.countBefore(searched.at(NaN, ...rangeOf(memberOf(n)), false))).toBe(Math.ceil(n / 2));
      expect(set.countBefore(searched.at(NaN, ...rangeOf(memberOf(n)), true))).toBe(Math.floor(n / 2) + 1);
    }
  });

  it("has Redis's encoding for the number and length of its members, whatever its form", () => {
    const shapeOf = (count: number, length: number, zsetMaxListpackEntries = 128): string => {
      const set = emptySet({ ...DEFAULT_ENCODING_LIMITS, zsetMaxListpackEntries });
      for (let i = 0; i < count; i++) put(set, String(i).padStart(length), i);
      return `${SORTED_SET.encoding(set.value)} ${set.value.large === null ? 'packed' : 'large'}`;
    };
    expect(shapeOf(128, 64)).toBe('listpack packed');
    expect(shapeOf(129, 3)).toBe('skiplist large');
    expect(shapeOf(3, 65)).toBe('skiplist packed');
    expect(shapeOf(3, 20_000)).toBe('skiplist large');
    expect(shapeOf(500, 3, 1000)).toBe('listpack large');
  });

  it('keeps a negative zero only as a skip list, as in Redis', () => {
    const set = emptySet();
    put(set, 'short', -0);
    put(set, 'long'.repeat(20), -0);
    expect(set.find(...rangeOf('short')) && set.score).toBe(0);
    expect(set.find(...rangeOf('long'.repeat(20))) && set.score).toBe(-0);
  });
});
