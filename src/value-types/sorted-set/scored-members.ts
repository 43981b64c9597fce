/**
 * The members of a large sorted set: a dictionary with the score as the value of each member, and a tree of their order.
 * Members are given as bytes.
 */
import { scratchBytesOf, viewOf } from '../../resp/byte-ranges.js';
import { ByteDictionary, NO_ENTRY } from '../store/byte-dictionary.js';
import type { EntryBytes } from '../store/entry-segments.js';
import { RankedTree } from './ranked-tree.js';
import type { ScoreChange, ScoredMember } from './sorted-set-value.js';

const SCORE_BYTES = Float64Array.BYTES_PER_ELEMENT;

export class ScoredMembers {
  private readonly members: ByteDictionary;
  private readonly order: RankedTree;

  constructor(private readonly hashSeed: number) {
    this.members = new ByteDictionary(hashSeed, (from, to) => this.order.moved(this.scoreOf(to), from, to));
    this.order = new RankedTree(this.members.entries);
  }

  get size(): number {
    return this.members.size;
  }

  get sizeBytes(): number {
    return this.members.sizeBytes + this.order.sizeBytes;
  }

  /** The address of a member, or {@link NO_ENTRY}. */
  find(bytes: Buffer, start: number, length: number): number {
    return this.members.find(bytes, start, length);
  }

  scoreOf(address: number): number {
    return scoreIn(this.members.entries, address);
  }

  set(bytes: Buffer, start: number, length: number, score: number): ScoreChange {
    const { members, order } = this;
    const address = members.place(bytes, start, length, SCORE_BYTES);
    const { isNew, entries } = members;
    if (!isNew) {
      const former = this.scoreOf(address);
      // -0 and 0 compare equal, so the existing one stays, as in Redis.
      if (former === score) return 'unchanged';
      order.remove(former, address);
    }
    viewOf(entries.bytesOf(address)).setFloat64(entries.valueStart(address), score, true);
    order.insert(score, address);
    return isNew ? 'added' : 'updated';
  }

  delete(bytes: Buffer, start: number, length: number): boolean {
    const address = this.members.find(bytes, start, length);
    if (address === NO_ENTRY) return false;
    this.order.remove(this.scoreOf(address), address);
    return this.members.remove(bytes, start, length);
  }

  /** The member at a rank, which must be from 0 to below the size. */
  at(rank: number): ScoredMember {
    return memberIn(this.members.entries, this.order.at(rank));
  }

  /** The rank of a member from 0; -1 when there is no such member. */
  rank(bytes: Buffer, start: number, length: number): number {
    const address = this.members.find(bytes, start, length);
    return address === NO_ENTRY ? -1 : this.order.rankOf(this.scoreOf(address), address);
  }

  countBelowScore(bound: number, orEqual: boolean): number {
    return this.order.countBefore((score) => (orEqual ? score <= bound : score < bound));
  }

  countBelowMember(bound: string, orEqual: boolean): number {
    const { entries } = this.members;
    const bytes = scratchBytesOf(bound);
    return this.order.countBefore((_score, address) => {
      const start = entries.keyStart(address);
      const end = start + entries.keyLength(address);
      const difference = entries.bytesOf(address).compare(bytes, 0, bound.length, start, end);
      return orEqual ? difference <= 0 : difference < 0;
    });
  }

  walk(fromRank: number, step: 1 | -1, visit: (member: string, score: number) => boolean): void {
    const { entries } = this.members;
    this.order.walk(fromRank, step, (address, score) => visit(entries.key(address), score));
  }

  scan(cursor: number, count: number, visit: (member: string, score: number) => void): number {
    const { entries } = this.members;
    return this.members.scan(cursor, count, (address) =>
      visit(entries.key(address), scoreIn(entries, address)),
    );
  }

  copy(): ScoredMembers {
    const copy = new ScoredMembers(this.hashSeed);
    const { entries } = this.members;
    this.order.walk(0, 1, (address, score) => {
      copy.set(entries.bytesOf(address), entries.keyStart(address), entries.keyLength(address), score);
      return true;
    });
    return copy;
  }

  /** An immutable view of the members, in no particular order. */
  freeze(): { readonly size: number; readonly at: (position: number) => ScoredMember } {
    const { size, entries, addresses } = this.members.freeze();
    return { size, at: (position) => memberIn(entries, addresses.at(position)) };
  }
}

function scoreIn(entries: EntryBytes, address: number): number {
  return viewOf(entries.bytesOf(address)).getFloat64(entries.valueStart(address), true);
}

function memberIn(entries: EntryBytes, address: number): ScoredMember {
  return { key: entries.key(address), score: scoreIn(entries, address) };
}
