/**
 * The range of a sorted set that a command asks for: by rank, by score or, among members with equal scores, by member. It
 * is read from the arguments before the key is looked up, and then converted into an interval of ranks.
 */
import { doubleIn } from '../../../base/resp/in-buffer-numbers.js';
import type { Request } from '../../../base/resp/request.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';
import type { Client } from '../../server/clients/client.js';
import { searched } from '../../../data/value-types/sorted-set/range-boundary.js';
import type { SortedSet } from '../../../data/value-types/sorted-set/sorted-set.js';
import { integerAt, parseLenientDouble } from '../arguments.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../error-texts.js';

export type RangeKind = 'rank' | 'score' | 'member';

const BOUND_ERRORS: Readonly<Record<RangeKind, string>> = {
  rank: NOT_AN_INTEGER,
  score: 'ERR min or max is not a float',
  member: 'ERR min or max not valid string range item',
};
/** `(`, `[`, `+` and `-`. */
const EXCLUSIVE = 40;
const INCLUSIVE = 91;
const LAST = 43;
const FIRST = 45;
const WITH_EXPONENT = /^[+-]?(\d+(\.\d*)?|\.\d+)[eE][+-]?\d+$/;

export class RangeQuery {
  isReversed = false;
  withScores = false;
  /** The result of {@link locate}: the lowest rank, and the number of members. */
  rank = 0;
  count = 0;
  private kind: RangeKind = 'rank';
  /** LIMIT: the number of members to skip, and the maximum number to return. A negative limit returns all. */
  private offset = 0;
  private limit = -1;
  /** The indexes of the bounds, and their values as {@link boundAt} gives them. */
  private lowIndex = 0;
  private highIndex = 0;
  private low = NaN;
  private high = NaN;

  /**
   * Reads two bounds and the options after them. Returns false after an error reply.
   * @param from the index of the first bound: 2, or 3 in ZRANGESTORE
   * @param kind null if the options give the kind and the direction
   */
  read(client: Client, request: Request, from: number, kind: RangeKind | null, isReversed: boolean): boolean {
    this.kind = kind ?? 'rank';
    this.isReversed = isReversed;
    this.withScores = false;
    this.offset = 0;
    this.limit = -1;
    if (request.count > from + 2 && !this.readOptions(client, request, from + 2, kind === null, from === 2))
      return false;
    const isValid = this.readBounds(request, from, this.kind);
    if (!isValid) client.reply.error(BOUND_ERRORS[this.kind]);
    return isValid;
  }

  /** Reads only the two bounds, and keeps the options. Returns whether both are valid. */
  readBounds(request: Request, from: number, kind: RangeKind): boolean {
    this.kind = kind;
    // A reversed range of scores or members starts with its upper bound.
    const isSwapped = this.isReversed && this.kind !== 'rank';
    this.low = this.boundAt(request, (this.lowIndex = isSwapped ? from + 1 : from));
    this.high = this.boundAt(request, (this.highIndex = isSwapped ? from : from + 1));
    return !Number.isNaN(this.low) && !Number.isNaN(this.high);
  }

  /** Sets {@link rank} and {@link count}, and prepares the set for `seek`. */
  locate(set: SortedSet, request: Request): this {
    const { size } = set.rewind();
    const { low, high, offset, limit } = this;
    if (this.kind === 'rank') {
      // LIMIT is accepted only with the count -1, and its offset is ignored.
      const start = Math.min(size, Math.max(0, low < 0 ? size + low : low)) | 0;
      this.count = Math.max(0, Math.min(size, (high < 0 ? size + high : high) + 1) - start) | 0;
      this.rank = this.isReversed ? size - start - this.count : start;
      return this;
    }
    const start = this.countBefore(set, request, this.lowIndex, low, false);
    const end = this.countBefore(set, request, this.highIndex, high, true);
    // As in Redis, a negative offset gives an empty result.
    const left = offset < 0 ? 0 : Math.max(0, end - start - offset);
    this.count = (limit < 0 ? left : Math.min(left, limit)) | 0;
    this.rank = (this.isReversed ? end - offset - this.count : start + offset) | 0;
    return this;
  }

  private readOptions(
    client: Client,
    request: Request,
    from: number,
    mayChoose: boolean,
    mayShowScores: boolean,
  ): boolean {
    let error: string | null = null;
    for (let i = from; i < request.count && error === null; i++) {
      if (mayShowScores && request.isWord(i, 'withscores')) this.withScores = true;
      else if (i + 2 < request.count && request.isWord(i, 'limit')) {
        this.offset = integerAt(client, request, ++i);
        if (Number.isNaN(this.offset)) return false;
        this.limit = integerAt(client, request, ++i);
        if (Number.isNaN(this.limit)) return false;
      } else if (mayChoose && !this.isReversed && request.isWord(i, 'rev')) this.isReversed = true;
      else if (mayChoose && this.kind === 'rank' && request.isWord(i, 'byscore')) this.kind = 'score';
      else if (mayChoose && this.kind === 'rank' && request.isWord(i, 'bylex')) this.kind = 'member';
      else error = SYNTAX_ERROR;
    }
    if (this.limit !== -1 && this.kind === 'rank')
      error ??= 'ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX';
    if (this.withScores && this.kind === 'member')
      error ??= 'ERR syntax error, WITHSCORES not supported in combination with BYLEX';
    if (error !== null) client.reply.error(error);
    return error === null;
  }

  /** A rank or a score; for a member 0, or an infinity for `-` and `+`. NaN if the argument is invalid. */
  private boundAt(request: Request, index: number): number {
    if (this.kind === 'rank') return request.integer(index);
    const { buffer } = request;
    const start = request.startOf(index);
    const end = request.endOf(index);
    // For an empty argument this reads the first byte of its line end.
    const mark = buffer[start];
    if (this.kind === 'score') return scoreBoundIn(buffer, mark === EXCLUSIVE ? start + 1 : start, end);
    if (mark === EXCLUSIVE || mark === INCLUSIVE) return 0;
    return end - start !== 1 ? NaN : mark === FIRST ? -Infinity : mark === LAST ? Infinity : NaN;
  }

  /** The number of members before the range or, with its upper bound, before its end. */
  private countBefore(
    set: SortedSet,
    request: Request,
    index: number,
    bound: number,
    isUpper: boolean,
  ): number {
    const { buffer } = request;
    const start = request.startOf(index);
    const followsEqual = (buffer[start] === EXCLUSIVE) !== isUpper;
    if (this.kind === 'member' && bound === 0)
      return set.countBefore(searched.at(NaN, buffer, start + 1, request.endOf(index), followsEqual));
    if (bound === Infinity && (followsEqual || this.kind === 'member')) return set.size;
    if (bound === -Infinity && (!followsEqual || this.kind === 'member')) return 0;
    return set.countBefore(searched.atScore(bound, followsEqual));
  }
}

/** Unlike a score, a bound that exceeds the range of a double becomes infinite or zero. */
function scoreBoundIn(bytes: Buffer, start: number, end: number): number {
  const plain = doubleIn(bytes, start, end);
  if (!Number.isNaN(plain)) return plain;
  const text = sliceBytes(bytes, start, end - start);
  const score = parseLenientDouble(text);
  return Number.isNaN(score) && WITH_EXPONENT.test(text) ? Number(text) : score;
}
