/** XADD, and XSETID, which sets the id that the next entry must exceed. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { StreamId, WORD } from '../../../data/value-types/stream/stream-id.js';
import { MAX_NODE_BYTES, type Stream } from '../../../data/value-types/stream/stream.js';
import { possibleEntriesRead } from '../../../data/value-types/stream/groups/consumer-group-lag.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { integerAt } from '../arguments.js';
import { NO_SUCH_KEY, SYNTAX_ERROR, wrongArgumentCount } from '../error-texts.js';
import { writeAs } from '../typed-key-lookup.js';
import { idempotence } from './idempotent-producers.js';
import { idAt, INVALID_ID, refuse } from './ids.js';
import { withId } from './propagation.js';
import { MODE_SYNTAX } from './pending-reference-modes.js';
import { writeId } from './replies.js';
import { GROWS, updates, VARIES } from './shared-command-flags.js';
import { REFUSED, TRIM_SYNTAX, trimming, XTRIM } from './trimming.js';

const XADD = keyEvent('Stream', 'xadd');
const XSETID = keyEvent('Stream', 'xsetid');

export const addCommands = [
  updates(
    `xadd key@0 [NOMKSTREAM^6.2.0] ${MODE_SYNTAX} [idmp<IDMPAUTO=pid|IDMP=idmp{pid iid}>^8.6.0] [trim{${TRIM_SYNTAX}}] id-selector<*(auto-id)|id> data{field value}...`,
    -5,
    '5.0.0',
    'Appends an entry to a stream.',
    xadd,
    {
      ...GROWS,
      ...VARIES,
      complexity: 'O(1), O(N) in the entries trimmed',
      changes: [
        '6.2.0 `NOMKSTREAM`, `MINID` and `LIMIT`',
        '7.0.0 ids of the form `<ms>-*`',
        '8.2.0 `KEEPREF`, `DELREF` and `ACKED`',
      ],
    },
  ),
  updates(
    'xsetid key@0 last-id [ENTRIESADDED=entries-added:integer^7.0.0] [MAXDELETEDID=max-deleted-id^7.0.0]',
    -3,
    '5.0.0',
    'Sets the last id of a stream.',
    xsetid,
    { ...GROWS, changes: ['7.0.0 the options `ENTRIESADDED` and `MAXDELETEDID`'] },
  ),
];

type IdForm = 'next' | 'next-sequence' | 'exact';

const DASH = 45;
const ASTERISK = 42;

const id = new StreamId();
const maxDeletedId = new StreamId();

function xadd(client: Client, request: Request): void {
  trimming.reset();
  idempotence.reset();
  let makesStream = true;
  let idIndex = 2;
  while (idIndex < request.count && !request.is(idIndex, '*')) {
    let next = trimming.readOption(client, request, idIndex);
    if (next === idIndex) next = idempotence.readOption(client, request, idIndex);
    if (next === REFUSED) return;
    if (next === idIndex && !request.isWord(idIndex, 'nomkstream')) break;
    if (next === idIndex) makesStream = false;
    idIndex = Math.max(next, idIndex + 1);
  }
  const form = idIndex < request.count ? idFormAt(client, request, idIndex) : 'next';
  if (form === null || !trimming.complete(client, false)) return;
  const first = idIndex + 1;
  if (request.count - first < 2 || (request.count - first) % 2 === 1)
    return client.reply.error(wrongArgumentCount('xadd'));
  if (form === 'exact' && id.isMin)
    return client.reply.error('ERR The ID specified in XADD must be greater than 0-0');
  const entry = client.database.at(request, 1);
  const stream = writeAs(client, entry, STREAM);
  if (stream === null) return;
  if (!makesStream && !entry.exists) return client.reply.nullBulk();
  if (idempotence.isWanted && idempotence.repliesToDuplicate(client, request, stream, first, form === 'next'))
    return;
  if (chooseId(client, stream, form)) add(client, request, entry, stream, first);
}

function add(client: Client, request: Request, entry: Entry, stream: Stream, first: number): void {
  let argumentBytes = 0;
  for (let i = first; i < request.count; i++) argumentBytes += request.lengthOf(i);
  if (argumentBytes > MAX_NODE_BYTES) return client.reply.error('ERR Elements are too large to be stored');
  if (!entry.exists) stream.create();
  stream.append(id, request, first, argumentBytes);
  if (idempotence.isWanted) idempotence.record(request, stream, id);
  writeId(client.reply, id);
  entry.changed(XADD);
  if (trimming.trim(client, entry, stream) > 0) entry.notify(XTRIM);
  const optionCount = trimming.propagatedCount + idempotence.propagatedCount;
  const writer = client.server.dispatcher.propagateAs(client, 3 + optionCount + request.count - first);
  if (writer !== null) {
    idempotence.propagate(writer.text('XADD').copy(request, 1), request);
    trimming.propagate(writer, request, stream);
    withId(writer, id).copy(request, first, request.count);
  }
  trimming.finish(client, entry, stream);
  entry.ready();
}

/** Reads as much of the id as the argument has. Null after an error reply. */
function idFormAt(client: Client, request: Request, index: number): IdForm | null {
  if (request.is(index, '*')) return 'next';
  const { buffer } = request;
  const [start, end] = [request.startOf(index), request.endOf(index)];
  const lacksSequence = buffer[end - 1] === ASTERISK && buffer[end - 2] === DASH;
  if (
    !id.parse(buffer, start, lacksSequence ? end - 2 : end) ||
    (lacksSequence && buffer.indexOf(DASH, start) !== end - 2)
  )
    client.reply.error(INVALID_ID);
  else if (idempotence.isWanted && !client.isTrusted)
    client.reply.error('ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs');
  else return lacksSequence ? 'next-sequence' : 'exact';
  return null;
}

