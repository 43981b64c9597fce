/**
 * The handle of a sorted set. The packed form has alternating members and scores, in sorted order. The large form is {@link LargeSortedSet}.
 * As in Redis, a sorted set never converts back to the packed form.
 *
 * Every range is an interval of ranks, which {@link SortedSet.countBefore} gives. {@link SortedSet.find} and the `seek` methods choose the
 * current member. It is valid until the next change.
 */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { isCopyCheaper, NO_ENTRY, type ByteDictionary } from '../dictionary/byte-dictionary.js';
import { elementEnd, elementStart, findPair, packedElementBytes, writeElement } from '../packed-elements.js';
import { searched, type Boundary } from './range-boundary.js';
import { packedScoreBytes, scoreAt, writeScore } from './packed-scores.js';
import { LargeSortedSet } from './large-sorted-set.js';

/** The variant of a sorted set that is a skip list in Redis. */
export const IS_SKIP_LIST = 1;

/** The limits of the packed form, whatever the encoding. Up to them the large form would take several times the memory. */
export const MAX_PACKED_MEMBERS = 128;
export const MAX_PACKED_ZSET_BYTES = 32 * 1024;

/** Members in an order, such as a sorted set after `rewind`. */
export type Ranked = Readonly<Pick<SortedSet, 'bytes' | 'start' | 'end' | 'score' | 'seek'>>;

export class SortedSet {
  /** The current member. {@link find} gives only its score. */
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  score = NaN;
  /** The result of {@link find}: a position in the packed bytes, or an address in the dictionary. */
  private found = 0;
  /** The positions of the first `knownRanks` packed members. */
  private readonly positions: number[] = [];
  private knownRanks = 0;

  constructor(readonly value: Value) {}

  get size(): number {
    const { large } = this;
    return large === null ? this.value.count : large.size;
  }

  /** Null in the packed form. */
  get dictionary(): ByteDictionary | null {
    return this.large?.dictionary ?? null;
  }

  find(member: Buffer, start: number, end: number): boolean {
    const { value, large } = this;
    if (large !== null) {
      this.found = large.dictionary.find(member, start, end - start);
      if (this.found === NO_ENTRY) return false;
      this.score = large.scoreOf(this.found);
      return true;
    }
    this.found = findPair(value.bytes, value.start, value.end, member, start, end);
    if (this.found === -1) return false;
    this.score = scoreAt(value.bytes, elementEnd(value.bytes, this.found));
    return true;
  }

  /** The rank of the member that {@link find} has found. */
  get foundRank(): number {
    const { value, large, found } = this;
    if (large !== null) return large.rankOf(found);
    let rank = 0;
    for (let at = value.start; at < found; at = pairEnd(value.bytes, at)) rank++;
    return rank;
  }

  countBefore(boundary: Boundary): number {
    return this.large === null ? this.searchPacked(boundary) : this.large.order.countBefore(boundary);
  }

  /** Prepares calls of {@link seek} and {@link scoreAt}. */
  rewind(): this {
    this.knownRanks = 0;
    return this;
  }

  /** Goes to the member at a rank below `size`. Neighboring ranks take constant time. */
  seek(rank: number): void {
    const { large } = this;
    if (large !== null) {
      this.selectEntry(large, large.order.addressAt(rank));
      this.score = large.order.scoreAt(rank);
      return;
    }
    const { bytes } = this.value;
    const at = this.positionOf(rank);
    this.bytes = bytes;
    this.start = elementStart(bytes, at);
    this.end = elementEnd(bytes, at);
    this.score = scoreAt(bytes, this.end);
  }

  /** The score at a rank, without reading the member. */
  scoreAt(rank: number): number {
    if (this.large !== null) return this.large.order.scoreAt(rank);
    const { bytes } = this.value;
    return scoreAt(bytes, elementEnd(bytes, this.positionOf(rank)));
  }

  /** Goes to a member of the large form by its position in the dictionary, which does not depend on the scores. */
  seekEntry(position: number): void {
    const large = this.large as LargeSortedSet;
    const address = large.dictionary.at(position);
    this.selectEntry(large, address);
    this.score = large.scoreOf(address);
  }

  /** Chooses Redis's encoding for `count` members, the longest of which has the given length. */
  expect(count: number, maxElementBytes: number): void {
    const { value } = this;
    if (value.variant === IS_SKIP_LIST) return;
    const { zsetMaxListpackEntries, zsetMaxListpackValue } = value.limits;
    if (count > zsetMaxListpackEntries || maxElementBytes > zsetMaxListpackValue)
      value.setVariant(IS_SKIP_LIST);
  }

  /**
   * Adds a member that the set does not have. Its bytes must lie outside of this set.
   * @param isLast the caller knows that it sorts after all others
   */
  insert(member: Buffer, start: number, end: number, score: number, isLast = false): void {
    const { value } = this;
    this.expect(this.size + 1, end - start);
    const stored = this.stored(score);
    if (
      value.large === null &&
      (value.count >= MAX_PACKED_MEMBERS || value.length + end - start > MAX_PACKED_ZSET_BYTES)
    )
      this.convertToLarge();
    if (this.large !== null) return this.large.insert(member, start, end, stored, isLast);
    const at = isLast ? value.end : this.insertionOffsetOf(member, start, end, score);
    this.insertPacked(at - value.start, member, start, end, stored);
  }

