/** The entry of the sorted set type. */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { readListpack, readZiplist } from '../../rdb/compact-encodings.js';
import { corrupt } from '../../rdb/errors.js';
import { ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import { isBorderLength, SHORTEST_BORDER_BYTES } from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../resp/byte-range.js';
import { formatDouble, parseDouble } from '../../resp/numbers.js';
import { announcing, compact, counted } from '../loading.js';
import { inGroups, STEP_BYTES, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { IS_SKIP_LIST, SortedSet } from './sorted-set.js';

/** In the oldest form a score is text, and these lengths stand for other values. */
const SCORES_BY_LENGTH: Partial<Record<number, number>> = { 253: NaN, 254: Infinity, 255: -Infinity };

const loadedMember = new ByteRange();

export const SORTED_SET: ValueType<SortedSet> = {
  code: TypeCode.SortedSet,
  name: 'zset',
  open: (value) => new SortedSet(value),
  encoding: ({ variant }) => (variant === IS_SKIP_LIST ? 'skiplist' : 'listpack'),
  freeEffort: ({ variant, size }) => (variant === IS_SKIP_LIST ? size : 1),
  digest(value, digest) {
    const set = new SortedSet(value);
    for (let rank = 0; rank < set.size; rank++)
      digest.foldGroup([textAt(set, rank), formatDouble(set.score)]);
  },
  extension: () => null,
  hasBorderElement,
  rdbType,
  encode,
  loaders: {
    [ValueTypeCode.SortedSet]: (value) => loadPairs(value, readTextScore),
    [ValueTypeCode.SortedSet2]: (value) => loadPairs(value, (input) => input.double()),
    [ValueTypeCode.SortedSetListpack]: (value) => loadCompact(value, readListpack, 'Zset listpack'),
    [ValueTypeCode.SortedSetZiplist]: (value) => loadCompact(value, readZiplist, 'Zset ziplist'),
  },
  commands(key, value) {
    const set = new SortedSet(value);
    let rank = set.size;
    return inGroups(['ZADD', key], set.size, () => {
      const member = textAt(set, value.variant === IS_SKIP_LIST ? --rank : set.size - rank--);
      return [formatDouble(set.score), member];
    });
  },
};

/** Goes to the member at a rank, and returns it. */
function textAt(set: SortedSet, rank: number): string {
  set.seek(rank);
  return set.bytes.latin1Slice(set.start, set.end);
}

function hasBorderElement(value: Value): boolean {
  if (value.sizeBytes < SHORTEST_BORDER_BYTES) return false;
  const set = new SortedSet(value);
  for (let rank = 0; rank < set.size; rank++) {
    set.seek(rank);
    if (isBorderLength(set.end - set.start)) return true;
  }
  return false;
}

function rdbType(value: Value): ValueTypeCode {
  const isListpack = value.variant !== IS_SKIP_LIST && !hasBorderElement(value);
  return isListpack ? ValueTypeCode.SortedSetListpack : ValueTypeCode.SortedSet2;
}

function* encode(value: Value, output: RdbOutput): Steps {
  const set = new SortedSet(value);
  const { size } = set;
  if (rdbType(value) === ValueTypeCode.SortedSetListpack) {
    const { listpack } = output;
    for (let rank = 0; rank < size; rank++) {
      set.seek(rank);
      listpack.appendRange(set.bytes, set.start, set.end);
      listpack.appendScore(set.score);
    }
    return output.blob(listpack.finish());
  }
  output.lengthOf(size);
  // Redis writes the greatest score first, because its skip list loads fastest in that order.
  for (let rank = size - 1; rank >= 0; rank--) {
    set.seek(rank);
    output.range(set.bytes, set.start, set.end);
    output.double(set.score);
    if (output.length >= STEP_BYTES) yield;
  }
}

function readTextScore(input: RdbInput): number {
  const length = input.byte();
  return SCORES_BY_LENGTH[length] ?? parseDouble(input.rawText(length));
}

function loadPairs(value: Value, readScore: (input: RdbInput) => number): LoadStep {
  const set = new SortedSet(value);
  return counted(
    (input) => {
      if (!add(set, input.range(loadedMember), readScore(input), false))
        corrupt('Duplicate zset fields detected');
    },
    announcing((count) => set.expect(count, 0)),
  );
}

function loadCompact(value: Value, read: typeof readListpack, name: string): LoadStep {
  const set = new SortedSet(value);
  let greatest = -Infinity;
  return compact(value, read, name, 2, (elements, i) => {
    const element = elements.at(i + 1);
    const score = typeof element === 'string' ? parseDouble(element) : Number(element);
    const isLast = score > greatest;
    if (isLast) greatest = score;
    add(set, elements.range(i, loadedMember), score, isLast, true);
  });
}

/** Returns false when the member exists already. */
function add(set: SortedSet, member: ByteRange, score: number, isLast: boolean, isMissing = false): boolean {
  if (Number.isNaN(score)) corrupt('Zset with NAN score detected');
  const isNew = isMissing || !set.find(member.bytes, member.start, member.end);
  if (isNew) set.insert(member.bytes, member.start, member.end, score, isLast);
  member.clear();
  return isNew;
}
