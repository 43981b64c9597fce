/**
 * Replacing a text in place. After each possible crash the file can be read, and its text is not older than the last
 * durable one.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  isText,
  stepsInPlace,
  textOfReplacedFile,
  type InPlaceChange,
  type InPlaceStep,
} from '../../../../src/base/platform/in-place-file-replacement.js';

const SECTOR_BYTES = 16;

const OLD = 'port 26379\nsentinel myid aaaa\nsentinel current-epoch 7\n';
const LONGER = `${OLD}sentinel leader-epoch mymaster 8\n# a comment\n\nsentinel known-replica mymaster 10.0.0.1 6379\n`;
const SHORTER = 'port 26379\nsentinel current-epoch 8\n';

const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1');

/**
 * The text that is read from a file with these bytes. Blank lines at the end are ignored, because they have no meaning
 * in any format.
 */
function read(bytes: Buffer): string {
  return withoutLastBlanks(textOfReplacedFile(bytes).latin1Slice());
}

function withoutLastBlanks(text: string): string {
  return text.replace(/\n+$/, '');
}

function apply(file: Buffer, change: InPlaceChange): Buffer {
  if (change.kind === 'truncate') return Buffer.from(file.subarray(0, change.sizeBytes));
  const result = Buffer.alloc(Math.max(file.length, change.position + change.bytes.length));
  file.copy(result);
  change.bytes.copy(result, change.position);
  return result;
}

/** The files that a killed process may leave: everything up to any byte of any write. */
function* statesAfterKill(before: Buffer, steps: readonly InPlaceStep[]): Generator<Buffer> {
  let file = before;
  for (const { change } of steps) {
    if (change.kind === 'write') {
      for (let length = 0; length < change.bytes.length; length++) {
        yield apply(file, { ...change, bytes: change.bytes.subarray(0, length) });
      }
    }
    file = apply(file, change);
    yield file;
  }
}

/**
 * The files that a power failure may leave: each unsynced sector is on disk or not. Sectors that were not written, or
 * were cut off, hold NUL bytes.
 */
function tearSectors(durable: Buffer, cached: Buffer, survives: readonly boolean[], size: number): Buffer {
  const result = Buffer.alloc(size);
  for (let start = 0, sector = 0; start < size; start += SECTOR_BYTES, sector++) {
    const source = start < cached.length && survives[sector % survives.length] ? cached : durable;
    source.subarray(start, Math.min(start + SECTOR_BYTES, size)).copy(result, start);
  }
  return result;
}

const pairs: readonly (readonly [string, string, string])[] = [
  ['a longer text', OLD, LONGER],
  ['a shorter text', LONGER, SHORTER],
  ['the same text', OLD, OLD],
  ['a text in an empty file', '', OLD],
  ['an empty text', OLD, ''],
  ['a text after one without an end of line', 'port 1\nhz 10', SHORTER],
];

describe('replacing in place', () => {
  it.each(pairs)('%s leaves only the new text', (_what, old, next) => {
    let file = bytesOf(old);
    for (const { change } of stepsInPlace(file, bytesOf(next))) file = apply(file, change);
    expect(file.latin1Slice()).toBe(next);
    expect(textOfReplacedFile(file)).toBe(file);
  });

  it.each(pairs)(
    '%s leaves the old or the new text when the process is killed at any byte',
    (_what, old, next) => {
      let isNew = false;
      for (const state of statesAfterKill(bytesOf(old), stepsInPlace(bytesOf(old), bytesOf(next)))) {
        const text = read(state);
        if (text === withoutLastBlanks(next)) isNew = true;
        // Once the new text is read, the old one must not come back.
        expect(text).toBe(withoutLastBlanks(isNew ? next : old));
      }
      expect(isNew).toBe(true);
    },
  );

  it.each(pairs)('%s can replace the old one after a kill at any moment', (_what, old, next) => {
    const third = bytesOf('third text\n');
    for (const left of statesAfterKill(bytesOf(old), stepsInPlace(bytesOf(old), bytesOf(next)))) {
      const known = read(left);
      const allowed = [known, 'third text'];
      const steps = stepsInPlace(left, third);
      let file = left;
      for (const { change } of steps) {
        // Half of each write, then all of it, because trying each byte would take minutes.
        if (change.kind === 'write') {
          const half = change.bytes.subarray(0, change.bytes.length >> 1);
          expect(allowed).toContain(read(apply(file, { ...change, bytes: half })));
        }
        file = apply(file, change);
        expect(allowed).toContain(read(file));
      }
      expect(file.equals(third)).toBe(true);
    }
  });

  it('after a power failure the file has the old text, or the new one if its copy is durable', async () => {
    const lines = fc
      .array(fc.stringMatching(/^(?:# )?[a-z0-9 "]{0,24}$/), { maxLength: 12 })
      .map((all) => all.map((line) => `${line}\n`).join(''));
    const survivors = fc.array(fc.boolean(), { minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.property(lines, lines, survivors, fc.nat(), fc.nat(), (old, next, survives, stop, cut) => {
        const steps = stepsInPlace(bytesOf(old), bytesOf(next));
        const lastStep = stop % steps.length;
        let durable = bytesOf(old);
        for (const { change } of steps.slice(0, lastStep)) durable = apply(durable, change);
        const cached = apply(durable, steps[lastStep]!.change);
        const isCopyDurable = lastStep > 0;
        const [least, most] = [durable.length, cached.length].sort((a, b) => a - b);
        const size =
          cached.length < durable.length ? [least, most][cut % 2]! : least + (cut % (most - least + 1));
        const left = tearSectors(durable, cached, survives, size);
        // A file of NUL bytes alone is refused by its reader. It never had a durable text.
        if (old === '' && !isCopyDurable && left[0] === 0) return;
        const allowed = isCopyDurable ? [next] : [old, next];
        expect(allowed.map(withoutLastBlanks)).toContain(read(left));
      }),
      { numRuns: 3000 },
    );
  });
});

describe('a text that was not replaced in place', () => {
  it.each([
    ['nothing', ''],
    ['comments', '# one\n#two\nport 1\n#'],
    ['a NUL byte amid its lines', 'requirepass "a\0b"\nport 1\n'],
    ['NUL bytes alone', '\0\0\0\0'],
  ])('a text with %s that was not replaced in place is read unchanged', (_what, text) => {
    const read = textOfReplacedFile(bytesOf(text)).latin1Slice();
    expect(`${read}${text.endsWith('#') ? '#' : ''}`).toBe(text);
  });
});

it('binary content is distinguished from text', () => {
  expect([isText(bytesOf('port 1\n')), isText(Buffer.from([0x52, 0]))]).toEqual([true, false]);
});
