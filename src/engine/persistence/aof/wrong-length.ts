/**
 * Tells a file that ends inside a string from one in which the string's length is corrupt. Both look the same
 * at first, but truncating the second would delete all later writes.
 */
import { CommandReader, type UnfinishedString } from './command-reader.js';
import { hasChecksum, mayContainChecksum } from './file-checksums.js';

const BLOCK_BYTES = 1024 * 1024;
const CR = 13;
const LF = 10;
const ITEM_STARTS = [...Buffer.from('$*#')];
/** Each attempt may read the rest of the file. */
const MOST_LINE_ENDS = 32;

/** Describes the corruption; null if the file only ends early. */
export function describeWrongLength(unfinished: UnfinishedString | null): string | null {
  if (unfinished === null) return null;
  const trueLength = trueLengthOf(unfinished);
  if (trueLength === null) return null;
  return `The length $${unfinished.length} in this command is corrupt. With $${trueLength} further writes follow.`;
}

/** The length that makes the rest of the file valid; null if there is none. */
function trueLengthOf(unfinished: UnfinishedString): number | null {
  for (const length of lengthsWithAnotherDigit(unfinished))
    if (evidenceFor(length, unfinished) !== null) return length;
  // A value may itself hold commands, so only a checksum can confirm a length that is not even similar.
  for (const length of lengthsBeforeChecksum(unfinished.rest))
    if (evidenceFor(length, unfinished) === 'checksum') return length;
  return null;
}

function* lengthsWithAnotherDigit({ length: stated, rest }: UnfinishedString): Generator<number> {
  const digits = String(stated);
  for (let place = 0; place < digits.length; place++) {
    for (let digit = place === 0 && digits.length > 1 ? 1 : 0; digit < Number(digits[place]); digit++) {
      const length = Number(`${digits.slice(0, place)}${digit}${digits.slice(place + 1)}`);
      if (rest[length] === CR && rest[length + 1] === LF) yield length;
    }
  }
}

/** The first line ends that an argument, a command or an annotation follows. There are none without a checksum in `rest`. */
function* lengthsBeforeChecksum(rest: Buffer): Generator<number> {
  if (!mayContainChecksum(rest)) return;
  let count = 0;
  for (let at = rest.indexOf(CR); at >= 0 && count < MOST_LINE_ENDS; at = rest.indexOf(CR, at + 1)) {
    if (rest[at + 1] !== LF || !ITEM_STARTS.includes(rest[at + 2])) continue;
    count++;
    yield at;
  }
}

/** With this length the file has a correct checksum, or at least whole commands up to the very end. */
function evidenceFor(
  length: number,
  { checksum, before, rest }: UnfinishedString,
): 'checksum' | 'commands' | null {
  const reader = new CommandReader(0, checksum);
  reader.feed(Buffer.concat([before, Buffer.from(`$${length}\r\n`)]));
  let commands = 0;
  for (let at = 0; at < rest.length; at += BLOCK_BYTES) {
    reader.feed(rest.subarray(at, at + BLOCK_BYTES));
    for (;;) {
      const start = reader.wholeBytes;
      const found = reader.next();
      if (found === 'more') break;
      if (found === 'malformed') return null;
      if (found === 'command') commands++;
      else if (hasChecksum(reader.annotation, reader.checksumAt(start))) return 'checksum';
    }
  }
  return commands > 1 && !reader.isInsideItem ? 'commands' : null;
}
