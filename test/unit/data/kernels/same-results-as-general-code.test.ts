/** The kernels give the results of the general code, as WebAssembly and as JavaScript. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  COMPRESSED,
  DECLINED,
  EXPANDED,
  LISTPACK,
  PACKED,
  STAGE,
  Word,
} from '../../../../src/data/kernels/code/areas.js';
import * as portable from '../../../../src/data/kernels/code/entry.js';
import { memory } from '../../../../src/data/kernels/code/machine.js';
import { kernels, workspace, type Kernels } from '../../../../src/data/kernels/workspace.js';
import { DEFAULT_ENCODING_LIMITS } from '../../../../src/data/keyspace/encoding-limits.js';
import { DetachedValue, TypeCode } from '../../../../src/data/keyspace/value.js';
import { extendChecksum } from '../../../../src/engine/persistence/aof/checksum.js';
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { Crc64 } from '../../../../src/data/rdb/crc64.js';
import { MalformedPart } from '../../../../src/data/rdb/errors.js';
import { ValueTypeCode } from '../../../../src/data/rdb/format.js';
import { RdbInput } from '../../../../src/data/rdb/input.js';
import { ListpackBuilder } from '../../../../src/data/rdb/listpack-builder.js';
import { RdbOutput } from '../../../../src/data/rdb/output.js';
import { beginLoad, loadFast } from '../../../../src/data/value-types/index.js';
import { decompressLzf } from '../../../support/lzf.js';

const powers = [0, 7, 12, 15, 23, 31, 32, 48, 53, 63].map((bits) => 1n << BigInt(bits));
const tens = Array.from({ length: 20 }, (_, exponent) => 10n ** BigInt(exponent));
const integer = fc
  .oneof(
    fc.constantFrom(...[...powers, ...tens].flatMap((limit) => [-limit - 1n, -limit, limit - 1n, limit])),
    fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n }),
    fc.integer(),
  )
  .map(String);
const text = fc.oneof(
  integer,
  fc.string({ maxLength: 20 }),
  fc.constantFrom('', '-', '-0', '007', '+1', '12a', '1234 '),
  fc.constantFrom(63, 64, 125, 126, 248, 249, 254, 255, 256).map((length) => 'x'.repeat(length)),
);
const score = fc
  .oneof(fc.integer(), fc.maxSafeInteger(), fc.double({ noNaN: true }), fc.constant(1))
  .map((each) => each + 0);

const named = fc.uniqueArray(text, { minLength: 1, maxLength: 12 });
const pairs = fc.uniqueArray(fc.tuple(text, text), { minLength: 1, selector: ([field]) => field });
const scored = fc
  .uniqueArray(fc.tuple(text, score), { minLength: 1, selector: ([member]) => member })
  .map((all) => all.sort(([a, x], [b, y]) => (x === y ? (a < b ? -1 : 1) : x - y)).flat());
const timed = fc
  .tuple(pairs, fc.nat(3))
  .map(([all, untimed]) =>
    all.flatMap(([field, value], i) => [
      field,
      value.slice(0, 248),
      i > 0 && i >= all.length - untimed ? 0 : 2e12 + (i >> 1),
    ]),
  );
const streamNode = fc
  .array(fc.tuple(text, fc.option(text)), { minLength: 1 })
  .map((entries) => [
    ...[entries.length, 0, 1, 'field', 0],
    ...entries.flatMap(([value, field], i) =>
      field === null ? [2, i * 70, 0 - i, value, 4] : [0, i * 70, 0 - i, 1, field, value, 6],
    ),
  ]);

function listpackOf(elements: readonly (string | number)[]): Buffer {
  const builder = new ListpackBuilder();
  for (const element of elements)
    if (typeof element === 'string') builder.append(element);
    else builder.appendScore(element);
  return builder.finish();
}

/** Words with repetitions at all distances, and long runs. */
function prose(random: SeededRandom, length: number): Buffer {
  const words = Array.from({ length: 1 + random.integer(900) }, () => random.integer(2 ** 30).toString(36));
  let made = '';
  while (made.length < length)
    made += words[random.integer(words.length)].repeat(random.integer(40) === 0 ? 70 : 1);
  return Buffer.from(made.slice(0, length));
}

