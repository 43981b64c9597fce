/** The string type, which bitmaps and HyperLogLogs use too. The value's bytes are the string; an integer is its digits. */
import { MAX_INLINE_BYTES } from '../../keyspace/store/key-records.js';
import type { Value } from '../../keyspace/value.js';
import { copyBytes, writeLatin1 } from '../../../base/resp/buffer-operations.js';
import {
  integerIn,
  integerLength,
  MAX_INTEGER_LENGTH,
  writeInteger,
} from '../../../base/resp/in-buffer-numbers.js';
import { parseInt64 } from '../../../base/resp/numbers.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';

/** The variants decide only the reply of OBJECT ENCODING. */
export const enum StringVariant {
  AsGiven,
  /** Changed in place. */
  Raw,
  /** Never shown as an integer. */
  Text,
}

export function textOf({ bytes, start, length }: Value): string {
  return sliceBytes(bytes, start, length);
}

/** NaN unless the string is the canonical form of a safe integer. */
export function safeIntegerOf({ bytes, start, length }: Value): number {
  return integerIn(bytes, start, start + length);
}

/** Null unless the string is the canonical form of a 64-bit integer. */
export function int64Of(value: Value): bigint | null {
  return value.length > MAX_INTEGER_LENGTH ? null : parseInt64(textOf(value));
}

export function writeString(reply: ReplySink, value: Value): void {
  const { bytes, start, length } = value;
  const shared = length > MAX_INLINE_BYTES && length >= reply.minSharedBytes ? value.share() : null;
  if (shared === null) reply.bulkBuffer(bytes, start, start + length);
  else reply.bulkShared(shared, start, start + length);
}

export function setText(value: Value, text: string, variant = StringVariant.AsGiven): void {
  value.variant = variant;
  value.resize(text.length, 0);
  writeLatin1(value.bytes, value.start, text);
}

export function setInteger(value: Value, integer: number): void {
  const length = integerLength(integer);
  value.variant = StringVariant.AsGiven;
  value.resize(length, 0);
  writeInteger(value.bytes, value.start, integer, length);
}

/** Prepares a change in place: pads the string with zeros up to a length. */
export function padTo(value: Value, length: number): void {
  if (length > value.length || (value.variant as StringVariant) !== StringVariant.Raw)
    grow(value, length, length);
}

/** Overwrites a part of the string, which grows as needed. */
export function setRange(value: Value, at: number, source: Buffer, start: number, length: number): void {
  if (at + length > value.length) grow(value, at + length, at);
  else padTo(value, at);
  copyBytes(source, start, value.bytes, value.start + at, length);
}

/** The new bytes before `zerosEnd` are zeros. The caller writes the others. */
function grow(value: Value, length: number, zerosEnd: number): void {
  const oldLength = value.length;
  value.variant = StringVariant.Raw;
  value.resize(Math.max(length, oldLength), oldLength);
  const { bytes, start } = value;
  if (zerosEnd - oldLength > 16) bytes.fill(0, start + oldLength, start + zerosEnd);
  else for (let i = oldLength; i < zerosEnd; i++) bytes[start + i] = 0;
}
