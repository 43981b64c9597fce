/**
 * The keys of a database with their values. Records hold them as bytes, and a hash index finds them.
 *
 * Methods take and return addresses of records. An address is valid until its record is moved or removed, and 0 means that
 * there is no such key. Code outside of keyspace/ uses an Entry instead.
 */
import type { Randomness } from '../../../base/platform/platform.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import { HAS_EXTENSION, type TypeCode } from '../value.js';
import { blockCounts } from './block-allocator.js';
import { MemoryCheckedRecords } from './memory-checked-records.js';
import { storeChecks } from './memory-checks.js';
import { ExpiringRecords } from './expiring-records.js';
import { RdbExtensionKeys } from './rdb-extension-keys.js';
import { HashIndex } from './hash-index.js';
import { hashBytes, type HashSeed } from './key-hash.js';
import { LargeValueTable } from './large-value-table.js';
import type { Prefetchable } from './cpu-cache-prefetch.js';
import { Marks, KeyRecords, Shift, Word } from './key-records.js';
import { SlotKeyLists } from './slot-key-lists.js';

/** Copying the bytes of a page takes about as long as moving this many records. */
const RECORD_MOVES_PER_PAGE_COPY = 100;

export class KeyTable implements Prefetchable {
  readonly records: KeyRecords;
  readonly largeValues = new LargeValueTable();
  /** The keys by hash slot; null outside of cluster mode. */
  readonly slots: SlotKeyLists | null;
  readonly index = new HashIndex();
  readonly expiring: ExpiringRecords;
  size = 0;
  /** Changes whenever a record moves. */
  moves = 0;
  private readonly extended: (RdbExtensionKeys | undefined)[] = [];

  constructor(
    private readonly hashSeed: HashSeed,
    hasSlots: boolean,
  ) {
    this.records = storeChecks.areOn ? new MemoryCheckedRecords(hasSlots) : new KeyRecords(hasSlots);
    this.expiring = new ExpiringRecords(this.records);
    this.slots = hasSlots ? new SlotKeyLists(this.records) : null;
  }

  get contentBytes(): number {
    return this.records.memory.usedBytes + this.largeValues.sizeBytes;
  }

  get overheadBytes(): number {
    let bytes =
      this.index.sizeBytes + this.expiring.sizeBytes + (this.slots === null ? 0 : this.slots.sizeBytes);
    for (let type = 0; type < this.extended.length; type++) bytes += this.extended[type]?.sizeBytes ?? 0;
    return bytes;
  }

  /** The keys of a type whose values have an extension. */
  extendedKeys(type: TypeCode): RdbExtensionKeys {
    return (this.extended[type] ??= new RdbExtensionKeys(this));
  }

  countExtended(type: TypeCode): number {
    return this.extended[type]?.size ?? 0;
  }

  find(hash: number, bytes: Buffer, start: number, length: number): number {
    const { index, records } = this;
    for (let slot = index.find(hash, -1); slot !== -1; slot = index.find(hash, slot + 1)) {
      const address = index.referenceAt(hash, slot);
      if (records.hasKey(address, bytes, start, length)) return address;
    }
    return 0;
  }

  hashOfBytes(bytes: Buffer, start: number, end: number): number {
    return hashBytes(bytes, start, end, this.hashSeed);
  }

  hashOf(address: number): number {
    const { records } = this;
    return this.hashOfBytes(records.bytesOf(address), records.keyStart(address), records.valueStart(address));
  }

  prefetch(hashes: Int32Array, count: number): void {
    this.index.findAll(hashes, count);
    for (let i = 0; i < count; i++) if (hashes[i] !== 0) this.records.touch(hashes[i]);
  }

  /** The table of a large collection, for prefetching; null for any other key. */
  membersOf(bytes: Buffer, start: number, end: number): Prefetchable | null {
    const { records } = this;
    const address = this.find(this.hashOfBytes(bytes, start, end), bytes, start, end - start);
    if (address === 0 || (records.word(address, Word.Marks) & Marks.IsLarge) === 0) return null;
    return this.largeValues.get(records.word(address, Word.Value)).members;
  }

