/** The ids, the handle and the pending entries of streams against simple models. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DEFAULT_ENCODING_LIMITS } from '../../../../../src/data/keyspace/encoding-limits.js';
import { DetachedValue, TypeCode, type Value } from '../../../../../src/data/keyspace/value.js';
import { ByteRange } from '../../../../../src/base/resp/byte-range.js';
import { requestOf } from '../../../../../src/base/resp/command-writer.js';
import type { Group } from '../../../../../src/data/value-types/stream/groups/group.js';
import type { Consumer } from '../../../../../src/data/value-types/stream/groups/pending-entries.js';
import {
  MAX_ID,
  MIN_ID,
  StreamId,
  UINT64_MAX,
} from '../../../../../src/data/value-types/stream/stream-id.js';
import { Stream } from '../../../../../src/data/value-types/stream/stream.js';
import { STREAM } from '../../../../../src/data/value-types/stream/type.js';

/** The models have an id as one number of 128 bits. */
function idOf(wide: bigint): StreamId {
  return new StreamId().setParts(wide >> 64n, wide & UINT64_MAX);
}

function textOf(wide: bigint): string {
  return `${wide >> 64n}-${wide & UINT64_MAX}`;
}

function emptyStream(limits = DEFAULT_ENCODING_LIMITS): Stream {
  const stream = new Stream(new DetachedValue(TypeCode.Stream, limits));
  stream.create();
  return stream;
}

function append(stream: Stream, id: bigint, pairs: readonly string[]): void {
  stream.append(idOf(id), requestOf(pairs), 0, pairs.join('').length);
}

/** The whole content as one text, because vitest compares long arrays slowly. */
function contentOf(value: Value): string {
  return Array.from(STREAM.commands('k', value), (command) => command.join(' ')).join('\n');
}

/** Adds a frozen and a copied value to a list, with the content that they must keep. */
function keepTwins({ value }: Stream, kept: [DetachedValue, string][]): void {
  for (const twin of [value.freeze(), value.copy()]) kept.push([twin, contentOf(value)]);
  // An entry copies shared bytes in this way before a command changes them.
  if (value.large === null) value.resize(value.length, value.length);
}

describe('a stream id', () => {
  const part = fc.oneof(
    fc.bigInt(0n, UINT64_MAX),
    fc.constantFrom(
      0n,
      1n,
      2n ** 31n,
      2n ** 32n - 1n,
      2n ** 32n,
      2n ** 53n - 1n,
      2n ** 53n,
      2n ** 63n,
      UINT64_MAX,
    ),
  );
  const wide = fc.tuple(part, part).map(([ms, sequence]) => (ms << 64n) | sequence);

  it('is read, written, compared and stepped with all 128 bits', async () => {
    await fc.assert(
      fc.property(wide, wide, fc.constantFrom(1 as const, -1 as const), (first, second, by) => {
        const text = Buffer.from(textOf(first));
        const id = new StreamId();
        expect(id.parse(text, 0, text.length)).toBe(true);
        const { bytes, start, end } = id.format(new ByteRange());
        expect(bytes.toString('latin1', start, end)).toBe(textOf(first));
        expect(id.compare(idOf(second))).toBe(first < second ? -1 : first > second ? 1 : 0);
        const next = first + BigInt(by);
        const exists = next >= 0n && next < 2n ** 128n;
        expect([id.step(by), String(id)]).toEqual([exists, textOf(exists ? next : first)]);
      }),
      { numRuns: 1000 },
    );
  });

  it.each(['', '-', '1-', '-1', '1-2-3', 'x', '1.5', '18446744073709551616', '1-18446744073709551616'])(
    'is not read from "%s"',
    (text) => expect(new StreamId().parse(Buffer.from(text), 0, text.length)).toBe(false),
  );
});

