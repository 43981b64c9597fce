/** One numbered database. It finds keys as entries, and does not depend on commands or clients. */
import type { Randomness } from '../../base/platform/platform.js';
import { MAX_HASHED_ARGUMENTS, type Request } from '../../base/resp/request.js';
import { Entry } from './entry.js';
import { KeyList } from './key-list.js';
import type { Keyspace } from './keyspace.js';
import { KeyTable } from './store/key-table.js';

const KEYS_PER_BATCH = 64;
/** Active expiry retries a key that is being migrated after this time. */
export const MOVE_WAIT_MS = 100;

export class Database {
  /** The keys. Loading another dataset replaces the whole table. */
  table: KeyTable;

  constructor(
    readonly keyspace: Keyspace,
    readonly index: number,
  ) {
    this.table = this.newTable();
  }

  /** The number of stored keys, including expired ones that have not been deleted yet. */
  get size(): number {
    return this.table.size;
  }

  get expiringSize(): number {
    return this.table.expiring.size;
  }

  /** The key in an argument of the running command. The entry is valid until {@link Keyspace.reuseEntries}. */
  at(request: Request, index: number): Entry {
    const { buffer, keyHashes } = request;
    const start = request.startOf(index);
    const end = request.endOf(index);
    const isHashed =
      keyHashes !== null && index < MAX_HASHED_ARGUMENTS && (request.hashedKeys & (1 << index)) !== 0;
    const hash = isHashed ? keyHashes[index] : this.table.hashOfBytes(buffer, start, end);
    return this.keyspace.nextEntry().locate(this, hash, buffer, start, end - start);
  }

  /** As {@link at}, for a key that is given as text. The entry is a new object. */
  named(key: string, table = this.table): Entry {
    return new Entry(this).locateText(table, key);
  }

  /** The entry of a stored key, even if it has expired. */
  get(key: string): Entry | undefined {
    const entry = this.named(key);
    return entry.exists ? entry : undefined;
  }

  /** Whether a client sees the key; see {@link Entry.forPeek}. */
  exists(key: string): boolean {
    return this.named(key).forPeek().exists;
  }

  /**
   * Visits at least `count` keys from a cursor on, unless fewer are left. A key that exists during the whole scan is visited
   * at least once. `visit` may change or remove its key, but must not keep the entry.
   * @param cursor 0 to begin, otherwise the result of the last call
   * @returns the next cursor; 0 when the scan is complete
   */
  scan(cursor: number, count: number, visit: (entry: Entry) => void): number {
    const { table } = this;
    const entry = new Entry(this);
    const found: number[] = [];
    let next = cursor;
    for (let left = count; left > 0; left -= found.length) {
      found.length = 0;
      next = table.index.scan(next, Math.min(left, KEYS_PER_BATCH), found);
      // Prefetches all records, so that their cache misses overlap.
      for (const address of found) table.records.touch(address);
      for (const address of found) visit(entry.locateRecord(table, address));
      if (next === 0) break;
    }
    return next;
  }

  forEach(visit: (entry: Entry) => void): void {
    this.scan(0, Infinity, visit);
  }

  /** The keys whose bytes pass a test and that have not expired, in no order. It is faster than a scan. */
  keysWhere(passes: (bytes: Buffer, start: number, end: number) => boolean): KeyList {
    const { records } = this.table;
    const { nowMs } = this.keyspace;
    const found = new KeyList(this.table);
    records.forEach((address, bytes, start, end) => {
      if (passes(bytes, start, end) && !records.isExpired(address, nowMs)) found.add(address);
    });
    return found;
  }

  /** A random key, or one of those with an expire time. */
  random(random: Randomness, onlyExpiring = false): Entry | undefined {
    const address = this.table.random(random, onlyExpiring);
    return address === 0 ? undefined : new Entry(this).locateRecord(this.table, address);
  }

  /**
   * Runs a slice of active expiry, on a master whose writes are not paused. A step is one expired key, or one check of a group of keys.
   * @returns the number of steps; less than `maxSteps` if no expired key is left
   */
  expireDue(maxSteps: number): number {
    const { table } = this;
    const { nowMs, hiddenSlots, hooks } = this.keyspace;
    let entry: Entry | undefined;
    let steps = 0;
    while (steps < maxSteps) {
      const due = table.expiring.takeDue(nowMs);
      if (due === null) break;
      steps += 1 + due.length;
      entry ??= new Entry(this);
      for (const address of due) {
        entry.locateRecord(table, address);
        // A key that is being migrated must expire on only one of the two nodes.
        if (hiddenSlots?.has(table.records.slot(address)) === true || hooks.isMoving(entry))
          table.expiring.reschedule(address, nowMs + MOVE_WAIT_MS);
        else entry.expire();
      }
    }
    return steps;
  }

  /** Returns the number of deleted keys. A running snapshot continues to read the old table. */
  flush(): number {
    const { table, size } = this;
    this.replaceTable(this.newTable());
    this.keyspace.discard(table);
    return size;
  }

  /** Replaces the table after a flush, a SWAPDB or the loading of another dataset. */
  replaceTable(table: KeyTable): void {
    const before = this.table;
    this.table = table;
    if (table.size > 0) this.keyspace.markUsed(this);
    this.keyspace.hooks.tableReplaced(this, before);
  }

  /** In cluster mode the only database, 0, also has lists of keys per slot. */
  private newTable(): KeyTable {
    return new KeyTable(this.keyspace.limits.hashSeed, this.keyspace.slotIndex !== null && this.index === 0);
  }
}
