/**
 * Tells a file that ends inside a string from one in which a digit of the string's length is damaged. Both look the same
 * at first, but cutting off the second would delete all later writes.
 */
import { CommandReader, type UnfinishedString } from './command-reader.js';
import { hasChecksum } from './file-checksums.js';

const BLOCK_BYTES = 1024 * 1024;
const CR = 13;
const LF = 10;

/** The damage in words; null if the file only ends early. */
export function describeWrongLength(unfinished: UnfinishedString | null): string | null {
  if (unfinished === null) return null;
  const trueLength = trueLengthOf(unfinished);
  if (trueLength === null) return null;
  return `The length $${unfinished.length} in this command is corrupt. With $${trueLength} further writes follow.`;
}

/** The length that differs in one digit and makes the rest of the file valid; null if there is none. */
function trueLengthOf(unfinished: UnfinishedString): number | null {
  const { rest } = unfinished;
  const digits = String(unfinished.length);
  for (let place = 0; place < digits.length; place++) {
    for (let digit = place === 0 && digits.length > 1 ? 1 : 0; digit < Number(digits[place]); digit++) {
      const length = Number(`${digits.slice(0, place)}${digit}${digits.slice(place + 1)}`);
      if (rest[length] === CR && rest[length + 1] === LF && isValidWith(length, unfinished)) return length;
    }
  }
  return null;
}

/** A value may itself hold commands. So the proof is the next checksum, or whole commands up to the very end. */
function isValidWith(length: number, { checksum, before, rest }: UnfinishedString): boolean {
  const reader = new CommandReader(0, checksum);
  reader.feed(Buffer.concat([before, Buffer.from(`$${length}\r\n`)]));
  let commands = 0;
  for (let at = 0; at < rest.length; at += BLOCK_BYTES) {
    reader.feed(rest.subarray(at, at + BLOCK_BYTES));
    for (;;) {
      const start = reader.wholeBytes;
      const found = reader.next();
      if (found === 'more') break;
      if (found === 'malformed') return false;
      if (found === 'command') commands++;
      else if (hasChecksum(reader.annotation, reader.checksumAt(start))) return true;
    }
  }
  return commands > 1 && !reader.isInsideItem;
}