it('the build has compiled the kernels to WebAssembly', () => {
  expect(workspace).not.toBe(memory);
});

describe.each<[string, Kernels, Buffer]>([
  ['WebAssembly', kernels, workspace],
  ['JavaScript', portable, memory],
])('as %s', (_, run, bytes) => {
  const stage = (input: Buffer): number => STAGE + input.copy(bytes, STAGE);
  const copyOf = (at: number, length: number): Buffer => Buffer.from(bytes.subarray(at, at + length));

  it.each<
    [
      string,
      fc.Arbitrary<(string | number)[]>,
      (count: number) => number,
      (end: number, count: number) => number,
    ]
  >([
    ['a set', named, (count) => run.packNamed(count, 1, 300), (end) => run.encodeNamed(STAGE, end)],
    [
      'a hash',
      pairs.map((all) => all.flat()),
      (count) => run.packNamed(count, 2, 300),
      (end) => run.encodeNamed(STAGE, end),
    ],
    [
      'a hash with times',
      timed,
      (count) => run.packTimed(count, 300, 3e12),
      (end) => run.encodeTimed(STAGE, end),
    ],
    ['a sorted set', scored, (count) => run.packScored(count, 300), (end) => run.encodeScored(STAGE, end)],
    ['a list', named, (count) => run.packRun(0, count), (_end, count) => run.encodeRun(STAGE, count)],
    [
      'a stream',
      streamNode,
      (count) => run.packNode(count, 0, 500, 10_000),
      (end, count) => run.encodeNode(STAGE, end, run.naturalAt(0, count), 1, 500),
    ],
  ])('the listpack of %s is the same after packing and encoding', async (_type, elements, pack, encode) => {
    const property = fc.property(elements, (given) => {
      const listpack = listpackOf(given);
      expect(run.listElements(STAGE, stage(listpack))).toBe(given.length);
      const length = pack(given.length);
      expect(length).not.toBe(DECLINED);
      const sizeBytes = encode(stage(copyOf(PACKED, length)), given.length);
      expect(copyOf(LISTPACK, sizeBytes).latin1Slice()).toBe(listpack.latin1Slice());
    });
    await fc.assert(property, { seed: 1, numRuns: 150 });
  });

  it.each([0, 1])(
    'LZF with the effort %i gives bytes that depend on the input alone, and expands them',
    (thorough) => {
      const random = new SeededRandom('1');
      for (const length of [4, 5, 21, 33, 34, 64, 300, 1024, 1500, 9000, 65_536]) {
        const input = prose(random, length);
        input.copy(workspace, STAGE + 7);
        const expectedBytes = kernels.compressLzf(STAGE + 7, length, thorough);
        const expected = Buffer.from(workspace.subarray(COMPRESSED, COMPRESSED + expectedBytes));
        stage(input);
        const compressed = copyOf(COMPRESSED, run.compressLzf(STAGE, length, thorough));
        expect(compressed.equals(expected)).toBe(true);
        expect(run.expandLzf(STAGE, stage(compressed), EXPANDED, EXPANDED + length)).toBe(EXPANDED + length);
        expect(copyOf(EXPANDED, length).equals(input)).toBe(true);
      }
    },
  );

  it.each([[['a', 'long name', 'b', 'long name']], [['7', 'x', '7', 'y']], [['', 'x', 'y', '']]])(
    'a repeated member is declined: %j',
    (members) => {
      expect(run.packNamed(run.listElements(STAGE, stage(listpackOf(members))), 1, 64)).toBe(DECLINED);
    },
  );

  it('a member is repeated if it is there as an integer and as its digits', () => {
    const listpack = listpackOf(['12345', 'x2345']);
    listpack[listpack.indexOf('x')] = '1'.charCodeAt(0);
    expect(run.packNamed(run.listElements(STAGE, stage(listpack)), 1, 64)).toBe(DECLINED);
  });

  it('folding keeps the CRC-64', () => {
    for (const length of [8192, 8201, 50_015]) {
      const input = prose(new SeededRandom(String(length)), length);
      const expected = new Crc64();
      for (let at = 0; at < length; at += 1001) expected.update(input, at, Math.min(length, at + 1001));
      bytes.fill(0, Word.Checksum, Word.Checksum + 8);
      const rest = run.foldForCrc(STAGE, stage(input), 64);
      run.extendCrc64(rest, bytes.readInt32LE(Word.Next));
      expect(expected.equals(copyOf(Word.Checksum, 8), 0)).toBe(true);
    }
  });
});

