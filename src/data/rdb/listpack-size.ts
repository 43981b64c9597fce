/**
 * The size of elements in a listpack. Redis uses these sizes to decide when a list becomes a quicklist and
 * when a stream starts a new node. Both are visible to clients, so the sizes must be exact. The bytes
 * themselves are written in listpack-builder.ts.
 */

import { integerIn } from '../../base/resp/in-buffer-numbers.js';
import { parseInt64, parseSafeInteger, SAFE_DIGITS } from '../../base/resp/numbers.js';
import { sliceBytes } from '../../base/resp/bytes-to-string.js';

/** The header (total size, count) and end mark of a listpack. */
export const LISTPACK_OVERHEAD_BYTES = 7;

const MAX_INTEGER_LENGTH = 20;

/** A canonical integer has its smallest encoding, and other elements are strings. */
export function packedSize(element: string): number {
  const length = element.length;
  if (length > 0 && length <= MAX_INTEGER_LENGTH && looksNumeric(element)) {
    const integer = parseSafeInteger(element);
    if (!Number.isNaN(integer)) return packedIntegerSize(integer);
    if (parseInt64(element) !== null) return 10;
  }
  return packedTextSize(length);
}

export function packedSizeOfBytes(bytes: Buffer, start: number, end: number): number {
  const length = end - start;
  const mayBeInteger = length > 0 && length <= MAX_INTEGER_LENGTH && isDigit(bytes[end - 1]);
  const integer = mayBeInteger ? integerIn(bytes, start, end) : NaN;
  if (!Number.isNaN(integer)) return packedIntegerSize(integer);
  const mayBeWide = mayBeInteger && mayBeWideInteger(bytes, start, end);
  return mayBeWide ? packedSize(sliceBytes(bytes, start, length)) : packedTextSize(length);
}

/** Whether bytes that are not a safe integer need the slow test for a 64-bit integer. */
export function mayBeWideInteger(bytes: Buffer, start: number, end: number): boolean {
  if (end - start <= SAFE_DIGITS) return false;
  for (let at = start + 1; at < end; at++) if (!isDigit(bytes[at])) return false;
  return true;
}

function packedTextSize(length: number): number {
  const sizeBytes = length + (length < 64 ? 1 : length < 4096 ? 2 : 5);
  return sizeBytes + backLengthSize(sizeBytes);
}

export function packedIntegerSize(integer: number): number {
  if (integer >= 0 && integer <= 127) return 2;
  if (integer >= -4096 && integer <= 4095) return 3;
  if (integer >= -32768 && integer <= 32767) return 4;
  if (integer >= -8388608 && integer <= 8388607) return 5;
  if (integer >= -2147483648 && integer <= 2147483647) return 6;
  return 10;
}

/**
 * The forms of the back-length field, which follows each element so that a listpack can be read backwards. They differ for an element whose
 * size fills all bits of two, three or four bytes. Redis 8.8 and Valkey 9.1 write that `short`. Older servers write it `long`, with a zero
 * byte in front. Each server aborts on the other form, and no version number identifies the form.
 */
export type BackLengthForm = 'long' | 'short';

/** The length of the shortest string whose back length has two forms. */
export const MIN_BORDER_BYTES = 16_378;

/** Whether the back length of a string of this length has two forms. */
export function isBorderLength(length: number): boolean {
  return length === MIN_BORDER_BYTES || length === 2_097_146 || length === 268_435_450;
}

export function backLengthSize(sizeBytes: number, form: BackLengthForm = 'long'): number {
  if (sizeBytes <= 127) return 1;
  const size = form === 'long' ? sizeBytes + 1 : sizeBytes;
  if (size < 2 ** 14) return 2;
  if (size < 2 ** 21) return 3;
  return size < 2 ** 28 ? 4 : 5;
}

function looksNumeric(element: string): boolean {
  const first = element.charCodeAt(0);
  return isDigit(element.charCodeAt(element.length - 1)) && (isDigit(first) || first === 45);
}

function isDigit(code: number): boolean {
  return code >= 48 && code <= 57;
}
