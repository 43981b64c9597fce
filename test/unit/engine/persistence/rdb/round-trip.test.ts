/** Values that are written and read again stay the same. The reader refuses random bytes or reads them. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  DEFAULT_ENCODING_LIMITS,
  type EncodingLimits,
} from '../../../../../src/data/keyspace/encoding-limits.js';
import type { Value } from '../../../../../src/data/keyspace/value.js';
import { decodeDumpPayload } from '../../../../../src/engine/persistence/rdb/dump-payload.js';
import { RdbError } from '../../../../../src/data/rdb/errors.js';
import { payloadOf, plainOf, valueAfter, valueOf, type Plain } from './plain.js';
import { readSnapshot, snapshotBytes } from './snapshot-bytes.js';

const byteString = fc.oneof(
  fc.uint8Array({ maxLength: 100 }).map((bytes) => Buffer.from(bytes).latin1Slice()),
  fc.integer().map(String),
  fc.maxSafeInteger().map(String),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(String),
  fc
    .tuple(fc.string({ minLength: 1, maxLength: 5 }), fc.nat(40))
    .map(([text, times]) => Buffer.from(text).latin1Slice().repeat(times)),
);
const score = fc.oneof(
  fc.double({ noNaN: true }).map((number) => number + 0),
  fc.integer(),
  fc.maxSafeInteger(),
  fc.constantFrom(0, Infinity, -Infinity, 0.1, 1e20, 5e-324, 2 ** 53),
);
const count = { maxLength: 60, size: 'max' as const };

const collection: fc.Arbitrary<Exclude<Plain, { type: 'stream' }>> = fc.oneof(
  fc.record({ type: fc.constant('string' as const), value: byteString }),
  fc.record({ type: fc.constant('list' as const), value: fc.array(byteString, { ...count, minLength: 1 }) }),
  fc.record({
    type: fc.constant('set' as const),
    value: fc.uniqueArray(byteString, { ...count, minLength: 1 }),
  }),
  fc.record({
    type: fc.constant('zset' as const),
    value: fc.uniqueArray(fc.tuple(byteString, score), {
      ...count,
      minLength: 1,
      selector: ([member]) => member,
    }),
  }),
  fc.record({
    type: fc.constant('hash' as const),
    value: fc.uniqueArray(fc.tuple(byteString, byteString), {
      ...count,
      minLength: 1,
      selector: ([field]) => field,
    }),
  }),
);

/** Low limits, so that small values take the forms of large ones, too. */
const lowLimits = fc.record({
  listMaxListpackSize: fc.constantFrom(-2, -1, 1, 3, 128),
  hashMaxListpackEntries: fc.constantFrom(0, 5, 512),
  hashMaxListpackValue: fc.constantFrom(8, 64),
  setMaxIntsetEntries: fc.constantFrom(0, 3, 512),
  setMaxListpackEntries: fc.constantFrom(0, 4, 128),
  setMaxListpackValue: fc.constantFrom(8, 64),
  zsetMaxListpackEntries: fc.constantFrom(0, 4, 128),
  zsetMaxListpackValue: fc.constantFrom(8, 64),
  streamNodeMaxBytes: fc.constantFrom(0, 100, 4096),
  streamNodeMaxEntries: fc.constantFrom(0, 3, 100),
});
const limits = lowLimits.map((low): EncodingLimits => ({ ...DEFAULT_ENCODING_LIMITS, ...low }));

const idPart = fc.oneof(fc.bigInt(0n, 5n), fc.bigInt(0n, 2n ** 31n), fc.bigInt(0n, 2n ** 64n - 1n));
const streamId = fc.tuple(idPart, idPart).map(([ms, sequence]) => (ms << 64n) + sequence);

