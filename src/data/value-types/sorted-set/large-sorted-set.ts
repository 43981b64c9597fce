/** The large form of a sorted set: a dictionary with the score as the value of each member, and a tree of their order. */
import type { HashSeed } from '../../keyspace/store/key-hash.js';
import { LargeValue } from '../../keyspace/store/large-value.js';
import { compareRanges, viewOf } from '../../../base/resp/buffer-operations.js';
import { ByteDictionary, NO_ENTRY } from '../dictionary/byte-dictionary.js';
import { segmentOf } from '../dictionary/entry-segments.js';
import { searched } from './range-boundary.js';
import { LOADED_SLOTS, OrderStatisticTree, SLOTS } from './order-statistic-tree.js';

const SCORE_BYTES = 8;
/** A search for one member in the tree takes about as long as visiting this many members. */
const VISITS_PER_SEARCH = 32;

const removed = new Int32Array(SLOTS);

export class LargeSortedSet extends LargeValue {
  readonly dictionary: ByteDictionary;
  readonly order: OrderStatisticTree;
  /** The number of the dictionary's newest members that {@link load} has not added to the tree yet. */
  private unordered = 0;

  /** @param original makes this a frozen value with the same content */
  constructor(
    private readonly hashSeed: HashSeed,
    original: LargeSortedSet | null = null,
  ) {
    super();
    this.dictionary =
      original?.dictionary.freeze() ??
      new ByteDictionary(hashSeed, (addresses) => this.followMoves(addresses));
    const { entries } = this.dictionary;
    this.order = original?.order.freeze(entries) ?? new OrderStatisticTree(entries);
  }

  get size(): number {
    return this.dictionary.size;
  }

  get sizeBytes(): number {
    return this.dictionary.sizeBytes + this.order.sizeBytes;
  }

  override get members(): ByteDictionary {
    return this.dictionary;
  }

  override expect(size: number): void {
    this.dictionary.expect(size);
  }

  scoreOf(address: number): number {
    const { entries } = this.dictionary;
    return viewOf(entries.bytesOf(address)).getFloat64(entries.valueStart(address), true);
  }

  /** The rank of a member. With another score: the number of members that sort before that position, which may include this one. */
  rankOf(address: number, score = this.scoreOf(address)): number {
    const { entries } = this.dictionary;
    const bytes = entries.bytesOf(address);
    return this.order.countBefore(
      searched.at(score, bytes, entries.keyStart(address), entries.valueStart(address)),
    );
  }

  /** @param isLast the member sorts after all others */
  insert(bytes: Buffer, start: number, end: number, score: number, isLast: boolean): void {
    const address = this.dictionary.findOrAdd(bytes, start, end - start, SCORE_BYTES);
    this.writeScore(address, score);
    this.order.insert(isLast ? this.size - 1 : this.rankOf(address, score), score, address);
  }

  /**
   * Adds a member of a snapshot. Returns false if it notices a repeated one. Nothing else may be called before
   * {@link endLoad}. Snapshots begin with the greatest member, so the order gets a whole leaf at a time, and needs no search.
   */
  load(bytes: Buffer, start: number, end: number, score: number): boolean {
    const { dictionary, size, unordered } = this;
    const isFirst =
      size === 0 ||
      this.precedes(
        bytes,
        start,
        end,
        score,
        unordered > 0 ? dictionary.at(size - 1) : this.order.addressAt(0),
      );
    if (!isFirst || unordered === LOADED_SLOTS) this.orderLoaded();
    const address = dictionary.load(bytes, start, end - start, SCORE_BYTES);
    if (address === NO_ENTRY) return false;
    this.writeScore(address, score);
    if (isFirst) this.unordered++;
    else this.order.insert(this.rankOf(address, score), score, address);
    return true;
  }

  override endLoad(): boolean {
    this.orderLoaded();
    return this.dictionary.endLoad();
  }

