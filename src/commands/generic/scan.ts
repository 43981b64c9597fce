/** SCAN: iterates over the keys of a database in steps. */
import { isWord } from '../../resp/ascii.js';
import type { Client } from '../../server/clients/client.js';
import { cursorArgument, isMatch, scanOptions, writeScanReply } from '../scanning.js';

export function scan(client: Client, args: string[]): void {
  const cursor = cursorArgument(client, args[1]);
  if (Number.isNaN(cursor)) return;
  const options = scanOptions(client, args, 2);
  if (options === null) return;
  const { database } = client;
  const { hiddenSlots } = database.keyspace;
  const visited: string[] = [];
  const next = database.entries.scan(cursor, options.count, (entry) => {
    if (hiddenSlots?.hasKey(entry.key) === true) return;
    if (isMatch(options, entry.key)) visited.push(entry.key);
  });
  // peek() deletes expired keys, which is not possible while the dictionary is being scanned.
  const found = visited.filter((key) => {
    const entry = database.peek(key);
    return entry !== undefined && (options.type === null || isWord(options.type, entry.type));
  });
  writeScanReply(client, next, found);
}
