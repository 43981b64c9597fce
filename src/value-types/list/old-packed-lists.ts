/** Changes of packed lists, and LRANGE. */
import type { OutputBuffer } from '../../resp/output-buffer.js';
import type { Request } from '../../resp/request.js';
import { USE_STRINGS, type Database } from '../database.js';
import { MOST_PACKED_BYTES, Packed } from '../store/packed-collections.js';
import { elementEnd, elementStart, packedElementBytes, writeElement } from '../store/packed-elements.js';
import { rangeStart, rangeStop } from '../values/list-range.js';
import { nodeLimitBytes } from '../values/list-value.js';
import {
  add,
  append,
  bytesOf,
  countElements,
  mayHold,
  removeElement,
  sizeOfArguments,
  valueStart,
} from './changes.js';

/** Adds the elements of LPUSH or RPUSH, from argument 2 on. Returns the length of the list. */
export function pushPacked(database: Database, address: number, request: Request, toHead: boolean): number {
  const { buffer, count } = request;
  const limit = database.keyspace.limits.listMaxListpackSize;
  const addedBytes = sizeOfArguments(request, 2, MOST_PACKED_BYTES);
  // In a listpack an element takes at most twice the bytes that it takes here.
  const limitBytes = limit < 0 ? nodeLimitBytes(limit) / 2 - 16 : 0;
  const oldBytes = address === 0 ? 0 : database.entries.records.valueLength(address);
  if (oldBytes + addedBytes > limitBytes) return USE_STRINGS;
  if (!mayHold(database, address, Packed.List, addedBytes, 0, 0)) return USE_STRINGS;
  let record = address === 0 ? add(database, request, Packed.List, addedBytes) : address;
  for (let i = 2; i < count; i++) {
    if (toHead) {
      record = database.entries.splicePacked(
        record,
        0,
        0,
        packedElementBytes(request.endOf(i) - request.startOf(i)),
      );
      writeElement(
        bytesOf(database, record),
        valueStart(database, record),
        buffer,
        request.startOf(i),
        request.endOf(i),
      );
    } else {
      record = append(database, record, request, i);
    }
  }
  database.changedQuietly(record, count - 2);
  return countElements(database, record);
}

/** Writes the first or last element of a packed list to a client, and removes it. */
export function popPacked(database: Database, address: number, fromHead: boolean, reply: OutputBuffer): void {
  const bytes = bytesOf(database, address);
  const from = valueStart(database, address);
  const to = from + database.entries.records.valueLength(address);
  let at = from;
  if (!fromHead) for (let next = elementEnd(bytes, at); next < to; next = elementEnd(bytes, at)) at = next;
  const end = elementEnd(bytes, at);
  reply.bulkBuffer(bytes, elementStart(bytes, at), end);
  removeElement(database, address, at - from, end - at);
}

/** Writes the elements of a packed list from `start` to `stop` as an array. Negative positions count from the end. */
export function writePackedRange(
  database: Database,
  address: number,
  start: number,
  stop: number,
  reply: OutputBuffer,
): void {
  const bytes = bytesOf(database, address);
  const length = countElements(database, address);
  const first = rangeStart(start, length);
  const last = rangeStop(stop, length);
  reply.arrayHeader(Math.max(0, last - first + 1));
  let at = valueStart(database, address);
  for (let index = 0; index <= last; index++) {
    const end = elementEnd(bytes, at);
    if (index >= first) reply.bulkBuffer(bytes, elementStart(bytes, at), end);
    at = end;
  }
}
