/** The union, intersection and difference of sorted sets and sets. A member of a set has the score 1. */
import { hashBytes, type HashSeed } from '../../../data/keyspace/store/key-hash.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import { NO_BYTES } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { MemberSet } from '../../../data/value-types/set/member-set.js';
import { SET } from '../../../data/value-types/set/type.js';
import { SLOTS } from '../../../data/value-types/sorted-set/order-statistic-tree.js';
import type { LargeSortedSet } from '../../../data/value-types/sorted-set/large-sorted-set.js';
import { SortedSet } from '../../../data/value-types/sorted-set/sorted-set.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { asType } from '../typed-key-lookup.js';
import { auxiliary, type ScoredList } from './scored-list.js';

export const AGGREGATES = ['sum', 'min', 'max', 'count'] as const;
type Aggregate = (typeof AGGREGATES)[number];

export interface Combination {
  readonly operands: Operand[];
  readonly hashSeed: HashSeed;
  /** Returns false after an error reply if a list of `count` members does not fit in memory. */
  readonly mayList: (count: number) => boolean;
  aggregate: Aggregate;
  withScores: boolean;
  /** The maximum number of common members to count; 0 for no limit. */
  limit: number;
}

/** Adds the members of the result to an empty list. Returns false after an error reply. */
export type Operation = (combination: Combination, result: ScoredList) => boolean;

/** A sorted set or a set, with the weight of its scores. */
class Operand {
  weight = 1;
  /** The current member. {@link find} gives only its score. */
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  score = 1;
  readonly size: number;
  readonly isSet: boolean;
  private rank = 0;

  constructor(private readonly set: SortedSet | MemberSet) {
    this.size = set.rewind().size;
    this.isSet = !(set instanceof SortedSet);
  }

  get largeSortedSet(): LargeSortedSet | null {
    return this.set instanceof SortedSet ? this.set.large : null;
  }

  next(): boolean {
    const { set } = this;
    if (this.rank === this.size) return false;
    if (set instanceof SortedSet) {
      set.seek(this.rank);
      this.score = set.score;
    } else set.next();
    this.rank++;
    if (this.bytes !== set.bytes) this.bytes = set.bytes;
    this.start = set.start;
    this.end = set.end;
    return true;
  }

  find({ bytes, start, end }: Operand): boolean {
    const { set } = this;
    if (!(set instanceof SortedSet)) return set.has(bytes, start, end);
    const isFound = set.find(bytes, start, end);
    this.score = set.score;
    return isFound;
  }

  /** As {@link MemberSet.markCommon}. */
  markCommon({ set: { dictionary } }: Operand): Uint8Array | null {
    return dictionary === null ? null : (this.set.dictionary?.markCommon(dictionary) ?? null);
  }

  /** Goes to the member at a position of {@link markCommon}. */
  seekMarked(position: number): void {
    const { set } = this;
    if (set instanceof SortedSet) set.seekEntry(position);
    else set.seek(position);
    this.bytes = set.bytes;
    this.start = set.start;
    this.end = set.end;
  }

  weighted(aggregate: Aggregate): number {
    return aggregate === 'count' ? this.weight : this.score * this.weight;
  }
}

/** The operand in an argument; null after an error reply. */
export function operandAt(client: Client, request: Request, index: number): Operand | null {
  const entry = client.database.at(request, index).forRead();
  const set = entry.type === TypeCode.Set ? asType(client, entry, SET) : asType(client, entry, SORTED_SET);
  return set === null ? null : new Operand(set);
}

export function unite({ operands, aggregate, hashSeed, mayList }: Combination, result: ScoredList): boolean {
  result.expect(countMembers(operands));
  for (const operand of bySize(operands)) {
    if (!mayList(result.size + operand.size)) return false;
    result.reserveSlots(result.size + operand.size);
    const large = operand.largeSortedSet;
    if (large !== null) {
      for (let rank = 0; rank < operand.size;)
        rank += uniteLeaf(large, rank, operand.weight, aggregate, hashSeed, result);
      continue;
    }
    while (operand.next()) {
      const score = orZero(operand.weighted(aggregate));
      const item = result.findOrAdd(operand, score, hashSeed);
      if (item !== -1) result.scores[item] = combine(aggregate, result.scores[item], score);
    }
  }
  return true;
}

const leafAddresses = new Int32Array(SLOTS);
const leafScores = new Float64Array(SLOTS);
const leafHashes = new Int32Array(SLOTS);

