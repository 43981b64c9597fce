import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { packedSize } from '../../../../src/data/rdb/listpack-size.js';
import { Crc64 } from '../../../../src/data/rdb/crc64.js';
import { MalformedPart } from '../../../../src/data/rdb/errors.js';
import { RdbInput } from '../../../../src/data/rdb/input.js';
import { ListpackBuilder } from '../../../../src/data/rdb/listpack-builder.js';
import { COMPRESSED } from '../../../../src/data/kernels/code/areas.js';
import { workspace } from '../../../../src/data/kernels/workspace.js';
import { LzfCompressor } from '../../../../src/data/rdb/lzf.js';
import { RdbOutput } from '../../../../src/data/rdb/output.js';
import {
  readIntset,
  readListpack,
  readZiplist,
  readZipmap,
} from '../../../../src/data/rdb/compact-encodings.js';
import { decompressLzf } from '../../../support/lzf.js';

const byteString = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).latin1Slice());
/** Compressible bytes: few different values and some long runs. */
const repetitive = fc
  .array(fc.tuple(fc.string({ minLength: 1, maxLength: 12 }), fc.nat(60)), { maxLength: 40 })
  .map((parts) => Buffer.from(parts.map(([text, times]) => text.repeat(times)).join('')));

function compress(compressor: LzfCompressor, bytes: Buffer, maxBytes: number): Buffer | null {
  const length = compressor.compress(Buffer.concat([bytes, bytes]), bytes.length, bytes.length, maxBytes);
  return length === 0 ? null : Buffer.from(workspace.subarray(COMPRESSED, COMPRESSED + length));
}

function elementsOf(listpack: Buffer) {
  const elements = readListpack({ bytes: listpack, start: 0, end: listpack.length });
  return Array.from({ length: elements.length }, (_, index) => elements.at(index));
}

describe('Crc64', () => {
  it('Crc64 gives the check value of CRC-64/Jones', () => {
    const crc = new Crc64();
    crc.update(Buffer.from('123456789'));
    const stored = Buffer.alloc(8);
    crc.writeTo(stored, 0);
    expect(stored.readBigUInt64LE().toString(16)).toBe('e9c6d914c4b8d9ca');
    expect(crc.equals(stored, 0)).toBe(true);
  });

  it('the checksum does not depend on how the bytes are divided', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(200), (bytes, cut) => {
        const whole = new Crc64();
        whole.update(Buffer.from(bytes));
        const parts = new Crc64();
        parts.update(Buffer.from(bytes), 0, Math.min(cut, bytes.length));
        parts.update(Buffer.from(bytes), Math.min(cut, bytes.length));
        const stored = Buffer.alloc(8);
        whole.writeTo(stored, 0);
        expect(parts.equals(stored, 0)).toBe(true);
      }),
    );
  });
});

describe('LZF', () => {
  it.each(['thorough', 'fast'] as const)(
    'LZF expands to the original bytes, also when one compressor is used for all: %s',
    async (effort) => {
      const compressor = new LzfCompressor(effort);
      await fc.assert(
        fc.property(
          fc.oneof(
            repetitive,
            fc.uint8Array({ maxLength: 600 }).map((bytes) => Buffer.from(bytes)),
          ),
          (bytes) => {
            const packed = compress(compressor, bytes, bytes.length - 4);
            if (packed === null) return;
            expect(packed.length).toBeLessThanOrEqual(bytes.length - 4);
            expect(decompressLzf(packed, bytes.length).equals(bytes)).toBe(true);
          },
        ),
      );
    },
  );

  it('a compression that did not save enough leaves no positions for the next input', () => {
    const compressor = new LzfCompressor();
    const distinct = Buffer.from(Array.from({ length: 60 }, (_, i) => (i * 37) & 0xff));
    // This input is not compressed, because the match near its end does not save enough.
    const first = Buffer.concat([distinct, distinct.subarray(10, 13), distinct.subarray(0, 2)]);
    expect(compress(compressor, first, first.length - 4)).toBeNull();
    const next = Buffer.concat([distinct.subarray(40, 60), Buffer.alloc(20, 'r'), distinct.subarray(40, 60)]);
    const packed = compress(compressor, next, 56);
    expect(packed === null ? null : decompressLzf(packed, next.length).equals(next)).toBe(true);
  });

  it('the fast effort returns to short strings when they become compressible', () => {
    const compressor = new LzfCompressor('fast');
    const distinct = Buffer.from(Array.from({ length: 60 }, (_, i) => i));
    for (let i = 0; i < 100; i++) expect(compress(compressor, distinct, 56)).toBeNull();
    const results = Array.from(
      { length: 20 },
      () => compress(compressor, Buffer.alloc(60, 'x'), 56) !== null,
    );
    expect(results.slice(8)).not.toContain(false);
  });

  it('runs are compressed well', () => {
    expect(compress(new LzfCompressor(), Buffer.alloc(10_000, 'x'), 9_996)?.length).toBeLessThan(150);
    expect(compress(new LzfCompressor(), Buffer.from('abc'.repeat(100)), 296)?.length).toBeLessThan(20);
  });

  it('random bytes are refused without access out of bounds', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(500), (bytes, length) => {
        try {
          expect(decompressLzf(Buffer.from(bytes), length).length).toBe(length);
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedPart);
        }
      }),
    );
  });
});

