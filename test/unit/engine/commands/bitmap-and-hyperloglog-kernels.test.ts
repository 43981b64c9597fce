import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { STAGE } from '../../../../src/data/kernels/code/areas.js';
import * as portable from '../../../../src/data/kernels/code/entry.js';
import { memory } from '../../../../src/data/kernels/code/machine.js';
import { kernels, workspace } from '../../../../src/data/kernels/workspace.js';
import { ErrorReply } from '../../../support/resp.js';
import { TestServer } from '../../../support/test-server.js';

/** Bytes that look random. */
function noise(length: number, seed: number): Buffer {
  const bytes = Buffer.alloc(length);
  for (let i = 0; i < length; i++) bytes[i] = Math.imul((i + seed) * (i + 7), 0x9e3779b1) >>> 24;
  return bytes;
}

/** Lengths around the ends of words and of pieces. */
const length = fc.constantFrom(0, 1, 31, 33, 8191, 8192, 8193, 17_000);
const any = (bytes: number[]): number => bytes.reduce((all, byte) => all | byte, 0);
const OPERATIONS: Record<string, (bytes: number[]) => number> = {
  AND: (bytes) => bytes.reduce((all, byte) => all & byte),
  OR: any,
  XOR: (bytes) => bytes.reduce((all, byte) => all ^ byte),
  NOT: ([first]) => ~first,
  DIFF: ([first, ...others]) => first & ~any(others),
  DIFF1: ([first, ...others]) => ~first & any(others),
  ANDOR: ([first, ...others]) => first & any(others),
  ONE: (bytes) => any(bytes.map((byte, i) => byte & ~any(bytes.filter((_, other) => other !== i)))),
};

it('the kernels of bitmaps and HyperLogLogs have the same results as WebAssembly and as JavaScript', () => {
  const [compiled, plain] = (
    [
      [kernels, workspace],
      [portable, memory],
    ] as const
  ).map(([code, bytes]) => {
    noise(30_000, 1).copy(bytes, STAGE);
    code.mergeRegisters(STAGE, STAGE + 13_001, 12_288);
    for (let terms = 0; terms < 16; terms++)
      code.combineBits(STAGE + 26_000 + 96 * terms, STAGE + terms, STAGE + 999, 96, terms);
    const counts = [0, 7, 45, 12_001].map((count) => code.countOnes(STAGE + 3, STAGE + 3 + count));
    return [
      counts,
      bytes.latin1Slice(STAGE, STAGE + 12_288),
      bytes.latin1Slice(STAGE + 13_000, STAGE + 30_000),
    ];
  });
  expect(compiled).toEqual(plain);
});

it.each([0, 1])('BITPOS and BITCOUNT find a single %i anywhere in a long string', (bit) => {
  const client = new TestServer().connect();
  for (const offset of [0, 9, 40, 8199, 8200, 65_535, 65_536, 159_990, 159_999]) {
    client.call('SET', 'key', (bit === 1 ? '\0' : '\xff').repeat(20_000));
    client.call('SETBIT', 'key', String(offset), String(bit));
    expect(client.call('BITPOS', 'key', String(bit))).toBe(offset);
    expect(client.call('BITPOS', 'key', String(bit), String(offset + 1), '-1', 'BIT')).toBe(-1);
    expect(client.call('BITCOUNT', 'key')).toBe(bit === 1 ? 1 : 159_999);
  }
});

describe('BITOP', () => {
  it.each(Object.keys(OPERATIONS))(
    '%s combines strings of different lengths byte by byte',
    async (operation) => {
      const client = new TestServer().connect();
      const count = operation === 'NOT' ? { minLength: 1, maxLength: 1 } : { minLength: 2, maxLength: 4 };
      const property = fc.property(fc.array(length, count), (lengths) => {
        const sources = lengths.map(noise);
        sources.forEach((bytes, i) => client.call('SET', String(i), bytes.latin1Slice()));
        const expected = Buffer.alloc(Math.max(...lengths));
        for (let at = 0; at < expected.length; at++)
          expected[at] = OPERATIONS[operation](sources.map((bytes) => bytes.at(at) ?? 0));
        expect(client.call('BITOP', operation, '0', ...sources.map((_, i) => String(i)))).toBe(
          expected.length,
        );
        expect(client.call('GET', '0') ?? '').toBe(expected.latin1Slice());
      });
      await fc.assert(property, { seed: 44, numRuns: 12 });
    },
  );

  it('propagates the result of the operations that only Redis 8 has', () => {
    const host = new TestServer();
    const client = host.connect();
    client.call('MSET', 'x', 'c', 'y', '"');
    const propagated = host.propagatedBy(() => {
      client.call('BITOP', 'XOR', 'result', 'x', 'y');
      client.call('BITOP', 'DIFF', 'result', 'x', 'y');
      for (let i = 0; i < 2; i++) client.call('BITOP', 'ONE', 'result', 'missing');
    });
    expect(propagated).toEqual(['BITOP XOR result x y', 'SET result A', 'DEL result']);
  });
});

describe('a HyperLogLog whose bytes a client has set', () => {
  const header = (encoding: number): string => `HYLL${String.fromCharCode(encoding)}${'\0'.repeat(10)}\x80`;

  it.each([
    ['no runs', ''],
    ['too few registers', '\x00'],
    ['too many registers', '\x7f\xff\x83'],
    ['half an opcode', '\x80\x7f'],
  ])('is refused with %s', (_name, runs) => {
    const client = new TestServer().connect();
    client.call('SET', 'key', header(1) + runs);
    const corrupted = new ErrorReply('INVALIDOBJ Corrupted HLL object detected');
    expect([client.call('PFCOUNT', 'key'), client.call('PFMERGE', 'other', 'key')]).toEqual([
      corrupted,
      corrupted,
    ]);
    expect([client.call('GET', 'key'), client.call('EXISTS', 'other')]).toEqual([header(1) + runs, 0]);
  });

  it('has an estimate within 64 bits when all its registers are full', () => {
    const client = new TestServer().connect();
    client.call('SET', 'key', header(0) + '\xff'.repeat(12_288));
    expect(client.callRaw('PFCOUNT', 'key').toString()).toBe(':9223372036854774784\r\n');
  });
});
