/**
 * One numbered database: keys, values and expire times.
 *
 * It does not depend on commands or clients. It reports events (a key changed, expired, or became ready for
 * blocked clients) through the hooks of its keyspace. Code that changes a value must first take its entry
 * through a `...ForWrite` method, because these methods save the old value for a running snapshot.
 */
import { MOST_HASHED_ARGUMENTS, type Request } from '../resp/request.js';
import type { Keyspace } from './keyspace.js';
import { Entry } from './store/entry.js';
import { KeyTable } from './store/key-table.js';
import { Packed, type StoredValue } from './store/packed-collections.js';
import type { Value } from './values/value.js';

/** The receiver of a notification when a watched key changes. */
export interface KeyWatcher {
  keyTouched(): void;
}

/** The result of a short way that is not possible: the command must take its general way, which uses strings. */
export const USE_STRINGS = -1;

export class Database {
  /** The keys. Another dataset replaces the whole table. */
  entries: KeyTable;
  private readonly watchers = new Map<string, Set<KeyWatcher>>();
  /** The position at which the active expiry cycle continues. */
  expiryCursor = 0;

  constructor(
    readonly keyspace: Keyspace,
    readonly index: number,
  ) {
    this.entries = this.newTable();
  }

  /** The number of stored keys, including expired ones that have not been deleted yet. */
  get size(): number {
    return this.entries.size;
  }

  /** The number of stored keys that have an expire time. */
  get expiringSize(): number {
    return this.entries.expiringSize;
  }

  /** The value for reading. Counts a hit or miss and marks the access. */
  read(key: string): Value | undefined {
    const address = this.access(key);
    return address === 0 ? undefined : this.entries.records.value(address);
  }

  /** As {@link read}, but a value that is in its record stays there. */
  readStored(key: string): Value | StoredValue | undefined {
    const address = this.access(key);
    const { records } = this.entries;
    return address === 0 ? undefined : (records.stored(address) ?? records.value(address));
  }

  /** The entry for reading. Counts a hit or miss, but does not mark the access (TTL, TYPE, EXISTS). */
  readEntry(key: string): Entry | undefined {
    return this.entryAt(key, this.findForRead(key));
  }

  /** The entry for reading, without counting a hit or marking the access (OBJECT, DEBUG, SCAN). */
  peek(key: string): Entry | undefined {
    return this.entryAt(key, this.live(key));
  }

  /**
   * The entry for replacing its value or changing its expire time. A running snapshot has saved it when this method returns. A
   * packed collection stays packed, so a change of a collection in place needs {@link valueForWrite}.
   */
  entryForWrite(key: string): Entry | undefined {
    return this.entryAt(key, this.findForWrite(key));
  }

  /** The value for a change in place. */
  valueForWrite(key: string): Value | undefined {
    const address = this.findForWrite(key);
    return address === 0 ? undefined : this.entries.records.value(this.entries.unpack(address));
  }

  exists(key: string): boolean {
    return this.live(key) !== 0;
  }

  /**
   * As {@link read}, with the key as bytes. Returns the address of its record, or 0 if the key does not exist.
   */
  findBytes(request: Request, index: number): number {
    const address = this.findArgument(request, index, this.hashOf(request, index));
    if (address === 0 && !this.keyspace.hooks.observesRange(request, index)) {
      this.keyspace.misses++;
      return 0;
    }
    if (address === 0 || this.hasExpired(address)) {
      return this.findForRead(request.text(index));
    }
    this.keyspace.hits++;
    if (this.keyspace.marksAccess) this.markAccess(address);
    return address;
  }

