/**
 * The expire times in a packed hash. The fields that have one come first, in the order of their times, as in Redis. Each time
 * takes the last six bytes of the element with the value. The hash then begins with a word that tells where these fields end,
 * and has the variant HAS_EXTENSION. A hash without times has none of this.
 *
 * Offsets count from the start of the value, so they stay valid when its bytes move.
 */
import { NEVER } from '../../keyspace/store/expiry-queue.js';
import { HAS_EXTENSION, type Value } from '../../keyspace/value.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { copyBytes, viewOf } from '../../../base/resp/buffer-operations.js';
import { elementEnd, elementStart, packedElementBytes, writeElementLength } from '../packed-elements.js';

export const TIME_BYTES = 6;
const HEAD_BYTES = 4;

const moving = new ByteRange();

export function firstOffset({ variant }: Value): number {
  return (variant & HAS_EXTENSION) === 0 ? 0 : HEAD_BYTES;
}

/** The offset after the last field that has a time; 0 if there is none. */
export function timedEnd({ variant, bytes, start }: Value): number {
  return (variant & HAS_EXTENSION) === 0 ? 0 : viewOf(bytes).getInt32(start, true);
}

export function offsetAfter({ bytes, start }: Value, offset: number): number {
  return elementEnd(bytes, elementEnd(bytes, start + offset)) - start;
}

export function packedTime(value: Value, offset: number): number {
  return offset < timedEnd(value) ? timeBefore(value.bytes, value.start + offsetAfter(value, offset)) : NEVER;
}

export function timeBefore(bytes: Buffer, end: number): number {
  const view = viewOf(bytes);
  return view.getUint32(end - TIME_BYTES, true) + view.getUint16(end - 2, true) * 2 ** 32;
}

export function writeTimeBefore(bytes: Buffer, end: number, atMs: number): void {
  viewOf(bytes).setUint32(end - TIME_BYTES, atMs, true);
  viewOf(bytes).setUint16(end - 2, atMs / 2 ** 32, true);
}

/** Updates the header after the fields with expire times have changed their length. */
export function growTimed(value: Value, addedBytes: number): void {
  const end = timedEnd(value) + addedBytes;
  if (end > HEAD_BYTES) return viewOf(value.bytes).setInt32(value.start, end, true);
  value.splice(0, HEAD_BYTES, 0, 0);
  value.setVariant(value.variant & ~HAS_EXTENSION);
}

/** Lets a packed hash have times. The next call must give a field one. Returns how far the fields have moved. */
export function beginTimes(value: Value): number {
  if ((value.variant & HAS_EXTENSION) !== 0) return 0;
  const at = value.splice(0, 0, HEAD_BYTES, 0);
  viewOf(value.bytes).setInt32(at, HEAD_BYTES, true);
  return HEAD_BYTES;
}

/**
 * Sets or removes a field's expire time, and moves the field to its sorted position.
 * @param followsEqual the field goes after others with the same time, not before them
 */
export function setPackedTime(value: Value, offset: number, atMs: number, followsEqual: boolean): void {
  const oldTimedEnd = timedEnd(value);
  const wasTimed = offset < oldTimedEnd;
  const isTimed = atMs !== NEVER;
  const oldBytes = offsetAfter(value, offset) - offset;
  // The new offset is computed as if the field had been removed.
  let newOffset = isTimed ? HEAD_BYTES : value.length - oldBytes;
  for (let at = HEAD_BYTES, next = 0; isTimed && at < oldTimedEnd; at = next) {
    next = offsetAfter(value, at);
    if (at === offset) continue;
    if (timeBefore(value.bytes, value.start + next) >= (followsEqual ? atMs + 1 : atMs)) break;
    newOffset += next - at;
  }
  if (newOffset === offset && wasTimed && isTimed)
    return writeTimeBefore(value.bytes, value.start + offset + oldBytes, atMs);

  const from = value.start + offset;
  const valueAt = elementEnd(value.bytes, from);
  const valueStart = elementStart(value.bytes, valueAt);
  const valueBytes = from + oldBytes - valueStart - (wasTimed ? TIME_BYTES : 0);
  const elementBytes = valueBytes + (isTimed ? TIME_BYTES : 0);
  const newBytes = valueAt - from + packedElementBytes(elementBytes);
  const pair = moving.reserve(newBytes).bytes;
  copyBytes(value.bytes, from, pair, 0, valueAt - from);
  copyBytes(
    value.bytes,
    valueStart,
    pair,
    writeElementLength(pair, valueAt - from, elementBytes),
    valueBytes,
  );
  if (isTimed) writeTimeBefore(pair, newBytes, atMs);

  if (newBytes !== oldBytes) value.splice(offset, oldBytes, newBytes, 0);
  const { bytes, start } = value;
  if (newOffset < offset) bytes.copyWithin(start + newOffset + newBytes, start + newOffset, start + offset);
  if (newOffset > offset)
    bytes.copyWithin(start + offset, start + offset + newBytes, start + newOffset + newBytes);
  copyBytes(pair, 0, bytes, start + newOffset, newBytes);
  moving.clear();
  growTimed(value, (isTimed ? newBytes : 0) - (wasTimed ? oldBytes : 0));
}
