/** The request decoder gives the same commands for every division into chunks, and never throws. */
import { constants } from 'node:buffer';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Decoded, RequestDecoder } from '../../../../src/base/resp/request-decoder.js';
import { Request } from '../../../../src/base/resp/request.js';
import { MAX_STRING_BYTES } from '../../../../src/base/resp/string-limits.js';

interface Outcome {
  readonly commands: string[][];
  /** The value of `consumedBytes` after each command. */
  readonly offsets: number[];
  readonly errorText: string | null;
}

/** A decoder that checks every command step by step, as it does for those that arrive in pieces. */
class StepwiseDecoder extends RequestDecoder {
  override peek(): boolean {
    return false;
  }
}

const request = new Request();

/** Takes all commands that the decoder has now. */
function drain(decoder: RequestDecoder): Outcome {
  const commands: string[][] = [];
  const offsets: number[] = [];
  for (;;) {
    switch (decoder.next(request)) {
      case Decoded.Command:
        expect(request.buffer.latin1Slice(request.start, request.end) === encode(request.texts())).toBe(true);
        commands.push(request.texts());
        offsets.push(decoder.consumedBytes);
        break;
      case Decoded.Empty:
        commands.push([]);
        offsets.push(decoder.consumedBytes);
        break;
      case Decoded.Incomplete:
        return { commands, offsets, errorText: null };
      case Decoded.Error:
      case Decoded.TooLong:
        return { commands, offsets, errorText: decoder.errorText };
    }
  }
}

/**
 * Feeds the bytes in chunks that end at the given positions. Each chunk is overwritten after use, like a platform's
 * buffer.
 */
function decode(
  bytes: string | Buffer,
  cuts: readonly number[] = [],
  decoder = new RequestDecoder(),
): Outcome {
  const whole = typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes;
  const outcome: Outcome = { commands: [], offsets: [], errorText: null };
  let from = 0;
  for (const cut of [...cuts, whole.length]) {
    const chunk = Buffer.from(whole.subarray(from, cut));
    from = cut;
    decoder.feed(chunk);
    const { commands, offsets, errorText } = drain(decoder);
    decoder.retain();
    chunk.fill(0x2a);
    outcome.commands.push(...commands);
    outcome.offsets.push(...offsets);
    if (errorText !== null) return { ...outcome, errorText };
  }
  return outcome;
}

