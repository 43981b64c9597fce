/**
 * The packed form of a set of integers, as in Redis's intset: the members in ascending order, all in two, four or eight bytes.
 * The width follows from the length and the count. It grows with the members and never shrinks.
 */
import type { Value } from '../../keyspace/value.js';
import { viewOf } from '../../../base/resp/buffer-operations.js';
import { integerIn, MAX_INTEGER_LENGTH } from '../../../base/resp/in-buffer-numbers.js';
import { parseInt64, SAFE_DIGITS } from '../../../base/resp/numbers.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';

/** A number if it is a safe integer, so that equal members are identical. */
export type Integer = number | bigint;

const WORD = 2 ** 32;
const NINE = 57;

/** Null unless the bytes are a canonical 64-bit integer. */
export function parseMember(bytes: Buffer, start: number, end: number): Integer | null {
  const safe = integerIn(bytes, start, end);
  if (!Number.isNaN(safe)) return safe;
  const length = end - start;
  const mayBeWide = length > SAFE_DIGITS && length <= MAX_INTEGER_LENGTH && bytes[start] <= NINE;
  return mayBeWide ? parseInt64(sliceBytes(bytes, start, length)) : null;
}

export function widthOf({ length, count }: Value): number {
  return length === 2 * count ? 2 : length === 4 * count ? 4 : 8;
}

export function widthFor(integer: Integer): number {
  return integer >= -0x8000 && integer < 0x8000 ? 2 : integer >= -WORD / 2 && integer < WORD / 2 ? 4 : 8;
}

export function integerAt(value: Value, position: number): Integer {
  const width = widthOf(value);
  return readExact(viewOf(value.bytes), value.start + position * width, width);
}

/** The position of a member. For a missing member it is the complement (`~`) of the position where it belongs. */
export function findInteger(value: Value, integer: Integer): number {
  const view = viewOf(value.bytes);
  const width = widthOf(value);
  const rounded = typeof integer === 'number' ? integer : Number(integer);
  let low = 0;
  let high = value.count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const at = value.start + middle * width;
    let difference = readRounded(view, at, width) - rounded;
    if (difference === 0 && typeof integer === 'bigint')
      difference = Number(view.getBigInt64(at, true) - integer);
    if (difference === 0) return middle;
    if (difference < 0) low = middle + 1;
    else high = middle;
  }
  return ~low;
}

export function insertInteger(value: Value, position: number, integer: Integer): void {
  const { count } = value;
  const oldWidth = widthOf(value);
  const width = Math.max(oldWidth, widthFor(integer));
  if (width > oldWidth && count > 0) {
    value.resize(count * width, value.length);
    const view = viewOf(value.bytes);
    for (let i = count - 1; i >= 0; i--)
      writeMember(
        view,
        value.start + i * width,
        width,
        readRounded(view, value.start + i * oldWidth, oldWidth),
      );
  }
  const at = value.splice(position * width, 0, width, 1);
  writeMember(viewOf(value.bytes), at, width, integer);
}

export function removeInteger(value: Value, position: number): void {
  const width = widthOf(value);
  value.splice(position * width, width, 0, -1);
}

/** The nearest double, which keeps the order. */
function readRounded(view: DataView, at: number, width: number): number {
  if (width === 2) return view.getInt16(at, true);
  return width === 4
    ? view.getInt32(at, true)
    : view.getInt32(at + 4, true) * WORD + view.getUint32(at, true);
}

function readExact(view: DataView, at: number, width: number): Integer {
  const rounded = readRounded(view, at, width);
  return Number.isSafeInteger(rounded) ? rounded : view.getBigInt64(at, true);
}

export function writeMember(view: DataView, at: number, width: number, integer: Integer): void {
  if (typeof integer === 'bigint') return view.setBigInt64(at, integer, true);
  if (width === 2) return view.setInt16(at, integer, true);
  view.setInt32(at, integer, true);
  if (width === 8) view.setInt32(at + 4, Math.floor(integer / WORD), true);
}
