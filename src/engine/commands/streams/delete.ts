/** Commands that remove entries: XTRIM, XDEL, XDELEX and XACKDEL. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { StreamId } from '../../../data/value-types/stream/stream-id.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { writeAs } from '../typed-key-lookup.js';
import { idList, IDS_SYNTAX, isIdList, readIdList, type IdListErrors } from './id-list.js';
import { areIds, parseId } from './ids.js';
import { propagateDeletion } from './propagation.js';
import {
  acknowledge,
  isPending,
  isUnread,
  MODE_SYNTAX,
  modeAt,
  type Mode,
} from './pending-reference-modes.js';
import { DELETES, updates, VARIES } from './shared-command-flags.js';
import { REFUSED, TRIM_SYNTAX, trimming, XTRIM } from './trimming.js';

const XDEL = keyEvent('Stream', 'xdel');

export const deleteCommands = [
  updates(
    `xtrim key@0 trim{${TRIM_SYNTAX} ${MODE_SYNTAX}}`,
    -4,
    '5.0.0',
    'Removes the oldest entries of a stream.',
    xtrim,
    {
      ...DELETES,
      ...VARIES,
      changes: ['6.2.0 `MINID` and `LIMIT`', '8.2.0 `KEEPREF`, `DELREF` and `ACKED`'],
      complexity: 'O(N) in the entries removed',
      flags: ['write'],
    },
  ),
  updates('xdel key@0 ID:string...', -3, '5.0.0', 'Deletes entries of a stream.', xdel, DELETES),
  updates(
    `xdelex key@0 ${MODE_SYNTAX} ${IDS_SYNTAX}`,
    -5,
    '8.2.0',
    'Deletes entries of a stream, with regard to its groups.',
    (client, request) => deleteListed(client, request, false),
    { ...DELETES, executedBy: ['redis8'] },
  ),
  updates(
    `xackdel key@0 group ${MODE_SYNTAX} ${IDS_SYNTAX}`,
    -6,
    '8.2.0',
    'Acknowledges entries for a group and deletes them.',
    (client, request) => deleteListed(client, request, true),
    { keys: [keyAt(1, 'RW', 'update', 'delete')], executedBy: ['redis8'] },
  ),
];

/** The replies of XDELEX and XACKDEL for each id. */
const enum Outcome {
  Missing = -1,
  Deleted = 1,
  Kept = 2,
}

const ID_LIST_ERRORS: IdListErrors = [
  'ERR Number of IDs must be a positive integer',
  'ERR The `numids` parameter must match the number of arguments',
];

const id = new StreamId();

function xtrim(client: Client, request: Request): void {
  trimming.reset();
  for (let i = 2; i < request.count;) {
    const next = trimming.readOption(client, request, i);
    if (next === REFUSED) return;
    if (next === i) return client.reply.error(SYNTAX_ERROR);
    i = next;
  }
  if (!trimming.complete(client, true)) return;
  const entry = client.database.at(request, 1);
  const stream = writeAs(client, entry, STREAM);
  if (stream === null) return;
  const removed = trimming.trim(client, entry, stream);
  client.reply.integer(removed);
  if (removed === 0) return;
  const writer = client.server.dispatcher.propagateAs(client, 2 + trimming.propagatedCount);
  if (writer !== null) trimming.propagate(writer.text('XTRIM').copy(request, 1), request, stream);
  trimming.finish(client, entry, stream);
  entry.changed(XTRIM, removed);
}

function xdel(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  const stream = writeAs(client, entry, STREAM);
  if (stream === null || (entry.exists && !areIds(client, request, 2))) return;
  let deleted = 0;
  for (let i = 2; i < request.count; i++) if (parseId(request, i, id) && stream.remove(id)) deleted++;
  if (deleted > 0) entry.changed(XDEL, deleted);
  client.reply.integer(deleted);
}

/** Reads the mode and the list of ids, in any order. Null after an error reply. */
function readOptions(client: Client, request: Request, from: number): Mode | null {
  let mode: Mode | null = null;
  for (let i = from; i < request.count; i++) {
    if (isIdList(request, i)) {
      if (!readIdList(client, request, i, ID_LIST_ERRORS)) return null;
      i = idList.to - 1;
    } else if (mode !== null || (mode = modeAt(request, i)) === null) {
      client.reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  // The arity leaves no valid options without a list.
  return mode ?? 'keepref';
}

/** XDELEX, and XACKDEL if `hasGroup`. They are propagated as XACK and XDEL. */
function deleteListed(client: Client, request: Request, hasGroup: boolean): void {
  const { reply } = client;
  const entry = client.database.at(request, 1);
  const stream = writeAs(client, entry, STREAM);
  const mode = stream === null ? null : readOptions(client, request, hasGroup ? 3 : 2);
  if (stream === null || mode === null) return;
  const { from, to } = idList;
  const group = hasGroup ? stream.groups.at(request, 2) : undefined;
  const exists = hasGroup ? group !== undefined : entry.exists;
  if (exists && !areIds(client, request, from, to)) return;
  reply.arrayHeader(to - from);
  let deleted = 0;
  for (let i = from; i < to; i++) {
    parseId(request, i, id);
    if (!exists || (group !== undefined && !acknowledge(client, entry, group, id)))
      reply.integer(Outcome.Missing);
    else if (mode === 'acked' && (isUnread(stream, id) || isPending(stream, id))) reply.integer(Outcome.Kept);
    else {
      if (mode === 'delref')
        for (const other of stream.groups.inOrder()) acknowledge(client, entry, other, id);
      const isDeleted = stream.remove(id);
      if (isDeleted) {
        propagateDeletion(client, entry, id);
        deleted++;
      }
      reply.integer(isDeleted || hasGroup ? Outcome.Deleted : Outcome.Missing);
    }
  }
  stream.updateVariant();
  if (deleted > 0) entry.changed(XDEL, deleted);
}