  private orderLoaded(): void {
    const { dictionary, order, size, unordered } = this;
    this.unordered = 0;
    if (unordered === LOADED_SLOTS)
      return order.prependLeaf(
        (slot) => dictionary.at(size - 1 - slot),
        (address) => this.scoreOf(address),
      );
    for (let position = size - unordered; position < size; position++)
      order.insert(0, this.scoreOf(dictionary.at(position)), dictionary.at(position));
  }

  rescore(address: number, score: number): void {
    const { order } = this;
    const from = this.rankOf(address);
    const to = this.rankOf(address, score);
    // This copies a segment that a frozen value shares.
    this.dictionary.entries.resizeValue(address, SCORE_BYTES);
    this.writeScore(address, score);
    if (to === from || to === from + 1) return order.replace(from, score, address);
    order.remove(from, 1, removed);
    order.insert(to > from ? to - 1 : to, score, address);
  }

  removeEntry(address: number): void {
    this.order.remove(this.rankOf(address), 1, removed);
    this.dictionary.removeEntry(address);
  }

  /** Removes `count` members from a rank on. They must exist. */
  remove(rank: number, count: number): void {
    this.dictionary.beginRemoval();
    for (let left = count; left > 0;) {
      const removedCount = this.order.remove(rank, left, removed);
      this.dictionary.removeEntries(removed, removedCount);
      left -= removedCount;
    }
    this.dictionary.endRemoval();
  }

  /** A copy without `count` members from a rank on. The others keep their order in the dictionary. */
  without(rank: number, count: number): LargeSortedSet {
    const { dictionary, order } = this;
    const { entries } = dictionary;
    const positions = new Int32Array(this.size - count);
    for (let i = 0; i < positions.length; i++)
      positions[i] = entries.positionOf(order.addressAt(i < rank ? i : i + count));
    const rest = new LargeSortedSet(this.hashSeed);
    for (const position of positions.sort()) {
      const address = dictionary.at(position);
      const score = this.scoreOf(address);
      rest.insert(
        entries.bytesOf(address),
        entries.keyStart(address),
        entries.valueStart(address),
        score,
        false,
      );
    }
    return rest;
  }

  copy(): LargeSortedSet {
    const copy = new LargeSortedSet(this.hashSeed);
    const { entries } = this.dictionary;
    copy.expect(this.size);
    for (let rank = this.size - 1; rank >= 0; rank--) {
      const address = this.order.addressAt(rank);
      const score = this.order.scoreAt(rank);
      copy.load(entries.bytesOf(address), entries.keyStart(address), entries.valueStart(address), score);
    }
    copy.endLoad();
    return copy;
  }

  /** The frozen value has the members by rank, but cannot look them up by their bytes. */
  freeze(): LargeSortedSet {
    return new LargeSortedSet(this.hashSeed, this);
  }

  relocate(): void {
    this.dictionary.relocate();
    this.order.relocate();
  }

  free(): void {
    this.dictionary.free();
    this.order.free();
  }

  private precedes(bytes: Buffer, start: number, end: number, score: number, address: number): boolean {
    const { entries } = this.dictionary;
    const other = this.scoreOf(address);
    if (score !== other) return score < other;
    return (
      compareRanges(
        bytes,
        start,
        end,
        entries.bytesOf(address),
        entries.keyStart(address),
        entries.valueStart(address),
      ) < 0
    );
  }

  private writeScore(address: number, score: number): void {
    const { entries } = this.dictionary;
    viewOf(entries.bytesOf(address)).setFloat64(entries.valueStart(address), score, true);
  }

  private followMoves(addresses: readonly number[]): void {
    const { order } = this;
    const { entries } = this.dictionary;
    if (this.size <= addresses.length * VISITS_PER_SEARCH)
      return order.followMoves(entries, new Set(addresses.map(segmentOf)));
    for (const address of addresses)
      order.replace(this.rankOf(address), this.scoreOf(address), entries.addressOfCopy(address));
  }
}
