/**
 * The dictionary of large hashes, sets and sorted sets: keys with values, both as bytes. It finds entries by key, picks them
 * by position and scans them with a cursor. The time of an operation does not grow with the dictionary.
 *
 * Entries have dense positions, in no particular order; the removal of an entry moves the last one into its place. SCAN
 * guarantees that an entry that exists during the whole scan is returned at least once. This holds because the scan visits
 * positions in descending order, and an entry only moves to a lower position: either one that the scan has still to visit,
 * or one that was freed behind the cursor by an entry that the scan had already visited.
 *
 * Methods return addresses of entries. An address is valid until the next removal, or replacement by a longer or shorter
 * value.
 */
import { AddressList } from '../../keyspace/store/address-list.js';
import { HashIndex } from '../../keyspace/store/hash-index.js';
import { hashBytes, type HashSeed } from '../../keyspace/store/key-hash.js';
import { LargeValue } from '../../keyspace/store/large-value.js';
import type { Prefetchable } from '../../keyspace/store/cpu-cache-prefetch.js';
import type { ExpiryQueue } from '../../keyspace/store/expiry-queue.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import { EntrySegments, segmentOf } from './entry-segments.js';

export const NO_ENTRY = -1;

/** The size of a dictionary's objects on V8's heap. */
const HEAP_OVERHEAD_BYTES = 1024;
/** V8 keeps a typed array of up to 64 bytes on its heap, where it is cheap. */
const LOAD_BATCH_SIZE = 16;
/** The fraction of the entries that may exist at both their old and their new address at the same time. */
const MOVED_SHARE = 1 / 8;
/** Building a new dictionary takes about as long as this many removals. */
const MIN_REMOVED_FOR_COPY = 128;

/** Whether copying the surviving entries is cheaper than removing the others. The copy must keep their order, for SCAN. */
export function isCopyCheaper(size: number, removedCount: number): boolean {
  return removedCount >= MIN_REMOVED_FOR_COPY && size - removedCount <= size * MOVED_SHARE;
}

let removedHashes = new Int32Array(0);

export class ByteDictionary extends LargeValue implements Prefetchable {
  /** The references in this index are addresses plus one, because 0 is a valid address. */
  private readonly index = new HashIndex();
  /** The expire times by position, once an entry has had one. */
  times: ExpiryQueue | null = null;
  /** The hashes of the last entries of {@link load}, which the index lacks. */
  private loadedHashes: Int32Array | null = null;
  private unindexed = 0;
  private isRemoving = false;
  /** The segments that {@link endRemoval} has to vacate. */
  private sparse: Set<number> | null = null;

  /** @param onMoved gets the former addresses of the entries that have left their segments; these can still be read */
  constructor(
    private readonly hashSeed: HashSeed,
    private readonly onMoved: ((addresses: readonly number[]) => void) | null = null,
    readonly entries = new EntrySegments(),
    private readonly addresses = new AddressList(),
  ) {
    super();
  }

  get size(): number {
    return this.addresses.length;
  }

  get sizeBytes(): number {
    const listBytes = this.addresses.sizeBytes + (this.times?.sizeBytes ?? 0);
    return HEAP_OVERHEAD_BYTES + this.entries.sizeBytes + this.index.sizeBytes + listBytes;
  }

  override get members(): Prefetchable {
    return this;
  }

  override expect(size: number): void {
    this.index.expect(size);
  }

  /** The address of the entry with a key, or {@link NO_ENTRY}. */
  find(bytes: Buffer, start: number, length: number): number {
    return this.findHashed(hashBytes(bytes, start, start + length, this.hashSeed), bytes, start, length);
  }

  /** For each position: 1 if another dictionary with the same seed has the key too. It needs no hashing. */
  markCommon(other: ByteDictionary): Uint8Array {
    const { entries } = this;
    const marks = new Uint8Array(this.size);
    this.index.forEachAlsoIn(other.index, (hash, reference) => {
      const address = reference - 1;
      const found = other.findHashed(
        hash,
        entries.bytesOf(address),
        entries.keyStart(address),
        entries.keyLength(address),
      );
      if (found !== NO_ENTRY) marks[entries.positionOf(address)] = 1;
    });
    return marks;
  }

