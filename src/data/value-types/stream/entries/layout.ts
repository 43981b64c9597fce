/**
 * The bytes of a stream's entries. They lie in chunks: a packed stream is one chunk, a large one has a list of them.
 *
 * | part | content |
 * |---|---|
 * | chunk | a {@link Head}, then whole nodes |
 * | node | a {@link Node} header, the fields of its first entry as packed elements, the entries, its size again |
 * | entry | its length, its id, the values as packed elements, its length again for reading backwards |
 *
 * A node has the entries that Redis has in one listpack, because trimming with `~` removes whole nodes. An id is two
 * variable-length numbers: the distance from the node's base time with the {@link EntryFlag}s, and the sequence number.
 * An entry with other fields than its node has their number after the id, and each field before its value.
 */
import { packedIntegerSize, packedSizeOfBytes } from '../../../rdb/listpack-size.js';
import { viewOf } from '../../../../base/resp/buffer-operations.js';
import type { Request } from '../../../../base/resp/request.js';
import {
  elementEnd,
  isElement,
  packedElementBytes,
  writeElement,
  writeElementLength,
} from '../../packed-elements.js';
import { ID_BYTES, StreamId, type Uint64 } from '../stream-id.js';

/** The positions in the head of a chunk. Only a packed stream uses the ids and the count of added entries. */
export const enum Head {
  LastId = 0,
  MaxDeletedId = 16,
  EntriesAdded = 32,
  Nodes = 40,
  Bytes = 44,
}

/** The positions in the header of a node. */
export const enum Node {
  SizeBytes = 0,
  Entries = 4,
  /** The entries that Redis would still have in the listpack, marked as deleted. */
  Deleted = 8,
  /** The size of that listpack without its two counters. A deletion does not reduce it. */
  ListpackBytes = 12,
  Fields = 16,
  FirstEntry = 20,
  /** The ids of the first and the last entry ever added to the node. */
  BaseId = 24,
  GreatestId = 40,
  HeaderBytes = 56,
}

export const NODE_TRAILER_BYTES = 4;

export const enum EntryFlag {
  HasOwnFields = 1,
  /** The 16 bytes of the id follow. */
  HasWideId = 2,
}

export const FLAG_BITS = 2;

/** A longer entry has this byte at both ends, and its length in four more. */
export const LONG_ENTRY = 255;
export const MAX_DISTANCE_MS = 2 ** 28;
const LISTPACK_INT64_BYTES = 10;

const baseId = new StreamId();

export function wordIn(bytes: Buffer, at: number): number {
  return viewOf(bytes).getInt32(at, true);
}

export function setWord(bytes: Buffer, at: number, word: number): void {
  viewOf(bytes).setInt32(at, word, true);
}

export function addToWord(bytes: Buffer, at: number, added: number): void {
  setWord(bytes, at, wordIn(bytes, at) + added);
}

export function nodeBefore(bytes: Buffer, end: number): number {
  return end - wordIn(bytes, end - NODE_TRAILER_BYTES);
}

export function setNodeSize(bytes: Buffer, node: number, sizeBytes: number): void {
  setWord(bytes, node + Node.SizeBytes, sizeBytes);
  setWord(bytes, node + sizeBytes - NODE_TRAILER_BYTES, sizeBytes);
}

/** An entry that is about to be written. Its fields and values are the arguments of a request from an index on. */
export class NewEntry {
  sizeBytes = 0;
  /** The size that the entry would have in Redis's listpack. */
  listpackBytes = 0;
  private length = 0;
  private tag = 0;

  /** Computes the sizes that the entry has in a node. */
  measure(bytes: Buffer, node: number, id: StreamId, request: Request, first: number): this {
    const fields = (request.count - first) >> 1;
    const hasOwnFields = !hasFields(bytes, node, request, first);
    this.tag = tagOf(id, baseId.read(bytes, node + Node.BaseId), hasOwnFields);
    const isNarrow = (this.tag & EntryFlag.HasWideId) === 0;
    const distanceMs = this.tag >> FLAG_BITS;
    let length = numberBytes(this.tag) + (isNarrow ? numberBytes(id.sequenceLow) : ID_BYTES);
    let listpackBytes = packedIntegerSize(0) + packedIntegerSize(hasOwnFields ? 2 * fields + 4 : fields + 3);
    listpackBytes +=
      isNarrow && baseId.sequenceHigh === 0
        ? packedIntegerSize(distanceMs) + packedIntegerSize(id.sequenceLow - (baseId.sequenceLow >>> 0))
        : differenceBytes(id.ms, baseId.ms) + differenceBytes(id.sequence, baseId.sequence);
    if (hasOwnFields) {
      length += numberBytes(fields);
      listpackBytes += packedIntegerSize(fields);
    }
    const step = hasOwnFields ? 1 : 2;
    for (let i = first + step - 1; i < request.count; i += step) {
      length += packedElementBytes(request.lengthOf(i));
      listpackBytes += packedSizeOfBytes(request.buffer, request.startOf(i), request.endOf(i));
    }
    this.length = length;
    this.sizeBytes = 2 * packedElementBytes(length) - length;
    this.listpackBytes = listpackBytes;
    return this;
  }

