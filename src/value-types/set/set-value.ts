/**
 * The set type: a sorted array of integers, a flat array in order of insertion, or a dictionary. Redis 7.2
 * has an intset, a listpack or a hash table in the same cases.
 *
 * The owner must remove a set without members from the keyspace.
 */

import type { Randomness } from '../../platform/platform.js';
import { scratchBytesOf } from '../../resp/byte-ranges.js';
import { sliceBytes } from '../../resp/short-bytes.js';
import { ByteDictionary, NO_ENTRY } from '../store/byte-dictionary.js';
import type { Prefetchable } from '../store/prefetchable.js';
import type { EncodingLimits } from './encoding-limits.js';
import { IntegerSet, parseIntegerMember, type IntegerMember } from './integer-set.js';
import { ELEMENTS_BYTES, OBJECT_BYTES, REFERENCE_BYTES, stringMemory } from './memory-estimate.js';

/** The members of a set at the time of {@link SetValue.freeze}. */
export interface SetView {
  readonly type: 'set';
  readonly encoding: SetEncoding;
  readonly size: number;
  member(position: number): string;
}

export type SetEncoding = 'intset' | 'listpack' | 'hashtable';

type Content =
  | { readonly encoding: 'intset'; readonly members: IntegerSet }
  | { readonly encoding: 'listpack'; members: string[]; isShared: boolean }
  | { readonly encoding: 'hashtable'; readonly members: ByteDictionary };

export class SetValue {
  readonly type = 'set';
  private readonly limits: EncodingLimits;
  private content: Content = { encoding: 'intset', members: new IntegerSet() };
  /** The memory of the strings of a small set. */
  private textBytes = 0;

  /**
   * Creates an empty set in its smallest form. {@link SetValue.expecting} chooses the form as Redis does at
   * creation.
   */
  constructor(limits: EncodingLimits) {
    this.limits = limits;
  }

  /** An empty set in the form that Redis chooses from the first member and the expected number of members. */
  static expecting(firstMember: string, expectedSize: number, limits: EncodingLimits): SetValue {
    const set = new SetValue(limits);
    const startsWithInteger = parseIntegerMember(firstMember) !== null;
    if (startsWithInteger && expectedSize <= limits.setMaxIntsetEntries) return set;
    if (expectedSize <= limits.setMaxListpackEntries) set.becomeListpack();
    else set.becomeHashtable();
    return set;
  }

  /** A small set with these members, which are not all integers. */
  static fromElements(elements: string[], limits: EncodingLimits): SetValue {
    const set = new SetValue(limits);
    set.content = { encoding: 'listpack', members: elements, isShared: false };
    for (const element of elements) set.textBytes += stringMemory(element);
    return set;
  }

  /** A small set with these members, which are in ascending order. */
  static fromIntegers(members: IntegerMember[], limits: EncodingLimits): SetValue {
    const set = new SetValue(limits);
    set.content = { encoding: 'intset', members: new IntegerSet(members) };
    return set;
  }

  /** The members of a small set of integers in ascending order, otherwise null. */
  get integers(): readonly IntegerMember[] | null {
    return this.content.encoding === 'intset' ? this.content.members.freeze() : null;
  }

  /** The members of a small set that are not all integers, otherwise null. The caller must not change them. */
  get elements(): readonly string[] | null {
    return this.content.encoding === 'listpack' ? this.content.members : null;
  }

  /** The table of a large set, otherwise null. */
  get table(): Prefetchable | null {
    return this.content.encoding === 'hashtable' ? this.content.members : null;
  }

  get size(): number {
    return this.content.encoding === 'listpack' ? this.content.members.length : this.content.members.size;
  }

  get encoding(): SetEncoding {
    return this.content.encoding;
  }

  get memoryBytes(): number {
    const own = 3 * OBJECT_BYTES + 4 * REFERENCE_BYTES + ELEMENTS_BYTES;
    switch (this.content.encoding) {
      case 'intset':
        return own + this.size * REFERENCE_BYTES;
      case 'listpack':
        return own + this.size * REFERENCE_BYTES + this.textBytes;
      case 'hashtable':
        return own + this.content.members.sizeBytes;
    }
  }

  has(member: string): boolean {
    switch (this.content.encoding) {
      case 'intset': {
        const integer = parseIntegerMember(member);
        return integer !== null && this.content.members.has(integer);
      }
      case 'listpack':
        return this.content.members.includes(member);
      case 'hashtable':
        return this.content.members.find(scratchBytesOf(member), 0, member.length) !== NO_ENTRY;
    }
  }

  /** Adds a member. Returns false when the set has it already. */
  add(member: string): boolean {
    switch (this.content.encoding) {
      case 'intset':
        return this.addToIntegers(this.content.members, member);
      case 'listpack':
        if (this.content.members.includes(member)) return false;
        if (
          this.content.members.length >= this.limits.setMaxListpackEntries ||
          member.length > this.limits.setMaxListpackValue
        ) {
          this.becomeHashtable();
          return this.add(member);
        }
        this.writableFlat().push(member);
        this.textBytes += stringMemory(member);
        return true;
      case 'hashtable':
        this.content.members.place(scratchBytesOf(member), 0, member.length, 0);
        return this.content.members.isNew;
    }
  }

