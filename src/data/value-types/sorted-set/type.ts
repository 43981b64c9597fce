/** The type descriptor of sorted sets. */
import { kernels, staged } from '../../kernels/workspace.js';
import { TypeCode, type Value } from '../../keyspace/value.js';
import { readListpack, readZiplist } from '../../rdb/compact-encodings.js';
import type { CompactElements } from '../../rdb/compact-elements.js';
import { corrupt } from '../../rdb/errors.js';
import { ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import { isBorderLength, MIN_BORDER_BYTES } from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { doubleIn } from '../../../base/resp/in-buffer-numbers.js';
import { formatDouble, parseDouble } from '../../../base/resp/numbers.js';
import { compact, distinct, fillPacked, limitForKernel, listElements } from '../rdb-collection-loading.js';
import { handleOf, inGroups, NO_STEPS, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { IS_SKIP_LIST, MAX_PACKED_ZSET_BYTES, MAX_PACKED_MEMBERS, SortedSet } from './sorted-set.js';

/** In the oldest RDB form a score is text, and these lengths stand for NaN and the infinities. */
const SCORES_BY_LENGTH: Partial<Record<number, number>> = { 253: NaN, 254: Infinity, 255: -Infinity };

const NAN_SCORE = 'Zset with NAN score detected';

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
  fastLoaders: { [ValueTypeCode.SortedSetListpack]: loadListpack },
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
  if (value.sizeBytes < MIN_BORDER_BYTES) return false;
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

function encode(value: Value, output: RdbOutput): Steps {
  if (rdbType(value) === ValueTypeCode.SortedSet2) return encodePairs(new SortedSet(value), output);
  if (value.large === null && value.length < MIN_BORDER_BYTES) {
    const at = staged(value.bytes, value.start, value.length);
    output.encodedListpack(kernels.encodeScored(at, at + value.length));
    return NO_STEPS;
  }
  const set = new SortedSet(value);
  const { listpack } = output;
  for (let rank = 0; rank < set.size; rank++) {
    set.seek(rank);
    listpack.appendRange(set.bytes, set.start, set.end);
    listpack.appendScore(set.score);
  }
  output.endListpack();
  return NO_STEPS;
}

function* encodePairs(set: SortedSet, output: RdbOutput): Steps {
  const { size } = set;
  output.lengthOf(size);
  // Redis writes the greatest score first, because its skip list loads fastest in that order.
  for (let rank = size - 1; rank >= 0; rank--) {
    set.seek(rank);
    output.range(set.bytes, set.start, set.end);
    output.double(set.score);
    if (output.endsStep()) yield;
  }
}

function readTextScore(input: RdbInput): number {
  const length = input.byte();
  return SCORES_BY_LENGTH[length] ?? parseDouble(input.rawText(length));
}

function loadPairs(value: Value, readScore: (input: RdbInput) => number): LoadStep {
  const set = new SortedSet(value);
  return distinct(
    value,
    (count) => set.expectLoad(count),
    (input) => add(set, input.range(loadedMember), readScore(input)),
    'Duplicate zset fields detected',
  );
}

function loadCompact(value: Value, read: typeof readListpack, name: string): LoadStep {
  return compact(value, read, name, 2, (elements, i) => {
    const set = handleOf(value, SORTED_SET);
    const score = scoreIn(elements, i + 1);
    if (Number.isNaN(score)) corrupt(NAN_SCORE);
    const { bytes, start, end } = elements.range(i, loadedMember);
    const isLast = i === 0 || score > set.rewind().scoreAt(set.size - 1);
    set.insert(bytes, start, end, score, isLast);
    loadedMember.clear();
  });
}

function scoreIn(elements: CompactElements, index: number): number {
  if (elements.isRange(index))
    return doubleIn(elements.bytes, elements.startOf(index), elements.endOf(index));
  const integer = elements.safeIntegerAt(index);
  return Number.isNaN(integer) ? Number(elements.at(index)) : integer;
}

function loadListpack(value: Value, input: RdbInput): boolean {
  const { zsetMaxListpackEntries, zsetMaxListpackValue } = value.limits;
  const elements = listElements(input.blob());
  const count = elements >> 1;
  if (elements <= 0 || elements % 2 !== 0 || count > Math.min(zsetMaxListpackEntries, MAX_PACKED_MEMBERS))
    return false;
  const length = kernels.packScored(elements, limitForKernel(zsetMaxListpackValue));
  return length <= MAX_PACKED_ZSET_BYTES && fillPacked(value, length, count, input);
}

function add(set: SortedSet, member: ByteRange, score: number): boolean {
  if (Number.isNaN(score)) corrupt(NAN_SCORE);
  const isNew = set.load(member.bytes, member.start, member.end, score);
  member.clear();
  return isNew;
}
