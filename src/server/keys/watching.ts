/** WATCH: the watched keys of each client, and whether one of them has changed. */
import type { Database } from '../../keyspace/database.js';
import type { KeyTable } from '../../keyspace/store/key-table.js';
import { BytesMap } from '../../resp/bytes-map.js';
import type { Client } from '../clients/client.js';

/**
 * A key watched by one client. An expired key that is still stored counts as absent, so deleting or overwriting it
 * with nothing does not break WATCH.
 */
class WatchedKey {
  private isTouched = false;
  private readonly wasAbsent: boolean;

  constructor(
    readonly database: Database,
    readonly key: string,
  ) {
    this.wasAbsent = this.isAbsent;
  }

  touch(): void {
    if (!this.wasAbsent || !this.isAbsent) this.isTouched = true;
  }

  /** Whether the key was changed, or has expired since WATCH. */
  get hasChanged(): boolean {
    return this.isTouched || (!this.wasAbsent && this.isAbsent);
  }

  private get isAbsent(): boolean {
    return this.database.get(this.key)?.isExpired ?? true;
  }
}

/** The memory of a watched key without its name. */
const WATCHED_KEY_BYTES = 64;

export class Watching {
  private readonly byClient = new Map<Client, { readonly keys: WatchedKey[]; memoryBytes: number }>();
  private readonly byKey = new Map<Database, BytesMap<Map<Client, WatchedKey>>>();

  watch(client: Client, key: string): void {
    const { database } = client;
    const keys = this.byKey.get(database) ?? new BytesMap();
    this.byKey.set(database, keys);
    const watchers = keys.get(key) ?? new Map<Client, WatchedKey>();
    if (watchers.has(client)) return;
    if (watchers.size === 0) {
      keys.set(key, watchers);
      database.keyspace.observed.add(key);
    }
    const watched = new WatchedKey(database, key);
    watchers.set(client, watched);
    const own = this.byClient.get(client) ?? { keys: [], memoryBytes: 0 };
    this.byClient.set(client, own);
    own.keys.push(watched);
    own.memoryBytes += WATCHED_KEY_BYTES + key.length;
  }

  /** Whether a watched key of the client has changed. */
  isDirty(client: Client): boolean {
    return this.byClient.get(client)?.keys.some((watched) => watched.hasChanged) ?? false;
  }

  watchedKeyCount(client: Client): number {
    return this.byClient.get(client)?.keys.length ?? 0;
  }

  memoryBytesOf(client: Client): number {
    return this.byClient.get(client)?.memoryBytes ?? 0;
  }

  unwatchAll(client: Client): void {
    for (const { database, key } of this.byClient.get(client)?.keys ?? []) {
      const keys = this.byKey.get(database);
      const watchers = keys?.get(key);
      watchers?.delete(client);
      if (watchers?.size !== 0) continue;
      keys?.delete(key);
      database.keyspace.observed.remove(key);
    }
    this.byClient.delete(client);
  }

  keyTouched(database: Database, key: string): void {
    for (const watched of this.byKey.get(database)?.get(key)?.values() ?? []) watched.touch();
  }

  /** After a flush, a swap or a load: all keys that exist in the old table or in the present one count as changed. */
  tableReplaced(database: Database, before: KeyTable): void {
    for (const key of this.byKey.get(database)?.keys() ?? []) {
      if (database.named(key, before).exists || database.named(key).exists) this.keyTouched(database, key);
    }
  }
}