  /**
   * The short way for the most frequent change: a string for a new key, or in the place of one that does not expire,
   * under the conditions of {@link findQuiet}. The value is the argument after the key.
   * Returns false if {@link set} must be used.
   */
  setBytes(request: Request, index: number): boolean {
    const { records } = this.entries;
    const bytes = request.buffer;
    const keyStart = request.startOf(index);
    const keyEnd = request.endOf(index);
    const start = request.startOf(index + 1);
    const length = request.lengthOf(index + 1);
    if (!records.canHoldText(keyEnd - keyStart, length)) return false;
    let address = this.findQuiet(request, index);
    if (address === 0) {
      records.setBytes(this.addEmpty(bytes, keyStart, keyEnd, Packed.Not, length), bytes, start, length);
      this.keyspace.dirty++;
      return true;
    }
    if (address === USE_STRINGS || !records.isPlain(address)) return false;
    if (!records.setBytes(address, bytes, start, length)) {
      address = this.entries.resize(address, length);
      records.setBytes(address, bytes, start, length);
    }
    this.changedQuietly(address, 1);
    return true;
  }

  /**
   * Adds to an integer, under the conditions of {@link findQuiet}. Returns the sum, or NaN if the short way is not
   * possible.
   */
  addToInteger(request: Request, index: number, amount: number): number {
    const address = this.findQuiet(request, index);
    if (address === 0 || address === USE_STRINGS) return NaN;
    const sum = this.entries.records.addToInteger(address, amount);
    if (Number.isNaN(sum)) return NaN;
    this.changedQuietly(address, 1);
    return sum;
  }

  /**
   * Finds a record that can change without any other effect, because nobody watches its key, waits for its events or saves
   * it for a snapshot. The caller changes the value in place, and then calls {@link changedQuietly}.
   * @returns its address; 0 if the key does not exist; {@link USE_STRINGS} if a change has other effects
   */
  findQuiet(request: Request, index: number): number {
    const { entries, keyspace } = this;
    const hash = this.hashOf(request, index);
    if (keyspace.observed.mayInclude(hash) || keyspace.hooks.observesRange(request, index))
      return USE_STRINGS;
    const address = this.findArgument(request, index, hash);
    if (address === 0) return 0;
    const isSaved =
      keyspace.snapshot === null || entries.records.snapshotNumber(address) === keyspace.snapshotNumber;
    if (!isSaved || this.hasExpired(address)) return USE_STRINGS;
    entries.records.openValue(address);
    return address;
  }

  /**
   * Ends a change of a record that {@link findQuiet} has found.
   * @param address the record's address after the change
   */
  changedQuietly(address: number, changes: number): void {
    this.markAccess(address);
    this.keyspace.dirty += changes;
  }

  /** Adds a key that {@link findQuiet} has not found, with an empty value; see {@link KeyTable.addEmpty}. */
  addEmpty(bytes: Buffer, start: number, end: number, kind: Packed, length: number): number {
    const { accessMark, snapshotNumber } = this.keyspace;
    return this.entries.addEmpty(bytes, start, end, kind, length, accessMark, snapshotNumber);
  }

  /** Removes the record of a key that {@link findQuiet} has found, after its last element was removed. */
  removeQuietly(address: number): void {
    this.entries.remove(address);
  }

  /**
   * Sets a value; creates the key or replaces its value.
   * @param expiry the expire time of the key afterwards; `keep` leaves it as it was
   */
  set(key: string, value: Value, expiry: number | null | 'keep' = null): void {
    let address = this.liveForWrite(key);
    if (address === 0) {
      this.add(key, value, expiry === 'keep' ? null : expiry);
      return;
    }
    const { entries, keyspace } = this;
    this.markAccess(address);
    address = this.saveForSnapshot(key, address);
    // Clients that are blocked on the replaced collection must be notified.
    if (!entries.records.isText(address)) keyspace.hooks.keyRemoved(this, key);
    if (expiry === 'keep') {
      entries.setValue(address, value);
      return;
    }
    if (expiry !== null) this.noteLocalExpiry(key);
    entries.replace(address, value, expiry);
  }

  /** Adds a key, which must not exist. */
  add(key: string, value: Value, expiresAtMs: number | null = null): Entry {
    const { entries, keyspace } = this;
    const address = entries.add(key, value, keyspace.accessMark, keyspace.snapshotNumber, expiresAtMs);
    if (expiresAtMs !== null) this.noteLocalExpiry(key);
    keyspace.hooks.keyAdded(this, key, value);
    return new Entry(entries, key, address);
  }

