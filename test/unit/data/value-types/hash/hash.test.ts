import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  DEFAULT_ENCODING_LIMITS,
  type EncodingLimits,
} from '../../../../../src/data/keyspace/encoding-limits.js';
import { NEVER } from '../../../../../src/data/keyspace/store/expiry-queue.js';
import { DetachedValue, TypeCode, type Value } from '../../../../../src/data/keyspace/value.js';
import { runToEnd } from '../../../../../src/engine/persistence/rdb/value-writing.js';
import { ValueTypeCode, type WritableRdbVersion } from '../../../../../src/data/rdb/format.js';
import { RdbInput } from '../../../../../src/data/rdb/input.js';
import { RdbOutput } from '../../../../../src/data/rdb/output.js';
import { Hash, MAX_EXPIRE_TIME_MS } from '../../../../../src/data/value-types/hash/hash.js';
import { HASH } from '../../../../../src/data/value-types/hash/type.js';
import { beginLoad } from '../../../../../src/data/value-types/index.js';

type Model = Map<string, readonly [value: string, atMs: number]>;

function emptyHash(limits: Partial<EncodingLimits> = {}): Hash {
  return new Hash(new DetachedValue(TypeCode.Hash, { ...DEFAULT_ENCODING_LIMITS, ...limits }));
}

function range(text: string): [Buffer, number, number] {
  return [Buffer.from(text, 'latin1'), 0, text.length];
}

function set(hash: Hash, field: string, value: string, atMs?: number): boolean {
  const isNew = hash.set(...range(field), ...range(value));
  if (atMs !== undefined) hash.setExpiry(atMs);
  return isNew;
}

function contentsOf(value: Value): Model {
  const model: Model = new Map();
  for (const hash = new Hash(value); hash.next();) {
    const text = hash.bytes.latin1Slice(hash.valueStart, hash.valueEnd);
    model.set(hash.bytes.latin1Slice(hash.fieldStart, hash.fieldEnd), [text, hash.expiresAtMs]);
  }
  return model;
}

function encoded(value: Value, version: WritableRdbVersion): [ValueTypeCode, Buffer] {
  const output = new RdbOutput(false, version);
  runToEnd(HASH.encode(value, output));
  return [HASH.rdbType(value, output), output.take()];
}

function loaded(type: ValueTypeCode, bytes: Buffer): Value {
  const input = new RdbInput();
  input.append(bytes);
  const { value, step } = beginLoad(type, input.version, DEFAULT_ENCODING_LIMITS);
  while (!step(input));
  expect(input.availableBytes).toBe(0);
  return value;
}

function hex(text: string): Buffer {
  return Buffer.from(text.replace(/[ |]/g, ''), 'hex');
}

