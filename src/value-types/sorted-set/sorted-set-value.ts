/**
 * The sorted set type. A small sorted set is a flat array ordered by score and member (a listpack in Redis).
 * A large one is a tree and a dictionary ({@link ScoredMembers}); Redis has a skip list there, and the encoding is
 * reported as `skiplist`.
 *
 * Every range, by rank, score or member, is an interval of ranks: {@link countBelowScore} and {@link
 * countBelowMember} convert bounds into ranks, and the other methods work on ranks. The owner must remove a
 * sorted set without members from the keyspace.
 */

import { scratchBytesOf } from '../../resp/byte-ranges.js';
import { sliceBytes } from '../../resp/short-bytes.js';
import { NO_ENTRY } from '../store/byte-dictionary.js';
import type { EncodingLimits } from './encoding-limits.js';
import {
  DOUBLE_BYTES,
  ELEMENTS_BYTES,
  OBJECT_BYTES,
  REFERENCE_BYTES,
  stringMemory,
} from './memory-estimate.js';
import { ScoredMembers } from './scored-members.js';

/** A member with its score. */
export interface ScoredMember {
  readonly key: string;
  readonly score: number;
}

/**
 * The members of a sorted set at the time of {@link SortedSetValue.freeze}. A small set is in ascending
 * order, a large one in descending order up to 1024 members and otherwise in no particular order.
 */
export interface SortedSetView {
  readonly type: 'zset';
  readonly encoding: SortedSetEncoding;
  readonly size: number;
  at(position: number): ScoredMember;
}

export type SortedSetEncoding = 'listpack' | 'skiplist';

export type ScoreChange = 'added' | 'updated' | 'unchanged';

const FLAT_MEMBER_BYTES = OBJECT_BYTES + 3 * REFERENCE_BYTES + DOUBLE_BYTES;
/** The greatest size at which the view of a large set is ordered, as in the files of stock Redis. */
const ORDERED_WHEN_FROZEN = 1024;
export class SortedSetValue {
  readonly type = 'zset';
  private readonly limits: EncodingLimits;
  /** The members in order; null when the set is large. */
  private flat: ScoredMember[] | null = [];
  private flatIsShared = false;
  private large: ScoredMembers | null = null;
  /** The memory of the strings of a small set. */
  private textBytes = 0;

  constructor(limits: EncodingLimits) {
    this.limits = limits;
  }

  /** An empty sorted set in the form that Redis chooses from the expected size and the longest member. */
  static expecting(expectedSize: number, longestMember: number, limits: EncodingLimits): SortedSetValue {
    const set = new SortedSetValue(limits);
    if (expectedSize > limits.zsetMaxListpackEntries || longestMember > limits.zsetMaxListpackValue)
      set.enlarge();
    return set;
  }

  /** A small sorted set with these members, which are in order. */
  static fromMembers(members: ScoredMember[], limits: EncodingLimits): SortedSetValue {
    const set = new SortedSetValue(limits);
    set.flat = members;
    for (const { key } of members) set.textBytes += stringMemory(key);
    return set;
  }

  /** The members of a small sorted set in order, otherwise null. The caller must not change them. */
  get smallMembers(): readonly ScoredMember[] | null {
    return this.flat;
  }

  get size(): number {
    return this.flat !== null ? this.flat.length : this.whenLarge.size;
  }

  get encoding(): SortedSetEncoding {
    return this.flat !== null ? 'listpack' : 'skiplist';
  }

  get memoryBytes(): number {
    const own = 2 * OBJECT_BYTES + 5 * REFERENCE_BYTES + ELEMENTS_BYTES;
    if (this.flat === null) return own + this.whenLarge.sizeBytes;
    return own + this.textBytes + this.flat.length * FLAT_MEMBER_BYTES;
  }

  /** The score of a member; undefined when the set does not have it. */
  score(member: string): number | undefined {
    if (this.flat !== null) return this.flat.find(({ key }) => key === member)?.score;
    const address = this.whenLarge.find(scratchBytesOf(member), 0, member.length);
    return address === NO_ENTRY ? undefined : this.whenLarge.scoreOf(address);
  }

  has(member: string): boolean {
    return this.score(member) !== undefined;
  }

  /** Sets the score of a member, which must not be NaN; adds the member when it is new. */
  set(member: string, score: number): ScoreChange {
    if (this.flat === null) return this.whenLarge.set(scratchBytesOf(member), 0, member.length, score);
    const known = this.flat.findIndex(({ key }) => key === member);
    if (known !== -1) {
      // -0 and 0 compare equal, so the existing one stays, as in Redis.
      if (this.flat[known].score === score) return 'unchanged';
      this.writableFlat().splice(known, 1);
      this.putFlat(member, score);
      return 'updated';
    }
    if (
      this.flat.length >= this.limits.zsetMaxListpackEntries ||
      member.length > this.limits.zsetMaxListpackValue
    ) {
      this.enlarge();
      return this.set(member, score);
    }
    this.putFlat(member, score);
    this.textBytes += stringMemory(member);
    return 'added';
  }

  /** As {@link set}, with the member as bytes. */
  setBytes(source: Buffer, start: number, end: number, score: number): ScoreChange {
    if (this.flat !== null) return this.set(sliceBytes(source, start, end - start), score);
    return this.whenLarge.set(source, start, end - start, score);
  }

  /** Removes a member. Returns false when the set does not have it. */
  delete(member: string): boolean {
    if (this.flat === null) return this.whenLarge.delete(scratchBytesOf(member), 0, member.length);
    const known = this.flat.findIndex(({ key }) => key === member);
    if (known === -1) return false;
    this.writableFlat().splice(known, 1);
    this.textBytes -= stringMemory(member);
    return true;
  }

