/** XGROUP: creates, changes and removes consumer groups and their consumers. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent, type KeyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandSpec } from '../../server/dispatch/command.js';
import type { Group } from '../../../data/value-types/stream/groups/group.js';
import type { Consumer } from '../../../data/value-types/stream/groups/pending-entries.js';
import { possibleEntriesRead } from '../../../data/value-types/stream/groups/consumer-group-lag.js';
import { StreamId } from '../../../data/value-types/stream/stream-id.js';
import type { Stream } from '../../../data/value-types/stream/stream.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { writeHelp } from '../help.js';
import { writeAs } from '../typed-key-lookup.js';
import { subcommandError } from '../subcommand-error.js';
import { idAt, parseEdge, refuse } from './ids.js';
import { CONTAINER, describes } from './shared-command-flags.js';

const CREATED = keyEvent('Stream', 'xgroup-create');
const MOVED = keyEvent('Stream', 'xgroup-setid');
const DESTROYED = keyEvent('Stream', 'xgroup-destroy');
const CONSUMER_CREATED = keyEvent('Stream', 'xgroup-createconsumer');
const CONSUMER_DELETED = keyEvent('Stream', 'xgroup-delconsumer');

const KEY_REQUIRED =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM ' +
  'option to create an empty stream automatically.';

const ONE = { group: 'stream', complexity: 'O(1)' };
const creates = commandsWith({ ...ONE, flags: ['write', 'denyoom'], keys: [keyAt(2, 'RW', 'insert')] });
const moves = commandsWith({ ...ONE, flags: ['write'], keys: [keyAt(2, 'RW', 'update')] });
const removes = commandsWith({
  group: 'stream',
  complexity: 'O(N) in the entries pending',
  flags: ['write'],
  keys: [keyAt(2, 'RW', 'delete')],
});
const ENTRIES_READ = { changes: ['7.0.0 the option `ENTRIESREAD`'] };

export const groupCommand: CommandSpec = {
  ...CONTAINER,
  name: 'xgroup',
  summary: 'Manages consumer groups.',
  subcommands: [
    creates(
      'create key@0 group id-selector<id|$(new-id)> [MKSTREAM] [ENTRIESREAD=entries-read:integer]',
      -5,
      '5.0.0',
      'Makes a consumer group.',
      create,
      ENTRIES_READ,
    ),
    moves(
      'setid key@0 group id-selector<id|$(new-id)> [ENTRIESREAD=entriesread:integer/entries-read]',
      -5,
      '5.0.0',
      'Sets how far a group has read.',
      setId,
      ENTRIES_READ,
    ),
    removes('destroy key@0 group', 4, '5.0.0', 'Removes a consumer group.', destroy),
    creates('createconsumer key@0 group consumer', 5, '6.2.0', 'Makes a consumer.', createConsumer),
    removes('delconsumer key@0 group consumer', 5, '5.0.0', 'Removes a consumer.', deleteConsumer),
    describes('help', 2, '5.0.0', 'Describes the subcommands.', help),
  ],
};

const id = new StreamId();
/** The options of the running CREATE or SETID. */
const options: { makesStream: boolean; entriesRead: number | null } = {
  makesStream: false,
  entriesRead: null,
};

/** The consumer that an argument names, which counts as seen. It is created if it does not exist. */
export function visitConsumer(entry: Entry, group: Group, request: Request, index: number): Consumer {
  const consumer = group.consumers.at(request, index) ?? addConsumer(entry, group, request.text(index));
  consumer.seenAtMs = entry.keyspace.nowMs;
  return consumer;
}

/** The group in argument 2 of a command whose key is argument 1; undefined after an error reply. */
export function groupOfKey(client: Client, request: Request, stream: Stream | null): Group | undefined {
  const group = stream?.groups.at(request, 2);
  if (stream !== null && group === undefined)
    client.reply.error(`NOGROUP No such key '${request.text(1)}' or consumer group '${request.text(2)}'`);
  return group;
}

/** The group in argument 3 of a subcommand; undefined after an error reply. */
export function groupOfSubcommand(
  client: Client,
  request: Request,
  stream: Stream | null,
): Group | undefined {
  const group = stream?.groups.at(request, 3);
  if (stream !== null && group === undefined)
    client.reply.error(
      `NOGROUP No such consumer group '${request.text(3)}' for key name '${request.text(2)}'`,
    );
  return group;
}

function addConsumer(entry: Entry, group: Group, name: string): Consumer {
  const consumer = group.addConsumer(name, entry.keyspace.nowMs);
  recordChange(entry, CONSUMER_CREATED);
  return consumer;
}

