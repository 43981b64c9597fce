import { describe, expect, it } from 'vitest';
import { valueOf } from './plain.js';
import { DEFAULT_ENCODING_LIMITS } from '../../../../../src/data/keyspace/encoding-limits.js';
import { RdbError } from '../../../../../src/data/rdb/errors.js';
import { RdbReader, type RdbEntry } from '../../../../../src/engine/persistence/rdb/reader.js';
import { readSnapshot, RecordingSink, snapshotBytes } from './snapshot-bytes.js';

/** The file of SAVE in 7.0.15: three keys in db 0, one with an expiry, a hash in db 2, and a function library. */
const realFile = Buffer.from(
  '524544495330303130' +
    'fa0972656469732d76657206372e302e3135' +
    'fa0a72656469732d62697473c040' +
    'fa056374696d65c2266a036b' +
    'fa08757365642d6d656dc2a03a1000' +
    'fa08616f662d62617365c000' +
    'f5404223216c7561206e616d653d6c0a72656469732e72656769737465725f66756e6374696f6e' +
    '282766272c66756e6374696f6e28292072657475726e203120656e64290a' +
    'fe00fb0301' +
    '0001730568656c6c6f' +
    '12016c01020d0d0000000200816102816202ff' +
    'fc00d8c32cbb03000000016ec1e803' +
    'fe02fb0100' +
    '1001680d0d0000000200816602817602ff' +
    'ff1a16fec4444d4cc8',
  'hex',
);

const realContents = [
  ['aux', 'redis-ver', '7.0.15'],
  ['aux', 'redis-bits', '64'],
  ['aux', 'ctime', '1795385894'],
  ['aux', 'used-mem', '1063584'],
  ['aux', 'aof-base', '0'],
  ['function', "#!lua name=l\nredis.register_function('f',function() return 1 end)\n"],
  ['database', 0],
  ['sizes', 3, 1],
  ['entry', entry('s', { type: 'string', value: 'hello' })],
  ['entry', entry('l', { type: 'list', value: ['a', 'b'] })],
  ['entry', { ...entry('n', { type: 'string', value: '1000' }), expireAtMs: 4102444800000 }],
  ['database', 2],
  ['sizes', 1, 0],
  ['entry', entry('h', { type: 'hash', value: [['f', 'v']] })],
  ['end'],
];

function entry(key: string, value: unknown): Record<string, unknown> {
  return { key, value, expireAtMs: -1, idleSeconds: -1, frequency: -1 };
}

function hex(text: string): Buffer {
  return Buffer.from(text.replace(/ /g, ''), 'hex');
}

/** A file of version 10 without checksum. */
function file(body: string): Buffer {
  return Buffer.concat([Buffer.from('REDIS0010'), hex(body), hex('ff 0000000000000000')]);
}

function errorOf(bytes: Buffer, chunkSizes?: readonly number[]): RdbError {
  try {
    readSnapshot(bytes, chunkSizes);
  } catch (error) {
    if (error instanceof RdbError) return error;
    throw error;
  }
  throw new Error('nothing was refused');
}

