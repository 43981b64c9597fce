/**
 * The hash type. A small hash is a flat array of alternating fields and values (a listpack in Redis, whose
 * order is visible in HGETALL), a large one is a dictionary. As in Redis, a large hash never becomes small
 * again.
 *
 * The owner must remove a hash without fields from the keyspace.
 */

import { copyBytes, scratchBytesOf, writeLatin1 } from '../../resp/byte-ranges.js';
import type { OutputBuffer } from '../../resp/output-buffer.js';
import { sliceBytes } from '../../resp/short-bytes.js';
import { ByteDictionary, NO_ENTRY } from '../store/byte-dictionary.js';
import type { Prefetchable } from '../store/prefetchable.js';
import type { EncodingLimits } from './encoding-limits.js';
import { ELEMENTS_BYTES, OBJECT_BYTES, REFERENCE_BYTES, stringMemory } from './memory-estimate.js';

export type HashEncoding = 'listpack' | 'hashtable';

/** The fields of a hash at the time of {@link HashValue.freeze}. */
export interface HashView {
  readonly type: 'hash';
  readonly encoding: HashEncoding;
  readonly size: number;
  field(position: number): string;
  value(position: number): string;
}

export class HashValue {
  readonly type = 'hash';
  private readonly limits: EncodingLimits;
  /** Alternating fields and values; null when the hash is large. */
  private flat: string[] | null = [];
  private flatIsShared = false;
  private dictionary: ByteDictionary | null = null;
  /** The memory of the strings of a small hash. */
  private textBytes = 0;

  constructor(limits: EncodingLimits) {
    this.limits = limits;
  }

  /** A small hash with these alternating fields and values. */
  static fromElements(elements: string[], limits: EncodingLimits): HashValue {
    const hash = new HashValue(limits);
    hash.flat = elements;
    for (const element of elements) hash.textBytes += stringMemory(element);
    return hash;
  }

  /** The alternating fields and values of a small hash, otherwise null. The caller must not change them. */
  get elements(): readonly string[] | null {
    return this.flat;
  }

  /** The table of a large hash, otherwise null. */
  get table(): Prefetchable | null {
    return this.dictionary;
  }

  get size(): number {
    return this.flat !== null ? this.flat.length / 2 : this.large.size;
  }

  get encoding(): HashEncoding {
    return this.flat !== null ? 'listpack' : 'hashtable';
  }

  get memoryBytes(): number {
    const own = 2 * OBJECT_BYTES + 4 * REFERENCE_BYTES;
    if (this.flat === null) return own + this.large.sizeBytes;
    return own + this.textBytes + ELEMENTS_BYTES + this.flat.length * REFERENCE_BYTES;
  }

  get(field: string): string | undefined {
    if (this.flat === null) {
      const { large } = this;
      const address = large.find(scratchBytesOf(field), 0, field.length);
      return address === NO_ENTRY ? undefined : large.entries.value(address);
    }
    const index = this.flatIndexOf(field);
    return index === -1 ? undefined : this.flat[index + 1];
  }

  has(field: string): boolean {
    if (this.flat !== null) return this.flatIndexOf(field) !== -1;
    return this.large.find(scratchBytesOf(field), 0, field.length) !== NO_ENTRY;
  }

  /** Sets a field. Returns true when it is new. */
  set(field: string, value: string): boolean {
    const longest = this.limits.hashMaxListpackValue;
    if (this.flat !== null && (field.length > longest || value.length > longest)) this.enlarge();
    return this.flat !== null ? this.setFlat(field, value) : this.setLarge(field, value);
  }

  /** As {@link set}, with field and value as bytes of one buffer. */
  setBytes(source: Buffer, fieldStart: number, fieldEnd: number, start: number, end: number): boolean {
    if (this.flat !== null) {
      return this.set(
        sliceBytes(source, fieldStart, fieldEnd - fieldStart),
        sliceBytes(source, start, end - start),
      );
    }
    const { large } = this;
    const address = large.place(source, fieldStart, fieldEnd - fieldStart, end - start);
    copyBytes(source, start, large.entries.bytesOf(address), large.entries.valueStart(address), end - start);
    return large.isNew;
  }

