/** The entry of the list type. */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { readListpack, readZiplist } from '../../rdb/compact-encodings.js';
import type { CompactElements } from '../../rdb/compact-elements.js';
import { corrupt } from '../../rdb/errors.js';
import { ListContainer, ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import {
  isBorderLength,
  LISTPACK_OVERHEAD_BYTES,
  packedSizeOfBytes,
  SHORTEST_BORDER_BYTES,
} from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../resp/byte-range.js';
import { counted } from '../loading.js';
import { builder, mostBytesOf } from '../packed-builder.js';
import { inGroups, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import {
  IS_QUICKLIST,
  List,
  listpackLimitBytes,
  listpackLimitCount,
  MOST_PACKED_BYTES,
  SAFETY_LIMIT_BYTES,
} from './list.js';
import { endFrame } from './runs.js';

/** Longer lists are written element by element, because grouping them into nodes first would take too long. */
const MOST_GROUPED_ELEMENTS = 2048;
/** For the effort of freeing: the elements in a usual node of Redis. */
const NODE_ELEMENTS = 128;
const BROKEN_QUICKLIST = 'Quicklist integrity check failed.';

const loaded = new ByteRange();

export const LIST: ValueType<List> = {
  code: TypeCode.List,
  name: 'list',
  open: (value) => new List(value),
  encoding: ({ variant }) => (variant === IS_QUICKLIST ? 'quicklist' : 'listpack'),
  freeEffort: ({ size }) => Math.ceil(size / NODE_ELEMENTS),
  digest(value, digest) {
    for (const list = new List(value); list.next();) digest.mix(textOf(list));
  },
  extension: () => null,
  hasBorderElement,
  rdbType: ({ size }) => (size > MOST_GROUPED_ELEMENTS ? ValueTypeCode.List : ValueTypeCode.ListQuicklist2),
  encode: (value, output) =>
    (value.size > MOST_GROUPED_ELEMENTS ? encodeElements : encodeNodes)(new List(value), output),
  loaders: {
    [ValueTypeCode.List]: loader((list, input) => push(list, input.range(loaded))),
    [ValueTypeCode.ListQuicklist]: loader((list, input) =>
      pushAll(list, readZiplist(input.blob(), 'Quicklist ziplist', input.mayExpand)),
    ),
    [ValueTypeCode.ListQuicklist2]: loader(readNode),
    [ValueTypeCode.ListZiplist]: loader(
      (list, input) => pushAll(list, readZiplist(input.blob(), 'List ziplist', input.mayExpand)),
      () => 1,
    ),
  },
  commands(key, value) {
    const list = new List(value);
    return inGroups(['RPUSH', key], list.size, () => (list.next() ? [textOf(list)] : []));
  },
};

function textOf({ bytes, start, end }: List): string {
  return bytes.latin1Slice(start, end);
}

function hasBorderElement(value: Value): boolean {
  if (value.sizeBytes < SHORTEST_BORDER_BYTES) return false;
  for (const list = new List(value); list.next();) if (isBorderLength(list.end - list.start)) return true;
  return false;
}

function* encodeElements(list: List, output: RdbOutput): Steps {
  output.lengthOf(list.size);
  while (list.next()) {
    output.range(list.bytes, list.start, list.end);
    if (output.endsStep()) yield;
  }
}

function* encodeNodes(list: List, output: RdbOutput): Steps {
  const { listpack } = output;
  const counts = nodeCounts(list);
  output.lengthOf(counts.length);
  list.rewind();
  for (const count of counts) {
    list.next();
    const isPlain = count === 1 && list.end - list.start > SAFETY_LIMIT_BYTES;
    output.lengthOf(isPlain ? ListContainer.Plain : ListContainer.Packed);
    if (isPlain) output.range(list.bytes, list.start, list.end);
    else {
      do listpack.appendRange(list.bytes, list.start, list.end);
      while (listpack.elementCount < count && list.next());
      output.endListpack();
    }
    if (output.endsStep()) yield;
  }
}

/** The numbers of elements in the nodes that Redis has after pushing the elements one by one. */
function nodeCounts(list: List): number[] {
  const setting = list.value.limits.listMaxListpackSize;
  const { large, length, count } = list.value;
  if (large === null && length <= MOST_PACKED_BYTES && count <= listpackLimitCount(setting)) return [count];
  const counts: number[] = [];
  let sizeBytes = Infinity;
  while (list.next()) {
    // A border element gets a plain node, which all servers read.
    const elementBytes = isBorderLength(list.end - list.start)
      ? Infinity
      : packedSizeOfBytes(list.bytes, list.start, list.end);
    sizeBytes += elementBytes;
    const last = counts.length - 1;
    if (sizeBytes <= listpackLimitBytes(setting) && counts[last] < listpackLimitCount(setting))
      counts[last]++;
    else {
      counts.push(1);
      sizeBytes = LISTPACK_OVERHEAD_BYTES + elementBytes;
    }
  }
  return counts;
}

/** See {@link counted} for the parameters. */
function loader(
  readPiece: (list: List, input: RdbInput) => void,
  readHead?: () => number,
): (value: Value) => LoadStep {
  return (value) => {
    const list = new List(value);
    const step = counted((input) => readPiece(list, input), readHead);
    return (input) => {
      const isComplete = step(input);
      if (isComplete) list.settleEncoding();
      return isComplete;
    };
  };
}

function readNode(list: List, input: RdbInput): void {
  const container = input.lengthOf() as ListContainer;
  if (container === ListContainer.Packed)
    return pushAll(list, readListpack(input.blob(), 'Quicklist listpack', input.mayExpand));
  if (container !== ListContainer.Plain || input.range(loaded).length === 0) corrupt(BROKEN_QUICKLIST);
  push(list, loaded);
}

function pushAll(list: List, elements: CompactElements): void {
  if (list.size === 0 && elements.sizeBytes <= MOST_PACKED_BYTES && builder.begin(mostBytesOf(elements), 0)) {
    for (let i = 0; i < elements.length; i++) {
      builder.add(elements, i);
      builder.length = endFrame(builder.bytes, builder.length, builder.length - builder.lastStart);
    }
    // Further nodes may follow, so the list needs its own bytes.
    if (builder.length <= MOST_PACKED_BYTES)
      return list.value.fill(builder.bytes, 0, builder.length, elements.length, false);
  }
  for (let i = 0; i < elements.length; i++) push(list, elements.range(i, loaded));
}

function push(list: List, element: ByteRange): void {
  list.push(false, element.bytes, element.start, element.end);
  element.clear();
}