  /** As {@link add}, with the member as bytes. */
  addBytes(source: Buffer, start: number, end: number): boolean {
    if (this.content.encoding !== 'hashtable') return this.add(sliceBytes(source, start, end - start));
    this.content.members.place(source, start, end - start, 0);
    return this.content.members.isNew;
  }

  /** Removes a member. Returns false when the set does not have it. */
  delete(member: string): boolean {
    switch (this.content.encoding) {
      case 'intset': {
        const integer = parseIntegerMember(member);
        return integer !== null && this.content.members.delete(integer);
      }
      case 'listpack': {
        const position = this.content.members.indexOf(member);
        if (position === -1) return false;
        this.writableFlat().splice(position, 1);
        this.textBytes -= stringMemory(member);
        return true;
      }
      case 'hashtable':
        return this.content.members.remove(scratchBytesOf(member), 0, member.length);
    }
  }

  /** The member at a position below `size`. A removal can change the positions of other members. */
  at(position: number): string {
    switch (this.content.encoding) {
      case 'intset':
        return this.content.members.at(position).toString();
      case 'listpack':
        return this.content.members[position];
      case 'hashtable':
        return this.content.members.entries.key(this.content.members.at(position));
    }
  }

  /** A uniformly chosen member; undefined when the set is empty. */
  randomMember(random: Randomness): string | undefined {
    return this.size === 0 ? undefined : this.at(random.integer(this.size));
  }

  /** Visits all members. A small set has the same order as in Redis. */
  forEach(visit: (member: string) => void): void {
    if (this.content.encoding === 'hashtable') this.scan(0, Infinity, visit);
    else for (let i = 0; i < this.size; i++) visit(this.at(i));
  }

  /** As {@link ByteDictionary.scan}. One call visits a small set completely. */
  scan(cursor: number, count: number, visit: (member: string) => void): number {
    if (this.content.encoding === 'hashtable') {
      const { members } = this.content;
      return members.scan(cursor, count, (address) => visit(members.entries.key(address)));
    }
    this.forEach(visit);
    return 0;
  }

  copy(): SetValue {
    const copy = new SetValue(this.limits);
    copy.textBytes = this.textBytes;
    switch (this.content.encoding) {
      case 'intset':
        copy.content = { encoding: 'intset', members: this.content.members.copy() };
        break;
      case 'listpack':
        copy.content = { encoding: 'listpack', members: this.content.members.slice(), isShared: false };
        break;
      case 'hashtable':
        copy.content = { encoding: 'hashtable', members: this.content.members.copy() };
        break;
    }
    return copy;
  }

  /** An immutable view of the current members. */
  freeze(): SetView {
    const { encoding } = this.content;
    switch (this.content.encoding) {
      case 'intset': {
        const members = this.content.members.freeze();
        return {
          type: 'set',
          encoding,
          size: members.length,
          member: (position) => String(members[position]),
        };
      }
      case 'listpack': {
        const members = this.content.members;
        this.content.isShared = true;
        return {
          type: 'set',
          encoding,
          size: members.length,
          member: (position) => members[position],
        };
      }
      case 'hashtable': {
        const { size, entries, addresses } = this.content.members.freeze();
        return { type: 'set', encoding, size, member: (position) => entries.key(addresses.at(position)) };
      }
    }
  }

  private addToIntegers(members: IntegerSet, member: string): boolean {
    const integer = parseIntegerMember(member);
    if (integer !== null) {
      if (!members.add(integer)) return false;
      if (members.size > this.limits.setMaxIntsetEntries) this.becomeHashtable();
      return true;
    }
    const longest = this.limits.setMaxListpackValue;
    const fits =
      members.size < this.limits.setMaxListpackEntries &&
      member.length <= longest &&
      (members.size === 0 || Math.max(this.at(0).length, this.at(members.size - 1).length) <= longest);
    if (fits) this.becomeListpack();
    else this.becomeHashtable();
    return this.add(member);
  }

  private writableFlat(): string[] {
    if (this.content.encoding !== 'listpack') throw new Error('set: the encoding is not a listpack');
    if (this.content.isShared) {
      this.content.members = this.content.members.slice();
      this.content.isShared = false;
    }
    return this.content.members;
  }

  private becomeListpack(): void {
    const members: string[] = [];
    this.textBytes = 0;
    this.forEach((member) => {
      members.push(member);
      this.textBytes += stringMemory(member);
    });
    this.content = { encoding: 'listpack', members, isShared: false };
  }

  private becomeHashtable(): void {
    const members = new ByteDictionary(this.limits.hashSeed);
    this.forEach((member) => members.place(scratchBytesOf(member), 0, member.length, 0));
    this.textBytes = 0;
    this.content = { encoding: 'hashtable', members };
  }
}
