/** XINFO: describes a stream, its groups and their consumers. */
import { withView } from '../../../base/resp/buffer-operations.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandSpec } from '../../server/dispatch/command.js';
import type { Group } from '../../../data/value-types/stream/groups/group.js';
import type { Consumer } from '../../../data/value-types/stream/groups/pending-entries.js';
import { lagOf } from '../../../data/value-types/stream/groups/consumer-group-lag.js';
import { MIN_ID, type StreamId } from '../../../data/value-types/stream/stream-id.js';
import type { Stream } from '../../../data/value-types/stream/stream.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { NO_SUCH_KEY } from '../error-texts.js';
import { writeHelp } from '../help.js';
import { readAs } from '../typed-key-lookup.js';
import { subcommandError } from '../subcommand-error.js';
import { groupOfSubcommand } from './groups.js';
import { writeCounter, writeEntries, writeEntry, writeId } from './replies.js';
import { CONTAINER, describes, VARIES } from './shared-command-flags.js';

const reports = commandsWith({
  group: 'stream',
  complexity: 'O(N) in the items shown',
  flags: ['readonly'],
  keys: [keyAt(2, 'RO', 'access')],
});

export const infoCommand: CommandSpec = {
  ...CONTAINER,
  name: 'xinfo',
  summary: 'Tells about streams, groups and consumers.',
  subcommands: [
    reports(
      'stream key@0 [full-block{FULL [COUNT=count:integer]}]',
      -3,
      '5.0.0',
      'Tells about a stream.',
      streamInfo,
      {
        changes: [
          '6.0.0 the option `FULL`',
          '7.0.0 the fields `max-deleted-entry-id`, `entries-added`, `recorded-first-entry-id`, `entries-read` and `lag`',
        ],
      },
    ),
    reports('groups key@0', 3, '5.0.0', 'Lists the consumer groups of a stream.', groupsInfo, {
      changes: ['7.0.0 the fields `entries-read` and `lag`'],
    }),
    reports('consumers key@0 group', 4, '5.0.0', 'Lists the consumers of a group.', consumersInfo, VARIES),
    describes('help', 2, '5.0.0', 'Describes the subcommands.', help),
  ],
};

const DEFAULT_FULL_COUNT = 10;
const PRODUCER_FIELDS = 6;

/** Field names are encoded in advance, because they make up most of a reply, and bytes are written faster than strings. */
const NAMES = bytesByText([
  ...(['groups', 'length', 'radix-tree-keys', 'radix-tree-nodes', 'last-generated-id'] as const),
  ...([
    'max-deleted-entry-id',
    'entries-added',
    'recorded-first-entry-id',
    'idmp-duration',
    'idmp-maxsize',
  ] as const),
  ...(['pids-tracked', 'iids-tracked', 'iids-added', 'iids-duplicates', 'last-delivered-id'] as const),
  ...(['entries-read', 'lag', 'seen-time', 'active-time', 'pel-count'] as const),
  ...(['nacked-count', 'consumers', 'pending', 'idle', 'inactive'] as const),
  ...(['name', 'first-entry', 'last-entry', 'entries'] as const),
]);

function bytesByText<Text extends string>(texts: readonly Text[]): Record<Text, Buffer> {
  return Object.fromEntries(texts.map((text) => [text, withView(Buffer.from(text))])) as Record<Text, Buffer>;
}

function existingStream(client: Client, request: Request): Stream | null {
  const stream = readAs(client, request, 2, STREAM);
  if (stream?.exists !== false) return stream;
  client.reply.error(NO_SUCH_KEY);
  return null;
}

function numberField(reply: ReplySink, name: Buffer, value: number | null): void {
  reply.bulkBuffer(name);
  writeCounter(reply, value);
}

function idField(reply: ReplySink, name: Buffer, id: StreamId): void {
  reply.bulkBuffer(name);
  writeId(reply, id);
}

function beginItem(reply: ReplySink, fields: number, name: string): void {
  reply.mapHeader(fields);
  reply.bulkBuffer(NAMES.name);
  reply.bulk(name);
}

function streamInfo(client: Client, request: Request): void {
  const { reply } = client;
  const stream = existingStream(client, request);
  if (stream === null) return;
  const isFull = request.count > 3;
  const hasCount = request.count === 6 && request.isWord(4, 'count');
  if (isFull && (!request.isWord(3, 'full') || (request.count !== 4 && !hasCount)))
    return reply.error(subcommandError('xinfo', request.text(1)));
  const count = hasCount ? integerAt(client, request, 5) : DEFAULT_FULL_COUNT;
  if (Number.isNaN(count)) return;
  reply.mapHeader((isFull ? 9 : 10) + (stream.producers === null ? 0 : PRODUCER_FIELDS));
  writeHead(reply, stream);
  if (isFull) return writeFull(reply, stream, count < 0 ? DEFAULT_FULL_COUNT : count || Infinity);
  const { cursor } = stream;
  numberField(reply, NAMES.groups, stream.groups.size);
  reply.bulkBuffer(NAMES['first-entry']);
  if (cursor.first()) writeEntry(reply, cursor);
  else reply.nullBulk();
  reply.bulkBuffer(NAMES['last-entry']);
  if (cursor.last()) writeEntry(reply, cursor);
  else reply.nullBulk();
}

