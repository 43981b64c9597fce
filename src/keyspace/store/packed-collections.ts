/**
 * Small collections as bytes. A collection that has not been used for a while is packed, and takes a small part of the
 * memory of its object. It is unpacked when a command needs an object; the frequent commands change the bytes.
 */
import type { EncodingLimits } from '../values/encoding-limits.js';
import { HashValue } from '../values/hash-value.js';
import { ListValue } from '../values/list-value.js';
import { SetValue } from '../values/set-value.js';
import { SortedSetValue, type ScoredMember } from '../values/sorted-set-value.js';
import type { Collection, ValueType } from '../values/value.js';
import {
  countIn,
  elementEnd,
  packedElementBytes,
  packedScoreBytes,
  scoreAt,
  textAt,
  textsIn,
  writeScore,
  writeText,
} from './packed-elements.js';
import { countOf, packIntegers, unpackIntegers } from './packed-integers.js';

/** The kinds of packed collections. */
export const enum Packed {
  Not = 0,
  Hash,
  List,
  Set,
  SortedSet,
  IntegerSet,
}

/** A string or a packed collection where it lies in its record. */
export interface StoredValue {
  readonly type: 'stored';
  readonly kind: Packed;
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}

/** Larger collections stay objects, because packing and unpacking would take too long. */
export const MOST_PACKED_BYTES = 4096;

const scratch = Buffer.allocUnsafeSlow(MOST_PACKED_BYTES);

/** The packed form of a collection. The bytes are valid until the next call. */
export interface PackedBytes {
  readonly kind: Packed;
  readonly bytes: Buffer;
  readonly length: number;
}

/** Packs a collection; null if it is too large, or has a form that cannot be packed. */
export function pack(value: Collection): PackedBytes | null {
  if (value.type === 'stream') return null;
  const integers = value.type === 'set' ? value.integers : null;
  if (integers !== null) {
    const bytes = packIntegers(integers);
    return bytes.length > MOST_PACKED_BYTES ? null : { kind: Packed.IntegerSet, bytes, length: bytes.length };
  }
  const length = value.type === 'zset' ? packMembers(value.smallMembers) : packElements(value.elements);
  return length === -1 ? null : { kind: KINDS[value.type], bytes: scratch, length };
}

/** Writes elements to the scratch buffer. Returns their size, or -1 if there are none or too many. */
function packElements(elements: readonly string[] | null): number {
  if (elements === null) return -1;
  let at = 0;
  for (const element of elements) {
    if (at + packedElementBytes(element.length) > MOST_PACKED_BYTES) return -1;
    at = writeText(scratch, at, element);
  }
  return at;
}

function packMembers(members: readonly ScoredMember[] | null): number {
  if (members === null) return -1;
  let at = 0;
  for (const { key, score } of members) {
    if (at + packedElementBytes(key.length) + packedScoreBytes(score) > MOST_PACKED_BYTES) return -1;
    at = writeScore(scratch, writeText(scratch, at, key), score);
  }
  return at;
}

export function unpack(
  kind: Packed,
  bytes: Buffer,
  start: number,
  end: number,
  limits: EncodingLimits,
): Collection {
  switch (kind) {
    case Packed.Hash:
      return HashValue.fromElements(textsIn(bytes, start, end), limits);
    case Packed.List:
      return ListValue.fromElements(textsIn(bytes, start, end), limits);
    case Packed.Set:
      return SetValue.fromElements(textsIn(bytes, start, end), limits);
    case Packed.SortedSet:
      return SortedSetValue.fromMembers(unpackMembers(bytes, start, end), limits);
    case Packed.IntegerSet:
      return SetValue.fromIntegers(unpackIntegers(bytes, start), limits);
    case Packed.Not:
      throw new Error('records: the collection is not packed');
  }
}

function unpackMembers(bytes: Buffer, start: number, end: number): ScoredMember[] {
  const members: ScoredMember[] = [];
  for (let at = start; at < end;) {
    const memberEnd = elementEnd(bytes, at);
    members.push({ key: textAt(bytes, at), score: scoreAt(bytes, memberEnd) });
    at = elementEnd(bytes, memberEnd);
  }
  return members;
}

/** The number of elements, fields or members of a packed collection. */
export function sizeOfPacked(kind: Packed, bytes: Buffer, start: number, end: number): number {
  if (kind === Packed.IntegerSet) return countOf(bytes, start);
  const count = countIn(bytes, start, end);
  return kind === Packed.Hash || kind === Packed.SortedSet ? count / 2 : count;
}

export const TYPES_OF_KINDS: Readonly<Record<Packed, ValueType>> = {
  [Packed.Not]: 'string',
  [Packed.Hash]: 'hash',
  [Packed.List]: 'list',
  [Packed.Set]: 'set',
  [Packed.SortedSet]: 'zset',
  [Packed.IntegerSet]: 'set',
};

const KINDS: Readonly<Record<Exclude<Collection['type'], 'stream'>, Packed>> = {
  hash: Packed.Hash,
  list: Packed.List,
  set: Packed.Set,
  zset: Packed.SortedSet,
};
