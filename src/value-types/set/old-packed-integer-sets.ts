/** Changes of packed sets of integers. */
import type { Request } from '../../resp/request.js';
import { USE_STRINGS, type Database } from '../database.js';
import { MOST_PACKED_BYTES, Packed } from '../store/packed-collections.js';
import {
  countOf,
  INTSET_HEADER_BYTES,
  positionOf,
  widthFor,
  widthOf,
  writeIntsetHeader,
  writeMember,
} from '../store/packed-integers.js';
import type { IntegerMember } from '../values/integer-set.js';
import { add, bytesOf, valueStart } from './changes.js';

/** SADD with one member. Returns 1 if it is new, otherwise 0. */
export function addPackedInteger(database: Database, address: number, request: Request): number {
  const { setMaxIntsetEntries } = database.keyspace.limits;
  const member = memberOf(request);
  if (member === null || setMaxIntsetEntries === 0) return USE_STRINGS;
  const before = address === 0 ? addEmptySet(database, request, widthFor(member)) : address;
  const bytes = bytesOf(database, before);
  const start = valueStart(database, before);
  const position = ~positionOf(bytes, start, member);
  if (position < 0) return 0;
  const width = widthOf(bytes, start);
  const count = countOf(bytes, start) + 1;
  const isFull = count > setMaxIntsetEntries || INTSET_HEADER_BYTES + count * width > MOST_PACKED_BYTES;
  if (isFull || widthFor(member) > width) return USE_STRINGS;
  writeIntsetHeader(bytes, start, width, count);
  const after = database.entries.splicePacked(before, INTSET_HEADER_BYTES + position * width, 0, width);
  writeMember(bytesOf(database, after), valueStart(database, after), position, member);
  database.changedQuietly(after, 1);
  return 1;
}

export function hasInteger(database: Database, address: number, request: Request): boolean {
  const member = memberOf(request);
  return (
    member !== null && positionOf(bytesOf(database, address), valueStart(database, address), member) >= 0
  );
}

/** The argument after the key as an integer, or null. Most integers need no string. */
function memberOf(request: Request): IntegerMember | null {
  const value = request.safeInteger(2);
  return Number.isNaN(value) ? request.int64(2) : value;
}

function addEmptySet(database: Database, request: Request, width: number): number {
  const address = add(database, request, Packed.IntegerSet, INTSET_HEADER_BYTES + width);
  database.entries.records.setValueLength(address, INTSET_HEADER_BYTES);
  writeIntsetHeader(bytesOf(database, address), valueStart(database, address), width, 0);
  return address;
}
