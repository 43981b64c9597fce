/** Delivers the entries of one stream to a consumer, for XREADGROUP. */
import type { Entry } from '../../../data/keyspace/entry.js';
import type { Client } from '../../server/clients/client.js';
import { MARK_LENGTH } from '../../../data/value-types/stream/entries/cursor.js';
import type { Group } from '../../../data/value-types/stream/groups/group.js';
import type { Consumer } from '../../../data/value-types/stream/groups/pending-entries.js';
import { entriesReadAfter } from '../../../data/value-types/stream/groups/consumer-group-lag.js';
import { MAX_ID, StreamId } from '../../../data/value-types/stream/stream-id.js';
import type { Stream } from '../../../data/value-types/stream/stream.js';
import { deliver } from './claim.js';
import { propagatePosition } from './propagation.js';
import { NONE, type ReadOptions } from './read-options.js';
import { writeCounter, writeEntry, writeId } from './replies.js';

const NO_MARKS: readonly number[] = [];

const start = new StreamId();
const before = new StreamId();

/** The time at which CLAIM can take the first pending entry of a group. Deleted entries are passed over, as in Redis. */
export function claimableAtMs({ cursor }: Stream, { pending }: Group, minIdleMs: number): number {
  for (let has = pending.oldest(); has; has = pending.nextOldest())
    if (cursor.find(pending.current.id)) return pending.current.deliveredAtMs + minIdleMs;
  return Infinity;
}

/** Whether `>` finds entries. */
export function hasEntriesFor(stream: Stream, group: Group, nowMs: number, minIdleMs: number): boolean {
  const { lastDeliveredId } = group;
  const mayHaveNew = stream.lastId.compare(lastDeliveredId) > 0;
  if (mayHaveNew && stream.cursor.last() && stream.cursor.id.compare(lastDeliveredId) > 0) return true;
  return minIdleMs !== NONE && claimableAtMs(stream, group, minIdleMs) <= nowMs;
}

/** Writes the entries for `>`: first those that CLAIM claims, then those that are new to the group. */
export function writeNew(
  client: Client,
  entry: Entry,
  stream: Stream,
  group: Group,
  consumer: Consumer,
  options: ReadOptions,
): void {
  const { reply } = client;
  const { nowMs } = entry.keyspace;
  const { cursor } = stream;
  const { pending, lastDeliveredId } = group;
  const claims = options.minIdleMs !== NONE;
  const idle = claims ? idleEntries(stream, group, nowMs - options.minIdleMs, options.maxCount) : NO_MARKS;
  const maxCount = options.maxCount - idle.length / MARK_LENGTH;
  const count =
    maxCount > 0 && start.set(lastDeliveredId).step(1) && cursor.seek(start)
      ? cursor.countTo(MAX_ID, maxCount)
      : 0;
  start.set(cursor.id);
  before.set(lastDeliveredId);
  reply.arrayHeader(idle.length / MARK_LENGTH + count);
  for (let at = 0; at < idle.length; at += MARK_LENGTH) {
    cursor.returnTo(idle, at);
    pending.find(cursor.id);
    const { deliveredAtMs, deliveryCount } = pending.current;
    writeEntry(reply, cursor, 4);
    reply.integer(nowMs - deliveredAtMs);
    writeCounter(reply, deliveryCount);
    deliver(client, entry, group, consumer, cursor.id, deliveryCount + 1);
  }
  if (idle.length > 0 && count > 0) cursor.seek(start);
  for (let i = 0; i < count; i++) {
    if (i > 0) cursor.next();
    writeEntry(reply, cursor, claims ? 4 : 2);
    if (claims) {
      // The idle time and the earlier deliveries.
      reply.integer(0);
      reply.integer(0);
    }
    lastDeliveredId.set(cursor.id);
    if (!options.noAck) deliver(client, entry, group, consumer, cursor.id, 1);
  }
  stream.updateVariant();
  if (count === 0) return;
  group.entriesRead = entriesReadAfter(stream, group, before, start, count);
  // XCLAIM carries the position, but not the count of read entries.
  propagatePosition(client, entry, group);
}

/** Marks the entries that were delivered up to a time, the oldest first. */
function idleEntries({ cursor }: Stream, { pending }: Group, latestMs: number, maxCount: number): number[] {
  const marks: number[] = [];
  const { current } = pending;
  for (let has = pending.oldest(); has && current.deliveredAtMs <= latestMs; has = pending.nextOldest()) {
    if (cursor.find(current.id, marks.length > 0)) cursor.mark(marks);
    if (marks.length === maxCount * MARK_LENGTH) break;
  }
  return marks;
}

/** Writes the pending entries of a consumer, and counts a further delivery of each. A deleted entry has no fields. */
export function writeHistory(
  { reply, server }: Client,
  { cursor }: Stream,
  { pending }: Group,
  consumer: Consumer,
  after: StreamId,
  maxCount: number,
): void {
  const { current } = pending;
  start.set(after).step(1);
  let count = 0;
  for (let has = pending.seek(start, consumer); has && count < maxCount; has = pending.next(consumer))
    count++;
  reply.arrayHeader(count);
  let exists = false;
  for (pending.seek(start, consumer); count-- > 0; pending.next(consumer)) {
    exists = cursor.find(current.id, exists);
    if (exists) {
      writeEntry(reply, cursor);
      pending.put(current.id, consumer, server.keyspace.nowMs, current.deliveryCount + 1);
    } else {
      reply.arrayHeader(2);
      writeId(reply, current.id);
      reply.nullArray();
    }
  }
}