describe('listpacks', () => {
  const interesting = fc.oneof(
    byteString,
    fc.maxSafeInteger().map(String),
    fc.integer({ min: -40000, max: 40000 }).map(String),
    fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(String),
    fc.constantFrom('', '-', '-0', '00', '01', '+1', ' 1', '127', '128', '4095', '4096', '-4096', '-4097'),
    fc.nat(5000).map((length) => 'y'.repeat(length)),
  );

  it('a listpack contains the elements that were appended and has the calculated size', async () => {
    const builder = new ListpackBuilder();
    await fc.assert(
      fc.property(fc.array(interesting, { maxLength: 30 }), (elements) => {
        for (const element of elements) builder.append(element);
        const sizeBytes = elements.reduce((sum, element) => sum + packedSize(element), 7);
        const blob = builder.finish();
        expect(blob.length).toBe(sizeBytes);
        expect(elementsOf(blob).map(String)).toEqual(elements);
      }),
    );
  });

  it('a listpack with more elements than the header can count is read by scanning', () => {
    const builder = new ListpackBuilder();
    for (let i = 0; i < 70_000; i++) builder.appendInteger(i % 100);
    expect(elementsOf(builder.finish()).length).toBe(70_000);
  });

  it('a listpack can be read backwards with the sizes behind the elements', () => {
    const builder = new ListpackBuilder();
    const lengths = [1, 126, 127, 128, 16380, 16381, 16382, 16383, 16384, 100_000, 3_000_000];
    for (const length of lengths) builder.append('z'.repeat(length));
    const blob = builder.finish();
    const seen: number[] = [];
    let end = blob.length - 1;
    while (end > 6) {
      let at = end - 1;
      let size = 0;
      for (let shift = 0; ; shift += 7, at--) {
        size += ((blob[at] as number) & 127) * 2 ** shift;
        if (((blob[at] as number) & 128) === 0) break;
      }
      seen.unshift(size);
      end = at - size;
    }
    expect(end).toBe(6);
    expect(seen.map((size, i) => size - (lengths[i] as number))).toEqual([1, 2, 2, 2, 5, 5, 5, 5, 5, 5, 5]);
  });
});

describe('packed forms made of random bytes', () => {
  const readers = { readListpack, readIntset, readZiplist, readZipmap };
  for (const [name, read] of Object.entries(readers)) {
    it(`${name} refuses random bytes or reads them`, async () => {
      await fc.assert(
        fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) => {
          const blob = Buffer.from(bytes);
          // A plausible header, so that the reader passes its first check.
          if (blob.length >= 11 && name !== 'readIntset' && name !== 'readZipmap')
            blob.writeUInt32LE(blob.length, 0);
          if (blob.length > 0) blob[blob.length - 1] = 0xff;
          try {
            expect(read({ bytes: blob, start: 0, end: blob.length }).length).toBeGreaterThanOrEqual(0);
          } catch (error) {
            expect(error).toBeInstanceOf(MalformedPart);
          }
        }),
        { numRuns: 500 },
      );
    });
  }
});

describe('lengths and strings', () => {
  it('lengths and strings are read as they were written', async () => {
    const length = fc.oneof(fc.nat(70), fc.nat(20_000), fc.nat(), fc.maxSafeInteger().map(Math.abs));
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(length, fc.oneof(byteString, fc.integer().map(String)))),
        fc.boolean(),
        (items, compression) => {
          const output = new RdbOutput(compression);
          for (const [number, text] of items) {
            output.lengthOf(number);
            output.string(text);
            output.int64(0 - number);
          }
          const input = new RdbInput();
          input.append(output.take());
          for (const [number, text] of items) {
            expect(input.lengthOf()).toBe(number);
            expect(input.string()).toBe(text);
            expect(input.int64()).toBe(0 - number);
          }
          expect(input.availableBytes).toBe(0);
        },
      ),
    );
  });

  it('64-bit numbers stay exact', () => {
    const output = new RdbOutput(false);
    const numbers = [0, 2 ** 53 - 1, 2n ** 53n, 2n ** 64n - 1n];
    for (const number of numbers) output.lengthOf(number);
    const input = new RdbInput();
    input.append(output.take());
    expect(numbers.map(() => input.uint64())).toEqual(numbers);
  });
});
