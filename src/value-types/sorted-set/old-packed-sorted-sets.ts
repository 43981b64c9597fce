/** Changes of packed sorted sets. */
import type { OutputBuffer } from '../../resp/output-buffer.js';
import type { Request } from '../../resp/request.js';
import { USE_STRINGS, type Database } from '../database.js';
import { Packed } from '../store/packed-collections.js';
import {
  elementEnd,
  elementStart,
  packedElementBytes,
  packedScoreBytes,
  scoreAt,
  writeElement,
  writeScore,
} from '../store/packed-elements.js';
import { add, bytesOf, findField, mayHold, removeElement, valueStart } from './changes.js';

/**
 * Sets the score of one member; ZADD without options.
 * @returns 1 if the member is new, otherwise 0
 */
export function setPackedScore(database: Database, address: number, request: Request, score: number): number {
  const { buffer } = request;
  const { zsetMaxListpackEntries, zsetMaxListpackValue } = database.keyspace.limits;
  const memberBytes = packedElementBytes(request.endOf(3) - request.startOf(3));
  // A listpack stores a whole number as an integer, which has no negative zero.
  const stored = score + 0;
  const addedBytes = memberBytes + packedScoreBytes(stored);
  if (request.endOf(3) - request.startOf(3) > zsetMaxListpackValue) return USE_STRINGS;
  if (!mayHold(database, address, Packed.SortedSet, addedBytes, 2, 2 * zsetMaxListpackEntries))
    return USE_STRINGS;
  let record = address === 0 ? add(database, request, Packed.SortedSet, addedBytes) : address;
  const known = findField(database, record, buffer, request.startOf(3), request.endOf(3));
  if (known !== -1) {
    const former = scoreAt(bytesOf(database, record), valueStart(database, record) + known);
    if (former === score) return 0;
    record = database.entries.splicePacked(
      record,
      known - memberBytes,
      memberBytes + packedScoreBytes(former),
      0,
    );
  }
  const at = placeOf(database, record, score, buffer, request.startOf(3), request.endOf(3));
  record = database.entries.splicePacked(record, at, 0, addedBytes);
  const bytes = bytesOf(database, record);
  writeScore(
    bytes,
    writeElement(bytes, valueStart(database, record) + at, buffer, request.startOf(3), request.endOf(3)),
    stored,
  );
  database.changedQuietly(record, 1);
  return known === -1 ? 1 : 0;
}

/** Writes the member with the lowest score of a packed sorted set to a client, and removes it. */
export function popPackedMinimum(database: Database, address: number, reply: OutputBuffer): void {
  const bytes = bytesOf(database, address);
  const from = valueStart(database, address);
  const memberEnd = elementEnd(bytes, from);
  reply.bulkBuffer(bytes, elementStart(bytes, from), memberEnd);
  reply.double(scoreAt(bytes, memberEnd));
  removeElement(database, address, 0, elementEnd(bytes, memberEnd) - from);
}

/** Where a new member belongs in the order of scores and members. */
function placeOf(
  database: Database,
  address: number,
  score: number,
  member: Buffer,
  start: number,
  end: number,
): number {
  const { records } = database.entries;
  const bytes = records.bytes(address);
  const from = records.valueStart(address);
  const to = from + records.valueLength(address);
  let at = from;
  while (at < to) {
    const memberEnd = elementEnd(bytes, at);
    const other = scoreAt(bytes, memberEnd);
    if (other > score) break;
    if (other === score && bytes.compare(member, start, end, elementStart(bytes, at), memberEnd) > 0) break;
    at = elementEnd(bytes, memberEnd);
  }
  return at - from;
}