describe('the handle of a hash', () => {
  const operation = fc.record({
    kind: fc.constantFrom('set', 'set', 'set', 'overwrite', 'time', 'time', 'remove', 'earliest', 'freeze'),
    field: fc.nat(90).map((n) => (n === 0 ? '' : `f${n}`)),
    // With its time, a value of 249 bytes needs the long form of a length.
    text: fc.oneof(
      { weight: 30, arbitrary: fc.nat().map(String) },
      { weight: 1, arbitrary: fc.constantFrom(0, 64, 65, 248, 249, 255, 9000).map((n) => 'v'.repeat(n)) },
    ),
    atMs: fc.oneof(
      fc.constantFrom(NEVER, NEVER, 1, MAX_EXPIRE_TIME_MS),
      fc.integer({ min: 1, max: 9 }),
      fc.integer({ min: 1, max: 2 ** 45 }),
    ),
  });

  it('behaves as a Map in both forms, and its frozen values never change', async () => {
    const operations = fc.array(operation, { maxLength: 500, size: 'max' });
    await fc.assert(
      fc.property(
        fc.constantFrom(0, 10, 512),
        fc.constantFrom(64, 10_000),
        operations,
        (entries, longest, steps) => {
          const hash = emptyHash({ hashMaxListpackEntries: entries, hashMaxListpackValue: longest });
          const model: Model = new Map();
          const frozen: [Value, Model][] = [];
          for (const { kind, field, text, atMs } of steps) {
            const old = model.get(field);
            expect(hash.find(...range(field))).toBe(old !== undefined);
            if (kind === 'set' || kind === 'overwrite') {
              const isDone = kind === 'overwrite' && old !== undefined && hash.overwrite(...range(text));
              if (!isDone) expect(set(hash, field, text)).toBe(old === undefined);
              model.set(field, [text, old?.[1] ?? NEVER]);
            } else if (kind === 'time' && old !== undefined) {
              hash.setExpiry(atMs);
              model.set(field, [old[0], atMs]);
            } else if (kind === 'remove') expect(hash.remove(...range(field))).toBe(model.delete(field));
            else if (kind === 'freeze') frozen.push([hash.value.freeze(), new Map(model)]);
            else if (kind === 'earliest') {
              const earliestMs = Math.min(...[...model.values()].map(([, ms]) => ms));
              expect([hash.earliestMs, hash.hasTimes]).toEqual([earliestMs, earliestMs !== NEVER]);
              if (hash.hasTimes) hash.seekEarliest();
              if (hash.hasTimes) expect(hash.expiresAtMs).toBe(earliestMs);
            }
            // An entry does this before each command that writes.
            if (hash.value.large === null) hash.value.resize(hash.value.length, hash.value.length);
          }
          expect(contentsOf(hash.value)).toEqual(model);
          expect(contentsOf(hash.value.copy())).toEqual(model);
          for (const [value, then] of frozen.slice(-3)) expect(contentsOf(value)).toEqual(then);
          for (const version of [12, 80] as const)
            if (model.size > 0) expect(contentsOf(loaded(...encoded(hash.value, version)))).toEqual(model);
          for (const field of model.keys()) hash.remove(...range(field));
          expect([hash.size, hash.hasTimes]).toEqual([0, false]);
        },
      ),
      { numRuns: 30 },
    );
  });

  it('gives the fields of a large hash in the order of their times, and counts the memory of the times', () => {
    const hash = emptyHash();
    const count = 10_000;
    for (let i = 0; i < count; i++) set(hash, `f${i}`, 'v');
    const plainBytes = hash.value.sizeBytes;
    for (let i = count - 1; i >= 0; i--) set(hash, `f${i}`, 'v', 1 + ((i * 7919) % count));
    expect(hash.value.sizeBytes - plainBytes).toBeGreaterThan(16 * count);
    const times = Array.from({ length: count }, () => {
      hash.seekEarliest();
      const { expiresAtMs } = hash;
      hash.remove(hash.bytes, hash.fieldStart, hash.fieldEnd);
      return expiresAtMs;
    });
    expect(times).toEqual(times.map((_, i) => i + 1));
    expect(hash.value.sizeBytes).toBeLessThan(plainBytes / 4);
  });

  it("has the order of Redis's listpack: by time, then by insertion", () => {
    const hash = emptyHash();
    for (const field of 'abcd') set(hash, field, '1');
    const plainBytes = hash.value.length;
    const orderAfter = (field: string, atMs?: number): string => {
      set(hash, field, '2', atMs);
      return [...contentsOf(hash.value).keys()].join('');
    };
    expect([orderAfter('a'), orderAfter('c', 5), orderAfter('d', 5), orderAfter('b', 6)]).toEqual([
      'abcd',
      'cabd',
      'dcab',
      'dcba',
    ]);
    expect([...contentsOf(loaded(...encoded(hash.value, 12))).keys()].join('')).toBe('dcba');
    expect([orderAfter('d', NEVER), orderAfter('b', NEVER), orderAfter('c', NEVER)]).toEqual([
      'cbad',
      'cadb',
      'adbc',
    ]);
    expect([hash.value.length, HASH.encoding(hash.value), HASH.extension(hash.value)]).toEqual([
      plainBytes,
      'listpackex',
      null,
    ]);
  });

  it('becomes a hash table by the number or length of its fields, and stays one', () => {
    const byCount = emptyHash();
    for (let i = 0; i < 512; i++) set(byCount, `f${i}`, 'v');
    expect(HASH.encoding(byCount.value)).toBe('listpack');
    set(byCount, 'one more', 'v');
    for (let i = 0; i < 512; i++) byCount.remove(...range(`f${i}`));
    expect(HASH.encoding(byCount.value)).toBe('hashtable');
    for (const [field, value] of [
      ['f'.repeat(65), 'v'],
      ['f', 'v'.repeat(65)],
    ]) {
      const hash = emptyHash();
      set(hash, 'f'.repeat(64), 'v'.repeat(64));
      expect(HASH.encoding(hash.value)).toBe('listpack');
      set(hash, field, value);
      expect(HASH.encoding(hash.value)).toBe('hashtable');
    }
  });
});

