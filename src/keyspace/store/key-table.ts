/**
 * The keys of a database with their values. Records hold them as bytes ({@link Records}), and a hash index finds them.
 *
 * Methods take and return addresses of records. An address is valid until the next change of the table, and 0 means that
 * there is no such key. {@link Entry} is for code that needs more comfort than speed.
 */
import type { Randomness } from '../../platform/platform.js';
import { scratchBytesOf } from '../../resp/byte-ranges.js';
import type { EncodingLimits } from '../values/encoding-limits.js';
import { memoryOf, type Value } from '../values/value.js';
import { Entry } from './entry.js';
import { ExpiringRecords } from './expiring-records.js';
import { HashIndex } from './hash-index.js';
import { hashBytes } from './key-hash.js';
import type { Packed } from './packed-collections.js';
import type { Prefetchable } from './prefetchable.js';
import { Records } from './records.js';
import { SlotLists } from './slot-lists.js';

/** So many collections of a database stay unpacked, so that those in frequent use cost nothing more. */
const UNPACKED_COLLECTIONS = 1024;
/** Packed collections do not move to a smaller block for less than this. */
const ROOM_TO_KEEP_BYTES = 64;
/** Limits the time of one call; it takes about a millisecond. */
const PACKS_AT_ONCE = 1000;

export class KeyTable implements Prefetchable {
  readonly records: Records;
  /** The keys by hash slot; null outside of cluster mode. */
  readonly slots: SlotLists | null;
  size = 0;
  /** Grows whenever a record moves or is removed, so that views notice it. */
  moves = 0;

  private readonly index = new HashIndex();
  private readonly expiring = new ExpiringRecords();
  private readonly hashSeed: number;

  constructor(limits: EncodingLimits, hasSlots: boolean) {
    this.hashSeed = limits.hashSeed | 0;
    this.records = new Records(limits, hasSlots);
    this.slots = hasSlots ? new SlotLists(this.records) : null;
  }

  /** The number of keys that have an expire time. */
  get expiringSize(): number {
    return this.expiring.size;
  }

  /** The memory of keys and values. */
  get contentBytes(): number {
    return this.records.memory.usedBytes + this.records.objects.contentBytes;
  }

  /** The memory of the table's own structures. */
  get overheadBytes(): number {
    return this.index.sizeBytes + this.expiringBytes + (this.slots === null ? 0 : this.slots.sizeBytes);
  }

  /** The part of {@link overheadBytes} for expire times. */
  get expiringBytes(): number {
    return this.expiring.sizeBytes;
  }

  /** The memory of one key with its value. */
  memoryOf(address: number): number {
    const { records } = this;
    const blockBytes = records.memory.sizeOf(address);
    return records.isObject(address) ? blockBytes + memoryOf(records.value(address)) : blockBytes;
  }

  find(key: string): number {
    return this.findBytes(scratchBytesOf(key), 0, key.length);
  }

  findBytes(bytes: Buffer, start: number, end: number): number {
    return this.findHashed(hashBytes(bytes, start, end, this.hashSeed), bytes, start, end);
  }

  findHashed(hash: number, bytes: Buffer, start: number, end: number): number {
    const { index, records } = this;
    let slot = index.find(hash, -1);
    while (slot !== -1) {
      const address = index.referenceAt(hash, slot);
      if (records.hasKey(address, bytes, start, end - start)) return address;
      slot = index.find(hash, slot + 1);
    }
    return 0;
  }

  hashOfBytes(bytes: Buffer, start: number, end: number): number {
    return hashBytes(bytes, start, end, this.hashSeed);
  }

  prefetch(hashes: Int32Array, count: number): void {
    this.index.findAll(hashes, count);
    for (let i = 0; i < count; i++) if (hashes[i] !== 0) this.records.touch(hashes[i]);
  }

  /** The table of a large hash or set, for prefetching; null for any other key. */
  membersOf(bytes: Buffer, start: number, end: number): Prefetchable | null {
    const address = this.findBytes(bytes, start, end);
    const value = address === 0 ? null : this.records.object(address);
    return typeof value === 'object' && value !== null && 'table' in value ? value.table : null;
  }

  get(key: string): Entry | undefined {
    const address = this.find(key);
    return address === 0 ? undefined : new Entry(this, key, address);
  }