  hashOfBytes(bytes: Buffer, start: number, end: number): number {
    return hashBytes(bytes, start, end, this.hashSeed);
  }

  prefetch(hashes: Int32Array, count: number): void {
    this.index.findAll(hashes, count);
    for (let i = 0; i < count; i++) if (hashes[i] !== 0) this.entries.touch(hashes[i] - 1);
  }

  /**
   * Finds or adds an entry that has room for a value of this length. The caller writes the value.
   * @returns the address; {@link isNew} tells whether the entry was added
   */
  findOrAdd(bytes: Buffer, start: number, length: number, valueLength: number): number {
    const hash = hashBytes(bytes, start, start + length, this.hashSeed);
    const { entries } = this;
    const old = this.findHashed(hash, bytes, start, length);
    this.isNew = old === NO_ENTRY;
    if (old === NO_ENTRY) {
      const address = entries.add(bytes, start, length, valueLength);
      entries.setPosition(address, this.addresses.push(address));
      this.index.insert(hash, address + 1);
      return address;
    }
    // The members of sets have no values.
    if (valueLength === 0 && entries.valueLength(old) === 0) return old;
    if (entries.resizeValue(old, valueLength)) return old;
    const position = entries.positionOf(old);
    this.replace(hash, old, entries.add(bytes, start, length, valueLength));
    this.freeEntry(old);
    return this.addresses.at(position);
  }

  /**
   * Adds an entry from a snapshot, whose value the caller writes. It enters the index in a batch with the following entries, so that their
   * cache misses overlap. Nothing may search or remove before {@link endLoad}.
   * @returns the address, or {@link NO_ENTRY} if this key or an earlier one is a duplicate. The dictionary is then unusable.
   */
  load(bytes: Buffer, start: number, length: number, valueLength: number): number {
    const { entries } = this;
    const hashes = (this.loadedHashes ??= new Int32Array(LOAD_BATCH_SIZE));
    const address = entries.add(bytes, start, length, valueLength);
    entries.setPosition(address, this.addresses.push(address));
    hashes[this.unindexed++] = hashBytes(bytes, start, start + length, this.hashSeed);
    return this.unindexed < LOAD_BATCH_SIZE || this.indexLoaded(hashes) ? address : NO_ENTRY;
  }

  override endLoad(): boolean {
    const hashes = this.loadedHashes;
    this.loadedHashes = null;
    return hashes === null || this.indexLoaded(hashes);
  }

  /** Whether the last call of {@link findOrAdd} added its entry. */
  isNew = false;

  /** Returns false if there is no such entry. */
  remove(bytes: Buffer, start: number, length: number): boolean {
    const hash = hashBytes(bytes, start, start + length, this.hashSeed);
    const removed = this.findHashed(hash, bytes, start, length);
    if (removed !== NO_ENTRY) this.removeEntry(removed, hash);
    return removed !== NO_ENTRY;
  }

  removeEntry(removed: number, hash = this.hashOf(removed)): void {
    this.index.remove(hash, removed + 1);
    const last = this.addresses.pop();
    this.times?.remove(this.entries.positionOf(removed), this.size);
    if (last !== removed) this.putAt(this.entries.positionOf(removed), last);
    this.freeEntry(removed);
  }

  /** Begins a bulk removal. No entry moves before {@link endRemoval}, so addresses stay valid, and no entry is moved only to be removed. */
  beginRemoval(): void {
    this.isRemoving = true;
  }

  /** Only after {@link beginRemoval}. */
  removeEntries(addresses: Int32Array, count: number): void {
    const { entries } = this;
    if (removedHashes.length < count) removedHashes = new Int32Array(addresses.length);
    // Prefetches all entries and then all slots, so that their cache misses overlap.
    for (let i = 0; i < count; i++) entries.touch(addresses[i]);
    for (let i = 0; i < count; i++) removedHashes[i] = this.hashOf(addresses[i]);
    this.index.touchAll(removedHashes, count);
    for (let i = 0; i < count; i++) this.removeEntry(addresses[i], removedHashes[i]);
  }