it('checksums of long ranges equal those of their short parts', () => {
  const input = prose(new SeededRandom('2'), 400_003);
  const [whole, parts] = [new Crc64(), new Crc64()];
  let checksum = 0;
  for (let at = 0; at < input.length; at += 499) {
    parts.update(input, at, Math.min(input.length, at + 499));
    checksum = extendChecksum(checksum, input, at, Math.min(input.length, at + 499));
  }
  whole.update(input, 0, 5);
  whole.update(input, 5);
  const stored = Buffer.alloc(8);
  parts.writeTo(stored, 0);
  expect(whole.equals(stored, 0)).toBe(true);
  expect(extendChecksum(extendChecksum(0, input, 0, 5), input, 5)).toBe(checksum);
});

it('a compressed string that is longer than the workspace is expanded in pieces', () => {
  const random = new SeededRandom('3');
  const parts = Array.from({ length: 12 }, () => prose(random, 30_000 + random.integer(30_000)));
  const compressed = parts.map((part) => {
    const sizeBytes = kernels.compressLzf(STAGE, part.copy(workspace, STAGE), 1);
    return Buffer.from(workspace.subarray(COMPRESSED, COMPRESSED + sizeBytes));
  });
  const [whole, packed] = [Buffer.concat(parts), Buffer.concat(compressed)];
  expect(decompressLzf(packed, whole.length).equals(whole)).toBe(true);
  expect(() => decompressLzf(packed, whole.length - 1)).toThrow(MalformedPart);
  expect(() => decompressLzf(packed.subarray(0, -1), whole.length)).toThrow(MalformedPart);
});

it.each<[ValueTypeCode, fc.Arbitrary<(string | number)[]>]>([
  [ValueTypeCode.SetListpack, named],
  [ValueTypeCode.HashListpack, pairs.map((all) => all.flat())],
  [ValueTypeCode.HashListpackEx, timed],
  [ValueTypeCode.SortedSetListpack, scored],
])(
  'a listpack of type %i that is loaded in one call, also a damaged one, gives the value of the general code',
  async (type, elements) => {
    const limits = {
      ...DEFAULT_ENCODING_LIMITS,
      hashMaxListpackValue: 255,
      setMaxListpackValue: 255,
      zsetMaxListpackValue: 255,
    };
    const contentOf = ({ variant, count, bytes, start, end }: DetachedValue): unknown => [
      variant,
      count,
      bytes.latin1Slice(start, end),
    ];
    let loaded = 0;
    const property = fc.property(
      elements,
      fc.option(fc.tuple(fc.nat(), fc.nat(255)), { freq: 3 }),
      (given, damage) => {
        const listpack = listpackOf(given);
        if (damage !== null) listpack[damage[0] % listpack.length] = damage[1];
        const output = new RdbOutput(true);
        if (type === ValueTypeCode.HashListpackEx) output.int64(2e12);
        output.range(listpack, 0, listpack.length);
        const input = new RdbInput();
        input.append(output.take());
        const whole = new DetachedValue(TypeCode.None, limits);
        if (!loadFast(type, whole, input)) return;
        loaded++;
        input.rewind(0);
        const { value, step } = beginLoad(type, input.version, limits);
        while (!step(input));
        expect(contentOf(whole)).toEqual(contentOf(value));
      },
    );
    await fc.assert(property, { seed: 1, numRuns: 400 });
    expect(loaded).toBeGreaterThan(100);
  },
);