  /** Adds a key, which must not exist. */
  add(key: string, value: Value, access: number, snapshotNumber: number, expiresAtMs: number | null): number {
    const bytes = scratchBytesOf(key);
    const { length } = key;
    const expires = expiresAtMs !== null;
    const address = this.records.create(bytes, 0, length, value, access, snapshotNumber, expires);
    this.index.insert(hashBytes(bytes, 0, length, this.hashSeed), address);
    this.size++;
    if (expires) {
      this.records.setExpiresAtMs(address, expiresAtMs);
      this.startExpiring(address);
    }
    if (this.slots !== null) this.slots.added(address, key);
    return address;
  }

  /**
   * Adds a key, given as bytes, with an empty string or packed collection that has room for `length` bytes. The caller fills it at
   * once.
   */
  addEmpty(
    bytes: Buffer,
    start: number,
    end: number,
    kind: Packed,
    length: number,
    access: number,
    snapshotNumber: number,
  ): number {
    const { records, slots } = this;
    const address = records.createEmpty(bytes, start, end - start, kind, length, access, snapshotNumber);
    this.index.insert(hashBytes(bytes, start, end, this.hashSeed), address);
    this.size++;
    if (slots !== null) slots.added(address, records.key(address));
    return address;
  }

  /**
   * Replaces bytes of a packed collection by others, which the caller writes.
   * @param at the position in the collection
   * @returns the record's address afterwards
   */
  splicePacked(address: number, at: number, removedBytes: number, insertedBytes: number): number {
    const { records } = this;
    const oldLength = records.valueLength(address);
    const length = oldLength + insertedBytes - removedBytes;
    const now = length > records.roomBytes(address) ? this.resize(address, length) : address;
    if (length === oldLength) return now;
    const start = records.valueStart(now);
    const tail = start + at + removedBytes;
    if (tail < start + oldLength)
      records.bytes(now).copyWithin(start + at + insertedBytes, tail, start + oldLength);
    records.setValueLength(now, length);
    // A much shorter collection gets a smaller block.
    const isRoomy = length < oldLength && records.roomBytes(now) > 2 * length + ROOM_TO_KEEP_BYTES;
    return isRoomy ? this.resize(now, length) : now;
  }

  /** Moves a string or a packed collection to a block with room for so many bytes. Returns the new address. */
  resize(from: number, length: number): number {
    const to = this.records.createResized(from, length);
    this.replaceRecord(from, to);
    return to;
  }

  remove(address: number): void {
    const { records } = this;
    this.moves++;
    this.size--;
    if (records.hasExpiry(address)) this.stopExpiring(address);
    if (this.slots !== null) this.slots.removed(address);
    this.index.remove(this.hashOf(address), address);
    records.destroy(address);
  }

  /** Replaces the value of a record, and returns the record's address afterwards. */
  setValue(address: number, value: Value): number {
    const { records } = this;
    if (records.setValue(address, value)) return address;
    const expiresAtMs = records.hasExpiry(address) ? records.expiresAtMs(address) : null;
    return this.move(address, value, expiresAtMs);
  }

  /** Replaces the value and the expire time of a record. */
  replace(address: number, value: Value, expiresAtMs: number | null): void {
    const { records } = this;
    if (records.hasExpiry(address) !== (expiresAtMs !== null)) {
      this.move(address, value, expiresAtMs);
      return;
    }
    const now = this.setValue(address, value);
    if (expiresAtMs !== null) records.setExpiresAtMs(now, expiresAtMs);
  }

  /** Sets or removes the expire time of a record, and returns the record's address afterwards. */
  setExpiry(address: number, atMs: number | null): number {
    const { records } = this;
    const expires = atMs !== null;
    let now = address;
    if (records.hasExpiry(address) !== expires) {
      if (!records.isPacked(address)) return this.move(address, records.value(address), atMs);
      now = records.createResized(address, records.valueLength(address), expires);
      this.replaceRecord(address, now);
    }
    if (expires) records.setExpiresAtMs(now, atMs);
    return now;
  }

  /** Makes a packed collection an object that can be changed. Returns the record's address afterwards. */
  unpack(address: number): number {
    const { records } = this;
    if (!records.isPacked(address)) return address;
    return this.move(
      address,
      records.value(address),
      records.hasExpiry(address) ? records.expiresAtMs(address) : null,
    );
  }

  /**
   * Packs small collections that have been objects for the longest time. It must not be called while a command runs,
   * because a command may change an object that it has got.
   * @param kept the number of collections that stay as they are
   */
  packOld(kept = UNPACKED_COLLECTIONS): void {
    const { records } = this;
    for (let packs = 0; packs < PACKS_AT_ONCE; packs++) {
      const from = records.objects.takeOldest(kept);
      if (from === 0) return;
      const to = records.createPacked(from);
      if (to !== 0) this.replaceRecord(from, to);
    }
  }

