/** XCLAIM and XAUTOCLAIM: move pending entries to another consumer. */
import type { Entry } from '../../../data/keyspace/entry.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { MARK_LENGTH, type EntryCursor } from '../../../data/value-types/stream/entries/cursor.js';
import type { Group } from '../../../data/value-types/stream/groups/group.js';
import type { Consumer } from '../../../data/value-types/stream/groups/pending-entries.js';
import { MIN_ID, StreamId } from '../../../data/value-types/stream/stream-id.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { integerAt } from '../arguments.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { writeAs } from '../typed-key-lookup.js';
import { groupOfKey, visitConsumer } from './groups.js';
import { boundAt, idAt, parseId, refuse } from './ids.js';
import { propagateClaim, propagatePosition } from './propagation.js';
import { writeEntry, writeId } from './replies.js';
import { DELETES, updates, VARIES } from './shared-command-flags.js';

export const claimCommands = [
  updates(
    'xclaim key@0 group consumer min-idle-time ID:string... [IDLE=ms:integer] [TIME=unix-time-milliseconds:unix-time] [RETRYCOUNT=count:integer] [FORCE] [JUSTID] [LASTID=lastid]',
    -6,
    '5.0.0',
    'Hands pending entries to a consumer.',
    xclaim,
    VARIES,
  ),
  updates(
    'xautoclaim key@0 group consumer min-idle-time start [COUNT=count:integer] [JUSTID]',
    -6,
    '6.2.0',
    'Hands idle pending entries to a consumer.',
    xautoclaim,
    {
      ...DELETES,
      ...VARIES,
      changes: ['7.0.0 a third element of the reply: entries that were claimed but no longer existed'],
      complexity: 'O(N) in the count',
    },
  ),
];

/** XAUTOCLAIM examines at most this many entries for each one of its COUNT. */
const EXAMINATIONS_PER_CLAIM = 10;
const DEFAULT_COUNT = 100;
const MAX_COUNT = 2 ** 63 / 16;

const id = new StreamId();
/** The options of the running XCLAIM. A negative `deliveryCount` stands for none. */
const options = {
  deliveredAtMs: 0,
  deliveryCount: -1,
  isForced: false,
  justIds: false,
  lastId: new StreamId(),
};

/** Makes an entry pending for a consumer, and propagates the change. */
export function deliver(
  client: Client,
  entry: Entry,
  group: Group,
  consumer: Consumer,
  delivered: StreamId,
  deliveryCount: number,
  atMs = entry.keyspace.nowMs,
): void {
  group.pending.put(delivered, consumer, atMs, deliveryCount);
  consumer.activeAtMs = entry.keyspace.nowMs;
  propagateClaim(client, entry, group, consumer);
}

/** Removes the current pending entry, whose stream entry has been deleted. A replica does the same when it claims it. */
function drop(client: Client, entry: Entry, group: Group, claimer: Consumer): void {
  propagateClaim(client, entry, group, group.pending.consumer ?? claimer);
  group.pending.remove(group.pending.current.id);
  entry.keyspace.dirty++;
}

function writeClaimed(
  reply: ReplySink,
  cursor: EntryCursor,
  marks: readonly number[],
  justIds: boolean,
): void {
  reply.arrayHeader(marks.length / MARK_LENGTH);
  for (let at = 0; at < marks.length; at += MARK_LENGTH) {
    cursor.returnTo(marks, at);
    if (justIds) writeId(reply, cursor.id);
    else writeEntry(reply, cursor);
  }
}

function xclaim(client: Client, request: Request): void {
  const { keyspace, dispatcher } = client.server;
  const entry = client.database.at(request, 1);
  const stream = writeAs(client, entry, STREAM);
  const group = groupOfKey(client, request, stream);
  if (stream === null || group === undefined) return;
  const minIdleMs = integerAt(client, request, 4, 'ERR Invalid min-idle-time argument for XCLAIM');
  let idsEnd = 5;
  while (idsEnd < request.count && parseId(request, idsEnd, id)) idsEnd++;
  if (Number.isNaN(minIdleMs) || !readOptions(client, request, idsEnd)) return;
  dispatcher.suppressPropagation();
  const { pending, lastDeliveredId } = group;
  const { cursor } = stream;
  const hasMoved = options.lastId.compare(lastDeliveredId) > 0;
  if (hasMoved) lastDeliveredId.set(options.lastId);
  const consumer = visitConsumer(entry, group, request, 3);
  const dirtyBefore = keyspace.dirty;
  const claimed: number[] = [];
  for (let i = 5; i < idsEnd; i++) {
    parseId(request, i, id);
    const isPending = pending.find(id);
    if (!cursor.find(id, claimed.length > 0)) {
      if (isPending) drop(client, entry, group, consumer);
    } else if (
      isPending ? minIdleMs <= 0 || pending.current.isIdle(keyspace.nowMs, minIdleMs) : options.isForced
    ) {
      const deliveries = (isPending ? pending.current.deliveryCount : 1) + (options.justIds ? 0 : 1);
      const deliveryCount = options.deliveryCount < 0 ? deliveries : options.deliveryCount;
      deliver(client, entry, group, consumer, id, deliveryCount, options.deliveredAtMs);
      cursor.mark(claimed);
      keyspace.dirty++;
    }
  }
  if (hasMoved && keyspace.dirty === dirtyBefore) {
    propagatePosition(client, entry, group);
    keyspace.dirty++;
  }
  stream.updateVariant();
  writeClaimed(client.reply, cursor, claimed, options.justIds);
  // A client that waits in XREADGROUP with CLAIM may get these entries earlier than it has computed.
  if (options.isForced || options.deliveredAtMs < keyspace.nowMs) entry.ready();
}

