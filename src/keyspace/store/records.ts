/**
 * The form of a record: a key with its value and their properties, in one block of memory.
 *
 * | words | content |
 * |---|---|
 * | 0 | length of the key |
 * | 1 | length of the value, or the number of its object in {@link ValueObjects} |
 * | 2 | access mark (24 bits), and the flags below (8 bits) |
 * | 3 | the number of the last snapshot that has saved this record or does not need it |
 * | 2 more, in cluster mode | the next older and the next newer record of the slot |
 * | 3 more, with an expire time | the time in milliseconds (two words), and the position in the list of such records |
 *
 * The bytes of the key and of the value follow. An integer is stored as its decimal digits.
 */
import { copyBytes, equalBytes } from '../../resp/byte-ranges.js';
import { parseSafeInteger } from '../../resp/numbers.js';
import { sliceBytes } from '../../resp/short-bytes.js';
import type { EncodingLimits } from '../values/encoding-limits.js';
import { isStringValue, typeOf, type Collection, type Value, type ValueType } from '../values/value.js';
import {
  pack,
  sizeOfPacked,
  TYPES_OF_KINDS,
  unpack,
  type Packed,
  type StoredValue,
} from './packed-collections.js';
import { touchWords } from './prefetchable.js';
import { CHUNK_BITS, CHUNK_MASK, LARGEST_SHARED_BYTES, SlabMemory } from './slab-memory.js';
import { ValueObjects, type ValueObject } from './value-objects.js';

const KEY_LENGTH = 0;
const VALUE = 1;
const MARKS = 2;
const SNAPSHOT = 3;
const HEADER_BYTES = 16;
const SLOT_LINK_BYTES = 8;
const EXPIRY_BYTES = 12;

/** The value is an object. */
const IS_OBJECT = 1;
/** The value is the canonical form of a safe integer. */
const IS_INTEGER = 2;
const HAS_EXPIRY = 4;
/** The value is a packed collection of the kind in these bits; see {@link Packed}. */
const PACKED_SHIFT = 3;
const PACKED = 7 << PACKED_SHIFT;
const FLAGS = 0xff;

/** Up to this length a loop over characters is faster than a call into C++. */
const SHORT_TEXT_LENGTH = 48;
/** The length of the longest safe integer with its sign. */
const LONGEST_SAFE_INTEGER = 17;
const MINUS = 45;
const ZERO = 48;
const NINE = 57;

/** Converts an expire time to two words. As a number of 64 bits it keeps every time that a client can give. */
const timeMs = new Float64Array(1);
const timeWords = new Int32Array(timeMs.buffer);

export class Records {
  readonly memory = new SlabMemory();
  readonly objects = new ValueObjects();
  private readonly expiryAt: number;

  /** @param hasSlots the records are linked by slot */
  constructor(
    private readonly limits: EncodingLimits,
    hasSlots: boolean,
  ) {
    this.expiryAt = HEADER_BYTES + (hasSlots ? SLOT_LINK_BYTES : 0);
  }

  /** Creates a record. The links of its slot and its position among the expiring records are the caller's. */
  create(
    keyBytes: Buffer,
    keyStart: number,
    keyLength: number,
    value: Value,
    access: number,
    snapshotNumber: number,
    expires: boolean,
  ): number {
    const headBytes = this.expiryAt + (expires ? EXPIRY_BYTES : 0) + keyLength;
    const text = textIn(value, headBytes);
    const address = this.memory.allocate(headBytes + (text === null ? 0 : text.length));
    this.writeHead(address, headBytes, keyBytes, keyStart, keyLength, access, snapshotNumber, expires);
    this.writeValue(address, value, text);
    return address;
  }

