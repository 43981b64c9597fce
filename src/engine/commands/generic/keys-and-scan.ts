/** Commands that find keys: KEYS, SCAN, RANDOMKEY. They leave out the keys of slots that are being imported. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { KeyList } from '../../../data/keyspace/key-list.js';
import type { Keyspace } from '../../../data/keyspace/keyspace.js';
import { isWord } from '../../../base/resp/ascii.js';
import { slotOfRange } from '../../../base/resp/key-slot.js';
import { prepareGlob, type Glob } from '../../../base/resp/compiled-glob.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { SlotRules } from '../../server/dispatch/cluster-slot-rules.js';
import { typeOf } from '../../../data/value-types/index.js';
import { commandsWith } from '../declaration.js';
import { cursorAt, scanOptions, writeScanHead, type ScanOptions } from '../scanning.js';
import { FIRST_OPTION, scanSlots } from './slot-scan.js';

/** The number of attempts after which RANDOMKEY on a replica may return an expired key. */
const MAX_TRIES = 100;

const finds = commandsWith({ group: 'generic', flags: ['readonly', 'touches_arbitrary_keys'] });

export const listingCommands = [
  finds('keys pattern:pattern', 2, '1.0.0', 'Lists the keys that match a pattern.', keys, {
    complexity: 'O(N) in the keys of the database',
    flags: ['readonly'],
    categories: ['dangerous'],
    tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
  }),
  finds('randomkey', 1, '1.0.0', 'Picks a key at random.', randomkey, {
    complexity: 'O(1)',
    tips: ['request_policy:all_shards', 'response_policy:special', 'nondeterministic_output'],
  }),
  finds(
    'scan cursor:integer [MATCH=pattern:pattern] [COUNT=count:integer] [TYPE=type^6.0.0]',
    -2,
    '2.8.0',
    'Lists keys, some at a time.',
    scan,
    {
      changes: ['6.0.0 the option `TYPE`'],
      complexity: 'O(1) per call, O(N) for all keys',
      tips: ['nondeterministic_output', 'request_policy:special', 'response_policy:special'],
    },
  ),
];

function isListed(
  { hiddenSlots }: Keyspace,
  pattern: Glob | null,
  bytes: Buffer,
  start: number,
  end: number,
): boolean {
  if (pattern !== null && !pattern.matches(bytes, start, end)) return false;
  return hiddenSlots?.has(slotOfRange(bytes, start, end)) !== true;
}

function isEntryListed({ keyspace, keyBytes, keyStart, keyLength }: Entry, pattern: Glob | null): boolean {
  return isListed(keyspace, pattern, keyBytes, keyStart, keyStart + keyLength);
}

function isExpiryDeferred(entry: Entry): boolean {
  return entry.isExpired && entry.keyspace.hooks.isMoving(entry);
}

function keys(client: Client, request: Request): void {
  const pattern = prepareGlob(request.text(1));
  const { keyspace } = client.database;
  const found = client.database.keysWhere((bytes, start, end) =>
    isListed(keyspace, pattern, bytes, start, end),
  );
  client.reply.arrayHeader(found.count);
  found.write(client.reply);
}

function scan(client: Client, request: Request): void {
  const rules = client.fence === null ? null : (client.server.ports.cluster?.slotRules ?? null);
  if (rules !== null && request.isWord(1, 'slots')) return scanForProxy(client, request, rules);
  const cursor = cursorAt(client, request, 1);
  const options = Number.isNaN(cursor) ? null : scanOptions(client, request, 2, 'type');
  if (options === null) return;
  const found = new KeyList(client.database.table);
  const next = client.database.scan(cursor, options.count, collector(options, found));
  writeScanHead(client, next, found.count);
  found.write(client.reply);
}

function scanForProxy(client: Client, request: Request, rules: SlotRules): void {
  const options = scanOptions(client, request, FIRST_OPTION, 'type');
  const found = new KeyList(client.database.table);
  if (options === null || !scanSlots(client, request, rules, options.count, collector(options, found)))
    return;
  client.reply.arrayHeader(found.count);
  found.write(client.reply);
}

function collector({ pattern, type }: ScanOptions, found: KeyList): (entry: Entry) => void {
  return (entry) => {
    if (!isEntryListed(entry, pattern) || isExpiryDeferred(entry) || !entry.forPeek().exists) return;
    if (type === null || isWord(type, typeOf(entry).name)) entry.addTo(found);
  };
}

function randomkey({ database, reply, server }: Client): void {
  const { keyspace } = server;
  for (let tries = 1; ; tries++) {
    const entry = keyspace.visibleSize(database) === 0 ? undefined : database.random(server.platform.random);
    if (entry === undefined) return reply.nullBulk();
    if (!isEntryListed(entry, null)) continue;
    // A replica or a paused master deletes no expired keys, so the search must end even if all keys have expired.
    const isDeferred = isExpiryDeferred(entry);
    const deletes = !isDeferred && keyspace.expiryMode === 'delete' && !keyspace.expiryPaused;
    const givesUp = !deletes && tries > MAX_TRIES && database.expiringSize === database.size;
    if ((!isDeferred && entry.forPeek().exists) || givesUp) return reply.bulk(entry.key);
  }
}