describe('the entries of a stream', () => {
  const gap = fc.constantFrom(
    1n,
    1n,
    200n,
    2n ** 31n,
    2n ** 64n,
    2n ** 64n,
    2n ** 92n,
    2n ** 96n,
    2n ** 118n,
  );
  const step = fc.oneof(
    {
      weight: 3,
      arbitrary: fc.record({ add: fc.nat(40), gap, length: fc.constantFrom(0, 3, 250, 900, 9000) }),
    },
    fc.record({ removeAt: fc.nat(), count: fc.nat(30) }),
    fc.record({ removeFirst: fc.nat(60) }),
    fc.constant({ freeze: true }),
  );

  it('equal a list, and frozen and copied streams keep their content', async () => {
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 20, size: 'max' }),
        fc.constantFrom(0, 1, 7, 100),
        (steps, nodeEntries) => {
          const stream = emptyStream({ ...DEFAULT_ENCODING_LIMITS, streamNodeMaxEntries: nodeEntries });
          const model: [id: bigint, pairs: string[]][] = [];
          const kept: [DetachedValue, string][] = [];
          let lastId = 0n;
          for (const each of steps) {
            if ('add' in each) {
              for (let i = 0; i < each.add; i++) {
                const pairs = [
                  i % 5 === 4 ? 'other' : 'field',
                  String(i).padEnd(i % 3 === 0 ? each.length : 0, '.'),
                ];
                model.push([(lastId += each.gap), pairs]);
                append(stream, lastId, pairs);
              }
            } else if ('removeAt' in each) {
              for (const [id] of model.splice(each.removeAt % (model.length + 1), each.count))
                expect([stream.remove(idOf(id)), stream.remove(idOf(id))]).toEqual([true, false]);
            } else if ('removeFirst' in each) stream.removeFirst(model.splice(0, each.removeFirst).length);
            else keepTwins(stream, kept);
          }
          expectEntries(stream, model);
          expect(String(stream.lastId)).toBe(textOf(lastId));
          (stream.value as DetachedValue).free();
          for (const [twin, content] of kept) expect(contentOf(twin) === content).toBe(true);
          for (const [twin] of kept) twin.free();
        },
      ),
      { numRuns: 120 },
    );
  });

  function expectEntries({ cursor, value, nodeCount }: Stream, model: readonly [bigint, string[]][]): void {
    const lines = model.map(([id, pairs]) => `XADD k ${textOf(id)} ${pairs.join(' ')}\n`);
    expect(contentOf(value).startsWith(lines.join(''))).toBe(true);
    const backwards: string[] = [];
    for (let has = cursor.last(); has; has = cursor.previous()) backwards.push(String(cursor.id));
    const ids = model.map(([id]) => textOf(id));
    expect(backwards.reverse().join()).toBe(ids.join());
    const after = model.map(([id]) => (cursor.seek(idOf(id + 1n)) ? String(cursor.id) : 'end'));
    expect(after.join()).toBe([...ids, 'end'].slice(1).join());
    const before = model.map(([id]) => (cursor.seekBack(idOf(id - 1n)) ? String(cursor.id) : 'end'));
    expect(before.join()).toBe(['end', ...ids].slice(0, -1).join());
    let nodes = 0;
    for (let has = cursor.first(); has; has = cursor.nextNode()) nodes++;
    expect([value.size, nodeCount, cursor.first() ? cursor.countTo(MAX_ID, Infinity) : 0]).toEqual([
      model.length,
      nodes,
      model.length,
    ]);
  }

  it('stay packed while they are few, take little memory when they are many, and give it back', () => {
    const stream = emptyStream();
    const add = (n: number): void =>
      append(stream, (BigInt(n >> 6) << 64n) + BigInt(n & 63), ['field', `v${n}`]);
    for (let n = 1; n <= 200; n++) add(n);
    expect(stream.value.large).toBeNull();
    for (let n = 201; n <= 20_000; n++) add(n);
    expect(stream.value.sizeBytes / stream.size).toBeGreaterThan(10);
    expect(stream.value.sizeBytes / stream.size).toBeLessThan(14);
    stream.removeFirst(stream.size);
    expect(stream.value.sizeBytes).toBeLessThan(1500);
  });
});

