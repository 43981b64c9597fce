/** WATCH: the watched keys of each client, and whether one of them has changed. */
import type { Database, KeyWatcher } from '../../keyspace/database.js';
import { BytesSet } from '../../resp/bytes-map.js';
import type { Client } from '../clients/client.js';

/**
 * A key watched by one client. An expired key that is still stored counts as absent, so deleting or overwriting it
 * with nothing does not break WATCH.
 */
class WatchedKey implements KeyWatcher {
  private isTouched = false;
  private readonly wasAbsent: boolean;

  constructor(
    readonly database: Database,
    readonly key: string,
  ) {
    this.wasAbsent = this.isAbsent;
  }

  keyTouched(): void {
    if (!this.wasAbsent || !this.isAbsent) this.isTouched = true;
  }

  /** Whether the key was changed, or has expired since WATCH. */
  get hasChanged(): boolean {
    return this.isTouched || (!this.wasAbsent && this.isAbsent);
  }

  private get isAbsent(): boolean {
    const entry = this.database.entries.get(this.key);
    return entry === undefined || this.database.isExpired(entry);
  }
}

/** The memory of a watched key without its name. */
const WATCHED_KEY_BYTES = 64;

/** The watched keys of one client. */
class WatchList {
  readonly keys: WatchedKey[] = [];
  readonly names = new Map<Database, BytesSet>();
  memoryBytes = 0;
}

export class Watching {
  private readonly lists = new Map<Client, WatchList>();

  watch(client: Client, key: string): void {
    const { database } = client;
    const list = this.lists.get(client) ?? new WatchList();
    const names = list.names.get(database) ?? new BytesSet();
    if (names.has(key)) return;
    this.lists.set(client, list);
    list.names.set(database, names.add(key));
    const watched = new WatchedKey(database, key);
    list.keys.push(watched);
    list.memoryBytes += WATCHED_KEY_BYTES + key.length;
    database.watch(key, watched);
  }

  /** Whether a watched key of the client has changed. */
  isDirty(client: Client): boolean {
    return this.lists.get(client)?.keys.some((watched) => watched.hasChanged) ?? false;
  }

  watchedKeyCount(client: Client): number {
    return this.lists.get(client)?.keys.length ?? 0;
  }

  memoryBytesOf(client: Client): number {
    return this.lists.get(client)?.memoryBytes ?? 0;
  }

  unwatchAll(client: Client): void {
    for (const watched of this.lists.get(client)?.keys ?? []) watched.database.unwatch(watched.key, watched);
    this.lists.delete(client);
  }
}