describe('RdbReader', () => {
  it('a file of a real server is read', () => {
    expect(readSnapshot(realFile)).toEqual(realContents);
  });

  it('the reader can stop and continue at any byte', () => {
    for (const sizes of [[1], [2], [3, 1], [7], [64], [1, 100]]) {
      expect(readSnapshot(realFile, sizes)).toEqual(realContents);
    }
  });

  it('the smallest file is read', () => {
    expect(readSnapshot(hex('524544495330303130ffa9fd37fe89a77eeb'))).toEqual([['end']]);
  });

  it('the bytes after the snapshot are left to the owner', () => {
    const reader = new RdbReader(new RecordingSink(), {
      limits: DEFAULT_ENCODING_LIMITS,
      verifyChecksum: true,
    });
    reader.push(realFile.subarray(0, 100));
    reader.push(Buffer.concat([realFile.subarray(100), Buffer.from('*1\r\n$4\r\nping\r\n')]));
    expect(reader.isComplete).toBe(true);
    expect(reader.takeRest().toString()).toBe('*1\r\n$4\r\nping\r\n');
  });

  it('idle times and frequencies are read for one key and not kept for the next', () => {
    const heard = readSnapshot(file('fe00 f905 00 016b 0176 f8 4100 00 016c 0176 00 016d 0176'));
    expect(heard).toEqual([
      ['database', 0],
      ['entry', { ...entry('k', { type: 'string', value: 'v' }), frequency: 5 }],
      ['entry', { ...entry('l', { type: 'string', value: 'v' }), idleSeconds: 256 }],
      ['entry', entry('m', { type: 'string', value: 'v' })],
      ['end'],
    ]);
  });

  it('expiry times in seconds, as in old files, are read', () => {
    const heard = readSnapshot(file('fd 00e1f505 00 016b 0176'));
    expect(heard[0]).toEqual([
      'entry',
      { ...entry('k', { type: 'string', value: 'v' }), expireAtMs: 100000000000 },
    ]);
  });

  it('files before version 5, which have no checksum, are read', () => {
    expect(readSnapshot(Buffer.concat([Buffer.from('REDIS0004'), hex('fe00 00 016b 0176 ff')]))).toEqual([
      ['database', 0],
      ['entry', entry('k', { type: 'string', value: 'v' })],
      ['end'],
    ]);
  });

  it('opcodes are accepted in any order, with the slot hints of cluster nodes', () => {
    const heard = readSnapshot(file('fe00 f4 05 01 00 00 016b 0176 fa 0178 0179 f5 0166'));
    expect(heard.map(([what]) => what)).toEqual(['database', 'entry', 'aux', 'function', 'end']);
  });

  it('collections without elements are skipped', () => {
    expect(readSnapshot(file('01 016b 00'))).toEqual([['empty key', 'k'], ['end']]);
  });

  it("module data without a key is skipped and reported with the module's name", () => {
    // The id of ReJSON-RL: nine characters of six bits, then the encoding version.
    const id = '81 45e25238df912c03';
    const heard = readSnapshot(
      file(`f7 ${id} 02 01 01 05 02 40ff 03 00000000 04 0000000000000000 05 03616263 00`),
    );
    expect(heard).toEqual([['module aux', 'ReJSON-RL'], ['end']]);
  });

  it('the reader stops after the entry at which its sink pauses it, and continues later', () => {
    const sink = new RecordingSink();
    const reader = new RdbReader(
      Object.assign(Object.create(sink) as RecordingSink, {
        onEntry: (read: RdbEntry) => {
          sink.onEntry(read);
          reader.pause();
        },
      }),
      { limits: DEFAULT_ENCODING_LIMITS, verifyChecksum: true },
    );
    const chunk = Buffer.from(realFile);
    reader.push(chunk);
    chunk.fill(0);
    const counts: number[] = [];
    while (!reader.isComplete) {
      counts.push(sink.heard.filter(([what]) => what === 'entry').length);
      reader.resume();
    }
    expect(counts).toEqual([1, 2, 3, 4]);
    expect(sink.heard).toEqual(realContents);
  });
});