  /** The member at a rank from 0; undefined when the rank is out of range. */
  at(rank: number): ScoredMember | undefined {
    if (this.flat !== null) return this.flat[rank];
    return rank < 0 || rank >= this.size ? undefined : this.whenLarge.at(rank);
  }

  /** The rank of a member from 0; -1 when the set does not have it. */
  rank(member: string): number {
    if (this.flat !== null) return this.flat.findIndex((entry) => entry.key === member);
    return this.whenLarge.rank(scratchBytesOf(member), 0, member.length);
  }

  /** The number of members with a score below `score`, or not above it with `orEqual`. */
  countBelowScore(score: number, orEqual: boolean): number {
    if (this.flat === null) return this.whenLarge.countBelowScore(score, orEqual);
    return this.countFlatBefore((entry) => (orEqual ? entry.score <= score : entry.score < score));
  }

  /**
   * The number of members that sort before `member` in byte order, or not after it with `orEqual`. All scores
   * of the set must be equal.
   */
  countBelowMember(member: string, orEqual: boolean): number {
    if (this.flat === null) return this.whenLarge.countBelowMember(member, orEqual);
    return this.countFlatBefore((entry) => (orEqual ? entry.key <= member : entry.key < member));
  }

  /** Visits members from a rank on, upwards (1) or downwards (-1), while `visit` returns true. */
  walk(fromRank: number, step: 1 | -1, visit: (member: string, score: number) => boolean): void {
    if (this.flat !== null) {
      for (let i = fromRank; i >= 0 && i < this.flat.length; i += step) {
        const entry = this.flat[i];
        if (!visit(entry.key, entry.score)) return;
      }
      return;
    }
    this.whenLarge.walk(fromRank, step, visit);
  }

  /**
   * Removes the members with ranks from `startRank` up to but not including `endRank`, and calls `removed`
   * for each.
   */
  removeRange(
    startRank: number,
    endRank: number,
    removed: (member: string, score: number) => void = () => undefined,
  ): void {
    const selected: ScoredMember[] = [];
    this.walk(startRank, 1, (key, score) => {
      if (startRank + selected.length >= endRank) return false;
      selected.push({ key, score });
      return true;
    });
    for (const { key, score } of selected) {
      this.delete(key);
      removed(key, score);
    }
  }

  /** As {@link ByteDictionary.scan}. One call visits a small set completely and in order. */
  scan(cursor: number, count: number, visit: (member: string, score: number) => void): number {
    if (this.flat === null) {
      return this.whenLarge.scan(cursor, count, visit);
    }
    for (const entry of this.flat) visit(entry.key, entry.score);
    return 0;
  }

  /**
   * Returns to the small form if the size and the longest member permit it, for the results of set
   * operations.
   */
  settleEncoding(): void {
    if (this.large === null || this.size > this.limits.zsetMaxListpackEntries) return;
    const flat: ScoredMember[] = [];
    let longest = 0;
    this.walk(0, 1, (key, score) => {
      flat.push({ key, score });
      longest = Math.max(longest, key.length);
      return true;
    });
    if (longest > this.limits.zsetMaxListpackValue) return;
    this.flat = flat;
    this.flatIsShared = false;
    this.large = null;
    for (const { key } of flat) this.textBytes += stringMemory(key);
  }

  copy(): SortedSetValue {
    const copy = new SortedSetValue(this.limits);
    copy.textBytes = this.textBytes;
    copy.flat = this.flat === null ? null : this.flat.slice();
    copy.large = this.large === null ? null : this.large.copy();
    return copy;
  }

  /** An immutable view of the current members. */
  freeze(): SortedSetView {
    const { encoding } = this;
    if (this.flat !== null) {
      const flat = this.flat;
      this.flatIsShared = true;
      return { type: 'zset', encoding, size: flat.length, at: (position) => flat[position] };
    }
    if (this.size <= ORDERED_WHEN_FROZEN) {
      const members: ScoredMember[] = [];
      this.walk(this.size - 1, -1, (key, score) => members.push({ key, score }) > 0);
      return {
        type: 'zset',
        encoding,
        size: members.length,
        at: (position) => members[position],
      };
    }
    return { type: 'zset', encoding, ...this.whenLarge.freeze() };
  }

  private get whenLarge(): ScoredMembers {
    return this.large as ScoredMembers;
  }

  private putFlat(member: string, score: number): void {
    const rank = this.countFlatBefore(
      (entry) => entry.score < score || (entry.score === score && entry.key < member),
    );
    // A listpack stores a whole number as an integer, which has no negative zero.
    this.writableFlat().splice(rank, 0, { key: member, score: score + 0 });
  }

  private countFlatBefore(isBefore: (entry: ScoredMember) => boolean): number {
    const flat = this.flat as ScoredMember[];
    let low = 0;
    let high = flat.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(flat[middle])) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private writableFlat(): ScoredMember[] {
    if (this.flatIsShared) {
      this.flat = (this.flat as ScoredMember[]).slice();
      this.flatIsShared = false;
    }
    return this.flat as ScoredMember[];
  }

  private enlarge(): void {
    const large = new ScoredMembers(this.limits.hashSeed);
    for (const { key, score } of this.flat as ScoredMember[])
      large.set(scratchBytesOf(key), 0, key.length, score);
    this.flat = null;
    this.large = large;
    this.textBytes = 0;
  }
}
