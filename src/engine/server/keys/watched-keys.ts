/** WATCH: the watched keys of each client, and whether one of them has changed. */
import { sum } from '../../../base/platform/arrays.js';
import type { Database } from '../../../data/keyspace/database.js';
import type { Entry } from '../../../data/keyspace/entry.js';
import type { KeyTable } from '../../../data/keyspace/store/key-table.js';
import { BytesMap } from '../../../base/resp/bytes-map.js';
import type { Client } from '../clients/client.js';

/** The memory of a watched key without its name. */
const WATCHED_KEY_BYTES = 64;

/** An expired key that is still stored counts as absent, so deleting it does not break WATCH. */
export class WatchedKey {
  readonly database: Database;
  readonly key: string;
  readonly hash: number;
  /** The neighbors among the watchers of the key. */
  previous: WatchedKey | null = null;
  next: WatchedKey | null = null;
  /** The key that the client has watched before. */
  readonly earlier: WatchedKey | null;
  /** The memory of this key and the earlier ones. */
  readonly memoryBytes: number;
  private isTouched = false;
  private readonly wasAbsent: boolean;

  constructor(
    readonly client: Client,
    entry: Entry,
  ) {
    this.database = entry.database;
    this.key = entry.key;
    this.hash = entry.hash;
    this.earlier = client.watched;
    this.memoryBytes = WATCHED_KEY_BYTES + this.key.length + (this.earlier?.memoryBytes ?? 0);
    this.wasAbsent = !entry.exists || entry.isExpired;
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

export class WatchedKeys {
  /** The first watcher of each key. */
  private readonly byKey = new Map<Database, BytesMap<WatchedKey>>();

  get keyCount(): number {
    return sum(this.byKey.values().map(({ size }) => size));
  }

  watch(client: Client, entry: Entry): void {
    const { database, key } = entry;
    const keys = this.keysOf(database);
    const first = keys.get(key) ?? null;
    if (isWatching(client, first)) return;
    const watched = (client.watched = new WatchedKey(client, entry));
    watched.next = first;
    keys.set(key, watched);
    if (first === null) database.keyspace.observed.add(key, watched.hash);
    else first.previous = watched;
  }

  isDirty(client: Client): boolean {
    for (let { watched } = client; watched !== null; watched = watched.earlier)
      if (watched.hasChanged) return true;
    return false;
  }

  unwatchAll(client: Client): void {
    for (let { watched } = client; watched !== null; watched = watched.earlier) {
      const { database, key, hash, previous, next } = watched;
      if (next !== null) next.previous = previous;
      if (previous !== null) previous.next = next;
      else if (next !== null) this.keysOf(database).set(key, next);
      else {
        this.keysOf(database).delete(key);
        database.keyspace.observed.remove(key, hash);
      }
    }
    client.watched = null;
  }

  keyTouched(database: Database, key: string): void {
    for (let watched = this.byKey.get(database)?.get(key) ?? null; watched !== null; watched = watched.next)
      watched.touch();
  }

  /** After a flush, a swap or a load: all keys that exist in the old table or in the current one count as changed. */
  tableReplaced(database: Database, before: KeyTable): void {
    for (const key of this.byKey.get(database)?.keys() ?? []) {
      if (database.named(key, before).exists || database.named(key).exists) this.keyTouched(database, key);
    }
  }

  private keysOf(database: Database): BytesMap<WatchedKey> {
    let keys = this.byKey.get(database);
    if (keys === undefined) this.byKey.set(database, (keys = new BytesMap()));
    return keys;
  }
}

/** Whether a client is among the watchers of a key. Both lists would have it, so the search ends with the shorter one. */
function isWatching(client: Client, first: WatchedKey | null): boolean {
  for (let clientKey = client.watched, other = first; clientKey !== null && other !== null;) {
    if (other.client === client || (clientKey.key === other.key && clientKey.database === other.database))
      return true;
    clientKey = clientKey.earlier;
    other = other.next;
  }
  return false;
}
