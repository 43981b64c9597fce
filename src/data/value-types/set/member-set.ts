/**
 * The handle of a set. The packed form is an intset, or has the members in the order of Redis's listpack. The large form is a dictionary.
 * As in Redis, a set never converts back to the packed form.
 *
 * {@link MemberSet.next} and {@link MemberSet.seek} choose the current member. It is valid until the next change.
 */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { NO_BYTES, withView, writeLatin1 } from '../../../base/resp/buffer-operations.js';
import { integerLength, MAX_INTEGER_LENGTH, writeInteger } from '../../../base/resp/in-buffer-numbers.js';
import { ByteDictionary, isCopyCheaper, NO_ENTRY } from '../dictionary/byte-dictionary.js';
import { elementEnd, elementStart, isElement, packedElementBytes, writeElement } from '../packed-elements.js';
import { findInteger, insertInteger, integerAt, parseMember, removeInteger, type Integer } from './intset.js';

/** The variants: the encoding that the set has in Redis. */
export const IS_INTSET = 0;
export const IS_LISTPACK = 1;
export const IS_TABLE = 2;

/** A set with few long members stays packed, because a dictionary would take much more memory. */
const MAX_PACKED_LONG_MEMBERS = 64;
const MAX_PACKED_LONG_BYTES = 32 * 1024;

export class MemberSet {
  /** The current member. */
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  private position = -1;
  /** Holds the current member of an intset as text. */
  private digits = NO_BYTES;

  constructor(readonly value: Value) {}

  get size(): number {
    return this.dictionary?.size ?? this.value.count;
  }

  rewind(): this {
    this.position = -1;
    return this;
  }

  next(): boolean {
    if (this.position + 1 >= this.size) return false;
    this.seek(this.position + 1);
    return true;
  }

  /** Goes to the member at a position below `size`. After {@link rewind}, ascending positions take one pass in all. */
  seek(position: number): void {
    const { value, dictionary } = this;
    if (dictionary !== null) {
      const { entries } = dictionary;
      const address = dictionary.at(position);
      this.bytes = entries.bytesOf(address);
      this.start = entries.keyStart(address);
      this.end = this.start + entries.keyLength(address);
    } else if (value.variant === IS_INTSET) this.selectInteger(integerAt(value, position));
    else if (position !== this.position) {
      const { bytes } = value;
      const continues = this.position !== -1 && position > this.position;
      let at = continues ? this.end : value.start;
      for (let i = continues ? this.position + 1 : 0; i < position; i++) at = elementEnd(bytes, at);
      this.bytes = bytes;
      this.start = elementStart(bytes, at);
      this.end = elementEnd(bytes, at);
    }
    this.position = position;
  }

  has(member: Buffer, start: number, end: number): boolean {
    const { dictionary } = this;
    if (dictionary !== null) return dictionary.find(member, start, end - start) !== NO_ENTRY;
    return this.findPacked(member, start, end) >= 0;
  }

  /** Whether this set has the member at a position of another one, which may {@link seek} for that. */
  hasMemberOf(other: MemberSet, position: number): boolean {
    if (this.value.variant === IS_INTSET && other.value.variant === IS_INTSET)
      return findInteger(this.value, integerAt(other.value, position)) >= 0;
    other.seek(position);
    return this.has(other.bytes, other.start, other.end);
  }

  /** For each position: 1 if another set has the member too. Null unless both are large, where this is the faster way. */
  markCommon({ dictionary }: MemberSet): Uint8Array | null {
    return dictionary === null ? null : (this.dictionary?.markCommon(dictionary) ?? null);
  }

  /** Chooses the encoding of an empty set as Redis does, from the number of members that will be added. */
  expect(count: number, areIntegers: boolean): void {
    const { setMaxIntsetEntries, setMaxListpackEntries } = this.value.limits;
    if (areIntegers && count <= setMaxIntsetEntries) return;
    this.value.setVariant(count <= setMaxListpackEntries ? IS_LISTPACK : IS_TABLE);
  }

  /**
   * Adds a member, which must lie outside of this set. Returns false when the set has it already.
   * @param isNew the caller knows that the set does not have it
   */
  add(member: Buffer, start: number, end: number, isNew = false): boolean {
    const { value } = this;
    if (value.variant === IS_INTSET) {
      const integer = parseMember(member, start, end);
      if (integer !== null) return this.addInteger(integer);
      this.leaveIntset(value.count < value.limits.setMaxListpackEntries ? IS_LISTPACK : IS_TABLE);
    }
    if (value.large === null) {
      if (!isNew && this.findPacked(member, start, end) >= 0) return false;
      if (this.staysPacked(end - start)) {
        const at = value.splice(value.length, 0, packedElementBytes(end - start), 1);
        writeElement(value.bytes, at, member, start, end);
        return true;
      }
      this.copyToDictionary([]);
    }
    const dictionary = value.large as ByteDictionary;
    dictionary.findOrAdd(member, start, end - start, 0);
    return dictionary.isNew;
  }