  write(bytes: Buffer, start: number, id: StreamId, request: Request, first: number): void {
    const { tag, length } = this;
    let at = writeEntryHead(
      bytes,
      writeElementLength(bytes, start, length),
      tag,
      id,
      (request.count - first) >> 1,
    );
    const step = (tag & EntryFlag.HasOwnFields) === 0 ? 2 : 1;
    for (let i = first + step - 1; i < request.count; i += step)
      at = writeElement(bytes, at, request.buffer, request.startOf(i), request.endOf(i));
    if (length >= LONG_ENTRY) setWord(bytes, at, length);
    bytes[start + this.sizeBytes - 1] = Math.min(length, LONG_ENTRY);
  }
}

export function hasNarrowSequence(id: StreamId): boolean {
  return id.sequenceHigh === 0 && id.sequenceLow >= 0;
}

/** The first number of an entry. Its id must not be below that of the node. */
export function tagOf(id: StreamId, nodeId: StreamId, hasOwnFields: boolean): number {
  const distanceMs = (id.msLow >>> 0) - (nodeId.msLow >>> 0);
  const isNear = id.msHigh === nodeId.msHigh && distanceMs < MAX_DISTANCE_MS;
  const isNarrow = isNear && hasNarrowSequence(id);
  return (
    (isNarrow ? distanceMs << FLAG_BITS : EntryFlag.HasWideId) | (hasOwnFields ? EntryFlag.HasOwnFields : 0)
  );
}

/** Writes the part of an entry between its length and its elements. Returns the position after it. */
export function writeEntryHead(
  bytes: Buffer,
  start: number,
  tag: number,
  id: StreamId,
  fields: number,
): number {
  let at = writeNumber(bytes, start, tag);
  if ((tag & EntryFlag.HasWideId) === 0) at = writeNumber(bytes, at, id.sequenceLow);
  else {
    id.write(bytes, at);
    at += ID_BYTES;
  }
  return (tag & EntryFlag.HasOwnFields) === 0 ? at : writeNumber(bytes, at, fields);
}

/** Adds both lengths to an entry that was written after one free byte. Returns the position after it. */
export function endEntry(bytes: Buffer, start: number, end: number): number {
  const length = end - start - 1;
  if (length < LONG_ENTRY) {
    bytes[start] = bytes[end] = length;
    return end + 1;
  }
  bytes.copyWithin(start + 5, start + 1, end);
  setWord(bytes, writeElementLength(bytes, start, length) + length, length);
  bytes[end + 8] = LONG_ENTRY;
  return end + 9;
}

/** The difference of two parts of ids. As in Redis, it wraps around at 64 bits. */
export function difference(part: Uint64, base: Uint64): number | bigint {
  if (typeof part === 'number' && typeof base === 'number') return part - base;
  const wide = BigInt.asIntN(64, BigInt(part) - BigInt(base));
  return Number.isSafeInteger(Number(wide)) ? Number(wide) : wide;
}

function differenceBytes(part: Uint64, base: Uint64): number {
  const distance = difference(part, base);
  return typeof distance === 'number' ? packedIntegerSize(distance) : LISTPACK_INT64_BYTES;
}

function hasFields(bytes: Buffer, node: number, request: Request, first: number): boolean {
  if (2 * wordIn(bytes, node + Node.Fields) !== request.count - first) return false;
  for (let i = first, at = node + Node.HeaderBytes; i < request.count; i += 2, at = elementEnd(bytes, at))
    if (!isElement(bytes, at, request.buffer, request.startOf(i), request.endOf(i))) return false;
  return true;
}

/** A variable-length number has seven bits in each byte, the lowest first. The eighth bit says that more follow. */
function numberBytes(value: number): number {
  return value < 0x80 ? 1 : 1 + (((31 - Math.clz32(value)) / 7) | 0);
}

function writeNumber(bytes: Buffer, start: number, value: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 0x80; rest >>= 7) bytes[at++] = rest | 0x80;
  bytes[at] = rest;
  return at + 1;
}
