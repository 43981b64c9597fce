/** The operations that kernels are made of, in JavaScript. machine.as has the same ones as instructions of WebAssembly. */
import { viewOf, withView } from '../../../base/resp/buffer-operations.js';
import {
  doubleIn,
  integerIn,
  integerLength,
  writeDouble,
  writeInteger,
} from '../../../base/resp/in-buffer-numbers.js';
import { parseInt64 } from '../../../base/resp/numbers.js';
import { WORKSPACE_BYTES } from './areas.js';

/** A signed integer of 32 bits. */
export type Int = number;
export type Double = number;

export const memory = withView(Buffer.alloc(WORKSPACE_BYTES));
const view = viewOf(memory);

export function load8(at: Int): Int {
  return view.getUint8(at);
}

/** All words are little-endian. */
export function load16(at: Int): Int {
  return view.getUint16(at, true);
}

export function load32(at: Int): Int {
  return view.getInt32(at, true);
}

export function loadDouble(at: Int): Double {
  return view.getFloat64(at, true);
}

export function store8(at: Int, value: Int): void {
  view.setUint8(at, value);
}

export function store16(at: Int, value: Int): void {
  view.setUint16(at, value, true);
}

export function store32(at: Int, value: Int): void {
  view.setInt32(at, value, true);
}

export function storeDouble(at: Int, value: Double): void {
  view.setFloat64(at, value, true);
}

/** Copies 16 bytes. Where the two ranges overlap, the result is undefined. */
export function copyVector(from: Int, to: Int): void {
  for (let i = 0; i < 16; i += 4) store32(to + i, load32(from + i));
}

export function clearVector(at: Int): void {
  for (let i = 0; i < 16; i += 4) store32(at + i, 0);
}

/** Copies a vector, and adds (by exclusive or) the vectors at four distances before a position. */
export function mixVector(
  from: Int,
  to: Int,
  at: Int,
  first: Int,
  second: Int,
  third: Int,
  fourth: Int,
): void {
  for (let i = 0; i < 16; i += 4) {
    const sum =
      load32(at + i - first) ^ load32(at + i - second) ^ load32(at + i - third) ^ load32(at + i - fourth);
    store32(to + i, load32(from + i) ^ sum);
  }
}

/** The number of equal bytes at the beginning of two vectors. */
export function equalInVectors(first: Int, second: Int): Int {
  for (let i = 0; i < 16; i += 4) {
    const difference = view.getInt32(first + i) ^ view.getInt32(second + i);
    if (difference !== 0) return i + (Math.clz32(difference) >> 3);
  }
  return 16;
}

export function multiply(first: Int, second: Int): Int {
  return Math.imul(first, second);
}

export function leadingZeros(value: Int): Int {
  return Math.clz32(value);
}

export function toDouble(value: Int): Double {
  return value;
}

/** The integer of 64 bits at a position, rounded. */
export function loadWide(at: Int): Double {
  return view.getInt32(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
}

/** Stores a safe integer in 64 bits. */
export function storeWide(at: Int, value: Double): void {
  view.setInt32(at, value, true);
  view.setInt32(at + 4, Math.floor(value / 2 ** 32), true);
}

/** Writes a natural number of up to eight digits as text. Returns the position after it. */
export function formatShort(value: Int, to: Int): Int {
  return writeInteger(memory, to, value, integerLength(value));
}

/** Writes the integer of 64 bits at a position as text. Returns the position after it. */
export function formatWide(at: Int, to: Int): Int {
  const value = loadWide(at);
  if (Number.isSafeInteger(value)) return writeInteger(memory, to, value, integerLength(value));
  const digits = String(view.getBigInt64(at, true));
  return to + memory.latin1Write(digits, to, digits.length);
}

/** Stores a text in 64 bits, if it is such an integer in its canonical form. */
export function parseWide(start: Int, end: Int, to: Int): boolean {
  const value = integerIn(memory, start, end);
  if (!Number.isNaN(value)) {
    storeWide(to, value);
    return true;
  }
  const wide = end - start > 15 ? parseInt64(memory.latin1Slice(start, end)) : null;
  if (wide !== null) view.setBigInt64(to, BigInt(wide), true);
  return wide !== null;
}

/** NaN for a text that is no number. */
export function parseDouble(start: Int, end: Int): Double {
  return doubleIn(memory, start, end);
}

/** Returns the position after the text. */
export function formatDouble(to: Int, value: Double): Int {
  return writeDouble(memory, to, value);
}
