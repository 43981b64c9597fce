/** APPEND and SETRANGE: commands that change a string value in place. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { setRange, StringVariant } from '../../../data/value-types/string/string.js';
import { STRING } from '../../../data/value-types/string/type.js';
import { integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { asType } from '../typed-key-lookup.js';
import { mayGrow } from '../memory-check.js';
import { mayHaveLength } from '../value-length.js';

const APPEND = keyEvent('String', 'append');
const SETRANGE = keyEvent('String', 'setrange');

const changes = commandsWith({ group: 'string', flags: ['write', 'denyoom'] });

export const changeCommands = [
  changes('append key@0 value', 3, '2.0.0', 'Adds to the end of a string.', append, {
    complexity: 'O(1) amortized',
    flags: ['write', 'denyoom', 'fast'],
    keys: [keyAt(1, 'RW', 'insert')],
  }),
  changes('setrange key@0 offset:integer value', 4, '2.2.0', 'Overwrites part of a string.', setrange, {
    complexity: 'O(1) amortized, apart from the bytes written',
    keys: [keyAt(1, 'RW', 'update')],
  }),
];

function append(client: Client, request: Request): void {
  const entry = client.database.at(request, 1);
  if (asType(client, entry.forWrite(), STRING) === null) return;
  const length = entry.length + request.lengthOf(2);
  if (!mayHaveLength(client, length) || !mayGrow(client, entry, length)) return;
  const { exists } = entry;
  setRange(entry, entry.length, request.buffer, request.startOf(2), request.lengthOf(2));
  if (!exists) entry.setVariant(StringVariant.AsGiven);
  entry.changed(APPEND);
  client.reply.integer(entry.length);
}

function setrange(client: Client, request: Request): void {
  const offset = integerAt(client, request, 2);
  if (Number.isNaN(offset)) return;
  if (offset < 0) return client.reply.error('ERR offset is out of range');
  const entry = client.database.at(request, 1);
  if (asType(client, entry.forWrite(), STRING) === null) return;
  const length = request.lengthOf(3);
  if (length > 0) {
    if (!mayHaveLength(client, offset + length) || !mayGrow(client, entry, offset + length)) return;
    setRange(entry, offset, request.buffer, request.startOf(3), length);
    entry.changed(SETRANGE);
  }
  client.reply.integer(entry.length);
}