function readOptions(client: Client, request: Request, from: number): boolean {
  const { nowMs } = client.server.keyspace;
  let atMs = nowMs;
  options.deliveryCount = -1;
  options.isForced = options.justIds = false;
  options.lastId.set(MIN_ID);
  for (let i = from; i < request.count; i++) {
    const hasMore = i + 1 < request.count;
    if (request.isWord(i, 'force')) options.isForced = true;
    else if (request.isWord(i, 'justid')) options.justIds = true;
    else if (hasMore && request.isWord(i, 'idle'))
      atMs = nowMs - integerAt(client, request, ++i, 'ERR Invalid IDLE option argument for XCLAIM');
    else if (hasMore && request.isWord(i, 'time'))
      atMs = integerAt(client, request, ++i, 'ERR Invalid TIME option argument for XCLAIM');
    else if (hasMore && request.isWord(i, 'retrycount'))
      options.deliveryCount = integerAt(
        client,
        request,
        ++i,
        'ERR Invalid RETRYCOUNT option argument for XCLAIM',
      );
    else if (!hasMore || !request.isWord(i, 'lastid'))
      return refuse(client, `ERR Unrecognized XCLAIM option '${request.text(i)}'`);
    else if (!idAt(client, request, ++i, options.lastId)) return false;
    if (Number.isNaN(atMs + options.deliveryCount)) return false;
  }
  // A client's clock may differ from this one. A time that is negative or in the future becomes the current time.
  options.deliveredAtMs = atMs < 0 || atMs > nowMs ? nowMs : atMs;
  return true;
}

function xautoclaim(client: Client, request: Request): void {
  const { reply, server } = client;
  const minIdleMs = integerAt(client, request, 4, 'ERR Invalid min-idle-time argument for XAUTOCLAIM');
  if (Number.isNaN(minIdleMs) || !boundAt(client, request, 5, id, 'start')) return;
  let count = DEFAULT_COUNT;
  let justIds = false;
  for (let i = 6; i < request.count; i++) {
    if (request.isWord(i, 'count') && i + 1 < request.count) {
      count = request.integer(++i);
      if (!(count >= 1 && count <= MAX_COUNT)) return reply.error('ERR COUNT must be > 0');
    } else if (request.isWord(i, 'justid')) justIds = true;
    else return reply.error(SYNTAX_ERROR);
  }
  const entry = client.database.at(request, 1);
  const stream = writeAs(client, entry, STREAM);
  const group = groupOfKey(client, request, stream);
  if (stream === null || group === undefined) return;
  server.dispatcher.suppressPropagation();
  const consumer = visitConsumer(entry, group, request, 3);
  const { pending } = group;
  const { current } = pending;
  const claimed: number[] = [];
  const deleted: StreamId[] = [];
  let has = pending.seek(id);
  for (
    let examinations = count * EXAMINATIONS_PER_CLAIM;
    has && count > 0 && examinations > 0;
    examinations--
  ) {
    if (!stream.cursor.find(current.id, claimed.length > 0)) {
      drop(client, entry, group, consumer);
      deleted.push(new StreamId().set(current.id));
      count--;
    } else if (minIdleMs <= 0 || current.isIdle(server.keyspace.nowMs, minIdleMs)) {
      deliver(client, entry, group, consumer, current.id, current.deliveryCount + (justIds ? 0 : 1));
      stream.cursor.mark(claimed);
      server.keyspace.dirty++;
      count--;
    }
    has = pending.next();
  }
  stream.updateVariant();
  reply.arrayHeader(3);
  writeId(reply, has ? current.id : MIN_ID);
  writeClaimed(reply, stream.cursor, claimed, justIds);
  reply.arrayHeader(deleted.length);
  for (const dropped of deleted) writeId(reply, dropped);
}
