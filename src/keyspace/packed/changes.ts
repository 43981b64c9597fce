/**
 * What the changes of packed collections have in common. They take place in the records where the collections lie, for
 * commands that read bytes.
 *
 * Every change first checks with {@link mayHold} that the collection may stay packed with the new elements. If it may not,
 * nothing has changed, and the command must use the collection's object, which knows Redis's limits exactly.
 */
import type { Request } from '../../resp/request.js';
import type { Database } from '../database.js';
import { MOST_PACKED_BYTES, type Packed } from '../store/packed-collections.js';
import {
  countIn,
  elementEnd,
  isElement,
  packedElementBytes,
  writeElement,
} from '../store/packed-elements.js';

/** The size of arguments as packed elements; infinite if one is longer than the limit. */
export function sizeOfArguments(request: Request, from: number, longest: number): number {
  const { count } = request;
  let sizeBytes = 0;
  for (let i = from; i < count; i++) {
    const length = request.endOf(i) - request.startOf(i);
    if (length > longest) return Infinity;
    sizeBytes += packedElementBytes(length);
  }
  return sizeBytes;
}

/** Whether a key holds a packed collection of this kind, or nothing, and more elements fit. */
export function mayHold(
  database: Database,
  address: number,
  kind: Packed,
  addedBytes: number,
  addedElements: number,
  mostElements: number,
): boolean {
  if (address === 0) return addedBytes <= MOST_PACKED_BYTES && addedElements <= mostElements;
  const { records } = database.entries;
  if (records.packedKind(address) !== kind) return false;
  if (records.valueLength(address) + addedBytes > MOST_PACKED_BYTES) return false;
  // An element takes at least one byte.
  if (records.valueLength(address) + addedElements <= mostElements) return true;
  return addedElements === 0 || countElements(database, address) + addedElements <= mostElements;
}

/** The number of elements. A field with its value counts as two, as does a member with its score. */
export function countElements(database: Database, address: number): number {
  const { records } = database.entries;
  const start = records.valueStart(address);
  return countIn(records.bytes(address), start, start + records.valueLength(address));
}

/** The position of a field's value in a packed hash, or of a member's score in a sorted set; -1 if there is none. */
export function findField(
  database: Database,
  address: number,
  field: Buffer,
  fieldStart: number,
  fieldEnd: number,
): number {
  const { records } = database.entries;
  const bytes = records.bytes(address);
  const start = records.valueStart(address);
  const end = start + records.valueLength(address);
  for (let at = start; at < end;) {
    const valueAt = elementEnd(bytes, at);
    if (isElement(bytes, at, field, fieldStart, fieldEnd)) return valueAt - start;
    at = elementEnd(bytes, valueAt);
  }
  return -1;
}

export function add(database: Database, request: Request, kind: Packed, length: number): number {
  const { buffer } = request;
  return database.addEmpty(buffer, request.startOf(1), request.endOf(1), kind, length);
}

/** Adds an argument at the end. */
export function append(database: Database, address: number, request: Request, index: number): number {
  const { buffer } = request;
  const { entries } = database;
  const at = entries.records.valueLength(address);
  const record = entries.splicePacked(
    address,
    at,
    0,
    packedElementBytes(request.endOf(index) - request.startOf(index)),
  );
  writeElement(
    bytesOf(database, record),
    valueStart(database, record) + at,
    buffer,
    request.startOf(index),
    request.endOf(index),
  );
  return record;
}

/** Removes bytes of a packed collection, and its key with the last element. */
export function removeElement(database: Database, address: number, at: number, sizeBytes: number): void {
  if (database.entries.records.valueLength(address) === sizeBytes) {
    database.changedQuietly(address, 1);
    database.removeQuietly(address);
    return;
  }
  database.changedQuietly(database.entries.splicePacked(address, at, sizeBytes, 0), 1);
}

export function bytesOf(database: Database, address: number): Buffer {
  return database.entries.records.bytes(address);
}

export function valueStart(database: Database, address: number): number {
  return database.entries.records.valueStart(address);
}