  /** Writes a record whose collection is packed to another address; 0 if it cannot be packed. */
  createPacked(from: number): number {
    const value = this.value(from);
    const packed = isStringValue(value) ? null : pack(value);
    if (packed === null || this.headBytes(from) + packed.length > LARGEST_SHARED_BYTES) return 0;
    const to = this.copyHead(from, packed.kind, packed.length);
    packed.bytes.copy(this.bytes(to), this.valueStart(to), 0, packed.length);
    return to;
  }

  /** Writes a record with a string or a packed collection to another address, with room for so many bytes. */
  createResized(from: number, length: number, expires = this.hasExpiry(from)): number {
    const to = this.copyHead(from, this.packedKind(from), length, expires);
    const start = this.valueStart(from);
    const copied = Math.min(length, this.valueLength(from));
    copyBytes(this.bytes(from), start, this.bytes(to), this.valueStart(to), copied);
    return to;
  }

  /** Creates a record with an empty string or packed collection, and room for so many bytes. */
  createEmpty(
    keyBytes: Buffer,
    keyStart: number,
    keyLength: number,
    kind: Packed,
    length: number,
    access: number,
    snapshotNumber: number,
  ): number {
    const headBytes = this.expiryAt + keyLength;
    const address = this.memory.allocate(headBytes + length);
    this.writeHead(address, headBytes, keyBytes, keyStart, keyLength, access, snapshotNumber, false);
    this.setPacked(address, kind, 0);
    return address;
  }

  /** A record with the key and the properties of another one, and room for a packed collection. */
  private copyHead(from: number, kind: Packed, length: number, expires = this.hasExpiry(from)): number {
    const headBytes = this.expiryAt + (expires ? EXPIRY_BYTES : 0) + this.keyLength(from);
    const address = this.memory.allocate(headBytes + length);
    this.writeHead(
      address,
      headBytes,
      this.bytes(from),
      this.keyStart(from),
      this.keyLength(from),
      this.access(from),
      this.snapshotNumber(from),
      expires,
    );
    if (expires && this.hasExpiry(from)) this.setExpiresAtMs(address, this.expiresAtMs(from));
    this.setPacked(address, kind, length);
    return address;
  }

  private setPacked(address: number, kind: Packed, length: number): void {
    this.setWord(address, VALUE, length);
    this.setWord(address, MARKS, this.word(address, MARKS) | (kind << PACKED_SHIFT));
  }

  private writeHead(
    address: number,
    headBytes: number,
    keyBytes: Buffer,
    keyStart: number,
    keyLength: number,
    access: number,
    snapshotNumber: number,
    expires: boolean,
  ): void {
    const words = this.memory.words[address >>> CHUNK_BITS];
    const at = (address & CHUNK_MASK) << 1;
    words[at + KEY_LENGTH] = keyLength;
    words[at + MARKS] = (access << 8) | (expires ? HAS_EXPIRY : 0);
    words[at + SNAPSHOT] = snapshotNumber;
    const bytes = this.memory.bytes[address >>> CHUNK_BITS];
    copyBytes(keyBytes, keyStart, bytes, (at << 2) + headBytes - keyLength, keyLength);
  }

  /** Whether a record without an expire time can have a key and a string of these lengths in itself. */
  canHoldText(keyLength: number, length: number): boolean {
    return this.expiryAt + keyLength + length <= LARGEST_SHARED_BYTES;
  }

  /** Frees a record and its object. */
  destroy(address: number): void {
    if (this.hasFlag(address, IS_OBJECT)) this.objects.remove(this.word(address, VALUE));
    this.memory.free(address);
  }

  /** Brings the beginning of a record into the processor's cache. */
  touch(address: number): void {
    touchWords(this.memory.words[address >>> CHUNK_BITS], (address & CHUNK_MASK) << 1);
  }

  keyLength(address: number): number {
    return this.word(address, KEY_LENGTH);
  }

  /** The position of the key in the bytes of the record's chunk. The value follows the key. */
  keyStart(address: number): number {
    const head = this.hasFlag(address, HAS_EXPIRY) ? this.expiryAt + EXPIRY_BYTES : this.expiryAt;
    return ((address & CHUNK_MASK) << 3) + head;
  }

