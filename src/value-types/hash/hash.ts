/**
 * The handle of a hash. The packed form has fields and values in turn, in the order in which Redis's listpack has them. The
 * large form is a dictionary. As in Redis, a hash never goes back.
 *
 * {@link Hash.find}, {@link Hash.next} and {@link Hash.seek} choose the current field. It is valid until the next change.
 */
import type { Value } from '../../keyspace/value.js';
import { copyBytes, NO_BYTES } from '../../resp/byte-ranges.js';
import { ByteDictionary, NO_ENTRY } from '../dictionary/byte-dictionary.js';
import { elementEnd, elementStart, findPair, packedElementBytes, writeElement } from '../packed-elements.js';

/** The variant of a hash that is a hash table in Redis. */
export const IS_TABLE = 1;

/** A hash with few long values stays packed, because a dictionary would take much more memory. */
const MOST_LONG_FIELDS = 64;
const MOST_LONG_BYTES = 32 * 1024;

export class Hash {
  /** The current field and its value. */
  bytes = NO_BYTES;
  fieldStart = 0;
  fieldEnd = 0;
  valueStart = 0;
  valueEnd = 0;
  /** The number of fields before the one that {@link next} gives. */
  private position = 0;

  constructor(readonly value: Value) {}

  get size(): number {
    return this.value.size;
  }

  find(field: Buffer, start: number, end: number): boolean {
    const { value, dictionary } = this;
    if (dictionary !== null) return this.showEntry(dictionary, dictionary.find(field, start, end - start));
    const at = findPair(value.bytes, value.start, value.end, field, start, end);
    if (at !== -1) this.showPacked(at);
    return at !== -1;
  }

  /** Lets {@link next} begin with the first field. */
  rewind(): this {
    this.position = 0;
    return this;
  }

  next(): boolean {
    const { value, dictionary } = this;
    if (this.position === value.size) return false;
    if (dictionary !== null) this.showEntry(dictionary, dictionary.at(this.position));
    else this.showPacked(this.position === 0 ? value.start : this.valueEnd);
    this.position++;
    return true;
  }

  /** Goes to the field at a position below `size`. After {@link rewind}, ascending positions take one pass in all. */
  seek(position: number): void {
    if (this.dictionary !== null) this.position = position;
    else if (position < this.position) this.position = 0;
    while (this.position <= position) this.next();
  }

  /** Sets a field. Returns true when it is new. The sources must lie outside of this hash. */
  set(
    field: Buffer,
    fieldStart: number,
    fieldEnd: number,
    source: Buffer,
    start: number,
    end: number,
  ): boolean {
    const { value } = this;
    if (value.large === null) {
      const at = findPair(value.bytes, value.start, value.end, field, fieldStart, fieldEnd);
      if (this.staysPacked(fieldEnd - fieldStart, end - start, at === -1)) {
        const valueBytes = packedElementBytes(end - start);
        let to: number;
        if (at === -1) {
          to = value.splice(value.length, 0, packedElementBytes(fieldEnd - fieldStart) + valueBytes, 1);
          to = writeElement(value.bytes, to, field, fieldStart, fieldEnd);
        } else {
          const old = elementEnd(value.bytes, at);
          to = value.splice(old - value.start, elementEnd(value.bytes, old) - old, valueBytes, 0);
        }
        writeElement(value.bytes, to, source, start, end);
        return at === -1;
      }
      this.enlarge();
    }
    return put(value.large as ByteDictionary, field, fieldStart, fieldEnd, source, start, end);
  }

  /** Removes a field. Returns false when there is none. */
  remove(field: Buffer, start: number, end: number): boolean {
    const { value, dictionary } = this;
    if (dictionary !== null) return dictionary.remove(field, start, end - start);
    const { bytes } = value;
    const at = findPair(bytes, value.start, value.end, field, start, end);
    if (at !== -1) value.splice(at - value.start, elementEnd(bytes, elementEnd(bytes, at)) - at, 0, -1);
    return at !== -1;
  }

  private get dictionary(): ByteDictionary | null {
    return this.value.large as ByteDictionary | null;
  }

  /** Applies Redis's limits to the encoding, and ours to the form. */
  private staysPacked(fieldBytes: number, valueBytes: number, isNew: boolean): boolean {
    const { value } = this;
    const count = isNew ? value.count + 1 : value.count;
    if (value.variant !== IS_TABLE) {
      const { hashMaxListpackValue: longest, hashMaxListpackEntries } = value.limits;
      if (fieldBytes <= longest && valueBytes <= longest && count <= hashMaxListpackEntries) return true;
      value.setVariant(IS_TABLE);
    }
    return count <= MOST_LONG_FIELDS && value.length + fieldBytes + valueBytes <= MOST_LONG_BYTES;
  }

  private enlarge(): void {
    const dictionary = new ByteDictionary(this.value.limits.hashSeed);
    for (this.rewind(); this.next();)
      put(dictionary, this.bytes, this.fieldStart, this.fieldEnd, this.bytes, this.valueStart, this.valueEnd);
    this.value.setLarge(dictionary);
  }

  private showPacked(at: number): void {
    const { bytes } = this.value;
    this.bytes = bytes;
    this.fieldStart = elementStart(bytes, at);
    const valueAt = (this.fieldEnd = elementEnd(bytes, at));
    this.valueStart = elementStart(bytes, valueAt);
    this.valueEnd = elementEnd(bytes, valueAt);
  }

  private showEntry({ entries }: ByteDictionary, address: number): boolean {
    if (address === NO_ENTRY) return false;
    this.bytes = entries.bytesOf(address);
    this.fieldStart = entries.keyStart(address);
    this.fieldEnd = this.valueStart = this.fieldStart + entries.keyLength(address);
    this.valueEnd = this.valueStart + entries.valueLength(address);
    return true;
  }
}

function put(
  dictionary: ByteDictionary,
  field: Buffer,
  fieldStart: number,
  fieldEnd: number,
  source: Buffer,
  start: number,
  end: number,
): boolean {
  const { entries } = dictionary;
  const address = dictionary.place(field, fieldStart, fieldEnd - fieldStart, end - start);
  copyBytes(source, start, entries.bytesOf(address), entries.valueStart(address), end - start);
  return dictionary.isNew;
}