  /** Deletes a key; false when it does not exist (or has expired). */
  delete(key: string): boolean {
    const address = this.liveForWrite(key);
    if (address === 0) return false;
    this.removeAt(key, address);
    return true;
  }

  /** Removes an entry of this database, whether or not it has expired. */
  remove(entry: Entry): void {
    this.removeAt(entry.key, entry.locate());
  }

  /** Sets the expire time of a key. The entry must come from {@link entryForWrite}. */
  setExpiry(entry: Entry, atMs: number): void {
    this.noteLocalExpiry(entry.key);
    entry.expiresAtMs = atMs;
  }

  /** Removes the expire time of a key; false when it had none. */
  clearExpiry(entry: Entry): boolean {
    if (entry.expiresAtMs === null) return false;
    entry.expiresAtMs = null;
    return true;
  }

  /**
   * Records a change. The caller gives the number of changes that it counts as in INFO's
   * rdb_changes_since_last_save.
   */
  modified(key: string, changes = 1): void {
    this.keyspace.dirty += changes;
    this.touched(key);
  }

  /** Notifies watchers and client tracking of a change without counting it. */
  touched(key: string): void {
    if (this.watchers.size > 0) this.touchWatchers(key);
    this.keyspace.hooks.keyTouched(this, key);
  }

  /** Reports that a key may now serve the clients that are blocked on it. */
  ready(key: string): void {
    this.keyspace.hooks.keyReady(this, key);
  }

  watch(key: string, watcher: KeyWatcher): void {
    const watchers = this.watchers.get(key);
    if (watchers !== undefined) {
      watchers.add(watcher);
      return;
    }
    this.watchers.set(key, new Set([watcher]));
    this.keyspace.observed.add(key);
  }

  unwatch(key: string, watcher: KeyWatcher): void {
    const watchers = this.watchers.get(key);
    if (watchers === undefined) return;
    watchers.delete(watcher);
    if (watchers.size > 0) return;
    this.watchers.delete(key);
    this.keyspace.observed.remove(key);
  }

  /** True when the expire time of a stored entry has passed. */
  isExpired(entry: Entry): boolean {
    return this.hasExpired(entry.locate());
  }

  /**
   * Deletes all keys and returns their number. The old table stays unchanged, so that a running snapshot can
   * continue to read it.
   */
  flush(): number {
    const removed = this.entries.size;
    this.replaceContents(this.newTable());
    return removed;
  }

  /**
   * Replaces the table (after a flush, a SWAPDB or the loading of another dataset) and notifies the watchers of
   * all keys that existed before or exist now.
   */
  replaceContents(entries: KeyTable): void {
    const before = this.entries;
    this.entries = entries;
    this.expiryCursor = 0;
    for (const key of [...this.watchers.keys()]) {
      if (before.find(key) !== 0 || entries.find(key) !== 0) this.touchWatchers(key);
    }
  }

  /** Notifies the watchers of all existing keys, after a dataset was loaded in place. */
  touchAllWatchers(): void {
    for (const key of [...this.watchers.keys()]) {
      if (this.entries.find(key) !== 0) this.touchWatchers(key);
    }
  }

  /** Deletes an expired entry, and reports the expiry. */
  expire(entry: Entry): void {
    this.expireAt(entry.key, entry.locate());
  }

  /**
   * Finds a key that is visible to the current command; 0 if there is none. An expired one is deleted on a
   * master and hidden from the clients of a replica. The commands of a replication stream see it, because the
   * master decides when it is deleted.
   */
  private live(key: string): number {
    const address = this.entries.find(key);
    return address !== 0 && this.hasExpired(address) ? this.seeExpired(key, address) : address;
  }

