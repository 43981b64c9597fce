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
 * @param firstId the first of `count` consecutive entries, the last of which is the group's position
 */
export function entriesReadAfter(
  stream: Stream,
  group: Group,
  firstId: StreamId,
  count: number,
): number | null {
  if (!hasDeletedFrom(stream, firstId)) {
    const withFirst = group.entriesRead === null ? entriesAddedUpTo(stream, firstId) : group.entriesRead + 1;
    if (withFirst !== null) return withFirst + count - 1;
  }
  return entriesAddedUpTo(stream, group.lastDeliveredId);
}

/** The number of entries that the group has not read yet. It moves the cursor. */
export function lagOf(stream: Stream, { entriesRead, lastDeliveredId }: Group): number | null {
  if (stream.entriesAdded === 0) return 0;
  const isKnown = entriesRead !== null && !hasDeletedFrom(stream, lastDeliveredId);
  const read = isKnown ? entriesRead : entriesAddedUpTo(stream, lastDeliveredId);
  return read === null ? null : stream.entriesAdded - read;
}

/** Whether an entry at or after an id may have been deleted. */
function hasDeletedFrom(stream: Stream, id: StreamId): boolean {
  const { maxDeletedId } = stream;
  if (stream.size === 0 || maxDeletedId.isMin || id.compare(maxDeletedId) > 0) return false;
  return stream.firstId.compare(maxDeletedId) <= 0;
}
