/** XACK, XNACK and XPENDING: acknowledge, release and list pending entries. */
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { Group } from '../../../data/value-types/stream/groups/group.js';
import type { Consumer } from '../../../data/value-types/stream/groups/pending-entries.js';
import { MIN_ID, StreamId } from '../../../data/value-types/stream/stream-id.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { integerAt } from '../arguments.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { readAs, writeAs } from '../typed-key-lookup.js';
import { groupOfKey } from './groups.js';
import { idList, IDS_SYNTAX, isIdList, readIdList, type IdListErrors } from './id-list.js';
import { areIds, boundAt, parseId } from './ids.js';
import { writeCounter, writeId } from './replies.js';
import { reads, updates, VARIES } from './shared-command-flags.js';

export const pendingCommands = [
  updates('xack key@0 group ID:string...', -4, '5.0.0', 'Acknowledges entries for a group.', xack),
  updates(
    `xnack key@0 group mode<SILENT|FAIL|FATAL> ${IDS_SYNTAX} [RETRYCOUNT=count:integer] [FORCE]`,
    -7,
    '8.8.0',
    'Releases pending entries, so that other consumers can claim them immediately.',
    xnack,
    { executedBy: ['redis8'] },
  ),
  reads(
    'xpending key@0 group [filters{[IDLE=min-idle-time:integer^6.2.0] start end count:integer [consumer]}]',
    -3,
    '5.0.0',
    'Lists entries that were delivered and not acknowledged.',
    xpending,
    { ...VARIES, changes: ['6.2.0 the option `IDLE`, and exclusive ranges'] },
  ),
];

const ID_LIST_ERRORS: IdListErrors = [
  'ERR numids must be a positive integer',
  "ERR number of IDs doesn't match numids",
];
const FATAL_COUNT = 2 ** 63;

const id = new StreamId();
const end = new StreamId();

function xack(client: Client, request: Request): void {
  const stream = writeAs(client, client.database.at(request, 1), STREAM);
  if (stream === null) return;
  const group = stream.groups.at(request, 2);
  if (group === undefined) return client.reply.integer(0);
  if (!areIds(client, request, 3)) return;
  let count = 0;
  for (let i = 3; i < request.count; i++) if (parseId(request, i, id) && group.pending.remove(id)) count++;
  stream.updateVariant();
  client.server.keyspace.dirty += count;
  client.reply.integer(count);
}

function xnack(client: Client, request: Request): void {
  const { reply } = client;
  const entry = client.database.at(request, 1);
  const stream = writeAs(client, entry, STREAM);
  const pending = groupOfKey(client, request, stream)?.pending;
  if (stream === null || pending === undefined) return;
  const isSilent = request.isWord(3, 'silent');
  let deliveryCount = request.isWord(3, 'fatal') ? FATAL_COUNT : -1;
  if (!isSilent && deliveryCount === -1 && !request.isWord(3, 'fail'))
    return reply.error('ERR mode must be SILENT, FAIL, or FATAL');
  let isForced = false;
  idList.from = 0;
  for (let i = 4; i < request.count; i++) {
    if (isIdList(request, i)) {
      if (!readIdList(client, request, i, ID_LIST_ERRORS)) return;
      i = idList.to - 1;
    } else if (request.isWord(i, 'force')) isForced = true;
    else if (request.isWord(i, 'retrycount') && i + 1 < request.count) {
      deliveryCount = integerAt(client, request, ++i);
      if (Number.isNaN(deliveryCount)) return;
      if (deliveryCount < 0) return reply.error('ERR Invalid RETRYCOUNT value, must be >= 0');
    } else return reply.error(`ERR Unrecognized XNACK option '${request.text(i)}'`);
  }
  if (idList.from === 0) return reply.error('ERR syntax error, expected IDS keyword');
  if (!areIds(client, request, idList.from, idList.to)) return;
  let count = 0;
  for (let i = idList.from; i < idList.to; i++) {
    parseId(request, i, id);
    const isPending = pending.find(id);
    if (!isPending && !(isForced && stream.cursor.find(id))) continue;
    const deliveries = isPending ? pending.current.deliveryCount : 0;
    pending.release(id, deliveryCount !== -1 ? deliveryCount : Math.max(0, deliveries - (isSilent ? 1 : 0)));
    count++;
  }
  stream.updateVariant();
  entry.keyspace.dirty += count;
  reply.integer(count);
  if (count > 0) entry.ready();
}

function xpending(client: Client, request: Request): void {
  const { reply } = client;
  const { count } = request;
  if (count === 3)
    return writeSummary(reply, groupOfKey(client, request, readAs(client, request, 1, STREAM)));
  if (count < 6 || count > 9) return reply.error(SYNTAX_ERROR);
  const first = request.isWord(3, 'idle') ? 5 : 3;
  const minIdleMs = first === 5 ? integerAt(client, request, 4) : 0;
  if (Number.isNaN(minIdleMs)) return;
  if (count < first + 3) return reply.error(SYNTAX_ERROR);
  const maxCount = integerAt(client, request, first + 2);
  if (Number.isNaN(maxCount) || !boundAt(client, request, first, id, 'start')) return;
  if (!boundAt(client, request, first + 1, end, 'end')) return;
  const group = groupOfKey(client, request, readAs(client, request, 1, STREAM));
  if (group === undefined) return;
  const of = count > first + 3 ? group.consumers.at(request, first + 3) : null;
  if (of === undefined) reply.arrayHeader(0);
  else writeDetails(client, group, of, minIdleMs, maxCount);
}

/** Writes the number of pending entries, the lowest and highest id, and the number for each consumer. */
function writeSummary(reply: ReplySink, group: Group | undefined): void {
  if (group === undefined) return;
  const { pending } = group;
  reply.arrayHeader(4);
  reply.integer(pending.size);
  if (!pending.seek(MIN_ID)) {
    reply.nullBulk();
    reply.nullBulk();
    return reply.nullArray();
  }
  writeId(reply, pending.current.id);
  pending.last();
  writeId(reply, pending.current.id);
  const busy = group.consumers.inOrder().filter(({ pendingCount }) => pendingCount > 0);
  reply.arrayHeader(busy.length);
  for (const { name, pendingCount } of busy) {
    reply.arrayHeader(2);
    reply.bulk(name);
    reply.bulkInteger(pendingCount);
  }
}

/** Writes the pending entries from `id` to `end`. A first pass counts them. */
function writeDetails(
  { reply, server }: Client,
  { pending }: Group,
  of: Consumer | null,
  minIdleMs: number,
  maxCount: number,
): void {
  const { nowMs } = server.keyspace;
  const { current } = pending;
  let count = 0;
  for (
    let has = pending.seek(id, of);
    has && count < maxCount && current.id.compare(end) <= 0;
    has = pending.next(of)
  )
    if (minIdleMs === 0 || current.isIdle(nowMs, minIdleMs)) count++;
  reply.arrayHeader(count);
  for (pending.seek(id, of); count > 0; pending.next(of)) {
    if (minIdleMs !== 0 && !current.isIdle(nowMs, minIdleMs)) continue;
    const { consumer } = pending;
    reply.arrayHeader(4);
    writeId(reply, current.id);
    reply.bulk(consumer?.name ?? '');
    reply.integer(consumer === null ? -1 : Math.max(0, nowMs - current.deliveredAtMs));
    writeCounter(reply, current.deliveryCount);
    count--;
  }
}