  /** The hash of an argument as a key. Prefetching may have computed it. */
  private hashOf(request: Request, index: number): number {
    const { keyHashes } = request;
    if (keyHashes !== null && index < MOST_HASHED_ARGUMENTS && (request.hashedKeys & (1 << index)) !== 0)
      return keyHashes[index];
    return this.entries.hashOfBytes(request.buffer, request.startOf(index), request.endOf(index));
  }

  private findArgument(request: Request, index: number, hash: number): number {
    return this.entries.findHashed(hash, request.buffer, request.startOf(index), request.endOf(index));
  }

  private seeExpired(key: string, address: number): number {
    const { expiryMode, expiryPaused } = this.keyspace;
    if (expiryMode === 'see') return address;
    if (expiryMode === 'delete' && !expiryPaused) this.expireAt(key, address);
    return 0;
  }

  /** As {@link live}, but an expired entry that would be hidden is deleted, because a write replaces it. */
  private liveForWrite(key: string): number {
    const address = this.live(key);
    const { expiryMode, expiryPaused } = this.keyspace;
    if (address !== 0 || (expiryMode !== 'hide' && !expiryPaused)) return address;
    const hidden = this.entries.find(key);
    if (hidden !== 0) this.expireAt(key, hidden);
    return 0;
  }

  private access(key: string): number {
    const address = this.findForRead(key);
    if (address !== 0 && this.keyspace.marksAccess) this.markAccess(address);
    return address;
  }

  private findForRead(key: string): number {
    const address = this.live(key);
    if (address !== 0) {
      this.keyspace.hits++;
    } else {
      this.keyspace.misses++;
      this.keyspace.hooks.keyMissed(this, key);
    }
    return address;
  }

  private findForWrite(key: string): number {
    const address = this.liveForWrite(key);
    if (address === 0) return 0;
    this.markAccess(address);
    const saved = this.saveForSnapshot(key, address);
    this.entries.records.openValue(saved);
    return saved;
  }

  private entryAt(key: string, address: number): Entry | undefined {
    return address === 0 ? undefined : new Entry(this.entries, key, address);
  }

  private hasExpired(address: number): boolean {
    const { records } = this.entries;
    return records.hasExpiry(address) && records.expiresAtMs(address) <= this.keyspace.nowMs;
  }

  private expireAt(key: string, address: number): void {
    this.removeAt(key, address);
    this.keyspace.expiredKeys++;
    this.keyspace.hooks.keyExpired(this, key);
    this.touched(key);
  }

  private removeAt(key: string, address: number): void {
    this.entries.remove(this.saveForSnapshot(key, address));
    this.keyspace.hooks.keyRemoved(this, key);
  }

  /**
   * Reports that a command sets an expire time. The mode `hide` applies to the clients of a replica. The
   * replication stream has another mode, and the master deletes the keys that it sets.
   */
  private noteLocalExpiry(key: string): void {
    const { onLocalExpiry, expiryMode } = this.keyspace;
    if (onLocalExpiry !== null && expiryMode === 'hide') onLocalExpiry(this, key);
  }

  /** A table for an empty database. In cluster mode the only database, 0, also has lists of keys per slot. */
  private newTable(): KeyTable {
    return new KeyTable(this.keyspace.limits, this.keyspace.slotIndex !== null && this.index === 0);
  }

  private markAccess(address: number): void {
    const { frequency, accessMark } = this.keyspace;
    const { records } = this.entries;
    records.setAccess(address, frequency === null ? accessMark : frequency.nextMark(records.access(address)));
  }

  /** Lets a running snapshot save a key before its change. Returns the record's address afterwards. */
  private saveForSnapshot(key: string, address: number): number {
    const { snapshot, snapshotNumber } = this.keyspace;
    if (snapshot === null || this.entries.records.snapshotNumber(address) === snapshotNumber) return address;
    const entry = new Entry(this.entries, key, address);
    snapshot.beforeChange(this, entry);
    entry.snapshotNumber = snapshotNumber;
    return entry.locate();
  }

  private touchWatchers(key: string): void {
    const watchers = this.watchers.get(key);
    if (watchers === undefined) return;
    for (const watcher of watchers) watcher.keyTouched();
  }
}