  bytes(address: number): Buffer {
    return this.memory.bytes[address >>> CHUNK_BITS];
  }

  key(address: number): string {
    return sliceBytes(this.bytes(address), this.keyStart(address), this.keyLength(address));
  }

  hasKey(address: number, keyBytes: Buffer, keyStart: number, keyLength: number): boolean {
    const words = this.memory.words[address >>> CHUNK_BITS];
    const at = (address & CHUNK_MASK) << 1;
    if (words[at + KEY_LENGTH] !== keyLength) return false;
    const bytes = this.memory.bytes[address >>> CHUNK_BITS];
    const start =
      (at << 2) + ((words[at + MARKS] & HAS_EXPIRY) === 0 ? this.expiryAt : this.expiryAt + EXPIRY_BYTES);
    return equalBytes(bytes, start, keyBytes, keyStart, keyLength);
  }

  value(address: number): Value {
    const flags = this.word(address, MARKS);
    const stored = this.word(address, VALUE);
    if ((flags & IS_OBJECT) !== 0) return this.objects.get(stored);
    if ((flags & PACKED) !== 0) {
      const start = this.valueStart(address);
      return unpack(
        (flags & PACKED) >> PACKED_SHIFT,
        this.bytes(address),
        start,
        start + stored,
        this.limits,
      );
    }
    const text = sliceBytes(this.bytes(address), this.keyStart(address) + this.keyLength(address), stored);
    return (flags & IS_INTEGER) === 0 ? text : Number(text);
  }

  typeOf(address: number): ValueType {
    const object = this.object(address);
    return object === null ? TYPES_OF_KINDS[this.packedKind(address)] : typeOf(object);
  }

  /** The number of elements, fields or members of a collection. */
  sizeOf(address: number): number {
    const collection = this.object(address) as Collection | null;
    if (collection !== null)
      return collection.type === 'list' || collection.type === 'stream' ? collection.length : collection.size;
    const start = this.valueStart(address);
    return sizeOfPacked(
      this.packedKind(address),
      this.bytes(address),
      start,
      start + this.valueLength(address),
    );
  }

  /** The bytes of the value; null if it is an object. */
  stored(address: number): StoredValue | null {
    if (this.isObject(address)) return null;
    const start = this.valueStart(address);
    const end = start + this.valueLength(address);
    return { type: 'stored', kind: this.packedKind(address), bytes: this.bytes(address), start, end };
  }

  /**
   * Stores another value. Returns false if the record has no room for it; the caller then moves the record. An object that
   * is replaced is removed, unless another object takes its place.
   */
  setValue(address: number, value: Value): boolean {
    const wasObject = this.hasFlag(address, IS_OBJECT);
    const headBytes = this.headBytes(address);
    const text = textIn(value, headBytes);
    if (text === null && wasObject) {
      this.objects.replace(this.word(address, VALUE), value as ValueObject);
      return true;
    }
    const neededBytes = headBytes + (text === null ? 0 : text.length);
    const roomBytes = this.memory.sizeOf(address);
    // A much shorter value gets a smaller block.
    if (neededBytes > roomBytes || neededBytes * 2 < roomBytes) return false;
    if (wasObject) this.objects.remove(this.word(address, VALUE));
    this.writeValue(address, value, text);
    return true;
  }

  /**
   * Stores a string that is given as bytes, in a record that has no object. Returns false if the record has no room for
   * it.
   */
  setBytes(address: number, source: Buffer, start: number, length: number): boolean {
    const words = this.memory.words[address >>> CHUNK_BITS];
    const at = (address & CHUNK_MASK) << 1;
    const valueAt = this.keyStart(address) + words[at + KEY_LENGTH];
    const neededBytes = valueAt - (at << 2) + length;
    const roomBytes = this.memory.sizeOf(address);
    if (neededBytes > roomBytes || neededBytes * 2 < roomBytes) return false;
    copyBytes(source, start, this.memory.bytes[address >>> CHUNK_BITS], valueAt, length);
    words[at + VALUE] = length;
    const flags = words[at + MARKS] & ~IS_INTEGER;
    words[at + MARKS] = isInteger(source, start, length) ? flags | IS_INTEGER : flags;
    return true;
  }