const stream = fc
  .record({
    ids: fc.uniqueArray(streamId, { minLength: 0, maxLength: 40, size: 'max' }),
    bodies: fc.array(fc.array(fc.tuple(byteString, byteString), { minLength: 1, maxLength: 3 }), {
      minLength: 1,
    }),
    deletions: fc.array(fc.nat(40)),
    groups: fc.uniqueArray(byteString, { maxLength: 3 }),
    consumers: fc.uniqueArray(byteString, { minLength: 1, maxLength: 3 }),
    pending: fc.array(fc.tuple(fc.nat(40), fc.nat(2), fc.nat(), fc.nat(1000))),
    limits,
  })
  .map((recipe) => {
    const ids = recipe.ids
      .filter((id) => id > 0n)
      .sort((a, b) => (a < b ? -1 : 1))
      .map((id) => `${id >> 64n}-${BigInt.asUintN(64, id)}`);
    const commands: (string | number)[][] = [
      ['XGROUP', 'CREATE', 'k', 'first', '0', 'MKSTREAM'],
      ['XGROUP', 'DESTROY', 'k', 'first'],
      ...ids.map((id, i) => ['XADD', 'k', id, ...recipe.bodies[i % recipe.bodies.length].flat()]),
    ];
    for (const group of recipe.groups) {
      commands.push(['XGROUP', 'CREATE', 'k', group, '$']);
      for (const consumer of recipe.consumers)
        commands.push(['XGROUP', 'CREATECONSUMER', 'k', group, consumer]);
      for (const [i, c, atMs, times] of recipe.pending.filter(([i]) => i < ids.length)) {
        const consumer = recipe.consumers[c % recipe.consumers.length];
        commands.push([
          'XCLAIM',
          'k',
          group,
          consumer,
          0,
          ids[i],
          'TIME',
          atMs,
          'RETRYCOUNT',
          times,
          'FORCE',
        ]);
      }
    }
    for (const i of recipe.deletions) if (i < ids.length) commands.push(['XDEL', 'k', ids[i]]);
    return valueAfter(commands, recipe.limits);
  });

const value: fc.Arbitrary<Value> = fc.oneof(
  { weight: 3, arbitrary: fc.tuple(collection, limits).map(([plain, own]) => valueOf(plain, own)) },
  { weight: 1, arbitrary: stream },
);

describe('values', () => {
  it('values are the same after DUMP and decoding, also when other payloads are read meanwhile', async () => {
    await fc.assert(
      fc.property(fc.array(value, { minLength: 1, maxLength: 3 }), fc.boolean(), (originals, compression) => {
        const contents = originals.map((original) => {
          const payload = payloadOf(original, { version: 11, compression });
          const broken = Buffer.concat([payload.subarray(0, 1), payload.subarray(2)]);
          expect(decodeDumpPayload(broken, DEFAULT_ENCODING_LIMITS, true).ok).toBe(false);
          const decoded = decodeDumpPayload(payload, DEFAULT_ENCODING_LIMITS, true);
          payload.fill(0);
          return decoded;
        });
        expect(contents.map((decoded) => decoded.ok && plainOf(decoded.content))).toEqual(
          originals.map(plainOf),
        );
      }),
      { numRuns: 200 },
    );
  });
});

const entries = fc.uniqueArray(
  fc.record({
    key: byteString,
    value,
    expireAtMs: fc.option(
      fc.nat().map((ms) => ms + 1_600_000_000_000),
      { nil: undefined },
    ),
  }),
  { maxLength: 12, selector: ({ key }) => key },
);

describe('snapshots', () => {
  it('snapshots are the same after writing and reading, in chunks of any size', async () => {
    await fc.assert(
      fc.property(
        entries,
        fc.boolean(),
        fc.array(fc.integer({ min: 1, max: 70 }), { minLength: 1, maxLength: 5 }),
        (written, compression, chunkSizes) => {
          const bytes = snapshotBytes({
            version: 11,
            compression,
            databases: [{ index: 3, entries: written }],
          });
          const read = readSnapshot(bytes, chunkSizes).filter(([what]) => what === 'entry');
          expect(read).toEqual(
            written.map(({ key, value, expireAtMs = -1 }) => [
              'entry',
              { key, value: plainOf(value), expireAtMs, idleSeconds: -1, frequency: -1 },
            ]),
          );
        },
      ),
      { numRuns: 200 },
    );
  });
});

