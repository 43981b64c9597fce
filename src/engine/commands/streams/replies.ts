/** Writes the ids, entries and counters of streams to replies. */
import { ByteRange } from '../../../base/resp/byte-range.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import { exactCounter } from '../../../data/value-types/stream/counter-precision.js';
import type { EntryCursor } from '../../../data/value-types/stream/entries/cursor.js';
import type { StreamId } from '../../../data/value-types/stream/stream-id.js';

const idText = new ByteRange();

export function writeId(reply: ReplySink, id: StreamId): void {
  const { bytes, start, end } = id.format(idText);
  reply.bulkBuffer(bytes, start, end);
}

/** @param counter null if it is unknown */
export function writeCounter(reply: ReplySink, counter: number | null): void {
  if (counter === null) reply.nullBulk();
  else if (Number.isSafeInteger(counter)) reply.integer(counter);
  else reply.bigInteger(exactCounter(counter));
}

/** Writes the current entry: its id, then fields and values in turn. The caller writes any further elements. */
export function writeEntry(reply: ReplySink, cursor: EntryCursor, elements = 2): void {
  const { bytes, fieldCount } = cursor;
  reply.arrayHeader(elements);
  writeId(reply, cursor.id);
  reply.arrayHeader(2 * fieldCount);
  for (let i = 0; i < fieldCount; i++) {
    cursor.nextField();
    reply.bulkBuffer(bytes, cursor.fieldStart, cursor.fieldEnd);
    reply.bulkBuffer(bytes, cursor.valueStart, cursor.valueEnd);
  }
}

/** Writes an array of entries, which must exist, from the current one on. */
export function writeEntries(
  reply: ReplySink,
  cursor: EntryCursor,
  count: number,
  isBackwards = false,
): void {
  reply.arrayHeader(count);
  for (let i = 0; i < count; i++) {
    if (i > 0 && isBackwards) cursor.previous();
    else if (i > 0) cursor.next();
    writeEntry(reply, cursor);
  }
}