  /** Writes the value of a field, which is given as bytes, to a client. */
  writeValue(reply: OutputBuffer, field: Buffer, start: number, end: number): void {
    if (this.flat !== null) {
      const value = this.get(sliceBytes(field, start, end - start));
      if (value === undefined) reply.nullBulk();
      else reply.bulk(value);
      return;
    }
    const { entries } = this.large;
    const address = this.large.find(field, start, end - start);
    if (address === NO_ENTRY) {
      reply.nullBulk();
    } else {
      const valueStart = entries.valueStart(address);
      reply.bulkBuffer(entries.bytesOf(address), valueStart, valueStart + entries.valueLength(address));
    }
  }

  /** Removes a field. Returns false when there is none. */
  delete(field: string): boolean {
    if (this.flat === null) return this.large.remove(scratchBytesOf(field), 0, field.length);
    const index = this.flatIndexOf(field);
    if (index === -1) return false;
    const flat = this.writableFlat();
    this.textBytes -= stringMemory(field) + stringMemory(flat[index + 1]);
    flat.splice(index, 2);
    return true;
  }

  /**
   * The field at a position below `size`, for random picks. A removal can change the positions of other
   * fields.
   */
  fieldAt(position: number): string {
    return this.flat !== null ? this.flat[2 * position] : this.large.entries.key(this.large.at(position));
  }

  /** The value at a position below `size`. */
  valueAt(position: number): string {
    return this.flat !== null
      ? this.flat[2 * position + 1]
      : this.large.entries.value(this.large.at(position));
  }

  /** Visits all fields. A small hash has the same order as in Redis. */
  forEach(visit: (field: string, value: string) => void): void {
    if (this.flat === null) {
      this.scan(0, Infinity, visit);
      return;
    }
    for (let i = 0; i < this.flat.length; i += 2) visit(this.flat[i], this.flat[i + 1]);
  }

  /** As {@link ByteDictionary.scan}. One call visits a small hash completely. */
  scan(cursor: number, count: number, visit: (field: string, value: string) => void): number {
    if (this.flat === null) {
      const { large } = this;
      return large.scan(cursor, count, (address) =>
        visit(large.entries.key(address), large.entries.value(address)),
      );
    }
    this.forEach(visit);
    return 0;
  }

  copy(): HashValue {
    const copy = new HashValue(this.limits);
    copy.textBytes = this.textBytes;
    if (this.flat !== null) {
      copy.flat = this.flat.slice();
    } else {
      copy.flat = null;
      copy.dictionary = this.large.copy();
    }
    return copy;
  }

  /** An immutable view of the current fields. */
  freeze(): HashView {
    if (this.flat === null) {
      const { size, entries, addresses } = this.large.freeze();
      return {
        type: 'hash',
        encoding: 'hashtable',
        size,
        field: (position) => entries.key(addresses.at(position)),
        value: (position) => entries.value(addresses.at(position)),
      };
    }
    const flat = this.flat;
    this.flatIsShared = true;
    return {
      type: 'hash',
      encoding: 'listpack',
      size: flat.length / 2,
      field: (position) => flat[2 * position],
      value: (position) => flat[2 * position + 1],
    };
  }

  private get large(): ByteDictionary {
    return this.dictionary as ByteDictionary;
  }

  private flatIndexOf(field: string): number {
    const flat = this.flat as string[];
    for (let i = 0; i < flat.length; i += 2) if (flat[i] === field) return i;
    return -1;
  }

  private writableFlat(): string[] {
    if (this.flatIsShared) {
      this.flat = (this.flat as string[]).slice();
      this.flatIsShared = false;
    }
    return this.flat as string[];
  }

  private setFlat(field: string, value: string): boolean {
    const index = this.flatIndexOf(field);
    const flat = this.writableFlat();
    if (index !== -1) {
      this.textBytes += stringMemory(value) - stringMemory(flat[index + 1]);
      flat[index + 1] = value;
      return false;
    }
    flat.push(field, value);
    this.textBytes += stringMemory(field) + stringMemory(value);
    if (flat.length / 2 > this.limits.hashMaxListpackEntries) this.enlarge();
    return true;
  }

  private setLarge(field: string, value: string): boolean {
    const { large } = this;
    const address = large.place(scratchBytesOf(field), 0, field.length, value.length);
    writeLatin1(large.entries.bytesOf(address), large.entries.valueStart(address), value);
    return large.isNew;
  }

  private enlarge(): void {
    const flat = this.flat as string[];
    this.flat = null;
    this.dictionary = new ByteDictionary(this.limits.hashSeed);
    for (let i = 0; i < flat.length; i += 2) this.setLarge(flat[i], flat[i + 1]);
    this.textBytes = 0;
  }
}
