/** XREAD and XREADGROUP, which reply immediately or block until entries arrive. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import { requestOf } from '../../../base/resp/command-writer.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { KeySpec } from '../../server/dispatch/command.js';
import type { Group } from '../../../data/value-types/stream/groups/group.js';
import { MAX_ID, MIN_ID, StreamId } from '../../../data/value-types/stream/stream-id.js';
import type { Stream } from '../../../data/value-types/stream/stream.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { asType, writeAs } from '../typed-key-lookup.js';
import { hasEntriesFor, writeHistory, writeNew } from './consumer-delivery.js';
import { BlockedGroupRead } from './blocked-group-read.js';
import { visitConsumer } from './groups.js';
import { idAt, refuse } from './ids.js';
import { propagateConsumer } from './propagation.js';
import { NONE, ReadOptions } from './read-options.js';
import { writeEntries } from './replies.js';
import { reads } from './shared-command-flags.js';

const COUNT_AND_BLOCK = '[COUNT=count:integer] [BLOCK=milliseconds:integer]';
const STREAMS = 'STREAMS=streams{key@0... ID:string...}';

export const readCommands = [
  reads(
    `xread ${COUNT_AND_BLOCK} ${STREAMS}`,
    -4,
    '5.0.0',
    'Reads the entries after given ids, and may wait for them.',
    xread,
    {
      flags: ['readonly', 'blocking', 'movablekeys'],
      keys: [keysAfterStreams(1)],
    },
  ),
  reads(
    `xreadgroup GROUP=group-block{group consumer} ${COUNT_AND_BLOCK} [CLAIM=min-idle-time:integer] [NOACK] ${STREAMS}`,
    -7,
    '5.0.0',
    'Reads for a consumer of a group, and may wait for entries.',
    xreadgroup,
    { flags: ['write', 'blocking', 'movablekeys'], keys: [keysAfterStreams(4)] },
  ),
];

/** One stream to read. For a group, the greatest id stands for `>`, as in Redis. */
interface Source {
  readonly entry: Entry;
  readonly stream: Stream;
  readonly group: Group | undefined;
  readonly after: StreamId;
  isServed: boolean;
}

const options = new ReadOptions();
const start = new StreamId();

function keysAfterStreams(startFrom: number): KeySpec {
  return {
    flags: ['RO', 'access'],
    begin: { keyword: 'STREAMS', startFrom },
    find: { lastKey: -1, step: 1, limit: 2 },
  };
}

function xread(client: Client, request: Request): void {
  const sources = readSources(client, request, false);
  if (sources === null) return;
  for (const source of sources)
    source.isServed = start.set(source.after).step(1) && source.stream.cursor.seek(start);
  if (!beginReply(client, request, sources)) return;
  for (let i = 0; i < sources.length; i++) {
    const { cursor } = sources[i].stream;
    if (beginSource(client, request, sources, i))
      writeEntries(client.reply, cursor, cursor.countTo(MAX_ID, options.maxCount));
  }
}

function xreadgroup(client: Client, request: Request): void {
  // The changes of the group are propagated instead of this command.
  client.server.dispatcher.suppressPropagation();
  const sources = readSources(client, request, true);
  if (sources === null) return;
  for (const source of sources) {
    const { entry, stream, after } = source;
    const group = source.group as Group;
    const { size } = group.consumers;
    const consumer = visitConsumer(entry, group, request, options.group + 1);
    if (options.noAck && group.consumers.size > size) propagateConsumer(client, entry, group, consumer);
    source.isServed = !after.isMax || hasEntriesFor(stream, group, entry.keyspace.nowMs, options.minIdleMs);
  }
  if (!beginReply(client, request, sources)) return;
  for (let i = 0; i < sources.length; i++) {
    if (!beginSource(client, request, sources, i)) continue;
    const { entry, stream, after } = sources[i];
    const group = sources[i].group as Group;
    const consumer = visitConsumer(entry, group, request, options.group + 1);
    entry.keyspace.dirty++;
    if (after.isMax) writeNew(client, entry, stream, group, consumer, options);
    else writeHistory(client, stream, group, consumer, after, options.maxCount);
  }
}