  /** Adds to an integer. Returns the sum, or NaN if the value is none, or the sum is not safe or has no room. */
  addToInteger(address: number, amount: number): number {
    const words = this.memory.words[address >>> CHUNK_BITS];
    const at = (address & CHUNK_MASK) << 1;
    if ((words[at + MARKS] & IS_INTEGER) === 0) return NaN;
    const bytes = this.memory.bytes[address >>> CHUNK_BITS];
    const start = this.keyStart(address) + words[at + KEY_LENGTH];
    const sum = integerIn(bytes, start, start + words[at + VALUE]) + amount;
    const isNegative = sum < 0;
    let digits = isNegative ? 2 : 1;
    for (let bound = 10; bound <= Math.abs(sum); bound *= 10) digits++;
    if (!Number.isSafeInteger(sum) || start - (at << 2) + digits > this.memory.sizeOf(address)) return NaN;
    let rest = Math.abs(sum);
    for (let i = start + digits - 1; i >= start; i--) {
      const next = Math.floor(rest / 10);
      bytes[i] = ZERO + (rest - next * 10);
      rest = next;
    }
    if (isNegative) bytes[start] = MINUS;
    words[at + VALUE] = digits;
    return sum;
  }

  /** Whether the value is a string in the record, and the key does not expire. */
  isPlain(address: number): boolean {
    return (this.word(address, MARKS) & (IS_OBJECT | HAS_EXPIRY | PACKED)) === 0;
  }

  /** Whether the value is a string in the record. */
  isText(address: number): boolean {
    return (this.word(address, MARKS) & (IS_OBJECT | PACKED)) === 0;
  }

  isPacked(address: number): boolean {
    return this.hasFlag(address, PACKED);
  }

  packedKind(address: number): Packed {
    return (this.word(address, MARKS) & PACKED) >> PACKED_SHIFT;
  }

  /** The room for the value in the block of a record. */
  roomBytes(address: number): number {
    return this.memory.sizeOf(address) - this.headBytes(address);
  }

  /** The position of a string in the bytes of the record's chunk. */
  valueStart(address: number): number {
    return this.keyStart(address) + this.word(address, KEY_LENGTH);
  }

  valueLength(address: number): number {
    return this.word(address, VALUE);
  }

  /** Changes the length of a packed collection. The record must have room for it. */
  setValueLength(address: number, length: number): void {
    this.setWord(address, VALUE, length);
  }

  /** Announces a change of the value in place. */
  openValue(address: number): void {
    if (this.hasFlag(address, IS_OBJECT)) this.objects.open(this.word(address, VALUE));
  }

  isObject(address: number): boolean {
    return this.hasFlag(address, IS_OBJECT);
  }

  /** The value, if it is an object, otherwise null. */
  object(address: number): ValueObject | null {
    return this.hasFlag(address, IS_OBJECT) ? this.objects.get(this.word(address, VALUE)) : null;
  }

  access(address: number): number {
    return this.word(address, MARKS) >>> 8;
  }

  setAccess(address: number, access: number): void {
    const words = this.memory.words[address >>> CHUNK_BITS];
    const at = ((address & CHUNK_MASK) << 1) + MARKS;
    words[at] = (access << 8) | (words[at] & FLAGS);
  }

  snapshotNumber(address: number): number {
    return this.word(address, SNAPSHOT);
  }

  setSnapshotNumber(address: number, snapshotNumber: number): void {
    this.setWord(address, SNAPSHOT, snapshotNumber);
  }

