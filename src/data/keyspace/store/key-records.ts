/**
 * The form of a record: a key with its value and their properties, in one piece of a slab.
 *
 * | words | content |
 * |---|---|
 * | 0 | length of the key |
 * | 1 | length of the value (16 bits) and its count of elements (16 bits); or the number of its large value |
 * | 2 | access mark (24 bits), variant (3 bits), type (3 bits) and two flags |
 * | 3 | the number of the last snapshot that has saved this record or does not need it; negative in a free block |
 * | 2 more, in cluster mode | the next older and the next newer record of the slot |
 * | 3 more, with an expire time | the time in milliseconds (two words), and the position in the list of such records |
 *
 * The bytes of the key and of the value follow.
 */
import { copyBytes, equalBytes } from '../../../base/resp/buffer-operations.js';
import { slotOfRange } from '../../../base/resp/key-slot.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';
import { touchWords } from './cpu-cache-prefetch.js';
import { CHUNK_BITS, CHUNK_MASK, SlabMemory, type PageBlocks } from './slab-memory.js';

export const enum Word {
  KeyLength,
  Value,
  Marks,
  Snapshot,
  OlderInSlot,
  NewerInSlot,
}

/** The flags in {@link Word.Marks}. */
export const enum Marks {
  IsLarge = 1,
  HasExpiry = 2,
}

/** The bit positions of the other fields in {@link Word.Marks}. */
export const enum Shift {
  Type = 2,
  Variant = 5,
  Access = 8,
}

/** A longer value has a block of its own (large-byte-value.ts). */
export const MAX_INLINE_BYTES = 8 * 1024;

const HEADER_BYTES = 16;
const SLOT_LINK_BYTES = 8;
const EXPIRY_BYTES = 12;

/** Converts an expire time to two words. As a number of 64 bits it keeps every time that a client can give. */
const timeMs = new Float64Array(1);
const timeWords = new Int32Array(timeMs.buffer);

type RecordVisitor = (address: number, keyBytes: Buffer, keyStart: number, keyEnd: number) => void;

export class KeyRecords {
  private readonly expiryAt: number;

  /** @param hasSlots the records are linked by slot */
  constructor(
    hasSlots: boolean,
    readonly memory = new SlabMemory(),
  ) {
    this.expiryAt = HEADER_BYTES + (hasSlots ? SLOT_LINK_BYTES : 0);
  }

  /** Creates a record with a key and room for a value. The caller writes all other words. */
  create(key: Buffer, keyStart: number, keyLength: number, marks: number, valueBytes: number): number {
    const keyAt = this.keyOffset(marks);
    const address = this.memory.allocate(keyAt + keyLength + valueBytes);
    const words = this.wordsOf(address);
    const at = wordAt(address);
    words[at + Word.KeyLength] = keyLength;
    words[at + Word.Marks] = marks;
    copyBytes(key, keyStart, this.bytesOf(address), (at << 2) + keyAt, keyLength);
    return address;
  }

  free(address: number): void {
    this.setWord(address, Word.Snapshot, -1);
    this.memory.free(address);
  }

  /**
   * Visits all records in the order of their memory, which the processor reads much faster than any other. The visitor must not
   * change a record. A walk that can pause, as in snapshot-record-scan.ts, takes longer for each record.
   */
  forEach(visit: RecordVisitor): void {
    const blocks: PageBlocks = { first: 0, step: 0, count: 0 };
    for (let page = 0; page < this.memory.pageCount; page++) {
      this.memory.blocksOf(page, blocks);
      this.visitPage(blocks, visit);
    }
  }

  private visitPage({ first, step, count }: PageBlocks, visit: RecordVisitor): void {
    const words = this.memory.words[first >>> CHUNK_BITS];
    const bytes = this.memory.bytes[first >>> CHUNK_BITS];
    for (let i = 0; i < count; i++) {
      const address = (first + step * i) | 0;
      const at = wordAt(address);
      if (words[at + Word.Snapshot] < 0) continue;
      const start = (at << 2) + this.keyOffset(words[at + Word.Marks]);
      visit(address, bytes, start, start + words[at + Word.KeyLength]);
    }
  }

  /** The chunk of a record as words; see {@link wordAt}. */
  wordsOf(address: number): Int32Array {
    return this.memory.words[address >>> CHUNK_BITS];
  }

  /** The chunk of a record as bytes, in which {@link keyStart} and {@link valueStart} are positions. */
  bytesOf(address: number): Buffer {
    return this.memory.bytes[address >>> CHUNK_BITS];
  }

  word(address: number, position: number): number {
    return this.wordsOf(address)[wordAt(address) + position];
  }

  setWord(address: number, position: number, word: number): void {
    this.wordsOf(address)[wordAt(address) + position] = word;
  }

  /** Brings the beginning of a record into the processor's cache. */
  touch(address: number): void {
    touchWords(this.wordsOf(address), wordAt(address));
  }

  /** The distance of the key from the beginning of a record with these marks. */
  keyOffset(marks: number): number {
    return (marks & Marks.HasExpiry) === 0 ? this.expiryAt : this.expiryAt + EXPIRY_BYTES;
  }

  keyStart(address: number): number {
    return (wordAt(address) << 2) + this.keyOffset(this.word(address, Word.Marks));
  }

  /** The value follows the key. */
  valueStart(address: number): number {
    return this.keyStart(address) + this.word(address, Word.KeyLength);
  }

  key(address: number): string {
    return sliceBytes(this.bytesOf(address), this.keyStart(address), this.word(address, Word.KeyLength));
  }

  slot(address: number): number {
    return slotOfRange(this.bytesOf(address), this.keyStart(address), this.valueStart(address));
  }

  hasKey(address: number, keyBytes: Buffer, keyStart: number, keyLength: number): boolean {
    const words = this.wordsOf(address);
    const at = wordAt(address);
    if (words[at + Word.KeyLength] !== keyLength) return false;
    const start = (at << 2) + this.keyOffset(words[at + Word.Marks]);
    return equalBytes(this.bytesOf(address), start, keyBytes, keyStart, keyLength);
  }

  hasExpiry(address: number): boolean {
    return (this.word(address, Word.Marks) & Marks.HasExpiry) !== 0;
  }

  /** The expire time, which the record must have, as Unix time in milliseconds. */
  expiresAtMs(address: number): number {
    const words = this.wordsOf(address);
    const at = wordAt(address) + (this.expiryAt >> 2);
    timeWords[0] = words[at];
    timeWords[1] = words[at + 1];
    return timeMs[0];
  }

  isExpired(address: number, nowMs: number): boolean {
    return this.hasExpiry(address) && this.expiresAtMs(address) <= nowMs;
  }

  setExpiresAtMs(address: number, atMs: number): void {
    const words = this.wordsOf(address);
    const at = wordAt(address) + (this.expiryAt >> 2);
    timeMs[0] = atMs;
    words[at] = timeWords[0];
    words[at + 1] = timeWords[1];
  }

  expiryPosition(address: number): number {
    return this.word(address, (this.expiryAt >> 2) + 2);
  }

  setExpiryPosition(address: number, position: number): void {
    this.setWord(address, (this.expiryAt >> 2) + 2, position);
  }
}

/** The position of a record's first word in its chunk. */
export function wordAt(address: number): number {
  return (address & CHUNK_MASK) << 1;
}