/** Reads bytes and expects a snapshot, or an RdbError with an offset within the bytes. */
function readOrRefuse(bytes: Buffer, chunkSizes: readonly number[]): void {
  try {
    readSnapshot(bytes, chunkSizes, false);
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    expect(error.offset).toBeLessThanOrEqual(bytes.length);
    expect(error.reason).not.toBe('');
  }
}

describe('damaged snapshots', () => {
  const chunkSizes = fc.constantFrom([0], [1], [13]);

  it('snapshots of random bytes are refused', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300, size: 'max' }), chunkSizes, (bytes, sizes) => {
        readOrRefuse(Buffer.concat([Buffer.from('REDIS0011'), bytes]), sizes);
      }),
      { numRuns: 800 },
    );
  });

  it('snapshots of a type byte and random bytes are refused', async () => {
    await fc.assert(
      fc.property(
        fc.nat(26),
        fc.uint8Array({ maxLength: 120, size: 'max' }),
        chunkSizes,
        (type, bytes, sizes) => {
          readOrRefuse(Buffer.concat([Buffer.from('REDIS0011'), Buffer.from([type, 1, 107]), bytes]), sizes);
        },
      ),
      { numRuns: 1500 },
    );
  });

  it('snapshots with changed, missing and added bytes are refused or read', async () => {
    const damage = fc.array(
      fc.record({
        at: fc.nat(),
        kind: fc.constantFrom('change', 'cut', 'insert', 'flip'),
        byte: fc.nat(255),
      }),
      { minLength: 1, maxLength: 4 },
    );
    await fc.assert(
      fc.property(entries, fc.boolean(), damage, chunkSizes, (written, compression, damages, sizes) => {
        let bytes = snapshotBytes({ version: 11, compression, databases: [{ index: 0, entries: written }] });
        for (const { at, kind, byte } of damages) {
          const place = 9 + (at % Math.max(1, bytes.length - 9));
          if (kind === 'change') bytes[place] = byte;
          else if (kind === 'flip') bytes[place] ^= 1 << (byte & 7);
          else if (kind === 'cut')
            bytes = Buffer.concat([bytes.subarray(0, place), bytes.subarray(place + (byte % 8))]);
          else bytes = Buffer.concat([bytes.subarray(0, place), Buffer.from([byte]), bytes.subarray(place)]);
        }
        readOrRefuse(bytes, sizes);
      }),
      { numRuns: 400 },
    );
  });

  it('a snapshot with a changed byte fails at the checksum at the latest', async () => {
    await fc.assert(
      fc.property(entries, fc.nat(), fc.integer({ min: 1, max: 255 }), (written, at, change) => {
        const bytes = snapshotBytes({ databases: [{ index: 0, entries: written }] });
        bytes[at % bytes.length] ^= change;
        // A stored checksum of zeros means that there is none. A single change does not produce that.
        expect(() => readSnapshot(bytes)).toThrow(RdbError);
      }),
      { numRuns: 100 },
    );
  });
});

describe('damaged DUMP payloads', () => {
  it('damaged payloads are refused or decoded', async () => {
    await fc.assert(
      fc.property(value, fc.nat(), fc.nat(255), (original, at, byte) => {
        const payload = payloadOf(original, { compression: false });
        payload[at % payload.length] = byte;
        const decoded = decodeDumpPayload(payload, DEFAULT_ENCODING_LIMITS, false);
        expect(typeof decoded.ok).toBe('boolean');
      }),
      { numRuns: 600 },
    );
  });

  it('the decoder does not allocate memory for content that is only announced', () => {
    // A string, a list and a set with huge lengths. The footer is not checked.
    for (const body of [
      '00c3028080000000ffff',
      '0081000000007fffffff',
      '0181000fffffffffffff0161',
      '0280ffffffff0161',
    ]) {
      const payload = Buffer.concat([Buffer.from(body, 'hex'), Buffer.alloc(10)]);
      const before = process.memoryUsage();
      expect(decodeDumpPayload(payload, DEFAULT_ENCODING_LIMITS, false)).toMatchObject({
        ok: false,
        problem: 'format',
      });
      const after = process.memoryUsage();
      expect(after.arrayBuffers - before.arrayBuffers + after.heapUsed - before.heapUsed).toBeLessThan(
        5_000_000,
      );
    }
  });
});
