/**
 * The memory of a large collection: entries of a key and a value, one after the other in segments.
 *
 * An entry begins with three words: the lengths of its key and its value, and its position in the owner's list. It takes
 * whole words. New entries go to the end of the last segment.
 *
 * The owner frees entries; when half of a segment is free, the owner moves the others and the segment is given back.
 *
 * A frozen value shares the segments. A segment is copied before its first change in place after that.
 */
import {
  allocateBlock,
  BLOCK_OVERHEAD_BYTES,
  freeBlock,
  freeSharedBlock,
  relocateBlock,
  wordsOf,
} from '../../keyspace/store/block-allocator.js';
import { SizeLimitError } from '../../keyspace/store/size-limit.js';
import { copyBytes, equalBytes, NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';
import { touchWords } from '../../keyspace/store/cpu-cache-prefetch.js';

/** An address is the number of a segment, and in the lower bits the word inside it. */
const SEGMENT_BITS = 14;
const WORD_MASK = (1 << SEGMENT_BITS) - 1;
const SEGMENT_BYTES = 4 << SEGMENT_BITS;
const FIRST_SEGMENT_BYTES = 256;
const MAX_SEGMENTS = 1 << (32 - SEGMENT_BITS);
/** A larger entry has a segment of its own. So every segment has at least 32 KiB, and a collection can have 8 GiB. */
const MAX_SHARED_WORDS = 1 << (SEGMENT_BITS - 1);
const HEADER_BYTES = 12;
const POSITION = 2;
/** The position of an entry that was freed. */
const FREED = -1;
/** Stored instead of a key's length: no more entries follow in this segment. */
const END = -1;

const NO_WORDS = new Int32Array(0);

/** The first address of an entry's segment. */
export function segmentOf(address: number): number {
  return address & ~WORD_MASK;
}

export class EntrySegments {
  sizeBytes = 0;
  private last = -1;
  private usedWords = 0;
  private readonly freeWords: number[] = [];
  private readonly freeSegments: number[] = [];
  /** The number of frozen values so far, and for each segment the number at its creation or last copy. */
  private generation = 0;
  private readonly generations: number[] = [];

  constructor(
    /** The segments by number, as bytes and as words. A freed segment is empty. */
    private readonly bytes: Buffer[] = [],
    private readonly words: Int32Array[] = [],
  ) {}

  /** The bytes in which {@link keyStart} and {@link valueStart} are positions. */
  bytesOf(address: number): Buffer {
    return this.bytes[address >>> SEGMENT_BITS];
  }

  keyStart(address: number): number {
    return ((address & WORD_MASK) << 2) + HEADER_BYTES;
  }

  keyLength(address: number): number {
    return this.words[address >>> SEGMENT_BITS][address & WORD_MASK];
  }

  valueStart(address: number): number {
    return this.keyStart(address) + this.keyLength(address);
  }

  valueLength(address: number): number {
    return this.words[address >>> SEGMENT_BITS][(address & WORD_MASK) + 1];
  }

  key(address: number): string {
    return sliceBytes(this.bytesOf(address), this.keyStart(address), this.keyLength(address));
  }

  value(address: number): string {
    return sliceBytes(this.bytesOf(address), this.valueStart(address), this.valueLength(address));
  }

  hasKey(address: number, keyBytes: Buffer, keyStart: number, keyLength: number): boolean {
    const words = this.words[address >>> SEGMENT_BITS];
    const word = address & WORD_MASK;
    if (words[word] !== keyLength) return false;
    const bytes = this.bytes[address >>> SEGMENT_BITS];
    const start = (word << 2) + HEADER_BYTES;
    return equalBytes(bytes, start, keyBytes, keyStart, keyLength);
  }

  /** Adds an entry. The caller writes its value at {@link valueStart}. */
  add(keyBytes: Buffer, keyStart: number, keyLength: number, valueLength: number): number {
    const address = this.allocate(wordsFor(keyLength, valueLength));
    const words = this.words[address >>> SEGMENT_BITS];
    const word = address & WORD_MASK;
    words[word] = keyLength;
    words[word + 1] = valueLength;
    copyBytes(keyBytes, keyStart, this.bytesOf(address), (word << 2) + HEADER_BYTES, keyLength);
    return address;
  }

  /** Brings the beginning of an entry into the processor's cache. */
  touch(address: number): void {
    touchWords(this.words[address >>> SEGMENT_BITS], address & WORD_MASK);
  }

  positionOf(address: number): number {
    return this.words[address >>> SEGMENT_BITS][(address & WORD_MASK) + POSITION];
  }

  /** Frozen values do not read positions, so a shared segment need not be copied for this change. */
  setPosition(address: number, position: number): void {
    this.words[address >>> SEGMENT_BITS][(address & WORD_MASK) + POSITION] = position;
  }

  /** Prepares to replace a value in place. Returns false if the new one needs more or fewer words. */
  resizeValue(address: number, valueLength: number): boolean {
    const keyLength = this.keyLength(address);
    if (wordsFor(keyLength, valueLength) !== wordsFor(keyLength, this.valueLength(address))) return false;
    const segment = address >>> SEGMENT_BITS;
    if (this.generations[segment] !== this.generation)
      this.replaceSegment(segment, this.bytes[segment].length);
    this.words[segment][(address & WORD_MASK) + 1] = valueLength;
    return true;
  }

  /**
   * Frees an entry. Returns true if so much of its segment is free that the caller must move the others: see
   * {@link entriesWith} and {@link release}.
   */
  free(address: number): boolean {
    const segment = address >>> SEGMENT_BITS;
    this.setPosition(address, FREED);
    this.freeWords[segment] += wordsFor(this.keyLength(address), this.valueLength(address));
    if (segment !== this.last) return this.freeWords[segment] * 2 >= this.words[segment].length;
    if (this.usedWords < FIRST_SEGMENT_BYTES / 4 || this.freeWords[segment] * 2 < this.usedWords)
      return false;
    this.endSegment(segment, this.usedWords);
    this.last = -1;
    return true;
  }

  /** The addresses of the live entries in the same segment as this address. */
  entriesWith(address: number): number[] {
    const segment = address >>> SEGMENT_BITS;
    const words = this.words[segment];
    const addresses: number[] = [];
    for (let word = 0; word < words.length && words[word] !== END;) {
      if (words[word + POSITION] !== FREED) addresses.push(((segment << SEGMENT_BITS) + word) | 0);
      word += wordsFor(words[word], words[word + 1]);
    }
    return addresses;
  }

  copyEntry(address: number): number {
    const source = this.bytesOf(address);
    const keyLength = this.keyLength(address);
    const valueLength = this.valueLength(address);
    const copy = this.add(source, this.keyStart(address), keyLength, valueLength);
    copyBytes(source, this.valueStart(address), this.bytesOf(copy), this.valueStart(copy), valueLength);
    return copy;
  }

  /** Stores a forwarding address in an entry that has been copied. The entry has no position afterwards. */
  forward(address: number, copy: number): void {
    this.setPosition(address, copy);
  }

  addressOfCopy(address: number): number {
    return this.positionOf(address);
  }

  release(address: number): void {
    const segment = address >>> SEGMENT_BITS;
    this.freeSegment(segment);
    this.bytes[segment] = NO_BYTES;
    this.words[segment] = NO_WORDS;
    this.freeSegments.push(segment);
  }

  relocate(): void {
    for (let segment = 0; segment < this.bytes.length; segment++) {
      const bytes = relocateBlock(this.bytes[segment]);
      if (bytes === this.bytes[segment]) continue;
      this.bytes[segment] = bytes;
      this.words[segment] = wordsOf(bytes);
    }
  }

  freeAll(): void {
    for (let segment = 0; segment < this.bytes.length; segment++) this.freeSegment(segment);
  }

  /** The current entries, for reading. Later changes do not affect them. */
  freeze(): EntrySegments {
    this.generation++;
    return new EntrySegments(this.bytes.slice(), this.words.slice());
  }

  private allocate(words: number): number {
    if (words > MAX_SHARED_WORDS) {
      const segment = this.newSegment(words * 4);
      this.endSegment(segment, words);
      return (segment << SEGMENT_BITS) | 0;
    }
    if (this.last === -1 || this.usedWords + words > this.words[this.last].length) this.makeRoom(words);
    const address = ((this.last << SEGMENT_BITS) + this.usedWords) | 0;
    this.usedWords += words;
    return address;
  }

  /** The first segment grows up to the full size, and then others follow. */
  private makeRoom(words: number): void {
    const { last } = this;
    const sizeBytes = last === -1 ? 0 : this.bytes[last].length;
    if (last !== -1 && sizeBytes < SEGMENT_BYTES) {
      const neededBytes = (this.usedWords + words) * 4;
      this.replaceSegment(last, Math.min(SEGMENT_BYTES, Math.max(sizeBytes * 2, neededBytes)));
      if (neededBytes <= SEGMENT_BYTES) return;
    }
    if (last !== -1) this.endSegment(last, this.usedWords);
    this.last = this.newSegment(last === -1 ? Math.max(FIRST_SEGMENT_BYTES, words * 4) : SEGMENT_BYTES);
    this.usedWords = 0;
  }

  private newSegment(sizeBytes: number): number {
    const segment = this.freeSegments.pop() ?? this.bytes.length;
    if (segment >= MAX_SEGMENTS) throw new SizeLimitError('a collection exceeds 8 GiB');
    this.setSegment(segment, allocateBlock(sizeBytes));
    this.freeWords[segment] = 0;
    return segment;
  }

  /** Marks where the entries of a segment end. The rest counts as free. */
  private endSegment(segment: number, usedWords: number): void {
    const words = this.words[segment];
    if (usedWords < words.length) words[usedWords] = END;
    this.freeWords[segment] += words.length - usedWords;
  }

  private replaceSegment(segment: number, sizeBytes: number): void {
    const bytes = allocateBlock(sizeBytes);
    this.bytes[segment].copy(bytes);
    this.freeSegment(segment);
    this.setSegment(segment, bytes);
  }

  private freeSegment(segment: number): void {
    const bytes = this.bytes[segment];
    if (bytes.length > 0) this.sizeBytes -= bytes.length + BLOCK_OVERHEAD_BYTES;
    if (this.generations[segment] === this.generation) freeBlock(bytes);
    else freeSharedBlock(bytes);
  }

  private setSegment(segment: number, bytes: Buffer): void {
    this.sizeBytes += bytes.length + BLOCK_OVERHEAD_BYTES;
    this.bytes[segment] = bytes;
    this.words[segment] = wordsOf(bytes);
    this.generations[segment] = this.generation;
  }
}

function wordsFor(keyLength: number, valueLength: number): number {
  return (HEADER_BYTES + keyLength + valueLength + 3) >>> 2;
}