  /** Fills an empty set with `count` members from a rank on. They must be distinct, and in the order of a sorted set. */
  fill(source: Ranked, rank: number, count: number, maxElementBytes: number): void {
    this.expect(count, maxElementBytes);
    if (count > MAX_PACKED_MEMBERS) return this.fillLarge(source, rank, count);
    for (let i = rank; i < rank + count; i++) {
      source.seek(i);
      this.insert(source.bytes, source.start, source.end, source.score, true);
    }
  }

  /** Starts with the greatest member, as a snapshot does, because that order needs no search. */
  private fillLarge(source: Ranked, rank: number, count: number): void {
    const large = this.convertToLarge();
    large.expect(count);
    for (let i = rank + count - 1; i >= rank; i--) {
      source.seek(i);
      this.load(source.bytes, source.start, source.end, source.score);
    }
    large.endLoad();
  }

  /** Prepares an empty set for `count` calls of {@link load}. */
  expectLoad(count: number): void {
    this.expect(count, 0);
    if (count > MAX_PACKED_MEMBERS) this.convertToLarge();
  }

  /** Adds a member of a snapshot. See {@link LargeSortedSet.load}. */
  load(member: Buffer, start: number, end: number, score: number): boolean {
    const { large } = this;
    if (large !== null) {
      this.expect(0, end - start);
      return large.load(member, start, end, this.stored(score));
    }
    if (this.find(member, start, end)) return false;
    this.insert(member, start, end, score);
    return true;
  }

  /** Changes the score of the member that {@link find} has found. The arguments name it again, outside of this set. */
  rescore(member: Buffer, start: number, end: number, score: number): void {
    const { value, large, found } = this;
    const stored = this.stored(score);
    if (large !== null) return large.rescore(found, stored);
    const scoreStart = elementEnd(value.bytes, found);
    const next = elementEnd(value.bytes, scoreStart);
    const to = this.insertionOffsetOf(member, start, end, score);
    if (to === found || to === next) {
      const at = value.splice(scoreStart - value.start, next - scoreStart, packedScoreBytes(stored), 0);
      writeScore(value.bytes, at, stored);
    } else {
      const distance = (to > found ? to - (next - found) : to) - value.start;
      this.removeFound();
      this.insertPacked(distance, member, start, end, stored);
    }
  }

  removeFound(): void {
    const { value, large, found } = this;
    if (large !== null) large.removeEntry(found);
    else value.splice(found - value.start, pairEnd(value.bytes, found) - found, 0, -1);
  }

  /** Removes `count` members from a rank on. They must exist. */
  removeRange(rank: number, count: number): void {
    const { value, large } = this;
    if (large === null) {
      const from = this.rewind().positionOf(rank);
      value.splice(from - value.start, this.positionOf(rank + count) - from, 0, -count);
    } else if (count === large.size) value.reset(TypeCode.SortedSet, value.variant, 0, 0);
    else if (isCopyCheaper(large.size, count)) value.setLarge(large.without(rank, count));
    else large.remove(rank, count);
  }

  get large(): LargeSortedSet | null {
    return this.value.large as LargeSortedSet | null;
  }

  /** A listpack stores a whole number as an integer, which has no negative zero. */
  private stored(score: number): number {
    return score === 0 && this.value.variant !== IS_SKIP_LIST ? 0 : score;
  }

  /** The position of a packed member; the end of the bytes for the rank after the last one. */
  private positionOf(rank: number): number {
    const { positions } = this;
    const { bytes, start } = this.value;
    let known = this.knownRanks;
    if (known === 0) positions[known++] = start;
    for (let at = positions[known - 1]; known <= rank;) positions[known++] = at = pairEnd(bytes, at);
    this.knownRanks = known;
    return positions[rank];
  }

  /** Counts the packed members before a boundary. It reads the scores of only a few of them. */
  private searchPacked(boundary: Boundary): number {
    const { bytes, count } = this.value;
    const { score } = boundary;
    let low = 0;
    this.rewind();
    for (let high = count; low < high;) {
      const middle = (low + high) >> 1;
      const at = this.positionOf(middle);
      const end = elementEnd(bytes, at);
      const other = scoreAt(bytes, end);
      if (other < score || (!(other > score) && boundary.follows(bytes, elementStart(bytes, at), end)))
        low = middle + 1;
      else high = middle;
    }
    boundary.clear();
    return low;
  }

  /** The position in the packed bytes at which a member belongs. */
  private insertionOffsetOf(member: Buffer, start: number, end: number, score: number): number {
    return this.positionOf(this.searchPacked(searched.at(score, member, start, end)));
  }

  private insertPacked(distance: number, member: Buffer, start: number, end: number, score: number): void {
    const { value } = this;
    const at = value.splice(distance, 0, packedElementBytes(end - start) + packedScoreBytes(score), 1);
    writeScore(value.bytes, writeElement(value.bytes, at, member, start, end), score);
  }

  private convertToLarge(): LargeSortedSet {
    const large = new LargeSortedSet(this.value.limits.hashSeed);
    this.rewind();
    for (let rank = 0; rank < this.size; rank++) {
      this.seek(rank);
      large.insert(this.bytes, this.start, this.end, this.score, true);
    }
    this.value.setLarge(large);
    return large;
  }

  private selectEntry({ dictionary: { entries } }: LargeSortedSet, address: number): void {
    this.bytes = entries.bytesOf(address);
    this.start = entries.keyStart(address);
    this.end = this.start + entries.keyLength(address);
  }
}

/** The position after a packed member and its score. */
function pairEnd(bytes: Buffer, at: number): number {
  const scoreStart = elementEnd(bytes, at);
  return scoreStart + 1 + bytes[scoreStart];
}
