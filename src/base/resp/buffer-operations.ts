/**
 * Copies and compares ranges of buffers. A call into C++ takes longer than a short copy, and a loop over single bytes is slow too. So these
 * functions process four bytes at a time, through a DataView that is cached on each buffer.
 */

/**
 * Up to these lengths a loop is better than a call into C++. Under full load the call is a few nanoseconds faster from half of these
 * lengths on. But after each sleep of the process the call's code has left the CPU caches, and it takes a microsecond.
 */
const SHORT_COPY_BYTES = 384;
const SHORT_COMPARISON_BYTES = 512;
const SHORT_TEXT_LENGTH = 24;
const SCRATCH_BYTES = 8 * 1024;

/** A symbol, because V8 does not optimize the access to a named property of typed arrays once it has seen one without it. */
const VIEW = Symbol('view');

interface ViewedBuffer extends Buffer {
  [VIEW]?: DataView;
}

/** A view of the same bytes that reads and writes words at any position. */
export function viewOf(bytes: ViewedBuffer): DataView {
  return bytes[VIEW] ?? addView(bytes);
}

export function hasView(bytes: ViewedBuffer): boolean {
  return bytes[VIEW] !== undefined;
}

function addView(bytes: ViewedBuffer): DataView {
  return (bytes[VIEW] = new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
}

/** Gives a buffer its view before its first use, so that V8 sees only one shape of buffers in the hot path. */
export function withView(bytes: Buffer): Buffer {
  addView(bytes);
  return bytes;
}

/** Gives a buffer a view that throws, for the checks of freed memory. */
export function revokeView(bytes: ViewedBuffer, throwing: DataView): void {
  bytes[VIEW] = throwing;
}

/** A buffer for the hot path. Its content is undefined. */
export function allocateBytes(sizeBytes: number): Buffer {
  return withView(Buffer.allocUnsafeSlow(sizeBytes));
}

export const NO_BYTES = allocateBytes(0);

/** The two ranges must not overlap. */
export function copyBytes(
  source: Buffer,
  sourceStart: number,
  target: Buffer,
  targetStart: number,
  length: number,
): void {
  const from = viewOf(source);
  if (length > SHORT_COPY_BYTES) {
    target.set(new Uint8Array(from.buffer, from.byteOffset + sourceStart, length), targetStart);
    return;
  }
  const to = viewOf(target);
  if (length < 4) {
    for (let i = 0; i < length; i++) to.setUint8(targetStart + i, from.getUint8(sourceStart + i));
    return;
  }
  // The last word may overlap the one before it.
  const last = length - 4;
  let i = 0;
  for (; i + 4 < last; i += 8) {
    to.setInt32(targetStart + i, from.getInt32(sourceStart + i, true), true);
    to.setInt32(targetStart + i + 4, from.getInt32(sourceStart + i + 4, true), true);
  }
  if (i < last) to.setInt32(targetStart + i, from.getInt32(sourceStart + i, true), true);
  to.setInt32(targetStart + last, from.getInt32(sourceStart + last, true), true);
}

/** Compares from the end, because key names mostly differ there. */
export function equalBytes(
  first: Buffer,
  firstStart: number,
  second: Buffer,
  secondStart: number,
  length: number,
): boolean {
  if (length > SHORT_COMPARISON_BYTES) {
    return first.compare(second, secondStart, secondStart + length, firstStart, firstStart + length) === 0;
  }
  const a = viewOf(first);
  const b = viewOf(second);
  if (length < 4) {
    for (let i = 0; i < length; i++)
      if (a.getUint8(firstStart + i) !== b.getUint8(secondStart + i)) return false;
    return true;
  }
  for (let i = length - 4; i > 0; i -= 4) {
    if (a.getInt32(firstStart + i, true) !== b.getInt32(secondStart + i, true)) return false;
  }
  return a.getInt32(firstStart, true) === b.getInt32(secondStart, true);
}

/** Orders two ranges. The result is negative if the first one sorts first, and 0 if they are equal. */
export function compareRanges(
  first: Buffer,
  firstStart: number,
  firstEnd: number,
  second: Buffer,
  secondStart: number,
  secondEnd: number,
): number {
  const a = viewOf(first);
  const b = viewOf(second);
  const length = Math.min(firstEnd - firstStart, secondEnd - secondStart);
  let i = 0;
  while (i + 4 <= length && a.getInt32(firstStart + i, true) === b.getInt32(secondStart + i, true)) i += 4;
  for (; i < length; i++) {
    const difference = a.getUint8(firstStart + i) - b.getUint8(secondStart + i);
    if (difference !== 0) return difference;
  }
  return firstEnd - firstStart - (secondEnd - secondStart);
}

const { charCodeAt } = String.prototype;

/**
 * For loops over the strings of scripts. V8 has a hidden class for each form of a string, such as a constant, a slice and a
 * concatenation. Once `text.charCodeAt` has seen five, it looks the method up for each character, which takes three times as long.
 */
export function byteAt(text: string, index: number): number {
  return charCodeAt.call(text, index);
}

/** Writes a byte string. Returns the position after it. The target needs enough room. */
export function writeLatin1(target: Buffer, position: number, bytes: string): number {
  const length = bytes.length;
  if (length > SHORT_TEXT_LENGTH) return position + target.latin1Write(bytes, position, length);
  for (let i = 0; i < length; i++) target[position + i] = byteAt(bytes, i);
  return position + length;
}

const scratch = allocateBytes(SCRATCH_BYTES);

/** The bytes of a byte string, from position 0 on in a buffer that the next call may overwrite. */
export function scratchBytesOf(text: string): Buffer {
  const bytes = text.length > SCRATCH_BYTES ? allocateBytes(text.length) : scratch;
  writeLatin1(bytes, 0, text);
  return bytes;
}
