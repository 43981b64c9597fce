/**
 * Distinguishes a file that ends inside a string from one in which the string's length is corrupt. Both look the same at first, but
 * truncating the second would delete all later writes.
 */
import { extendChecksum, rewindChecksum } from './checksum.js';
import { CommandReader, type UnfinishedString } from './command-reader.js';
import { type ChecksumLine, checksumLinesIn, hasChecksum } from './file-checksums.js';

const BLOCK_BYTES = 1024 * 1024;
const CR = 13;
const LF = 10;
const ITEM_STARTS = [...Buffer.from('$*#')];

/** Null if the file only ends early. */
export function describeWrongLength(unfinished: UnfinishedString | null): string | null {
  if (unfinished === null) return null;
  const trueLength = trueLengthOf(unfinished);
  if (trueLength === null) return null;
  return `The length $${unfinished.length} in this command is corrupt. With $${trueLength} further writes follow.`;
}

/** The length that makes the rest of the file valid; null if there is none. */
function trueLengthOf(unfinished: UnfinishedString): number | null {
  for (const length of lengthsWithAnotherDigit(unfinished))
    if (isValidWith(length, unfinished)) return length;
  // A value may itself hold commands, so only a checksum can confirm a length that is not even similar.
  // The first one may be part of the value, and the last one may cover a second corruption.
  for (const line of firstAndLastOf(checksumLinesIn(unfinished.rest))) {
    const length = lengthByChecksum(line, unfinished);
    if (length !== null) return length;
  }
  return null;
}

function* lengthsWithAnotherDigit({ length: stated, rest }: UnfinishedString): Generator<number> {
  const digits = String(stated);
  for (let position = 0; position < digits.length; position++) {
    for (let digit = position === 0 && digits.length > 1 ? 1 : 0; digit < Number(digits[position]); digit++) {
      const length = Number(`${digits.slice(0, position)}${digit}${digits.slice(position + 1)}`);
      if (rest[length] === CR && rest[length + 1] === LF) yield length;
    }
  }
}

function firstAndLastOf(lines: Iterable<ChecksumLine>): ChecksumLine[] {
  const found: ChecksumLine[] = [];
  for (const line of lines) found[Math.min(found.length, 1)] = line;
  return found;
}

/** The length with which this checksum is correct. Rewinding it to the header makes each attempt cheap, so every line end is tried. */
function lengthByChecksum(line: ChecksumLine, { checksum, before, rest }: UnfinishedString): number | null {
  const beforeHeader = extendChecksum(checksum, before);
  const afterHeader = rewindChecksum(line.checksum, rest.subarray(0, line.start));
  for (let at = rest.indexOf(CR); at >= 0 && at < line.start; at = rest.indexOf(CR, at + 1)) {
    if (rest[at + 1] !== LF || !ITEM_STARTS.includes(rest[at + 2])) continue;
    if (extendChecksum(beforeHeader, headerOf(at)) === afterHeader) return at;
  }
  return null;
}

function headerOf(length: number): Buffer {
  return Buffer.from(`$${length}\r\n`);
}

/** With this length the file has a correct checksum, or at least whole commands up to the very end. */
function isValidWith(length: number, { checksum, before, rest }: UnfinishedString): boolean {
  const reader = new CommandReader(0, checksum);
  reader.feed(Buffer.concat([before, headerOf(length)]));
  let commands = 0;
  for (let at = 0; at < rest.length; at += BLOCK_BYTES) {
    reader.feed(rest.subarray(at, at + BLOCK_BYTES));
    for (;;) {
      const start = reader.completeBytes;
      const found = reader.next();
      if (found === 'more') break;
      if (found === 'malformed') return false;
      if (found === 'command') commands++;
      else if (hasChecksum(reader.annotation, reader.checksumAt(start))) return true;
    }
  }
  return commands > 1 && !reader.isInsideItem;
}
