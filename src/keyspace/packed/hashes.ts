/** Changes of packed hashes. */
import type { Request } from '../../resp/request.js';
import { USE_STRINGS, type Database } from '../database.js';
import { Packed } from '../store/packed-collections.js';
import { elementEnd, packedElementBytes, writeElement } from '../store/packed-elements.js';
import { add, append, bytesOf, findField, mayHold, sizeOfArguments, valueStart } from './changes.js';

/** Sets the fields of HSET, from argument 2 on. Returns the number of new ones. */
export function setPackedFields(database: Database, address: number, request: Request): number {
  const { buffer, count } = request;
  const { hashMaxListpackEntries, hashMaxListpackValue } = database.keyspace.limits;
  const addedBytes = sizeOfArguments(request, 2, hashMaxListpackValue);
  const most = 2 * hashMaxListpackEntries;
  if (!mayHold(database, address, Packed.Hash, addedBytes, count - 2, most)) return USE_STRINGS;
  let record = address === 0 ? add(database, request, Packed.Hash, addedBytes) : address;
  let created = 0;
  for (let i = 2; i < count; i += 2) {
    const at = findField(database, record, buffer, request.startOf(i), request.endOf(i));
    const length = packedElementBytes(request.endOf(i + 1) - request.startOf(i + 1));
    if (at === -1) {
      created++;
      record = append(database, record, request, i);
      record = append(database, record, request, i + 1);
    } else {
      record = replace(database, record, at, length);
      writeElement(
        bytesOf(database, record),
        valueStart(database, record) + at,
        buffer,
        request.startOf(i + 1),
        request.endOf(i + 1),
      );
    }
  }
  database.changedQuietly(record, (count - 2) / 2);
  return created;
}

/** Makes room for another element of this size in the place of one. */
function replace(database: Database, address: number, at: number, sizeBytes: number): number {
  const from = valueStart(database, address) + at;
  const oldBytes = elementEnd(bytesOf(database, address), from) - from;
  return database.entries.splicePacked(address, at, oldBytes, sizeBytes);
}