/** Completes the id of the new entry. Returns false after an error reply. */
function chooseId(client: Client, { lastId }: Stream, form: IdForm): boolean {
  if (lastId.isMax)
    return refuse(client, 'ERR The stream has exhausted the last possible ID, unable to add more items');
  if (form === 'next') {
    const { nowMs } = client.server.keyspace;
    if (id.setWords((nowMs / WORD) | 0, nowMs | 0, 0, 0).compare(lastId) <= 0) id.set(lastId).step(1);
    return true;
  }
  const follows = form === 'next-sequence' && id.hasMsOf(lastId);
  if (follows) id.set(lastId).step(1);
  // When the sequence numbers of the requested millisecond are exhausted, the next millisecond is not used.
  const isValid = follows ? id.hasMsOf(lastId) : id.compare(lastId) > 0;
  return (
    isValid ||
    refuse(client, 'ERR The ID specified in XADD is equal or smaller than the target stream top item')
  );
}

function xsetid(client: Client, request: Request): void {
  const { reply } = client;
  if (!idAt(client, request, 2, id)) return;
  let entriesAdded = -1;
  maxDeletedId.setParts(0, 0);
  for (let i = 3; i < request.count; i += 2) {
    if (i + 1 < request.count && request.isWord(i, 'entriesadded')) {
      entriesAdded = integerAt(client, request, i + 1);
      if (Number.isNaN(entriesAdded)) return;
      if (entriesAdded < 0) return reply.error('ERR entries_added must be positive');
    } else if (i + 1 < request.count && request.isWord(i, 'maxdeletedid')) {
      if (!idAt(client, request, i + 1, maxDeletedId)) return;
      if (id.compare(maxDeletedId) < 0)
        return reply.error(
          'ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id',
        );
    } else return reply.error(SYNTAX_ERROR);
  }
  const entry = client.database.at(request, 1);
  const stream = writeAs(client, entry, STREAM);
  if (stream === null) return;
  if (!entry.exists) return reply.error(NO_SUCH_KEY);
  if (id.compare(stream.maxDeletedId) < 0)
    return reply.error('ERR The ID specified in XSETID is smaller than current max_deleted_entry_id');
  if (stream.cursor.last() && id.compare(stream.cursor.id) < 0)
    return reply.error('ERR The ID specified in XSETID is smaller than the target stream top item');
  if (entriesAdded !== -1 && stream.size > entriesAdded)
    return reply.error('ERR The entries_added specified in XSETID is smaller than the target stream length');
  stream.setCounters(
    id,
    maxDeletedId.isMin ? stream.maxDeletedId : maxDeletedId,
    entriesAdded === -1 ? stream.entriesAdded : entriesAdded,
  );
  if (entriesAdded !== -1)
    for (const group of stream.groups.values())
      group.entriesRead = possibleEntriesRead(stream, group.entriesRead);
  reply.ok();
  entry.keyspace.dirty++;
  entry.notify(XSETID);
}