describe('the pending entries of a group', () => {
  interface Pending {
    readonly owner: number;
    readonly atMs: number;
    readonly count: number;
  }

  const run = { from: fc.nat(1500), count: fc.nat(700), stride: fc.constantFrom(1, 1, -1, 7) };
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.record({ ...run, owner: fc.integer({ min: -1, max: 2 }), atMs: fc.nat(3) }) },
    { weight: 2, arbitrary: fc.record(run) },
    fc.constant({ freeze: true }),
  );

  function listed({ pending }: Group, of: Consumer | null): string {
    const rows: string[] = [];
    for (let has = pending.seek(MIN_ID, of); has; has = pending.next(of)) {
      const { id, deliveredAtMs, deliveryCount } = pending.current;
      rows.push(`${id.sequence} ${pending.consumer?.name ?? -1} ${deliveredAtMs} ${deliveryCount}`);
    }
    return rows.join();
  }

  it('equal a map by id, by consumer and by time', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 14, size: 'max' }), (steps) => {
        const stream = emptyStream();
        stream.openProducers();
        const bytesWithoutGroup = stream.value.sizeBytes;
        const group = stream.addGroup('g', MIN_ID, null);
        const { pending } = group;
        const consumers = ['0', '1', '2'].map((name) => group.addConsumer(name, 0));
        const model = new Map<number, Pending>();
        const kept: [DetachedValue, string][] = [];
        for (const each of steps) {
          if ('freeze' in each) {
            keepTwins(stream, kept);
            continue;
          }
          for (let i = 0; i < each.count; i++) {
            const sequence = 1000 + each.from + i * each.stride;
            const id = idOf(BigInt(sequence));
            const wasPending = model.delete(sequence);
            if (!('owner' in each)) {
              if (pending.remove(id) !== wasPending) throw new Error(`wrong result for ${sequence}`);
              continue;
            }
            const { owner, atMs } = each as typeof each & Pending;
            model.set(sequence, { owner, atMs: owner === -1 ? 0 : atMs * 2 ** 31, count: i * 2 ** 40 });
            if (owner === -1) pending.release(id, i * 2 ** 40);
            else pending.put(id, consumers[owner], atMs * 2 ** 31, i * 2 ** 40);
          }
        }
        const rowsOf = (wanted?: number): string =>
          [...model]
            .filter(([, { owner }]) => wanted === undefined || owner === wanted)
            .sort((a, b) => a[0] - b[0])
            .map(([sequence, { owner, atMs, count }]) => `${sequence} ${owner} ${atMs} ${count}`)
            .join();
        expect(listed(group, null)).toBe(rowsOf());
        consumers.forEach((consumer, owner) => expect(listed(group, consumer)).toBe(rowsOf(owner)));
        const byTime: unknown[] = [];
        for (let has = pending.oldest(); has; has = pending.nextOldest())
          byTime.push(pending.current.id.sequence);
        const rank = ({ owner, atMs }: Pending): number => (owner === -1 ? -1 : atMs);
        expect(byTime.join()).toBe(
          [...model]
            .sort((a, b) => rank(a[1]) - rank(b[1]))
            .map(([sequence]) => sequence)
            .join(),
        );
        expect(stream.extension).toBe(rowsOf(-1) === '' ? null : 'released-entries');
        group.removeConsumer(consumers[0]);
        expect(pending.size).toBe([...model.values()].filter(({ owner }) => owner !== 0).length);
        stream.removeGroup(group);
        expect([stream.value.sizeBytes, stream.extension]).toEqual([bytesWithoutGroup, null]);
        for (const [twin, content] of kept) expect(contentOf(twin) === content).toBe(true);
        for (const [twin] of kept) twin.free();
      }),
      { numRuns: 60 },
    );
  });
});