  /** As {@link add}, for the member at a position of another set. */
  addMemberOf(other: MemberSet, position: number, isNew: boolean): boolean {
    if (this.value.variant === IS_INTSET && other.value.variant === IS_INTSET)
      return this.addInteger(integerAt(other.value, position));
    other.seek(position);
    return this.add(other.bytes, other.start, other.end, isNew);
  }

  /** Removes a member, which may be the current one. Lower positions keep their members. Returns false when there is none. */
  remove(member: Buffer, start: number, end: number): boolean {
    const { value, dictionary } = this;
    if (dictionary !== null) return dictionary.remove(member, start, end - start);
    const at = this.findPacked(member, start, end);
    if (at < 0) return false;
    if (value.variant === IS_INTSET) removeInteger(value, at);
    else value.splice(at - value.start, packedElementBytes(end - start), 0, -1);
    return true;
  }

  /** Removes the members at ascending positions. */
  removeAt(positions: readonly number[]): void {
    if (this.dictionary !== null && isCopyCheaper(this.size, positions.length))
      return this.copyToDictionary(positions);
    this.dictionary?.beginRemoval();
    for (let i = positions.length - 1; i >= 0; i--) {
      this.rewind().seek(positions[i]);
      this.remove(this.bytes, this.start, this.end);
    }
    this.dictionary?.endRemoval();
  }

  get dictionary(): ByteDictionary | null {
    return this.value.large as ByteDictionary | null;
  }

  /** The index of a member in an intset, otherwise its byte position. It is negative for a missing member. */
  private findPacked(member: Buffer, start: number, end: number): number {
    const { value } = this;
    if (value.variant === IS_INTSET) {
      const integer = parseMember(member, start, end);
      return integer === null ? -1 : findInteger(value, integer);
    }
    const { bytes, end: limit } = value;
    // The last byte is compared first, because members mostly differ there. For an empty member that byte is its length.
    const last = start === end ? 0 : member[end - 1];
    for (let at = value.start; at < limit;) {
      const next = elementEnd(bytes, at);
      if (bytes[next - 1] === last && isElement(bytes, at, member, start, end)) return at;
      at = next;
    }
    return -1;
  }

  private addInteger(integer: Integer): boolean {
    const { value } = this;
    const position = findInteger(value, integer);
    if (position >= 0) return false;
    insertInteger(value, ~position, integer);
    if (value.count > value.limits.setMaxIntsetEntries) this.leaveIntset(IS_TABLE);
    return true;
  }

  private leaveIntset(variant: number): void {
    const { value } = this;
    if (value.count === 0) return value.setVariant(variant);
    const integers = value.copy();
    value.reset(TypeCode.Set, variant, 0, 0);
    for (const old = new MemberSet(integers); old.next();) this.add(old.bytes, old.start, old.end, true);
    integers.free();
  }

  /** Applies Redis's limits to the reported encoding, and Vedette's limits to the storage form, for one more member. */
  private staysPacked(memberBytes: number): boolean {
    const { value } = this;
    if (value.variant !== IS_TABLE) {
      const { setMaxListpackEntries, setMaxListpackValue } = value.limits;
      if (value.count < setMaxListpackEntries && memberBytes <= setMaxListpackValue) return true;
      value.setVariant(IS_TABLE);
    }
    return value.count < MAX_PACKED_LONG_MEMBERS && value.length + memberBytes <= MAX_PACKED_LONG_BYTES;
  }

  /** @param dropped the ascending positions of the members to leave out */
  private copyToDictionary(dropped: readonly number[]): void {
    const dictionary = new ByteDictionary(this.value.limits.hashSeed);
    this.rewind();
    for (let position = 0, next = 0, { size } = this; position < size; position++) {
      if (next < dropped.length && dropped[next] === position) next++;
      else {
        this.seek(position);
        dictionary.findOrAdd(this.bytes, this.start, this.end - this.start, 0);
      }
    }
    this.value.setLarge(dictionary);
  }

  private selectInteger(integer: Integer): void {
    if (this.digits === NO_BYTES) this.digits = withView(Buffer.allocUnsafe(MAX_INTEGER_LENGTH));
    this.bytes = this.digits;
    this.start = 0;
    this.end =
      typeof integer === 'number'
        ? writeInteger(this.digits, 0, integer, integerLength(integer))
        : writeLatin1(this.digits, 0, integer.toString());
  }
}
