/** Strings in a database without a server. */
import type { Database } from '../../src/data/keyspace/database.js';
import { TypeCode } from '../../src/data/keyspace/value.js';

export function storeText(
  database: Database,
  key: string,
  text: string,
  expiresAtMs: number | null = null,
): void {
  const entry = database.named(key).forWrite();
  entry.resetExpiring(TypeCode.String, text.length, expiresAtMs);
  entry.bytes.latin1Write(text, entry.start, text.length);
}

export function removeKey(database: Database, key: string): boolean {
  const entry = database.named(key).forWrite();
  const { exists } = entry;
  if (exists) entry.remove();
  return exists;
}
