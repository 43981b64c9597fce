/**
 * Copies and compares ranges of buffers. A call into C++ takes longer than a short copy, and a loop over single bytes is slow
 * too. So these functions take four bytes at a time, through a DataView that each buffer gets once and keeps.
 */

/** Up to this length a loop is faster than a call into C++. */
const SHORT_COPY_BYTES = 192;

interface ViewedBuffer extends Buffer {
  dataView?: DataView;
}

/** A view of the same bytes that reads and writes words at any position. */
export function viewOf(bytes: ViewedBuffer): DataView {
  return bytes.dataView ?? addView(bytes);
}

function addView(bytes: ViewedBuffer): DataView {
  return (bytes.dataView = new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
}

/** Gives a buffer its view before its first use, so that V8 sees only one shape of buffers in the hot path. */
export function withView(bytes: Buffer): Buffer {
  addView(bytes);
  return bytes;
}

/** A buffer for the hot path. Its content is undefined. */
export function allocateBytes(sizeBytes: number): Buffer {
  return withView(Buffer.allocUnsafeSlow(sizeBytes));
}

/** Copies bytes. The two ranges must not overlap. */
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
  let i = 0;
  for (; i + 8 <= length; i += 8) {
    to.setInt32(targetStart + i, from.getInt32(sourceStart + i, true), true);
    to.setInt32(targetStart + i + 4, from.getInt32(sourceStart + i + 4, true), true);
  }
  for (; i < length; i++) to.setUint8(targetStart + i, from.getUint8(sourceStart + i));
}

/** Compares two ranges of one length. The result is negative if the first one sorts first, and 0 if they are equal. */
export function compareBytes(
  first: Buffer,
  firstStart: number,
  second: Buffer,
  secondStart: number,
  length: number,
): number {
  const a = viewOf(first);
  const b = viewOf(second);
  let i = 0;
  while (i + 4 <= length && a.getInt32(firstStart + i, true) === b.getInt32(secondStart + i, true)) i += 4;
  for (; i < length; i++) {
    const difference = a.getUint8(firstStart + i) - b.getUint8(secondStart + i);
    if (difference !== 0) return difference;
  }
  return 0;
}