  /** Adds a new record, whose key must not exist. */
  add(hash: number, address: number): void {
    this.index.insert(hash, address);
    this.added(address);
  }

  /** Completes the registration of a new record that is already in the index. */
  added(address: number): void {
    this.size++;
    if (this.records.hasExpiry(address)) this.expiring.add(address);
    this.slots?.added(address);
  }

  /** Removes a record, but not its large value. */
  remove(hash: number, address: number): void {
    this.size--;
    if (this.records.hasExpiry(address)) this.expiring.remove(address);
    this.slots?.removed(address);
    this.index.remove(hash, address);
    this.records.free(address);
  }

  /**
   * Moves a record to a place with room for a value of `valueBytes`, of which it keeps the first `keptBytes`.
   * @param expires the record has an expire time afterwards; the caller writes a new one
   * @returns the new address
   */
  move(hash: number, from: number, valueBytes: number, keptBytes: number, expires: boolean): number {
    const { records } = this;
    const oldMarks = records.word(from, Word.Marks);
    const marks = expires ? oldMarks | Marks.HasExpiry : oldMarks & ~Marks.HasExpiry;
    const bytes = records.bytesOf(from);
    const keyStart = records.keyStart(from);
    const keyLength = records.word(from, Word.KeyLength);
    const to = records.create(bytes, keyStart, keyLength, marks, valueBytes);
    copyBytes(bytes, keyStart + keyLength, records.bytesOf(to), records.valueStart(to), keptBytes);
    records.setWord(to, Word.Value, records.word(from, Word.Value));
    records.setWord(to, Word.Snapshot, records.word(from, Word.Snapshot));
    this.moves = (this.moves + 1) & 0x3fff_ffff;
    this.index.replace(hash, from, to);
    this.slots?.moved(from, to);
    if (((marks >> Shift.Variant) & HAS_EXTENSION) !== 0)
      this.extendedKeys((marks >> Shift.Type) & 7).moved(hash, from, to);
    if (marks !== oldMarks) {
      if (expires) this.expiring.add(to);
      else this.expiring.remove(from);
    } else if (expires) this.expiring.moved(from, to);
    records.free(from);
    return to;
  }

  /** Moves about `count` records out of sparse chunks, and returns their number. */
  compact(count: number): number {
    const { records } = this;
    let moved = 0;
    for (let work = 0; work < count && records.memory.needsCompaction; work += RECORD_MOVES_PER_PAGE_COPY) {
      for (const address of records.memory.blocksToMove()) {
        const isLarge = (records.word(address, Word.Marks) & Marks.IsLarge) !== 0;
        const length = isLarge ? 0 : records.word(address, Word.Value) & 0xffff;
        this.move(this.hashOf(address), address, length, length, records.hasExpiry(address));
        moved++;
        work++;
      }
    }
    return moved;
  }

  /** Moves blocks out of retired regions, for up to `count` large values. Returns true when it is done. */
  relocate(count: number): boolean {
    this.records.memory.relocate();
    this.index.relocate();
    for (const keys of this.extended) keys?.relocate();
    return blockCounts.movableBytes >= 0 && this.largeValues.relocate(count);
  }

  /** Empties the table permanently, and frees up to `count` large values. Returns true when none is left. */
  free(count: number): boolean {
    this.size = 0;
    this.index.free();
    for (const keys of this.extended.splice(0)) keys?.free();
    this.records.memory.freeAll();
    return this.largeValues.free(count);
  }

  /** A random record, or one of those with an expire time; 0 when there is none. */
  random(random: Randomness, onlyExpiring: boolean): number {
    const { expiring } = this;
    if (!onlyExpiring) return this.index.random(random);
    return expiring.size === 0 ? 0 : expiring.at(random.integer(expiring.size));
  }

  /** The expire time of one of the keys that have one; `position` is below the size of {@link expiring}. */
  expireTimeAt(position: number): number {
    return this.records.expiresAtMs(this.expiring.at(position));
  }
}