  hasExpiry(address: number): boolean {
    return this.hasFlag(address, HAS_EXPIRY);
  }

  /** The expire time, which the record must have, as Unix time in milliseconds. */
  expiresAtMs(address: number): number {
    const at = this.expiryAt >> 2;
    timeWords[0] = this.word(address, at);
    timeWords[1] = this.word(address, at + 1);
    return timeMs[0];
  }

  setExpiresAtMs(address: number, atMs: number): void {
    const at = this.expiryAt >> 2;
    timeMs[0] = atMs;
    this.setWord(address, at, timeWords[0]);
    this.setWord(address, at + 1, timeWords[1]);
  }

  expiryPosition(address: number): number {
    return this.word(address, (this.expiryAt >> 2) + 2);
  }

  setExpiryPosition(address: number, position: number): void {
    this.setWord(address, (this.expiryAt >> 2) + 2, position);
  }

  olderInSlot(address: number): number {
    return this.word(address, HEADER_BYTES >> 2);
  }

  newerInSlot(address: number): number {
    return this.word(address, (HEADER_BYTES >> 2) + 1);
  }

  setOlderInSlot(address: number, older: number): void {
    this.setWord(address, HEADER_BYTES >> 2, older);
  }

  setNewerInSlot(address: number, newer: number): void {
    this.setWord(address, (HEADER_BYTES >> 2) + 1, newer);
  }

  private writeValue(address: number, value: Value, text: string | null): void {
    const flags = this.word(address, MARKS) & ~(IS_OBJECT | IS_INTEGER | PACKED);
    if (text === null) {
      this.setWord(address, MARKS, flags | IS_OBJECT);
      this.setWord(address, VALUE, this.objects.add(value as ValueObject, address));
      return;
    }
    this.setWord(address, MARKS, typeof value === 'number' ? flags | IS_INTEGER : flags);
    this.setWord(address, VALUE, text.length);
    const bytes = this.bytes(address);
    const start = this.keyStart(address) + this.keyLength(address);
    const { length } = text;
    if (length > SHORT_TEXT_LENGTH) bytes.latin1Write(text, start, length);
    else for (let i = 0; i < length; i++) bytes[start + i] = text.charCodeAt(i);
  }

  /** The size of everything before the value. */
  private headBytes(address: number): number {
    return this.valueStart(address) - ((address & CHUNK_MASK) << 3);
  }

  private word(address: number, position: number): number {
    return this.memory.words[address >>> CHUNK_BITS][((address & CHUNK_MASK) << 1) + position];
  }

  private setWord(address: number, position: number, word: number): void {
    this.memory.words[address >>> CHUNK_BITS][((address & CHUNK_MASK) << 1) + position] = word;
  }

  private hasFlag(address: number, flag: number): boolean {
    return (this.word(address, MARKS) & flag) !== 0;
  }
}

/** The text of a value that fits into a record behind its head; null for all other values, which are objects. */
function textIn(value: Value, headBytes: number): string | null {
  if (typeof value === 'number') return String(value);
  return typeof value === 'string' && headBytes + value.length <= LARGEST_SHARED_BYTES ? value : null;
}

/** The integer whose canonical form lies in these bytes. */
function integerIn(bytes: Buffer, start: number, end: number): number {
  const isNegative = bytes[start] === MINUS;
  let value = 0;
  for (let i = isNegative ? start + 1 : start; i < end; i++) value = value * 10 + (bytes[i] - ZERO);
  return isNegative ? -value : value;
}

/** Whether the bytes are the canonical form of a safe integer. */
function isInteger(bytes: Buffer, start: number, length: number): boolean {
  if (length === 0 || length > LONGEST_SAFE_INTEGER) return false;
  const first = bytes[start];
  if (first !== MINUS && (first < ZERO || first > NINE)) return false;
  return !Number.isNaN(parseSafeInteger(sliceBytes(bytes, start, length)));
}
