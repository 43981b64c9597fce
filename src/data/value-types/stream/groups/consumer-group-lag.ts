/** The number of entries that a group has read, and its lag. After deletions these can be unknown, which null represents. */
import type { StreamId } from '../stream-id.js';
import type { Stream } from '../stream.js';
import type { Group } from './group.js';

/** The number of entries ever added up to an id. It moves the cursor. */
export function entriesAddedUpTo(stream: Stream, id: StreamId): number | null {
  const { entriesAdded, size } = stream;
  if (entriesAdded === 0) return 0;
  const toLast = id.compare(stream.lastId);
  if (toLast > 0) return null;
  if (toLast === 0 || size === 0) return entriesAdded;
  const { firstId, maxDeletedId } = stream;
  if (!maxDeletedId.isMin && maxDeletedId.compare(firstId) >= 0) return null;
  const toFirst = id.compare(firstId);
  return toFirst > 0 ? null : entriesAdded - size + (toFirst === 0 ? 1 : 0);
}

/**
 * The number of entries that a group has read after a delivery. It moves the cursor.
 * @param before the group's position before the delivery
 * @param firstId the first of `count` consecutive entries, the last of which is the group's position
 */
export function entriesReadAfter(
  stream: Stream,
  { entriesRead, lastDeliveredId }: Group,
  before: StreamId,
  firstId: StreamId,
  count: number,
): number | null {
  if (!hasDeletedFrom(stream, firstId)) {
    // A group that was behind the first entry may have missed entries that were trimmed.
    const counts =
      entriesRead !== null && before.compare(stream.firstId) >= 0 && !hasDeletedFrom(stream, before);
    const withFirst = counts ? entriesRead + 1 : entriesAddedUpTo(stream, firstId);
    if (withFirst !== null) return withFirst + count - 1;
  }
  return entriesAddedUpTo(stream, lastDeliveredId);
}

/** The number of entries that the group has not read yet. It moves the cursor. */
export function lagOf(stream: Stream, { entriesRead, lastDeliveredId }: Group): number | null {
  const { size, entriesAdded } = stream;
  if (entriesAdded === 0 || size === 0) return 0;
  const { firstId, maxDeletedId } = stream;
  if (lastDeliveredId.compare(firstId) < 0 && maxDeletedId.compare(firstId) < 0) return size;
  const isKnown = entriesRead !== null && !hasDeletedFrom(stream, lastDeliveredId);
  const read = isKnown ? entriesRead : entriesAddedUpTo(stream, lastDeliveredId);
  return read === null ? null : entriesAdded - read;
}

/** Clamps a count of read entries that a client has given, because no group can have read more entries than were added. */
export function possibleEntriesRead(stream: Stream, entriesRead: number | null): number | null {
  return entriesRead === null ? null : Math.min(entriesRead, stream.entriesAdded);
}

/** Whether an entry at or after an id may have been deleted. */
function hasDeletedFrom({ size, maxDeletedId }: Stream, id: StreamId): boolean {
  return size > 0 && !maxDeletedId.isMin && id.compare(maxDeletedId) <= 0;
}
