/** Reads the commands of an append-only file from blocks of different sizes. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { extendChecksum } from '../../../../../src/engine/persistence/aof/checksum.js';
import { CommandReader } from '../../../../../src/engine/persistence/aof/command-reader.js';
import { encodeRequest } from '../../../../support/resp.js';

/** Reads all input. Returns one word or command per item. */
function readAll(reader: CommandReader): (string | string[])[] {
  const found: (string | string[])[] = [];
  for (;;) {
    const kind = reader.next();
    if (kind === 'command') found.push(reader.request.texts());
    else if (kind === 'annotation') found.push(reader.annotation);
    else {
      if (kind === 'malformed') found.push('malformed');
      return found;
    }
  }
}

function read(text: string): { found: (string | string[])[]; reader: CommandReader } {
  const reader = new CommandReader();
  reader.feed(Buffer.from(text, 'latin1'));
  return { found: readAll(reader), reader };
}

describe('the reader of an append-only file', () => {
  it.each([1, 7, 100, 5000])(
    'the checksum before an item is known after it, in blocks of %i bytes',
    (blockBytes) => {
      const file = Buffer.from(
        Array.from({ length: 60 }, (_, i) => `*1\r\n$${i * 3}\r\n${'abc'.repeat(i)}\r\n`).join(''),
      );
      const reader = new CommandReader();
      let items = 0;
      for (let at = 0; at < file.length; at += blockBytes) {
        reader.feed(file.subarray(at, at + blockBytes));
        for (let start = reader.completeBytes; reader.next() === 'command'; start = reader.completeBytes)
          if (++items % 3 === 0) expect(reader.checksumAt(start)).toBe(extendChecksum(0, file, 0, start));
      }
      expect([items, reader.completeChecksum]).toEqual([60, extendChecksum(0, file)]);
    },
  );

  it('commands and annotations are found in blocks of any size', async () => {
    const bytes = fc.string({ unit: fc.integer({ min: 0, max: 255 }).map((c) => String.fromCharCode(c)) });
    const command = fc.array(bytes, { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(fc.array(command), fc.integer({ min: 1, max: 40 }), (commands, blockBytes) => {
        const whole = Buffer.concat([
          Buffer.from('#TS:1\r\n', 'latin1'),
          ...commands.map((args) => encodeRequest(args)),
        ]);
        const reader = new CommandReader();
        const found: (string | string[])[] = [];
        for (let at = 0; at < whole.length; at += blockBytes) {
          const block = Buffer.from(whole.subarray(at, at + blockBytes));
          reader.feed(block);
          block.fill(0x2a);
          found.push(...readAll(reader));
        }
        expect(found).toEqual(['#TS:1', ...commands]);
        expect(reader.completeBytes).toBe(whole.length);
        expect(reader.isInsideItem).toBe(false);
      }),
    );
  });

  it('the reader knows up to which byte an incomplete file is complete', () => {
    const first = encodeRequest(['SET', 'a', '1']);
    const whole = Buffer.concat([first, encodeRequest(['SET', 'b', '2'])]);
    for (let length = first.length + 1; length < whole.length; length++) {
      const reader = new CommandReader();
      reader.feed(whole.subarray(0, length));
      expect(readAll(reader)).toEqual([['SET', 'a', '1']]);
      expect(reader.completeBytes).toBe(first.length);
      expect(reader.isInsideItem).toBe(true);
    }
  });

  it.each([
    ['PING\r\n', 0],
    ['*0\r\n', 4],
    ['*-1\r\n', 5],
    ['*x\r\n', 0],
    ['*1\r\n+OK\r\n', 4],
    ['*1\r\n$-1\r\n', 9],
    ['*1\r\n$1\r\nab\r\n', 8],
    ['*1x\r\n$1\r\na\r\n', 0],
  ])('%j is refused at byte %i', (text, offset) => {
    const { found, reader } = read(text);
    expect(found).toEqual(['malformed']);
    expect(reader.malformation?.offset).toBe(offset);
  });

  it('annotations and headers without an end are refused', () => {
    expect(read(`#${'x'.repeat(2000)}`).found).toEqual(['malformed']);
    expect(read(`*${'1'.repeat(200)}`).found).toEqual(['malformed']);
  });

  it('memory is not allocated for content that is only announced', () => {
    const { found, reader } = read('*1\r\n$500000000\r\nabc');
    expect(found).toEqual([]);
    expect(reader.unfinishedString).toMatchObject({ offset: 16, length: 500000000, rest: { length: 3 } });
  });

  it('random bytes cause no other error', async () => {
    const junk = fc.array(fc.constantFrom('*', '$', '1', '2', '-', '#', '\r\n', 'a', '\0'), {
      maxLength: 60,
    });
    await fc.assert(
      fc.property(junk, (parts) => {
        const { reader } = read(parts.join(''));
        expect(reader.completeBytes).toBeLessThanOrEqual(parts.join('').length);
      }),
    );
  });
});