  endRemoval(): void {
    const { sparse } = this;
    this.isRemoving = false;
    this.sparse = null;
    if (sparse !== null) this.vacate([...sparse]);
  }

  /** The address of the entry at a position below `size`. A removal can change the positions of other entries. */
  at(position: number): number {
    return this.addresses.at(position);
  }

  copy(): ByteDictionary {
    const copy = new ByteDictionary(this.hashSeed);
    const { entries } = this;
    copy.expect(this.size);
    for (let position = 0; position < this.size; position++) {
      const from = this.addresses.at(position);
      const bytes = entries.bytesOf(from);
      const to = copy.load(bytes, entries.keyStart(from), entries.keyLength(from), entries.valueLength(from));
      const target = copy.entries;
      copyBytes(
        bytes,
        entries.valueStart(from),
        target.bytesOf(to),
        target.valueStart(to),
        entries.valueLength(from),
      );
    }
    copy.endLoad();
    copy.times = this.times?.copy() ?? null;
    return copy;
  }

  /** The frozen dictionary has the entries and their positions, but cannot look them up by key. */
  freeze(): ByteDictionary {
    const frozen = new ByteDictionary(this.hashSeed, null, this.entries.freeze(), this.addresses.freeze());
    frozen.times = this.times?.freeze() ?? null;
    return frozen;
  }

  relocate(): void {
    this.entries.relocate();
    this.index.relocate();
    this.addresses.relocate();
    this.times?.relocate();
  }

  free(): void {
    this.index.free();
    this.addresses.free();
    this.times?.free();
    this.entries.freeAll();
  }

  private indexLoaded(hashes: Int32Array): boolean {
    const { entries, index, unindexed: count } = this;
    const first = this.size - count;
    this.unindexed = 0;
    index.touchAll(hashes, count);
    for (let i = 0; i < count; i++) {
      const address = this.addresses.at(first + i);
      if (index.tryInsert(hashes[i], address + 1)) continue;
      const bytes = entries.bytesOf(address);
      if (
        this.findHashed(hashes[i], bytes, entries.keyStart(address), entries.keyLength(address)) !== NO_ENTRY
      )
        return false;
      index.insert(hashes[i], address + 1);
    }
    return true;
  }

  private findHashed(hash: number, bytes: Buffer, start: number, length: number): number {
    const { entries, index } = this;
    for (let slot = index.find(hash, -1); slot !== -1; slot = index.find(hash, slot + 1)) {
      const address = index.referenceAt(hash, slot) - 1;
      if (entries.hasKey(address, bytes, start, length)) return address;
    }
    return NO_ENTRY;
  }

  private putAt(position: number, address: number): void {
    this.addresses.set(position, address);
    this.entries.setPosition(address, position);
  }

  /** Replaces an entry with another one that has the same key. */
  private replace(hash: number, from: number, to: number): void {
    this.putAt(this.entries.positionOf(from), to);
    this.index.replace(hash, from + 1, to + 1);
  }

  private hashOf(address: number): number {
    const { entries } = this;
    const start = entries.keyStart(address);
    return hashBytes(entries.bytesOf(address), start, start + entries.keyLength(address), this.hashSeed);
  }

  /** Frees an entry. When half of its segment is free, the other entries leave the segment too. */
  private freeEntry(address: number): void {
    if (!this.entries.free(address)) return;
    if (this.isRemoving) (this.sparse ??= new Set()).add(segmentOf(address));
    else this.vacate([address]);
  }

  /** Moves all entries out of the segments of these addresses, and frees the segments. */
  private vacate(segments: readonly number[]): void {
    const { entries } = this;
    for (let next = 0, released = 0; next < segments.length;) {
      const moved: number[] = [];
      while (next < segments.length && moved.length <= this.size * MOVED_SHARE) {
        for (const from of entries.entriesWith(segments[next++])) {
          const to = entries.copyEntry(from);
          this.replace(this.hashOf(from), from, to);
          entries.forward(from, to);
          moved.push(from);
        }
      }
      if (moved.length > 0) this.onMoved?.(moved);
      while (released < next) entries.release(segments[released++]);
    }
  }
}
