/** Commands that find keys: KEYS, SCAN, RANDOMKEY. They leave out the keys of slots that are being imported. */
import type { Entry } from '../../keyspace/entry.js';
import { isWord } from '../../resp/ascii.js';
import { equalBytes } from '../../resp/byte-ranges.js';
import { rangeMatchesGlob } from '../../resp/glob.js';
import type { Request } from '../../resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { SlotRules } from '../../server/dispatch/slot-rules.js';
import { typeOf } from '../../value-types/index.js';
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

/** The keys of a reply, where they lie in their records. */
class FoundKeys {
  private readonly buffers: Buffer[] = [];
  private readonly bounds: number[] = [];

  get count(): number {
    return this.buffers.length;
  }

  add({ keyBytes, keyStart, keyLength }: Entry): void {
    this.buffers.push(keyBytes);
    this.bounds.push(keyStart, keyStart + keyLength);
  }

  write({ reply }: Client): void {
    const { buffers, bounds } = this;
    for (let i = 0; i < buffers.length; i++) reply.bulkBuffer(buffers[i], bounds[2 * i], bounds[2 * i + 1]);
  }
}

function isListed(entry: Entry, pattern: string | null): boolean {
  const { keyBytes, keyStart, keyLength } = entry;
  if (pattern !== null && !rangeMatchesGlob(pattern, keyBytes, keyStart, keyStart + keyLength)) return false;
  return entry.keyspace.hiddenSlots?.hasKey(entry.key) !== true;
}

function isExpiryDeferred(entry: Entry): boolean {
  return entry.isExpired && entry.keyspace.hooks.isMoving(entry);
}

function keys(client: Client, request: Request): void {
  const pattern = request.text(1);
  const { buffer } = request;
  const patternStart = request.startOf(1);
  // Most patterns begin with plain bytes, which are compared as words.
  const plainBytes = pattern.search(/[*?[\\]|$/);
  const rest = pattern.slice(plainBytes);
  const found = new FoundKeys();
  client.database.forEachWhere(
    (bytes, start, end) =>
      end - start >= plainBytes &&
      equalBytes(bytes, start, buffer, patternStart, plainBytes) &&
      rangeMatchesGlob(rest, bytes, start + plainBytes, end),
    (entry) => {
      if (isListed(entry, null) && !entry.isExpired) found.add(entry);
    },
  );
  client.reply.arrayHeader(found.count);
  found.write(client);
}

function scan(client: Client, request: Request): void {
  const rules = client.fence === null ? null : client.server.slotRules;
  if (rules !== null && request.isWord(1, 'slots')) return scanForProxy(client, request, rules);
  const cursor = cursorAt(client, request, 1);
  const options = Number.isNaN(cursor) ? null : scanOptions(client, request, 2, 'type');
  if (options === null) return;
  const found = new FoundKeys();
  const next = client.database.scan(cursor, options.count, collector(options, found));
  writeScanHead(client, next, found.count);
  found.write(client);
}

function scanForProxy(client: Client, request: Request, rules: SlotRules): void {
  const options = scanOptions(client, request, FIRST_OPTION, 'type');
  const found = new FoundKeys();
  if (options === null || !scanSlots(client, request, rules, options.count, collector(options, found)))
    return;
  client.reply.arrayHeader(found.count);
  found.write(client);
}

function collector({ pattern, type }: ScanOptions, found: FoundKeys): (entry: Entry) => void {
  return (entry) => {
    if (!isListed(entry, pattern) || isExpiryDeferred(entry) || !entry.forPeek().exists) return;
    if (type === null || isWord(type, typeOf(entry).name)) found.add(entry);
  };
}

function randomkey({ database, reply, server }: Client): void {
  const { keyspace } = server;
  for (let tries = 1; ; tries++) {
    const entry = keyspace.visibleSize(database) === 0 ? undefined : database.random(server.platform.random);
    if (entry === undefined) return reply.nullBulk();
    if (keyspace.hiddenSlots?.hasKey(entry.key) === true) continue;
    // A replica or a paused master deletes no expired keys. When all keys may have expired, the search must end.
    const isDeferred = isExpiryDeferred(entry);
    const deletes = !isDeferred && keyspace.expiryMode === 'delete' && !keyspace.expiryPaused;
    const givesUp = !deletes && tries > MAX_TRIES && database.expiringSize === database.size;
    if ((!isDeferred && entry.forPeek().exists) || givesUp) return reply.bulk(entry.key);
  }
}