/** Returns the number of members. All are hashed first, so that the cache misses of their lookups overlap. */
function uniteLeaf(
  { order, dictionary: { entries } }: LargeSortedSet,
  rank: number,
  weight: number,
  aggregate: Aggregate,
  hashSeed: HashSeed,
  result: ScoredList,
): number {
  const count = order.readLeaf(rank, leafAddresses, leafScores);
  for (let i = 0; i < count; i++) {
    const address = leafAddresses[i];
    leafHashes[i] = hashBytes(
      entries.bytesOf(address),
      entries.keyStart(address),
      entries.valueStart(address),
      hashSeed,
    );
  }
  for (let i = 0; i < count; i++) {
    const address = leafAddresses[i];
    const bytes = entries.bytesOf(address);
    const start = entries.keyStart(address);
    const end = start + entries.keyLength(address);
    const score = orZero(aggregate === 'count' ? weight : leafScores[i] * weight);
    const item = result.findOrClaim(bytes, start, end, leafHashes[i]);
    if (item === -1) result.add(bytes, start, end, score);
    else result.scores[item] = combine(aggregate, result.scores[item], score);
  }
  return count;
}

export function intersect(combination: Combination, result: ScoredList): boolean {
  if (!combination.mayList(bySize(combination.operands)[0].size)) return false;
  findCommon(combination, result);
  return true;
}

/** Large operands are compared by the hashes in their indexes, because no score is needed. */
export function countCommon(combination: Combination): number {
  const { operands, limit } = combination;
  const smallest = bySize(operands)[0];
  const readsAll = limit === 0 || limit >= smallest.size;
  const inSecond = operands.length > 1 && readsAll ? smallest.markCommon(operands[1]) : null;
  if (inSecond === null) return findCommon(combination, null);
  let count = 0;
  for (let position = 0; position < smallest.size; position++) {
    if (inSecond[position] === 0) continue;
    if (operands.length > 2) smallest.seekMarked(position);
    let i = 2;
    while (i < operands.length && operands[i].find(smallest)) i++;
    if (i === operands.length) count++;
  }
  return count;
}

/** Returns the number of common members. */
function findCommon({ operands, aggregate, limit }: Combination, result: ScoredList | null): number {
  const smallest = bySize(operands)[0];
  result?.expect(smallest.size);
  let count = 0;
  while (smallest.next()) {
    let score = orZero(smallest.weighted(aggregate));
    let i = 1;
    for (; i < operands.length && operands[i].find(smallest); i++)
      score = combine(aggregate, score, operands[i].weighted(aggregate));
    if (i < operands.length) continue;
    result?.add(smallest.bytes, smallest.start, smallest.end, score, smallest.isSet);
    if (++count === limit) break;
  }
  return count;
}

/** Looks for each member in each other operand, or in their union if building it takes less time. */
export function subtract(combination: Combination, result: ScoredList): boolean {
  const { operands, hashSeed, mayList } = combination;
  const first = operands[0];
  if (!mayList(first.size)) return false;
  result.expect(first.size);
  const usesUnion = 2 * countMembers(operands) < first.size * (operands.length - 1);
  if (usesUnion && !unite({ ...combination, operands: operands.slice(1) }, auxiliary.clear())) {
    auxiliary.clear();
    return false;
  }
  while (first.next()) {
    let isKept = !usesUnion || auxiliary.findOrAdd(first, 0, hashSeed) === -1;
    for (let i = 1; !usesUnion && isKept && i < operands.length; i++) isKept = !operands[i].find(first);
    if (isKept) result.add(first.bytes, first.start, first.end, first.score, first.isSet);
  }
  auxiliary.clear();
  return true;
}

export function countMembers(operands: readonly Operand[]): number {
  let count = 0;
  for (const { size } of operands) count += size;
  return count;
}

/** Sorts the operands by size, as Redis does, because the sum of doubles depends on the order. */
function bySize(operands: Operand[]): Operand[] {
  const isSorted = operands.length === 2 && operands[0].size <= operands[1].size;
  return isSorted ? operands : operands.sort((a, b) => a.size - b.size);
}

/** Infinity times zero, and the sum of both infinities, are zero in Redis. */
function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}

function combine(aggregate: Aggregate, a: number, b: number): number {
  if (aggregate === 'min') return b < a ? b : a;
  if (aggregate === 'max') return b > a ? b : a;
  return orZero(a + b);
}
