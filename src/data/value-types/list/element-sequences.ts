/**
 * A run: elements of a list, one after the other. A packed list is one run, and a large list has one in each node. An element
 * is a packed element with its length repeated behind it in reverse order, so a run can be read from both ends.
 */
import { packedSizeOfBytes } from '../../rdb/listpack-size.js';
import { elementEnd, elementStart, isElement, writeElement } from '../packed-elements.js';

const LONG = 255;
const LONG_FRAME_BYTES = 10;

/** The fields have the same meaning as in a Value. */
export interface Run {
  readonly bytes: Buffer;
  readonly start: number;
  readonly length: number;
  readonly count: number;
  splice(at: number, removedBytes: number, insertedBytes: number, addedElements: number): number;
}

/** The size of an element of this length. */
export function framedBytes(length: number): number {
  return length + (length < LONG ? 2 : LONG_FRAME_BYTES);
}

/** The position after the element that begins at a position. */
export function after(bytes: Buffer, at: number): number {
  const length = bytes[at];
  return at + (length === LONG ? LONG_FRAME_BYTES + bytes.readUInt32LE(at + 1) : 2 + length);
}

/** The position of the element that ends at a position. */
export function before(bytes: Buffer, at: number): number {
  const length = bytes[at - 1];
  return at - (length === LONG ? LONG_FRAME_BYTES + bytes.readUInt32LE(at - 5) : 2 + length);
}

/** The byte position of the element with this index in a run. */
export function positionOf({ bytes, start, length, count }: Run, index: number): number {
  const isHeadNearer = 2 * index <= count;
  let at = isHeadNearer ? start : start + length;
  if (isHeadNearer) for (let i = 0; i < index; i++) at = after(bytes, at);
  else for (let i = count; i > index; i--) at = before(bytes, at);
  return at;
}

/**
 * Writes an element, replacing another one if `removedBytes` is not 0.
 * @param at the offset from the start of the run
 */
export function putElement(
  run: Run,
  at: number,
  removedBytes: number,
  source: Buffer,
  start: number,
  end: number,
): void {
  const length = end - start;
  const room = run.splice(at, removedBytes, framedBytes(length), removedBytes === 0 ? 1 : 0);
  const { bytes } = run;
  endFrame(bytes, writeElement(bytes, room, source, start, end), length);
}

/** Repeats the length behind a packed element. Returns the position after the frame. */
function endFrame(bytes: Buffer, behind: number, length: number): number {
  const last = length < LONG ? behind : bytes.writeUInt32LE(length, behind);
  bytes[last] = Math.min(length, LONG);
  return last + 1;
}

export function trimRun(run: Run, atHead: boolean, count: number): void {
  const at = positionOf(run, atHead ? count : run.count - count) - run.start;
  run.splice(atHead ? 0 : at, atHead ? at : run.length - at, 0, -count);
}

/** Removes up to `limit` elements with these bytes, from one end on. Returns their number. */
export function removeFromRun(
  run: Run,
  fromHead: boolean,
  limit: number,
  source: Buffer,
  start: number,
  end: number,
): number {
  let removed = 0;
  for (let keptBytes = 0; keptBytes < run.length && removed < limit;) {
    const { bytes } = run;
    const at = fromHead ? run.start + keptBytes : before(bytes, run.start + run.length - keptBytes);
    const sizeBytes = after(bytes, at) - at;
    if (isElement(bytes, at, source, start, end)) {
      run.splice(at - run.start, sizeBytes, 0, -1);
      removed++;
    } else keptBytes += sizeBytes;
  }
  return removed;
}

/** The size that the elements between two positions have in a listpack of Redis. */
export function listpackBytesIn(bytes: Buffer, from: number, to: number): number {
  let sizeBytes = 0;
  for (let at = from; at < to; at = after(bytes, at))
    sizeBytes += packedSizeOfBytes(bytes, elementStart(bytes, at), elementEnd(bytes, at));
  return sizeBytes;
}