/** Only a stream that has used producers gets their fields, because some clients refuse a reply with unknown ones. */
function writeHead(reply: ReplySink, stream: Stream): void {
  const { nodeCount, producers } = stream;
  numberField(reply, NAMES.length, stream.size);
  numberField(reply, NAMES['radix-tree-keys'], nodeCount);
  // Streams have no radix tree here. A small tree in Redis has a root and one node per key.
  numberField(reply, NAMES['radix-tree-nodes'], nodeCount + 1);
  idField(reply, NAMES['last-generated-id'], stream.lastId);
  idField(reply, NAMES['max-deleted-entry-id'], stream.maxDeletedId);
  numberField(reply, NAMES['entries-added'], stream.entriesAdded);
  idField(reply, NAMES['recorded-first-entry-id'], stream.firstId);
  if (producers === null) return;
  numberField(reply, NAMES['idmp-duration'], producers.durationSeconds);
  numberField(reply, NAMES['idmp-maxsize'], producers.maxSize);
  numberField(reply, NAMES['pids-tracked'], producers.byName.size);
  numberField(reply, NAMES['iids-tracked'], producers.idCount);
  numberField(reply, NAMES['iids-added'], producers.idsAdded);
  numberField(reply, NAMES['iids-duplicates'], producers.duplicates);
}

function writePosition(reply: ReplySink, stream: Stream, group: Group): void {
  idField(reply, NAMES['last-delivered-id'], group.lastDeliveredId);
  numberField(reply, NAMES['entries-read'], group.entriesRead);
  numberField(reply, NAMES.lag, lagOf(stream, group));
}

function writeFull(reply: ReplySink, stream: Stream, maxCount: number): void {
  reply.bulkBuffer(NAMES.entries);
  stream.cursor.first();
  writeEntries(reply, stream.cursor, Math.min(maxCount, stream.size));
  reply.bulkBuffer(NAMES.groups);
  reply.arrayHeader(stream.groups.size);
  for (const group of stream.groups.inOrder()) {
    beginItem(reply, group.pending.releasedCount > 0 ? 8 : 7, group.name);
    writePosition(reply, stream, group);
    writePending(reply, group, null, maxCount);
    reply.bulkBuffer(NAMES.consumers);
    reply.arrayHeader(group.consumers.size);
    for (const consumer of group.consumers.inOrder()) {
      beginItem(reply, 5, consumer.name);
      numberField(reply, NAMES['seen-time'], consumer.seenAtMs);
      numberField(reply, NAMES['active-time'], consumer.activeAtMs);
      writePending(reply, group, consumer, maxCount);
    }
  }
}

function writePending(reply: ReplySink, { pending }: Group, of: Consumer | null, maxCount: number): void {
  const size = of?.pendingCount ?? pending.size;
  numberField(reply, NAMES['pel-count'], size);
  if (of === null && pending.releasedCount > 0)
    numberField(reply, NAMES['nacked-count'], pending.releasedCount);
  reply.bulkBuffer(NAMES.pending);
  reply.arrayHeader(Math.min(maxCount, size));
  for (let has = pending.seek(MIN_ID, of), left = maxCount; has && left-- > 0; has = pending.next(of)) {
    reply.arrayHeader(of === null ? 4 : 3);
    writeId(reply, pending.current.id);
    if (of === null) reply.bulk(pending.consumer?.name ?? '');
    writeCounter(reply, pending.current.deliveredAtMs);
    writeCounter(reply, pending.current.deliveryCount);
  }
}

function groupsInfo(client: Client, request: Request): void {
  const { reply } = client;
  const stream = existingStream(client, request);
  if (stream === null) return;
  reply.arrayHeader(stream.groups.size);
  for (const group of stream.groups.inOrder()) {
    beginItem(reply, 6, group.name);
    numberField(reply, NAMES.consumers, group.consumers.size);
    numberField(reply, NAMES.pending, group.pending.size);
    writePosition(reply, stream, group);
  }
}

function consumersInfo(client: Client, request: Request): void {
  const { reply, server } = client;
  const { nowMs } = server.keyspace;
  const group = groupOfSubcommand(client, request, existingStream(client, request));
  if (group === undefined) return;
  reply.arrayHeader(group.consumers.size);
  for (const { name, pendingCount, seenAtMs, activeAtMs } of group.consumers.inOrder()) {
    beginItem(reply, 4, name);
    numberField(reply, NAMES.pending, pendingCount);
    numberField(reply, NAMES.idle, Math.max(0, nowMs - seenAtMs));
    numberField(reply, NAMES.inactive, activeAtMs === -1 ? -1 : nowMs - activeAtMs);
  }
}

function help(client: Client): void {
  writeHelp(client, 'xinfo', [
    ['CONSUMERS <key> <groupname>', 'Show the consumers of a group.'],
    ['GROUPS <key>', 'Show the consumer groups of a stream.'],
    ['STREAM <key> [FULL [COUNT <count>]', 'Show what is known of a stream.'],
  ]);
}