describe('RdbReader refuses', () => {
  const cases: [string, Buffer, string, RegExp, number?][] = [
    [
      'another magic',
      Buffer.from('MEMCACHE1\xff'),
      'signature',
      /^Wrong signature trying to load DB from file/,
      9,
    ],
    [
      'the version of Valkey after the name of Redis',
      Buffer.from('REDIS0080\xff'),
      'signature',
      /version 80/,
    ],
    ['an array', file('1c 016b 00'), 'unsupported', /an array of Redis 8.*key 'k'/],
    ['a vector set', file('07 016b 81 bde72da2bb1eb400'), 'unsupported', /a vector set of Redis 8.*key 'k'/],
    ['the metadata of a module', file('f3 01'), 'unsupported', /metadata of a module/],
    [
      'a type of Redis in a file of Valkey',
      Buffer.from('VALKEY080\x18\x01k', 'latin1'),
      'corrupt',
      /type 24/,
    ],
    ['version 0', Buffer.from('REDIS0000\xff'), 'signature', /format version 0/],
    ['an unknown type', file('08 016b 00'), 'corrupt', /Unknown RDB encoding type 8 \(key 'k'\)/, 12],
    ['a string encoding where a length belongs', file('fe c0 00'), 'corrupt', /length/],
    ['an unknown length form', file('00 82 00'), 'corrupt', /Unknown length encoding/],
    ['an unknown string form', file('00 c4 00'), 'corrupt', /Unknown RDB string encoding/],
    [
      'a value longer than any can be',
      file('00 016b 81 00000000ffffffff'),
      'unsupported',
      /A value has 4294967295 bytes; this server cannot hold more than 4278190080/,
    ],
    [
      'a key longer than any can be',
      file('00 80 1fffffe9'),
      'unsupported',
      /A key or an element has 536870889 bytes; this server cannot hold more than 536870888/,
    ],
    [
      'an element longer than any can be',
      file('02 016b 01 80 20000000'),
      'unsupported',
      /A key or an element has 536870912 bytes/,
    ],
    [
      'a packed form longer than any may be',
      file('10 016b 81 0000000100000000'),
      'corrupt',
      /A packed form of 4294967296 bytes/,
    ],
    [
      'a compressed string that promises too much',
      file('00 016b c3 03 80 10000000 000000'),
      'corrupt',
      /LZF/,
    ],
    ['a set with a member twice', file('02 016b 02 0161 0161'), 'corrupt', /Duplicate set members.*key 'k'/],
    ['a hash with a field twice', file('04 016b 02 0161 0162 0161 0163'), 'corrupt', /Duplicate hash fields/],
    [
      'a sorted set with a member twice',
      file('05 016b 02 0161 0000000000000000 0161 0000000000000000'),
      'corrupt',
      /Duplicate zset fields/,
    ],
    ['a score that is no number', file('05 016b 01 0161 000000000000f87f'), 'corrupt', /NAN score/],
    ['an old score that is no number', file('03 016b 01 0161 fd'), 'corrupt', /NAN score/],
    [
      'a listpack of the wrong size',
      file('10 016b 07 08000000 0000 ff'),
      'corrupt',
      /Hash listpack integrity/,
    ],
    [
      'a listpack that cannot be read backwards',
      file('10 016b 0d 0d000000 0200 816602 817603 ff'),
      'corrupt',
      /Hash listpack/,
    ],
    [
      'a ziplist that cannot be read backwards',
      file('0d 016b 11 11000000 0d000000 0200 00 0166 04 0176 ff'),
      'corrupt',
      /Hash ziplist integrity/,
    ],
    [
      'a ziplist with a wrong tail',
      file('0d 016b 11 11000000 0a000000 0200 00 0166 03 0176 ff'),
      'corrupt',
      /Hash ziplist/,
    ],
    [
      'a listpack with a field twice',
      file('10 016b 13 13000000 0400 816102 817602 816102 817702 ff'),
      'corrupt',
      /Hash listpack integrity check failed: listpack with dup elements/,
    ],
    ['a zipmap with nothing in it', file('09 016b 02 00 ff'), 'corrupt', /Zipmap integrity/],
    ['a list node of one element that is empty', file('12 016b 01 01 00'), 'corrupt', /Quicklist integrity/],
    ['a field without a value', file('10 016b 0a 0a000000 0100 816102 ff'), 'corrupt', /incomplete item/],
    ['an intset out of order', file('0b 016b 0c 02000000 02000000 0200 0100'), 'corrupt', /Intset integrity/],
    [
      'a pending entry that no consumer has',
      file(`13 016b 00 00 0000 0000 0000 00 01 0167 0000 00 01 ${'00'.repeat(24)} 01 00`),
      'corrupt',
      /without consumer/,
    ],
    [
      'a module value',
      file('07 016b 81 45e25238df912c03 00'),
      'unsupported',
      /no matching module type 'ReJSON-RL' .key 'k'/,
    ],
    ['a function library of a pre-release', file('f6 00'), 'unsupported', /Pre-release function format/],
  ];
  for (const [name, bytes, code, reason, offset] of cases) {
    it(`${name} is refused`, () => {
      for (const sizes of [[0], [1]]) {
        const error = errorOf(bytes, sizes);
        expect(error.code).toBe(code);
        expect(error.message).toMatch(reason);
        expect(error.message).toMatch(/\(at byte \d+\)$/);
        if (offset !== undefined) expect(error.offset).toBe(offset);
      }
    });
  }

  it('a wrong checksum is refused unless verification is off', () => {
    const damaged = Buffer.from(realFile);
    damaged[realFile.length - 1] = 0xc9;
    expect(errorOf(damaged).code).toBe('checksum');
    expect(errorOf(damaged, [5]).code).toBe('checksum');
    expect(readSnapshot(damaged, [0], false)).toEqual(realContents);
  });

  it('a file that ends early at any byte is refused', () => {
    for (let length = 0; length < realFile.length; length++) {
      expect(errorOf(realFile.subarray(0, length)).code).toBe('truncated');
    }
  });

  it('the sink can refuse the snapshot', () => {
    const sink = new RecordingSink();
    const reader = new RdbReader(
      Object.assign(Object.create(sink) as RecordingSink, {
        onSelectDatabase: () => reader.fail('corrupt', 'too many databases'),
      }),
      { limits: DEFAULT_ENCODING_LIMITS, verifyChecksum: true },
    );
    expect(() => reader.push(realFile)).toThrow(/too many databases \(at byte \d+\)/);
  });
});

describe('RdbWriter', () => {
  it('the reader reads the output of the writer', () => {
    const stringOf = (value: string) => valueOf({ type: 'string', value });
    const bytes = snapshotBytes({
      aux: [['redis-bits', '64']],
      functions: ['#!lua name=x'],
      databases: [
        { index: 0, entries: [{ key: 'a', value: stringOf('1'), expireAtMs: 1_700_000_000_123 }] },
        {
          index: 300,
          entries: [
            { key: 'b', value: stringOf('bytes'), idleSeconds: 7 },
            { key: 'c', value: stringOf('x'), frequency: 255 },
          ],
        },
      ],
    });
    expect(readSnapshot(bytes, [3])).toEqual([
      ['aux', 'redis-bits', '64'],
      ['function', '#!lua name=x'],
      ['database', 0],
      ['sizes', 1, 1],
      ['entry', { ...entry('a', { type: 'string', value: '1' }), expireAtMs: 1_700_000_000_123 }],
      ['database', 300],
      ['sizes', 2, 0],
      ['entry', { ...entry('b', { type: 'string', value: 'bytes' }), idleSeconds: 7 }],
      ['entry', { ...entry('c', { type: 'string', value: 'x' }), frequency: 255 }],
      ['end'],
    ]);
  });
});
