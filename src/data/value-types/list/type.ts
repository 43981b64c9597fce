/** The type descriptor of lists. */
import { DECLINED, PACKED, Word } from '../../kernels/code/areas.js';
import { kernels, staged, wordOf, workspace } from '../../kernels/workspace.js';
import { TypeCode, type Value } from '../../keyspace/value.js';
import { readListpack, readZiplist, type Blob } from '../../rdb/compact-encodings.js';
import type { CompactElements } from '../../rdb/compact-elements.js';
import { corrupt } from '../../rdb/errors.js';
import { ListContainer, ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import {
  isBorderLength,
  LISTPACK_OVERHEAD_BYTES,
  packedSizeOfBytes,
  MIN_BORDER_BYTES,
} from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { counted, fillPacked, listElements } from '../rdb-collection-loading.js';
import { inGroups, NO_STEPS, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { USUAL_NODE_ELEMENTS, type LargeList } from './large-list.js';
import {
  IS_QUICKLIST,
  List,
  listpackLimitBytes,
  listpackLimitCount,
  MAX_PACKED_LIST_BYTES,
  SAFETY_LIMIT_BYTES,
} from './list.js';
import type { ListNode } from './list-node.js';

/** Longer lists are not written with the same nodes that Redis would have, because grouping their elements first would take too long. */
const MAX_GROUPED_ELEMENTS = 2048;
/** The number of elements in a typical quicklist node of Redis, to estimate the effort of freeing a list. */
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
  rdbType,
  encode,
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
  fastLoaders: { [ValueTypeCode.ListQuicklist2]: loadOneNode },
  commands(key, value) {
    const list = new List(value);
    return inGroups(['RPUSH', key], list.size, () => (list.next() ? [textOf(list)] : []));
  },
};

function textOf({ bytes, start, end }: List): string {
  return bytes.latin1Slice(start, end);
}

function hasBorderElement(value: Value): boolean {
  if (value.sizeBytes < MIN_BORDER_BYTES) return false;
  for (const list = new List(value); list.next();) if (isBorderLength(list.end - list.start)) return true;
  return false;
}

function rdbType({ size, large }: Value): ValueTypeCode {
  const isGrouped = size <= MAX_GROUPED_ELEMENTS || !(large as LargeList).hadLongElement;
  return isGrouped ? ValueTypeCode.ListQuicklist2 : ValueTypeCode.List;
}

function encode(value: Value, output: RdbOutput): Steps {
  const { large, length, count, limits } = value;
  if (rdbType(value) === ValueTypeCode.List) return encodeElements(new List(value), output);
  if (value.size > MAX_GROUPED_ELEMENTS)
    return encodeRuns(large as LargeList, limits.listMaxListpackSize, output);
  if (
    large !== null ||
    length > MAX_PACKED_LIST_BYTES ||
    count > listpackLimitCount(limits.listMaxListpackSize)
  )
    return encodeNodes(new List(value), output);
  output.lengthOf(1);
  encodeRun(staged(value.bytes, value.start, length), count, output);
  return NO_STEPS;
}

/** Writes a node with elements that lie in the workspace. Returns the position after them. */
function encodeRun(at: number, count: number, output: RdbOutput): number {
  output.lengthOf(ListContainer.Packed);
  output.encodedListpack(kernels.encodeRun(at, count));
  return wordOf(Word.Next);
}

/** Divides each run evenly into nodes of about Redis's size, so that their number is known without reading an element. */
function* encodeRuns({ nodes }: LargeList, setting: number, output: RdbOutput): Steps {
  const piecesOf = ({ count, listpackBytes }: ListNode): number =>
    Math.min(
      count,
      Math.ceil(Math.max(listpackBytes / listpackLimitBytes(setting), count / listpackLimitCount(setting))),
    );
  let pieces = 0;
  for (let i = 0; i < nodes.length; i++) pieces += piecesOf(nodes.at(i));
  output.lengthOf(pieces);
  for (let i = 0; i < nodes.length; i++) {
    const node = nodes.at(i);
    let at = staged(node.bytes, node.start, node.length);
    for (let left = node.count, piecesLeft = piecesOf(node); left > 0; piecesLeft--) {
      const count = Math.ceil(left / piecesLeft);
      at = encodeRun(at, count, output);
      left -= count;
    }
    if (output.endsStep()) yield;
  }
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
  const counts: number[] = [];
  let sizeBytes = Infinity;
  while (list.next()) {
    // An element whose back length servers disagree on (`isBorderLength`) gets a plain node, which all servers read.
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

function loadOneNode(value: Value, input: RdbInput): boolean {
  if (input.lengthOf() !== 1 || (input.lengthOf() as ListContainer) !== ListContainer.Packed) return false;
  const count = listElements(input.blob());
  if (count <= 0 || count > listpackLimitCount(value.limits.listMaxListpackSize)) return false;
  const length = kernels.packRun(0, count);
  return length <= MAX_PACKED_LIST_BYTES && fillPacked(value, length, count, input);
}

function readNode(list: List, input: RdbInput): void {
  const container = input.lengthOf() as ListContainer;
  if (container === ListContainer.Packed) return pushListpack(list, input.blob(), input);
  if (container !== ListContainer.Plain || input.range(loaded).length === 0) corrupt(BROKEN_QUICKLIST);
  push(list, loaded);
}

function pushListpack(list: List, blob: Blob, input: RdbInput): void {
  const elements = listElements(blob);
  if (elements === DECLINED) return pushAll(list, readListpack(blob, 'Quicklist listpack', input.mayExpand));
  const runs = Math.ceil(elements / USUAL_NODE_ELEMENTS);
  for (let first = 0, count = Math.ceil(elements / runs); first < elements; first += count) {
    count = Math.min(count, elements - first);
    const length = kernels.packRun(first, count);
    list.appendRun(workspace, PACKED, length, count, wordOf(Word.ListpackBytes));
  }
}

function pushAll(list: List, elements: CompactElements): void {
  for (let i = 0; i < elements.length; i++) push(list, elements.range(i, loaded));
}

function push(list: List, element: ByteRange): void {
  list.push(false, element.bytes, element.start, element.end);
  element.clear();
}
