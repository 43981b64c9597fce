import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DEFAULT_ENCODING_LIMITS } from '../../../../../src/data/keyspace/encoding-limits.js';
import { DetachedValue, TypeCode, type Value } from '../../../../../src/data/keyspace/value.js';
import { LISTPACK_OVERHEAD_BYTES, packedSize } from '../../../../../src/data/rdb/listpack-size.js';
import type { LargeList } from '../../../../../src/data/value-types/list/large-list.js';
import { List } from '../../../../../src/data/value-types/list/list.js';
import { LIST } from '../../../../../src/data/value-types/list/type.js';

function rangeOf(text: string): [Buffer, number, number] {
  return [Buffer.from(text, 'latin1'), 0, text.length];
}

function listOf(elements: readonly string[], listMaxListpackSize = -2): List {
  const list = new List(
    new DetachedValue(TypeCode.List, { ...DEFAULT_ENCODING_LIMITS, listMaxListpackSize }),
  );
  for (const element of elements) list.push(false, ...rangeOf(element));
  return list;
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `element ${i}`);
}

function currentOf({ bytes, start, end }: List): string {
  return bytes.toString('latin1', start, end);
}

function contentsOf(value: Value): string[] {
  const elements: string[] = [];
  for (const list = new List(value); list.next();) elements.push(currentOf(list));
  return elements;
}

function expectContents(value: Value, model: readonly string[]): void {
  expect(value.size).toBe(model.length);
  expect(contentsOf(value).findIndex((element, i) => element !== model[i])).toBe(-1);
}

const element = fc.oneof(
  { weight: 5, arbitrary: fc.constantFrom('', 'a', 'b', '7', '-4097', '9223372036854775807', '\xff\xff') },
  { weight: 3, arbitrary: fc.constantFrom(60, 254, 255, 900).map((length) => 'x'.repeat(length)) },
  { weight: 1, arbitrary: fc.constantFrom(5000, 70_000).map((length) => 'y'.repeat(length)) },
);
const operation = fc.record({
  kind: fc.constantFrom('push', 'push', 'insert', 'replace', 'trim', 'pop', 'removeEqual', 'freeze', 'copy'),
  element,
  atHead: fc.boolean(),
  times: fc.constantFrom(1, 1, 2, 30, 700),
  place: fc.nat(),
});
type Operation = typeof operation extends fc.Arbitrary<infer T> ? T : never;

/** Applies a change to a list and to its model, and returns the model. */
function apply(list: List, model: string[], { kind, element, atHead, place, times }: Operation): string[] {
  const range = rangeOf(element);
  const index = place % Math.max(1, model.length);
  if (kind === 'removeEqual') {
    const equal = model.flatMap((other, i) => (other === element ? [i] : []));
    const removed = new Set(atHead ? equal.slice(0, times) : equal.slice(-times));
    expect(list.removeEqual(atHead, times, ...range)).toBe(removed.size);
    return model.filter((_, i) => !removed.has(i));
  }
  if (kind === 'trim') {
    const tailCount = Math.min(times, model.length - index);
    list.trim(index, tailCount);
    return model.slice(index, model.length - tailCount);
  }
  for (let i = 0; i < Math.min(times, 200_000 / (element.length + 1)); i++) {
    if (kind === 'push') {
      list.push(atHead, ...range);
      model.splice(atHead ? 0 : model.length, 0, element);
    } else if (kind === 'insert') {
      list.insert(index, ...range);
      model.splice(index, 0, element);
    } else if (kind === 'replace' && index + i < model.length) {
      list.replace(index + i, ...range);
      model[index + i] = element;
    } else if (kind === 'pop' && model.length > 0) {
      list.trim(atHead ? 1 : 0, atHead ? 0 : 1);
      model.splice(atHead ? 0 : -1, 1);
    }
  }
  return model;
}