function encode(args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`;
}

const ALL_BYTES = String.fromCharCode(...Array.from({ length: 256 }, (_, code) => code));

describe('arrays of bulk strings', () => {
  test('arrays become commands, with any bytes in the arguments', () => {
    const commands = [['PING'], ['SET', 'key', ALL_BYTES], ['SET', '', '\r\n*1\r\n$4\r\nPING\r\n']];
    expect(decode(commands.map(encode).join('')).commands).toEqual(commands);
  });

  test('the commands do not depend on the position where the input is divided', () => {
    const commands = [
      ['GET', 'k'],
      ['SET', 'key:000000000001', 'x'.repeat(120)],
      ['MSET', '', '', 'a', 'b'],
    ];
    const bytes = commands.map(encode).join('') + 'inline "a b"\r\n*0\r\n\r\n' + encode(['PING']);
    const whole = decode(bytes);
    expect(whole.commands).toEqual([...commands, ['inline', 'a b'], [], [], ['PING']]);
    for (let cut = 0; cut <= bytes.length; cut++) expect(decode(bytes, [cut])).toEqual(whole);
    const everywhere = Array.from({ length: bytes.length }, (_, cut) => cut);
    expect(decode(bytes, everywhere)).toEqual(whole);
  });

  test('the bytes of a command are counted as received, once it is complete', () => {
    const bytes = encode(['SET', 'a', '1']) + '*0\r\n' + ' ping  x \n' + encode(['GET', 'a']);
    const ends = [encode(['SET', 'a', '1']).length, 4, 10, encode(['GET', 'a']).length];
    const offsets = ends.map((_, i) => ends.slice(0, i + 1).reduce((sum, length) => sum + length, 0));
    expect(decode(bytes).offsets).toEqual(offsets);

    const decoder = new RequestDecoder();
    for (let cut = 0; cut < bytes.length; cut++) {
      decode(bytes.slice(cut, cut + 1), [], decoder);
      const complete = offsets.filter((offset) => offset <= cut + 1);
      expect(decoder.consumedBytes).toBe(complete.at(-1) ?? 0);
      expect(decoder.unreturnedBytes).toBe(cut + 1 - decoder.consumedBytes);
    }
  });

  test('arrays without elements are empty commands', () => {
    expect(decode('*0\r\n*-1\r\n*-10\r\nPING\r\n').commands).toEqual([[], [], [], ['PING']]);
  });

  test('other bytes in the place of a line end are accepted, and the request has CRLF there', () => {
    expect(decode('*2\rx$3\r\nGETab$1\rxk\n\n').commands).toEqual([['GET', 'k']]);
  });

  test('a command has the name that was sent, even if it resembles the previous one', () => {
    const names = ['get', 'GET', 'Get', 'set', 'getx', 'get', 'x'.repeat(30), 'x'.repeat(30)];
    expect(decode(names.map((name) => encode([name])).join('')).commands).toEqual(
      names.map((name) => [name]),
    );
  });
});

describe('commands as ranges of bytes', () => {
  test('are the same when they are checked step by step, for any input in any pieces', async () => {
    const word = fc.oneof(
      fc.string({ maxLength: 12 }),
      fc.nat(9000).map((length) => 'v'.repeat(length)),
    );
    const command = fc.array(word, { minLength: 1, maxLength: 70 }).map((args) => encode(args));
    const noise = fc
      .array(fc.constantFrom('*', '$', '0', '1', '2', '12', '-', ':', '\r\n', '\r', 'ab'), { maxLength: 12 })
      .map((pieces) => pieces.join(''));
    const input = fc.array(fc.oneof({ weight: 4, arbitrary: command }, noise), { maxLength: 5 });
    await fc.assert(
      fc.property(input, fc.array(fc.nat(20_000), { maxLength: 4 }), (parts, places) => {
        const bytes = parts.join('');
        const cuts = places.map((place) => place % (bytes.length + 1)).sort((a, b) => a - b);
        expect(decode(bytes, cuts, new StepwiseDecoder())).toEqual(decode(bytes, cuts));
      }),
      { numRuns: 500 },
    );
  });
});

describe('large bulks', () => {
  test('large bulk strings arrive in many chunks, several in one command, between small ones', () => {
    const value = (seed: number, length: number): string =>
      Array.from({ length }, (_, i) => String.fromCharCode((i * seed) & 255)).join('');
    const command = [
      'MSET',
      'a',
      value(7, 100_000),
      'b',
      '',
      'c',
      value(13, 32 * 1024),
      'd',
      value(3, 32 * 1024 - 1),
    ];
    const bytes = encode(command) + encode(['PING']);
    for (const step of [1000, 4096, 16_384, 65_536, 99_999]) {
      const cuts = Array.from({ length: Math.floor(bytes.length / step) }, (_, i) => (i + 1) * step);
      const outcome = decode(bytes, cuts);
      expect(outcome.commands).toEqual([command, ['PING']]);
      expect(outcome.offsets).toEqual([encode(command).length, bytes.length]);
    }
  });

  test('bulk strings of several megabytes are assembled', () => {
    const value = Buffer.alloc(5_000_000, 'vedette').latin1Slice();
    const bytes = encode(['SET', 'k', value]) + encode(['PING']);
    const cuts = Array.from({ length: Math.floor(bytes.length / 65_536) }, (_, i) => (i + 1) * 65_536);
    const { commands } = decode(bytes, cuts);
    expect(commands[0]![2] === value).toBe(true);
    expect(commands[1]).toEqual(['PING']);
  });

  test('an announced bulk string uses no memory before its bytes arrive', () => {
    const decoder = new RequestDecoder();
    const before = process.memoryUsage().arrayBuffers;
    decode('*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$500000000\r\nabc', [], decoder);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(4_000_000);
    expect(decoder.unreturnedBytes).toBe(35);
  });

  test.each([200_000, 1_048_576, 3_000_000])(
    'the memory for an argument of %i bytes does not depend on the sizes of the chunks',
    (length) => {
      const memories = [20_000, 65_536].map((step) => {
        const decoder = new RequestDecoder();
        const cuts = Array.from({ length: Math.floor(length / step) }, (_, i) => (i + 1) * step);
        decode(`*1\r\n$${length}\r\n${'v'.repeat(length)}`, cuts, decoder);
        expect(decoder.heldBytes).toBe(length);
        return decoder.spareBytes;
      });
      expect(memories).toEqual([258, 258]);
    },
  );

  test('proto-max-bulk-len limits the length of a bulk string', () => {
    const decoder = new RequestDecoder();
    decoder.maxBulkBytes = 1_000_000;
    expect(decode('*1\r\n$1000000\r\n', [], decoder).errorText).toBeNull();
    const refusing = new RequestDecoder();
    refusing.maxBulkBytes = 1_000_000;
    expect(decode('*1\r\n$1000001\r\n', [], refusing).errorText).toBe(
      'ERR Protocol error: invalid bulk length',
    );
  });

  test('a bulk string longer than any string is skipped without using memory, and its command must be refused', () => {
    expect(MAX_STRING_BYTES).toBe(constants.MAX_STRING_LENGTH);
    const length = MAX_STRING_BYTES + 1;
    const decoder = new RequestDecoder();
    const before = process.memoryUsage().arrayBuffers;
    decoder.feed(Buffer.from(`*4\r\n$3\r\nSET\r\n$1\r\nk\r\n$${length}\r\n`, 'latin1'));
    const chunk = Buffer.alloc(1024 * 1024);
    for (let left = length; left > 0; left -= chunk.length) {
      expect(decoder.next(request)).toBe(Decoded.Incomplete);
      decoder.retain();
      decoder.feed(chunk.subarray(0, left));
    }
    expect(decoder.next(request)).toBe(Decoded.Incomplete);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(8_000_000);
    decoder.feed(Buffer.from('\r\n$2\r\nNX\r\nPING\r\n', 'latin1'));
    expect(decoder.next(request)).toBe(Decoded.TooLong);
    expect(request.texts()).toEqual(['SET', 'k', '', 'NX']);
    expect(decoder.errorText).toBe('ERR string exceeds maximum allowed size (proto-max-bulk-len)');
    expect(decoder.next(request)).toBe(Decoded.Command);
    expect(request.texts()).toEqual(['PING']);
  });
});

describe('inline commands', () => {
  test.each<[string, string[]]>([
    ['PING\r\n', ['PING']],
    ['PING\n', ['PING']],
    ['  set   key\tvalue  \r\n', ['set', 'key', 'value']],
    ['set "a b" \'c d\'\r\n', ['set', 'a b', 'c d']],
    ['set "\\x00\\xff\\n\\"" \'\\\'\'\r\n', ['set', '\0\xff\n"', "'"]],
    ['set a"b c"\r\n', ['set', 'ab c']],
    ['\r\n', []],
    ['\n', []],
    ['   \r\n', []],
    ['set \xa0\xb5 \xdf\r\n', ['set', '\xa0\xb5', '\xdf']],
  ])('the inline command %j is split into words', (line, words) => {
    expect(decode(line)).toEqual({ commands: [words], offsets: [line.length], errorText: null });
  });

  test.each(['set "a\r\n', "set 'a\r\n", 'set "a"b\r\n', "set 'a'b\r\n", 'set "a\\\r\n'])(
    '%j is refused',
    (line) => {
      expect(decode(line).errorText).toBe('ERR Protocol error: unbalanced quotes in request');
    },
  );

  test('an inline command may have 64 KB', () => {
    const word = 'x'.repeat(64 * 1024 - 1);
    expect(decode(`${word}\n`, [10, 40_000]).commands).toEqual([[word]]);
    expect(decode('x'.repeat(64 * 1024 + 1)).errorText).toBe('ERR Protocol error: too big inline request');
    expect(decode(`${'x'.repeat(64 * 1024 + 1)}\n`).errorText).toBe(
      'ERR Protocol error: too big inline request',
    );
  });
});

describe('input that breaks the protocol', () => {
  const expectProblem = (bytes: string, problem: string): void => {
    const expected = { commands: [], offsets: [], errorText: `ERR Protocol error: ${problem}` };
    expect(decode(bytes)).toEqual(expected);
    expect(decode(bytes, [1, 2, Math.floor(bytes.length / 2), bytes.length - 1])).toEqual(expected);
  };

  test.each([
    ['*3000000000\r\n', 'invalid multibulk length'],
    ['*9223372036854775808\r\n', 'invalid multibulk length'],
    ['*\r\n', 'invalid multibulk length'],
    ['*1x\r\n', 'invalid multibulk length'],
    ['* 1\r\n', 'invalid multibulk length'],
    ['*01\r\n', 'invalid multibulk length'],
    ['*+1\r\n', 'invalid multibulk length'],
    ['*-0\r\n', 'invalid multibulk length'],
    ['*1\r\n:1\r\n', "expected '$', got ':'"],
    ['*1\r\nfooz\r\n', "expected '$', got 'f'"],
    ['*2\r\n$4\r\nPING\r\n\xff\r\n', "expected '$', got '\xff'"],
    ['*1\r\n$-1\r\n', 'invalid bulk length'],
    ['*1\r\n$-10\r\n', 'invalid bulk length'],
    ['*1\r\n$2000000000\r\n', 'invalid bulk length'],
    ['*1\r\n$blabla\r\n', 'invalid bulk length'],
    ['*1\r\n$\r\n', 'invalid bulk length'],
    ['*1\r\n$05\r\n', 'invalid bulk length'],
  ])('%j is refused: %s', (bytes, problem) => expectProblem(bytes, problem));

  test('a length without an end is refused', () => {
    expectProblem(`*${'1'.repeat(64 * 1024)}`, 'too big mbulk count string');
    expectProblem(`*1\r\n$${'1'.repeat(64 * 1024)}`, 'too big bulk count string');
  });

  test('an error follows the commands before it', () => {
    const { commands, errorText } = decode(encode(['SET', 'a', '1']) + '*x\r\n');
    expect(commands).toEqual([['SET', 'a', '1']]);
    expect(errorText).toBe('ERR Protocol error: invalid multibulk length');
  });
});

describe('before authentication', () => {
  const decodeUnauthenticated = (bytes: string): Outcome => {
    const decoder = new RequestDecoder();
    decoder.authenticated = false;
    return decode(bytes, [], decoder);
  };

  test('before authentication a request has at most 10 arguments of 16 KB', () => {
    const largest = ['AUTH', ...Array.from({ length: 8 }, () => 'x'), 'y'.repeat(16_384)];
    expect(decodeUnauthenticated(encode(largest)).commands).toEqual([largest]);
    expect(decodeUnauthenticated('*11\r\n').errorText).toBe(
      'ERR Protocol error: unauthenticated multibulk length',
    );
    expect(decodeUnauthenticated('*1\r\n$16385\r\n').errorText).toBe(
      'ERR Protocol error: unauthenticated bulk length',
    );
  });

  test('the limits end with authentication, also in the middle of a pipeline', () => {
    const decoder = new RequestDecoder();
    decoder.authenticated = false;
    decoder.feed(
      Buffer.from(encode(['AUTH', 'p']) + encode(Array.from({ length: 20 }, () => 'x')), 'latin1'),
    );
    expect(decoder.next(request)).toBe(Decoded.Command);
    decoder.authenticated = true;
    expect(decoder.next(request)).toBe(Decoded.Command);
    expect(request.texts()).toHaveLength(20);
  });
});

test('undecoded input is collected without repeated copying', () => {
  const decoder = new RequestDecoder();
  const piece = Buffer.from(encode(['SET', 'key', 'x'.repeat(1000)]).repeat(60), 'latin1');
  const began = process.cpuUsage();
  // Like a blocked client: 60 MB arrive and no command is taken.
  for (let i = 0; i < 1000; i++) {
    decoder.feed(piece);
    decoder.retain();
  }
  expect(drain(decoder).commands).toHaveLength(60_000);
  expect(process.cpuUsage(began).user / 1e6).toBeLessThan(5);
});

describe('random input', () => {
  const anyByte = fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code));
  const argument = fc.oneof(
    fc.string({ unit: anyByte, maxLength: 120 }),
    fc.constantFrom('GET', 'set', '', '\r\n', '$1'),
  );
  const command = fc.array(argument, { minLength: 1, maxLength: 6 });
  const fractions = fc.array(fc.double({ min: 0, max: 1, noNaN: true }), { maxLength: 12 });
  const cutsIn = (length: number, at: readonly number[]): number[] =>
    at.map((fraction) => Math.floor(fraction * length)).sort((a, b) => a - b);

  test('valid commands are the same for any chunks', async () => {
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 8 }), fractions, (commands, at) => {
        const bytes = commands.map(encode).join('');
        const outcome = decode(bytes, cutsIn(bytes.length, at));
        expect(outcome.commands).toEqual(commands);
        expect(outcome.errorText).toBeNull();
        expect(outcome.offsets.at(-1) ?? 0).toBe(bytes.length);
      }),
      { numRuns: 500 },
    );
  });

  test('random bytes give commands, a wait or an error, but never an exception, and the same for any chunks', async () => {
    const fragment = fc.oneof(
      fc.string({ unit: anyByte, maxLength: 60 }),
      fc.constantFrom(
        '*',
        '$',
        '\r\n',
        '\n',
        '\r',
        '*1\r\n',
        '*2\r\n$1\r\na\r\n',
        '$-1\r\n',
        '"',
        "'",
        '\\x',
        '\0',
        '1',
        '99999',
      ),
      command.map(encode),
    );
    await fc.assert(
      fc.property(fc.array(fragment, { maxLength: 12 }), fractions, (fragments, at) => {
        const bytes = fragments.join('');
        expect(decode(bytes, cutsIn(bytes.length, at))).toEqual(decode(bytes));
      }),
      { numRuns: 1000 },
    );
  });
});

test('the beginning of a TLS connection is an error at once, although no line has ended', () => {
  expect(decode('\x16\x03\x01\x02\x00\x01').errorText).toBe(
    'ERR Protocol error: the client uses TLS, and this port does not',
  );
  expect(decode('\x16\n').errorText).toBeNull();
});

test('a command of many arguments moves to few buffers, each at most twice as long as the bytes received', () => {
  const words = Array.from({ length: 100_000 }, (_, i) => `member:${i}`);
  const bytes = Buffer.from(encode(words));
  const sizes: number[] = [];
  let receivedBytes = 0;
  const decoder = new RequestDecoder({
    minSharedBytes: 64 * 1024,
    allocate(sizeBytes) {
      expect(sizeBytes).toBeLessThanOrEqual(2 * receivedBytes);
      sizes.push(sizeBytes);
      return Buffer.alloc(sizeBytes);
    },
    free() {},
  });
  do {
    decoder.retain();
    decoder.feed(bytes.subarray(receivedBytes, (receivedBytes += 65_536)));
  } while (decoder.next(request) === Decoded.Incomplete);
  expect(request.texts().join()).toBe(words.join());
  expect(sizes.length).toBeLessThanOrEqual(7);
  expect(sizes.at(-1)).toBeLessThan(1.25 * bytes.length);
});

test('kept requests of any length do not overwrite the arguments of each other', () => {
  const commands = Array.from({ length: 150 }, (_, n) =>
    Array.from({ length: 1 + (n % 75) }, (_, i) => String(n * i)),
  );
  const kept = commands.map((words) => {
    const bytes = Buffer.from(encode(words));
    request.locate(bytes, 0, bytes.length);
    return request.keep();
  });
  expect(kept.map((each) => each.texts())).toEqual(commands);
});
