/**
 * The handle of a hash. The packed form has alternating fields and values, in the order of Redis's listpack. The large form is a
 * dictionary. As in Redis, a hash never converts back to the packed form.
 *
 * {@link Hash.find}, {@link Hash.next} and {@link Hash.seek} choose the current field. It is valid until the next change.
 *
 * A field that has expired stays until expiry.ts deletes it. Only {@link Hash.find} hides it.
 */
import { NEVER, ExpiryQueue } from '../../keyspace/store/expiry-queue.js';
import { HAS_EXTENSION, type Value } from '../../keyspace/value.js';
import type { ByteRange } from '../../../base/resp/byte-range.js';
import { copyBytes, NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { ByteDictionary, NO_ENTRY } from '../dictionary/byte-dictionary.js';
import {
  elementEnd,
  elementStart,
  findPair,
  packedElementBytes,
  writeElement,
  writeElementLength,
} from '../packed-elements.js';
import {
  beginTimes,
  firstOffset,
  growTimed,
  offsetAfter,
  packedTime,
  setPackedTime,
  TIME_BYTES,
  timedEnd,
  writeTimeBefore,
} from './packed-expire-times.js';

/** The variant of a hash that is a hash table in Redis. */
export const IS_TABLE = 1;
/** The variant of a hash that Redis has converted for expire times. HAS_EXTENSION tells whether a field has one. */
export const HAD_TIMES = 2;
/** The latest expire time of a field. */
export const MAX_EXPIRE_TIME_MS = 2 ** 46 - 1;

/** A hash with few long values stays packed, because a dictionary would take much more memory. */
const MAX_PACKED_LONG_FIELDS = 64;
const MAX_PACKED_LONG_BYTES = 32 * 1024;
/** LISTPACK_MAX_SAFETY_SIZE in Redis. */
const MAX_LISTPACK_BYTES = 2 ** 30;

export class Hash {
  /** The current field and its value. */
  bytes = NO_BYTES;
  fieldStart = 0;
  fieldEnd = 0;
  valueStart = 0;
  valueEnd = 0;
  /** The offset of the current field in the packed form, or its position in the dictionary. */
  private cursor = 0;
  /** The number of fields before the one that {@link next} gives, and the offset of that one in the packed form. */
  private position = 0;
  private nextOffset = 0;

  constructor(readonly value: Value) {}

  get size(): number {
    return this.value.size;
  }

  get hasTimes(): boolean {
    return (this.value.variant & HAS_EXTENSION) !== 0;
  }

  /** The expire time of the current field, or NEVER. */
  get expiresAtMs(): number {
    if (!this.hasTimes) return NEVER;
    const { times } = this;
    return times === null ? packedTime(this.value, this.cursor) : times.timeOf(this.cursor);
  }

  get earliestMs(): number {
    const { value, times } = this;
    return times === null ? packedTime(value, firstOffset(value)) : times.earliestMs;
  }

  get isExpired(): boolean {
    return this.hasExpired && this.expiresAtMs <= this.value.expiredUpToMs;
  }

  get hasExpired(): boolean {
    return this.hasTimes && this.earliestMs <= this.value.expiredUpToMs;
  }

  find(field: Buffer, start: number, end: number): boolean {
    return this.findStored(field, start, end) && !this.isExpired;
  }

  /** As {@link find}, also for a field that has expired. */
  findStored(field: Buffer, start: number, end: number): boolean {
    const { dictionary } = this;
    if (dictionary === null) {
      const offset = this.offsetOf(field, start, end);
      if (offset >= 0) this.selectPacked(offset);
      return offset >= 0;
    }
    const address = dictionary.find(field, start, end - start);
    if (address !== NO_ENTRY) this.selectEntry(dictionary, address, dictionary.entries.positionOf(address));
    return address !== NO_ENTRY;
  }

  rewind(): this {
    this.position = 0;
    return this;
  }

  next(): boolean {
    const { value, dictionary, position } = this;
    if (position === value.size) return false;
    if (dictionary !== null) this.selectEntry(dictionary, dictionary.at(position), position);
    else this.selectPacked(position === 0 ? firstOffset(value) : this.nextOffset);
    this.position++;
    return true;
  }

  /** Goes to the field at a position below `size`. After {@link rewind}, ascending positions take one pass in all. */
  seek(position: number): void {
    const { value } = this;
    if (value.large === null) {
      if (position < this.position) this.position = 0;
      let offset = this.position === 0 ? firstOffset(value) : this.nextOffset;
      for (let skipped = this.position; skipped < position; skipped++) offset = offsetAfter(value, offset);
      this.nextOffset = offset;
    }
    this.position = position;
    this.next();
  }

  livePositions(): number[] {
    const { times, size } = this;
    const { expiredUpToMs } = this.value;
    const positions: number[] = [];
    this.rewind();
    for (let position = 0; position < size; position++) {
      if (times === null) this.next();
      if ((times?.timeOf(position) ?? this.expiresAtMs) > expiredUpToMs) positions.push(position);
    }
    return positions;
  }

  /** Goes to the field with the earliest expire time. The hash must have times. */
  seekEarliest(): void {
    this.rewind().seek(this.times?.earliestPosition ?? 0);
  }

  /**
   * Sets a field, which keeps its expire time. Returns true when it is new. The sources must lie outside of this hash.
   * {@link expiresAtMs} and {@link setExpiry} apply to this field afterwards.
   * @param isMissing the caller knows that the field is new
   */
  set(
    field: Buffer,
    fieldStart: number,
    fieldEnd: number,
    source: Buffer,
    start: number,
    end: number,
    isMissing = false,
  ): boolean {
    const { value } = this;
    if (value.large === null) {
      const offset = isMissing ? -1 : this.offsetOf(field, fieldStart, fieldEnd);
      if (this.staysPacked(fieldEnd - fieldStart, end - start, offset < 0)) {
        this.cursor = offset < 0 ? value.length : offset;
        if (offset >= 0) this.replacePacked(offset, source, start, end);
        else {
          const addedBytes = packedElementBytes(fieldEnd - fieldStart) + packedElementBytes(end - start);
          const to = value.splice(value.length, 0, addedBytes, 1);
          writeElement(
            value.bytes,
            writeElement(value.bytes, to, field, fieldStart, fieldEnd),
            source,
            start,
            end,
          );
        }
        return offset < 0;
      }
      this.convertToLarge();
    }
    const dictionary = value.large as ByteDictionary;
    this.cursor = put(dictionary, field, fieldStart, fieldEnd, source, start, end);
    return dictionary.isNew;
  }

  /** As {@link set}, for a field of a snapshot; see {@link ByteDictionary.load}. */
  load(field: ByteRange, { bytes, start, end }: ByteRange): boolean {
    const { dictionary } = this;
    if (dictionary === null) return this.set(field.bytes, field.start, field.end, bytes, start, end);
    const address = dictionary.load(field.bytes, field.start, field.length, end - start);
    if (address === NO_ENTRY) return false;
    const { entries } = dictionary;
    copyBytes(bytes, start, entries.bytesOf(address), entries.valueStart(address), end - start);
    this.cursor = dictionary.size - 1;
    return true;
  }

  /** Prepares an empty hash for `count` fields. In the packed form each of them would be searched among all earlier ones. */
  expect(count: number): void {
    const { value } = this;
    if (count > value.limits.hashMaxListpackEntries) value.setVariant(value.variant | IS_TABLE);
    if ((value.variant & IS_TABLE) !== 0 && count > MAX_PACKED_LONG_FIELDS) this.convertToLarge();
  }

  /** Overwrites the current field's value without a search. Returns false, without a change, if that is not possible. */
  overwrite(source: Buffer, start: number, end: number): boolean {
    const { dictionary } = this;
    if (dictionary === null) {
      if (!this.staysPacked(this.fieldEnd - this.fieldStart, end - start, false)) return false;
      this.replacePacked(this.cursor, source, start, end);
      return true;
    }
    const { entries } = dictionary;
    const address = dictionary.at(this.cursor);
    if (!entries.resizeValue(address, end - start)) return false;
    copyBytes(source, start, entries.bytesOf(address), entries.valueStart(address), end - start);
    return true;
  }

  /**
   * Gives the current field an expire time from 1 to {@link MAX_EXPIRE_TIME_MS}, or NEVER.
   * @param isLoaded fields with equal times keep the order in which they come
   */
  setExpiry(atMs: number, isLoaded = false): void {
    const { value, dictionary } = this;
    if (atMs === NEVER) {
      if (this.expiresAtMs === NEVER) return;
    } else {
      const isEarliest = atMs < this.earliestMs;
      if (dictionary === null) this.cursor += beginTimes(value);
      if (isEarliest) value.scheduleExpiry(atMs);
      if (!this.hasTimes) value.setVariant(value.variant | HAD_TIMES | HAS_EXTENSION);
    }
    if (dictionary === null) return setPackedTime(value, this.cursor, atMs, isLoaded);
    (dictionary.times ??= new ExpiryQueue()).set(this.cursor, atMs);
    this.recordLastTime();
  }

  /** Removes a field, whose name may lie in this hash. Returns false when there is none. */
  remove(field: Buffer, start: number, end: number): boolean {
    const { value, dictionary } = this;
    if (dictionary !== null) {
      const isRemoved = dictionary.remove(field, start, end - start);
      this.recordLastTime();
      return isRemoved;
    }
    const offset = this.offsetOf(field, start, end);
    if (offset < 0) return false;
    const pairBytes = offsetAfter(value, offset) - offset;
    value.splice(offset, pairBytes, 0, -1);
    if (offset < timedEnd(value)) growTimed(value, -pairBytes);
    return true;
  }

  /** Null in the packed form. */
  get dictionary(): ByteDictionary | null {
    return this.value.large as ByteDictionary | null;
  }

  private get times(): ExpiryQueue | null {
    return this.dictionary?.times ?? null;
  }

  private recordLastTime(): void {
    if (this.hasTimes && this.times?.size === 0) this.value.setVariant(this.value.variant & ~HAS_EXTENSION);
  }

  /** The offset of a field in the packed form; negative if there is none. */
  private offsetOf(field: Buffer, start: number, end: number): number {
    const { value } = this;
    return (
      findPair(value.bytes, value.start + firstOffset(value), value.end, field, start, end) - value.start
    );
  }

  private replacePacked(offset: number, source: Buffer, start: number, end: number): void {
    const { value } = this;
    const isTimed = offset < timedEnd(value);
    const atMs = isTimed ? packedTime(value, offset) : 0;
    const length = end - start + (isTimed ? TIME_BYTES : 0);
    const old = elementEnd(value.bytes, value.start + offset);
    const oldBytes = elementEnd(value.bytes, old) - old;
    const newBytes = packedElementBytes(length);
    const room = newBytes === oldBytes ? old : value.splice(old - value.start, oldBytes, newBytes, 0);
    copyBytes(source, start, value.bytes, writeElementLength(value.bytes, room, length), end - start);
    if (!isTimed) return;
    writeTimeBefore(value.bytes, room + newBytes, atMs);
    growTimed(value, newBytes - oldBytes);
  }

  /** Applies Redis's limits to the reported encoding, and Vedette's limits to the storage form. Returns whether the hash stays packed. */
  private staysPacked(fieldBytes: number, valueBytes: number, isNew: boolean): boolean {
    const { value } = this;
    const count = isNew ? value.count + 1 : value.count;
    if ((value.variant & IS_TABLE) === 0) {
      const { hashMaxListpackValue: maxLength, hashMaxListpackEntries } = value.limits;
      const isWithin = fieldBytes <= maxLength && valueBytes <= maxLength && count <= hashMaxListpackEntries;
      if (isWithin && value.length + fieldBytes + valueBytes <= MAX_LISTPACK_BYTES) return true;
      value.setVariant(value.variant | IS_TABLE);
    }
    return count <= MAX_PACKED_LONG_FIELDS && value.length + fieldBytes + valueBytes <= MAX_PACKED_LONG_BYTES;
  }

  private convertToLarge(): void {
    const dictionary = new ByteDictionary(this.value.limits.hashSeed);
    for (this.rewind(); this.next();) {
      const { bytes, expiresAtMs } = this;
      const position = put(
        dictionary,
        bytes,
        this.fieldStart,
        this.fieldEnd,
        bytes,
        this.valueStart,
        this.valueEnd,
      );
      if (expiresAtMs !== NEVER) (dictionary.times ??= new ExpiryQueue()).set(position, expiresAtMs);
    }
    this.value.setLarge(dictionary);
  }

  private selectPacked(offset: number): void {
    const { value } = this;
    const { bytes, start } = value;
    this.cursor = offset;
    this.bytes = bytes;
    this.fieldStart = elementStart(bytes, start + offset);
    const valueAt = (this.fieldEnd = elementEnd(bytes, start + offset));
    const end = elementEnd(bytes, valueAt);
    this.valueStart = elementStart(bytes, valueAt);
    this.valueEnd = offset < timedEnd(value) ? end - TIME_BYTES : end;
    this.nextOffset = end - start;
  }

  private selectEntry({ entries }: ByteDictionary, address: number, position: number): void {
    this.cursor = position;
    this.bytes = entries.bytesOf(address);
    this.fieldStart = entries.keyStart(address);
    this.fieldEnd = this.valueStart = this.fieldStart + entries.keyLength(address);
    this.valueEnd = this.valueStart + entries.valueLength(address);
  }
}

/** Returns the position of the field. */
function put(
  dictionary: ByteDictionary,
  field: Buffer,
  fieldStart: number,
  fieldEnd: number,
  source: Buffer,
  start: number,
  end: number,
): number {
  const { entries } = dictionary;
  const address = dictionary.findOrAdd(field, fieldStart, fieldEnd - fieldStart, end - start);
  copyBytes(source, start, entries.bytesOf(address), entries.valueStart(address), end - start);
  return entries.positionOf(address);
}
