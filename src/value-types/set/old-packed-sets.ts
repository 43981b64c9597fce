/** Changes of packed sets. */
import type { Request } from '../../resp/request.js';
import { USE_STRINGS, type Database } from '../database.js';
import { Packed } from '../store/packed-collections.js';
import { elementEnd, isElement } from '../store/packed-elements.js';
import { add, append, mayHold, sizeOfArguments } from './changes.js';
import { addPackedInteger } from './integer-sets.js';

const MINUS = 45;
const ZERO = 48;
const NINE = 57;

/** Adds the members of SADD, from argument 2 on. Returns the number of new ones. */
export function addPackedMembers(database: Database, address: number, request: Request): number {
  const { buffer, count } = request;
  const { setMaxListpackEntries, setMaxListpackValue } = database.keyspace.limits;
  // A set that begins with an integer has another form.
  const hasIntegers =
    address === 0
      ? looksLikeInteger(buffer, request.startOf(2), request.endOf(2))
      : database.entries.records.packedKind(address) === Packed.IntegerSet;
  if (hasIntegers) return count === 3 ? addPackedInteger(database, address, request) : USE_STRINGS;
  const addedBytes = sizeOfArguments(request, 2, setMaxListpackValue);
  if (!mayHold(database, address, Packed.Set, addedBytes, count - 2, setMaxListpackEntries))
    return USE_STRINGS;
  let record = address === 0 ? add(database, request, Packed.Set, addedBytes) : address;
  let added = 0;
  for (let i = 2; i < count; i++) {
    if (hasMember(database, record, buffer, request.startOf(i), request.endOf(i))) continue;
    record = append(database, record, request, i);
    added++;
  }
  if (added > 0) database.changedQuietly(record, added);
  return added;
}

export function hasMember(
  database: Database,
  address: number,
  member: Buffer,
  start: number,
  end: number,
): boolean {
  const { records } = database.entries;
  const bytes = records.bytes(address);
  const from = records.valueStart(address);
  const to = from + records.valueLength(address);
  for (let at = from; at < to; at = elementEnd(bytes, at)) {
    if (isElement(bytes, at, member, start, end)) return true;
  }
  return false;
}

/** Whether the bytes could be an integer. */
function looksLikeInteger(bytes: Buffer, start: number, end: number): boolean {
  for (let i = bytes[start] === MINUS ? start + 1 : start; i < end; i++) {
    if (bytes[i] < ZERO || bytes[i] > NINE) return false;
  }
  return true;
}