/** Null after an error reply. */
function readSources(client: Client, request: Request, forGroup: boolean): Source[] | null {
  if (!options.read(client, request, forGroup)) return null;
  const sources: Source[] = [];
  for (let i = options.firstKey; sources.length < options.keyCount; i++) {
    const entry = client.database.at(request, i);
    const stream = forGroup ? writeAs(client, entry, STREAM) : asType(client, entry.forRead(), STREAM);
    if (stream === null) return null;
    const group = forGroup ? stream.groups.at(request, options.group) : undefined;
    if (forGroup && group === undefined) {
      const names = `'${entry.key}' or consumer group '${request.text(options.group)}'`;
      client.reply.error(`NOGROUP No such key ${names} in XREADGROUP with GROUP option`);
      return null;
    }
    const source = { entry, stream, group, after: new StreamId(), isServed: false };
    if (!readPosition(client, request, i + options.keyCount, source)) return null;
    sources.push(source);
  }
  return sources;
}

function readPosition(
  client: Client,
  request: Request,
  index: number,
  { stream, group, after }: Source,
): boolean {
  if (request.is(index, '>')) {
    after.set(MAX_ID);
    if (group !== undefined) return true;
    return refuse(
      client,
      'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
    );
  }
  if (!request.is(index, '$') && !request.is(index, '+')) return idAt(client, request, index, after);
  if (group !== undefined) {
    const sign = request.text(index);
    return refuse(
      client,
      `ERR The ${sign} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by ` +
        `specifying a proper ID, or use the > ID to get new messages. The ${sign} ID would just return an empty result set.`,
    );
  }
  if (request.is(index, '$')) after.set(stream.lastId);
  else after.set(stream.cursor.last() ? stream.cursor.id : MIN_ID).step(-1);
  return true;
}

/** Writes the header of the reply. If no stream has entries, it blocks or replies with null, and returns false. */
function beginReply(client: Client, request: Request, sources: readonly Source[]): boolean {
  const { reply, server } = client;
  let served = 0;
  for (const { isServed } of sources) if (isServed) served++;
  if (served > 0 && reply.protocol === 2) reply.arrayHeader(served);
  else if (served > 0) reply.mapHeader(served);
  else if (options.timeoutMs !== NONE && server.blocking.mayBlock(client)) block(client, request, sources);
  else reply.nullArray();
  return served > 0;
}

function beginSource(
  { reply }: Client,
  request: Request,
  sources: readonly Source[],
  index: number,
): boolean {
  if (!sources[index].isServed) return false;
  if (reply.protocol === 2) reply.arrayHeader(2);
  reply.bulkBuffer(
    request.buffer,
    request.startOf(options.firstKey + index),
    request.endOf(options.firstKey + index),
  );
  return true;
}

function block(client: Client, request: Request, sources: readonly Source[]): void {
  const { group, minIdleMs, timeoutMs } = options;
  const keys = sources.map(({ entry }) => entry.key);
  const wait =
    group === NONE
      ? null
      : new BlockedGroupRead(client, request.text(group), request.text(group + 1), minIdleMs);
  if (wait !== null && client.blocked === null) for (const { entry } of sources) wait.watchIdleEntries(entry);
  client.server.blocking.blockOnKeys(client, {
    request: wait === null ? withoutDollars(request, sources) : request,
    keys,
    type: TypeCode.Stream,
    timeoutMs,
    wakeOnDelete: wait !== null,
    keepsWaiting: (entry) => wait?.keepsWaiting(entry) ?? false,
    onRelease: () => wait?.end(),
    onTimeout: replyWithNull,
  });
}

function replyWithNull(client: Client): void {
  client.reply.nullArray();
}

/** Replaces `$` by the last id. The command runs again when the client is unblocked, and `$` would then mean a later id. */
function withoutDollars(request: Request, sources: readonly Source[]): Request {
  const firstId = options.firstKey + options.keyCount;
  if (!sources.some((_, i) => request.is(firstId + i, '$'))) return request;
  const args = request.texts();
  return requestOf(
    args.map((word, i) => (i >= firstId && word === '$' ? String(sources[i - firstId].after) : word)),
  );
}