/** Counts a change of a group and sends the keyspace notification. WATCH ignores changes of groups. */
function recordChange(entry: Entry, event: KeyEvent): void {
  entry.keyspace.dirty++;
  entry.notify(event);
}

function readOptions(client: Client, request: Request, mayMakeStream: boolean): boolean {
  options.makesStream = false;
  options.entriesRead = null;
  for (let i = 5; i < request.count; i++) {
    if (mayMakeStream && request.isWord(i, 'mkstream')) options.makesStream = true;
    else if (request.isWord(i, 'entriesread') && i + 1 < request.count) {
      const count = integerAt(client, request, ++i);
      if (Number.isNaN(count)) return false;
      if (count < -1) return refuse(client, 'ERR value for ENTRIESREAD must be positive or -1');
      options.entriesRead = count === -1 ? null : count;
    } else return refuse(client, subcommandError('xgroup', request.text(1)));
  }
  return true;
}

function existingStream(client: Client, entry: Entry): Stream | null {
  const stream = writeAs(client, entry, STREAM);
  if (stream === null || entry.exists) return stream;
  client.reply.error(KEY_REQUIRED);
  return null;
}

function create(client: Client, request: Request): void {
  if (!readOptions(client, request, true)) return;
  const entry = client.database.at(request, 2);
  const stream = options.makesStream ? writeAs(client, entry, STREAM) : existingStream(client, entry);
  if (stream === null) return;
  if (request.is(4, '$')) id.set(stream.lastId);
  else if (!idAt(client, request, 4, id)) return;
  const name = request.text(3);
  if (stream.groups.get(name) !== undefined)
    return client.reply.error('BUSYGROUP Consumer Group name already exists');
  if (!entry.exists) {
    stream.create();
    entry.touch();
  }
  stream.addGroup(name, id, possibleEntriesRead(stream, options.entriesRead));
  client.reply.ok();
  recordChange(entry, CREATED);
}

function setId(client: Client, request: Request): void {
  if (!readOptions(client, request, false)) return;
  const entry = client.database.at(request, 2);
  const stream = existingStream(client, entry);
  const group = groupOfSubcommand(client, request, stream);
  if (stream === null || group === undefined) return;
  if (request.is(4, '$')) id.set(stream.lastId);
  else if (!parseEdge(request, 4, id) && !idAt(client, request, 4, id)) return;
  group.lastDeliveredId.set(id);
  group.entriesRead = possibleEntriesRead(stream, options.entriesRead);
  client.reply.ok();
  recordChange(entry, MOVED);
}

function destroy(client: Client, request: Request): void {
  const entry = client.database.at(request, 2);
  const stream = existingStream(client, entry);
  if (stream === null) return;
  const group = stream.groups.at(request, 3);
  client.reply.integer(group === undefined ? 0 : 1);
  if (group === undefined) return;
  stream.removeGroup(group);
  stream.updateVariant();
  recordChange(entry, DESTROYED);
  // The clients that wait for entries of the group get an error.
  entry.ready();
}

function createConsumer(client: Client, request: Request): void {
  const entry = client.database.at(request, 2);
  const group = groupOfSubcommand(client, request, existingStream(client, entry));
  if (group === undefined) return;
  const name = request.text(4);
  const isNew = group.consumers.get(name) === undefined;
  if (isNew) addConsumer(entry, group, name);
  client.reply.integer(isNew ? 1 : 0);
}

function deleteConsumer(client: Client, request: Request): void {
  const entry = client.database.at(request, 2);
  const group = groupOfSubcommand(client, request, existingStream(client, entry));
  if (group === undefined) return;
  const consumer = group.consumers.at(request, 4);
  client.reply.integer(consumer?.pendingCount ?? 0);
  if (consumer === undefined) return;
  group.removeConsumer(consumer);
  recordChange(entry, CONSUMER_DELETED);
}

function help(client: Client): void {
  writeHelp(client, 'xgroup', [
    ['CREATE <key> <groupname> <id|$> [MKSTREAM] [ENTRIESREAD <entries-read>]', 'Make a consumer group.'],
    ['CREATECONSUMER <key> <groupname> <consumer>', 'Make a consumer.'],
    ['DELCONSUMER <key> <groupname> <consumer>', 'Remove a consumer.'],
    ['DESTROY <key> <groupname>', 'Remove a consumer group.'],
    ['SETID <key> <groupname> <id|$> [ENTRIESREAD <entries-read>]', 'Set how far a group has read.'],
  ]);
}
