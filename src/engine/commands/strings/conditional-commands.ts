/** Commands and options that depend on the current value of a string, or on its digest. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { DELETED } from '../../../data/keyspace/key-events.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import { equalBytes } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { STRING } from '../../../data/value-types/string/type.js';
import { xxh3 } from '../../../data/value-types/string/xxh3.js';
import { commandsWith } from '../declaration.js';
import { wrongArgumentCount } from '../error-texts.js';
import { asType } from '../typed-key-lookup.js';

const COMPARISONS = ['ifeq', 'ifne', 'ifdeq', 'ifdne'] as const;
export type Comparison = (typeof COMPARISONS)[number];

const DIGEST_LENGTH = 16;

const compares = commandsWith({
  group: 'string',
  complexity: 'O(N) in the length of the string',
  flags: ['write', 'fast'],
});

export const comparisonCommands = [
  compares('digest key@0', 2, '8.4.0', 'Tells the XXH3 hash of a string.', digest, {
    flags: ['readonly', 'fast'],
    keys: [keyAt(1, 'RO', 'access')],
  }),
  compares(
    'delex key@0 [condition<IFEQ=ifeq-value|IFNE=ifne-value|IFDEQ=ifdeq-digest:integer|IFDNE=ifdne-digest:integer>]',
    -2,
    '8.4.0',
    'Deletes a key, if its string meets a condition.',
    delex,
    {
      executedBy: ['redis8'],
      keys: [keyAt(1, 'RW', 'delete', 'variable_flags')],
      keyFlags: ({ count }) => (count === 2 ? ['RM', 'delete'] : ['RW', 'access', 'delete']),
    },
  ),
  compares('delifeq key@0 value', 3, '9.0.0', 'Deletes a string if it has a value.', delifeq, {
    executedBy: ['valkey9'],
    keys: [keyAt(1, 'RM', 'delete')],
  }),
];

export function comparisonAt(request: Request, index: number): Comparison | null {
  for (const comparison of COMPARISONS) if (request.isWord(index, comparison)) return comparison;
  return null;
}

/** Returns false after an error for a digest of the wrong length. */
export function hasValidOperand(
  client: Client,
  comparison: Comparison,
  request: Request,
  index: number,
): boolean {
  if (comparison === 'ifeq' || comparison === 'ifne' || request.lengthOf(index) === DIGEST_LENGTH)
    return true;
  client.reply.error('ERR must be exactly 16 hexadecimal characters');
  return false;
}

/** Compares a string with an argument. A missing key differs from everything. */
export function holdsFor(comparison: Comparison, entry: Entry, request: Request, index: number): boolean {
  const { bytes, start, length } = entry;
  const isEqual =
    entry.exists &&
    (comparison === 'ifeq' || comparison === 'ifne'
      ? length === request.lengthOf(index) &&
        equalBytes(bytes, start, request.buffer, request.startOf(index), length)
      : request.isWord(index, xxh3(bytes, start, length)));
  return isEqual === (comparison === 'ifeq' || comparison === 'ifdeq');
}

function digest(client: Client, request: Request): void {
  const entry = client.database.at(request, 1).forRead();
  if (!entry.exists) client.reply.nullBulk();
  else if (asType(client, entry, STRING) !== null)
    client.reply.bulk(xxh3(entry.bytes, entry.start, entry.length));
}

function delex(client: Client, request: Request): void {
  const { reply } = client;
  if (request.count !== 2 && request.count !== 4) return reply.error(wrongArgumentCount('delex'));
  const entry = client.database.at(request, 1).forWrite();
  if (!entry.exists || request.count === 2) return deleteIf(client, request, entry, entry.exists);
  if (entry.type !== TypeCode.String)
    return reply.error('ERR Key should be of string type if conditions are specified');
  const comparison = comparisonAt(request, 2);
  if (comparison === null) return reply.error('ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE');
  if (hasValidOperand(client, comparison, request, 3))
    deleteIf(client, request, entry, holdsFor(comparison, entry, request, 3));
}

function delifeq(client: Client, request: Request): void {
  const entry = client.database.at(request, 1).forWrite();
  if (asType(client, entry, STRING) !== null)
    deleteIf(client, request, entry, holdsFor('ifeq', entry, request, 2));
}

function deleteIf(client: Client, request: Request, entry: Entry, isMet: boolean): void {
  client.reply.integer(isMet ? 1 : 0);
  if (!isMet) return;
  entry.remove();
  entry.changed(DELETED);
  client.server.dispatcher.propagateAs(client, 2)?.text('DEL').copy(request, 1);
}