  /**
   * Visits at least `count` keys from a cursor on, unless fewer are left. The caller may change the table between calls
   * and inside `visit`. A key that exists during the whole scan is visited at least once.
   * @param cursor 0 to begin, otherwise the result of the last call
   * @returns the next cursor; 0 when the scan is complete
   */
  scan(cursor: number, count: number, visit: (entry: Entry) => void): number {
    const found: number[] = [];
    let next = cursor;
    let visited = 0;
    do {
      next = this.index.scan(next, found);
      visited += found.length;
      this.visitAll(found, visit);
      found.length = 0;
    } while (next !== 0 && visited < count);
    return next;
  }

  /** Visits every key. `visit` may remove this and other keys. */
  forEach(visit: (entry: Entry) => void): void {
    this.scan(0, Infinity, visit);
  }

  /** A random key; undefined when there is none. */
  randomEntry(random: Randomness): Entry | undefined {
    const address = this.index.random(random);
    return address === 0 ? undefined : this.entryAt(address);
  }

  randomExpiringEntry(random: Randomness): Entry | undefined {
    const { expiring } = this;
    return expiring.size === 0 ? undefined : this.entryAt(expiring.at(random.integer(expiring.size)));
  }

  /** The expire time of one of the keys that have one; `position` is below {@link expiringSize}. */
  expireTimeAt(position: number): number {
    return this.records.expiresAtMs(this.expiring.at(position));
  }

  /**
   * Looks at up to `count` keys with an expire time, and adds those that have expired to a list.
   * @param cursor 0 to begin, otherwise the result of the last call
   */
  findExpired(cursor: number, count: number, nowMs: number, found: Entry[]): number {
    const { expiring, records } = this;
    let position = cursor === 0 || cursor > expiring.size ? expiring.size : cursor;
    for (let looks = 0; looks < count && position > 0; looks++) {
      const address = expiring.at(--position);
      if (records.expiresAtMs(address) <= nowMs) found.push(this.entryAt(address));
    }
    return position;
  }

  private entryAt(address: number): Entry {
    return new Entry(this, this.records.key(address), address);
  }

  /** Visits records. `visit` may remove or move those that come later. */
  private visitAll(addresses: readonly number[], visit: (entry: Entry) => void): void {
    if (addresses.length === 1) {
      visit(this.entryAt(addresses[0]));
      return;
    }
    for (const { key } of addresses.map((address) => this.entryAt(address))) {
      const entry = this.get(key);
      if (entry !== undefined) visit(entry);
    }
  }

  /** Writes a record with another value or expire time to another address. */
  private move(from: number, value: Value, expiresAtMs: number | null): number {
    const { records } = this;
    const expires = expiresAtMs !== null;
    const to = records.create(
      records.bytes(from),
      records.keyStart(from),
      records.keyLength(from),
      value,
      records.access(from),
      records.snapshotNumber(from),
      expires,
    );
    if (expires) records.setExpiresAtMs(to, expiresAtMs);
    this.replaceRecord(from, to);
    return to;
  }

  /** Puts a record in the place of another one with the same key. */
  private replaceRecord(from: number, to: number): void {
    const { records } = this;
    this.moves++;
    this.index.replace(this.hashOf(from), from, to);
    if (this.slots !== null) this.slots.moved(from, to);
    if (records.hasExpiry(from) && records.hasExpiry(to)) {
      const position = records.expiryPosition(from);
      this.expiring.set(position, to);
      records.setExpiryPosition(to, position);
    } else if (records.hasExpiry(from)) {
      this.stopExpiring(from);
    } else if (records.hasExpiry(to)) {
      this.startExpiring(to);
    }
    records.destroy(from);
  }

  private startExpiring(address: number): void {
    this.records.setExpiryPosition(address, this.expiring.add(address));
  }

  private stopExpiring(address: number): void {
    const position = this.records.expiryPosition(address);
    const moved = this.expiring.remove(position);
    if (moved !== 0) this.records.setExpiryPosition(moved, position);
  }

  private hashOf(address: number): number {
    const { records } = this;
    const start = records.keyStart(address);
    return hashBytes(records.bytes(address), start, start + records.keyLength(address), this.hashSeed);
  }
}