describe('a hash with expire times in a snapshot', () => {
  const T = 4_102_444_800_000;
  const MODEL: Model = new Map([
    ['c', ['3', T]],
    ['a', ['1', T + 5]],
    ['b', ['2', NEVER]],
  ]);
  const TRIPLES =
    '2c | 2c000000 0900 | 816302 0301 f400d8c32cbb03000009 | 816102 0101 f405d8c32cbb03000009 | 816202 0201 0001 | ff';

  it.each([
    [
      'Valkey',
      ValueTypeCode.ValkeyHashWithExpiry,
      '03 | 0161 c001 05d8c32cbb030000 | 0162 c002 ffffffffffffffff | 0163 c003 00d8c32cbb030000',
    ],
    ["Redis's listpack", ValueTypeCode.HashListpackEx, `05d8c32cbb030000 | ${TRIPLES}`],
    [
      "Redis's table",
      ValueTypeCode.HashMetadata,
      '00d8c32cbb030000 03 | 06 0161 c001 | 00 0162 c002 | 01 0163 c003',
    ],
    ["a pre-release's listpack", ValueTypeCode.HashListpackExPreRelease, TRIPLES],
    [
      "a pre-release's table",
      ValueTypeCode.HashMetadataPreRelease,
      '03 | 81000003bb2cc3d805 0161 c001 | 00 0162 c002 | 81000003bb2cc3d800 0163 c003',
    ],
  ])('is read in the form of %s', (_name, type, bytes) => {
    const value = loaded(type, hex(bytes));
    expect(contentsOf(value)).toEqual(MODEL);
    expect(encoded(value, 12)).toEqual([ValueTypeCode.HashListpackEx, hex(`00d8c32cbb030000 | ${TRIPLES}`)]);
  });

  it('gets the latest time of Redis for a later one of Valkey', () => {
    const value = loaded(ValueTypeCode.ValkeyHashWithExpiry, hex('01 0161 c001 ffffffffffffff7f'));
    expect(contentsOf(value).get('a')).toEqual(['1', MAX_EXPIRE_TIME_MS]);
  });

  it.each([
    [ValueTypeCode.ValkeyHashWithExpiry, '01 0161 c001 feffffffffffffff', 'Invalid expire time'],
    [ValueTypeCode.HashMetadata, '0000000000000100 01 02 0161 c001', 'Invalid expire time'],
    [
      ValueTypeCode.HashListpackEx,
      '0000000000000000 0f 0f000000 0300 816102 0101 816202 ff',
      'Invalid expire time',
    ],
    [ValueTypeCode.HashListpackEx, '0000000000000000 0c 0c000000 0200 816102 0101 ff', 'incomplete item'],
    [ValueTypeCode.HashMetadata, '0100000000000000 02 01 0161 c001 02 0161 c001', 'Duplicate hash fields'],
  ])('is refused if it is malformed: type %i, %s', (type, bytes, problem) => {
    expect(() => loaded(type, hex(bytes))).toThrow(problem);
  });
});