describe('a list', () => {
  it('behaves as an array in both forms, and its frozen values and copies never change', async () => {
    const forms = new Set<boolean>();
    await fc.assert(
      fc.property(fc.array(operation, { maxLength: 40, size: 'max' }), (operations) => {
        const list = listOf([]);
        const { value } = list;
        let model: string[] = [];
        const kept: [Value, string[]][] = [];
        for (const each of operations) {
          if (each.kind === 'freeze' || each.kind === 'copy') kept.push([value[each.kind](), [...model]]);
          else model = apply(list, model, each);
          // As Entry.makeWritable, this ends the sharing of packed bytes.
          if (value.large === null) value.resize(value.length, value.length);
          expectContents(value, model);
          if (model.length === 0) continue;
          list.seek(each.place % model.length);
          expect(currentOf(list)).toBe(model[list.index]);
          forms.add(value.large === null);
          if (value.large === null) continue;
          const listpackBytes = model.reduce((sum, text) => sum + packedSize(text), 0);
          expect((value.large as LargeList).listpackBytes).toBe(listpackBytes);
        }
        (value as DetachedValue).free();
        // This list takes the blocks that were given back.
        listOf(numbered(2000));
        for (const [other, contents] of kept) expectContents(other, contents);
      }),
      { numRuns: 60 },
    );
    expect(forms.size).toBe(2);
  });

  it.each([10, 5000])('of %i elements can be walked backwards from any index', (count) => {
    const list = listOf(numbered(count));
    list.seek(count - 2);
    const seen = [currentOf(list)];
    while (list.previous()) seen.push(currentOf(list));
    expect(seen.reverse()).toEqual(numbered(count - 1));
  });

  it('is a listpack up to 8 KiB, and becomes one again at half of that', () => {
    // An element of 98 bytes takes 101 in a listpack.
    const most = Math.floor((8192 - LISTPACK_OVERHEAD_BYTES) / 101);
    const list = listOf(Array<string>(most).fill('x'.repeat(98)));
    expect(LIST.encoding(list.value)).toBe('listpack');
    list.push(true, ...rangeOf('x'.repeat(98)));
    expect(LIST.encoding(list.value)).toBe('quicklist');
    list.trim(list.size - 41, 0);
    expect(LIST.encoding(list.value)).toBe('quicklist');
    list.trim(0, 1);
    expect(LIST.encoding(list.value)).toBe('listpack');
  });

  it('obeys a limit on the number of elements', () => {
    const list = listOf(['1', '2', '3', '4'], 4);
    expect(LIST.encoding(list.value)).toBe('listpack');
    list.push(false, ...rangeOf('5'));
    list.trim(1, 1);
    expect(LIST.encoding(list.value)).toBe('quicklist');
    list.trim(0, 1);
    expect(LIST.encoding(list.value)).toBe('listpack');
    expect(LIST.encoding(listOf(['x'.repeat(9000)], 4).value)).toBe('quicklist');
  });

  it('has the encoding of its present size after loading', () => {
    const list = listOf(numbered(1000));
    list.trim(600, 0);
    expect(LIST.encoding(list.value)).toBe('quicklist');
    list.settleEncoding();
    expect(LIST.encoding(list.value)).toBe('listpack');
  });

  it('takes little more memory than its elements, and is packed again when it has become short', () => {
    const list = listOf(numbered(100_000));
    const { value } = list;
    expect(value.sizeBytes / value.size).toBeGreaterThan(14);
    expect(value.sizeBytes / value.size).toBeLessThan(17);
    list.trim(50_000, 49_990);
    expect(value.large).toBeNull();
    expect(contentsOf(value)).toEqual(numbered(50_010).slice(-10));
  });

  it('gives back the memory of elements that were removed or replaced in the middle', () => {
    const filler = 'x'.repeat(1000);
    const thinned = listOf(numbered(5000).map((text, i) => (i % 10 === 0 ? text : filler)));
    thinned.removeEqual(true, Infinity, ...rangeOf(filler));
    expect(thinned.value.sizeBytes).toBeLessThan(500 * 25);
    const replaced = listOf(Array<string>(5000).fill(filler));
    for (let i = 0; i < replaced.size; i++) replaced.replace(i, ...rangeOf('short'));
    expect(replaced.value.sizeBytes).toBeLessThan(5000 * 15);
  });
});
