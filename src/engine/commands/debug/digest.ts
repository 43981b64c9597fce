/**
 * DEBUG DIGEST: one SHA-1 over the whole dataset, which shows whether two servers hold the same data. The result is equal to
 * that of a stock server. It includes whether a key expires, but not when.
 */
import type { Database } from '../../../data/keyspace/database.js';
import type { Entry } from '../../../data/keyspace/entry.js';
import type { Hashing } from '../../../base/platform/platform.js';
import { Digest } from '../../../data/value-types/digest.js';
import { typeOf } from '../../../data/value-types/index.js';

const TYPE_NUMBERS = { string: 0, list: 1, set: 2, zset: 3, hash: 4, stream: 6 } as const;

export function digestOfDatabases(databases: readonly Database[], hash: Hashing): string {
  const digest = new Digest(hash);
  for (const database of databases) {
    if (database.size === 0) continue;
    digest.mix(bigEndian(database.index));
    database.forEach((entry) => {
      const ofKey = new Digest(hash);
      ofKey.mix(entry.key);
      addEntry(ofKey, entry);
      digest.fold(ofKey.toBytes());
    });
  }
  return digest.toHex();
}

/** The digest of one value, without its key; all zeros when the key does not exist. */
export function digestOfEntry(entry: Entry | undefined, hash: Hashing): string {
  const digest = new Digest(hash);
  if (entry?.exists === true) addEntry(digest, entry);
  return digest.toHex();
}

function addEntry(digest: Digest, entry: Entry): void {
  const type = typeOf(entry);
  digest.mix(bigEndian(TYPE_NUMBERS[type.name]));
  type.digest(entry, digest);
  if (entry.expiresAtMs !== null) digest.fold('!!expire!!');
}

function bigEndian(value: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes.latin1Slice();
}
