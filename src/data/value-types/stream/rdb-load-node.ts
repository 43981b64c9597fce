/** Turns the listpack of a stream's node (rdb-encode.ts) into a node of a chunk (entries/layout.ts). */
import { DECLINED, PACKED, Word } from '../../kernels/code/areas.js';
import { kernels, wordOf, workspace } from '../../kernels/workspace.js';
import type { CompactElements, ExpansionCheck } from '../../rdb/compact-elements.js';
import { readListpack, type Blob } from '../../rdb/compact-encodings.js';
import { corrupt } from '../../rdb/errors.js';
import { StreamEntryFlag } from '../../rdb/format.js';
import { packedIntegerSize } from '../../rdb/listpack-size.js';
import { listElements } from '../rdb-collection-loading.js';
import { builder, maxPackedBytesOf } from '../packed-elements-builder.js';
import {
  endEntry,
  hasNarrowSequence,
  MAX_DISTANCE_MS,
  Node,
  NODE_TRAILER_BYTES,
  setNodeSize,
  setWord,
  tagOf,
  wordIn,
  writeEntryHead,
} from './entries/layout.js';
import { StreamId, type Uint64 } from './stream-id.js';
import type { Stream } from './stream.js';

const BROKEN_NODE = 'Stream listpack integrity check failed.';
const NOT_IN_ORDER = 'Stream entries are not in order';

const id = new StreamId();
const lastId = new StreamId();

export function loadNode(
  stream: Stream,
  baseId: StreamId,
  blob: Blob,
  mayExpand: ExpansionCheck | null,
): void {
  if (stream.size > 0 && baseId.compare(lastId.set(stream.lastId)) <= 0) corrupt(NOT_IN_ORDER);
  if (!loadUsualNode(stream, baseId, blob))
    loadAnyNode(stream, baseId, readListpack(blob, 'Stream listpack', mayExpand));
}

/** Returns false if the kernels decline the node. */
function loadUsualNode(stream: Stream, baseId: StreamId, blob: Blob): boolean {
  const count = hasNarrowSequence(baseId) ? listElements(blob) : DECLINED;
  if (count === DECLINED) return false;
  const { msHigh, msLow, sequenceLow } = baseId;
  const maxDistanceMs = Math.min(MAX_DISTANCE_MS - 1, ~msLow >>> 0);
  const length = kernels.packNode(count, Node.HeaderBytes, sequenceLow, maxDistanceMs);
  if (length === DECLINED) return false;
  id.setWords(msHigh, (msLow + wordOf(Word.GreatestId)) | 0, 0, wordOf(Word.GreatestId, 1));
  lastId.setWords(msHigh, (msLow + wordOf(Word.LastLiveId)) | 0, 0, wordOf(Word.LastLiveId, 1));
  setWord(workspace, PACKED + Node.FirstEntry, wordOf(Word.FirstEntry));
  setWord(workspace, PACKED + Node.Entries, kernels.naturalAt(0, count));
  setWord(workspace, PACKED + Node.Deleted, kernels.naturalAt(1, count));
  setWord(workspace, PACKED + Node.Fields, kernels.naturalAt(2, count));
  appendNode(stream, workspace, PACKED, length, baseId, blob.end - blob.start);
  return true;
}

/** Completes the header and the trailer of a node that ends with `id`. */
function appendNode(
  stream: Stream,
  bytes: Buffer,
  node: number,
  length: number,
  baseId: StreamId,
  listpackBytes: number,
): void {
  const sizeBytes = length + NODE_TRAILER_BYTES;
  const counterBytes =
    packedIntegerSize(wordIn(bytes, node + Node.Entries)) +
    packedIntegerSize(wordIn(bytes, node + Node.Deleted));
  setNodeSize(bytes, node, sizeBytes);
  setWord(bytes, node + Node.ListpackBytes, listpackBytes - counterBytes);
  baseId.write(bytes, node + Node.BaseId);
  id.write(bytes, node + Node.GreatestId);
  stream.appendNode(bytes, node, sizeBytes, lastId);
}

function loadAnyNode(stream: Stream, baseId: StreamId, elements: CompactElements): void {
  let hasLast = stream.size > 0;
  const live = countAt(elements, 0);
  const deleted = countAt(elements, 1);
  const nodeFields = countAt(elements, 2);
  let at = 3 + nodeFields;
  if (countAt(elements, at++) !== 0 || live + deleted === 0) corrupt(BROKEN_NODE);
  builder.reserve(Node.HeaderBytes + maxPackedBytesOf(elements));
  const { bytes } = builder;
  builder.length = Node.HeaderBytes;
  for (let i = 0; i < nodeFields; i++) builder.add(elements, 3 + i);
  setWord(bytes, Node.FirstEntry, builder.length);
  let added = 0;
  for (let i = 0; i < live + deleted; i++) {
    const first = at;
    const flags = Number(integerAt(elements, at));
    readId(baseId, elements, at + 1);
    at += 3;
    const hasOwnFields = (flags & StreamEntryFlag.SameFields) === 0;
    const fields = hasOwnFields ? countAt(elements, at++) : nodeFields;
    const end = at + (hasOwnFields ? 2 * fields : fields);
    if (countAt(elements, end) !== end - first) corrupt(BROKEN_NODE);
    const isLive = (flags & StreamEntryFlag.Deleted) === 0;
    if (id.compare(baseId) < 0 || (isLive && hasLast && id.compare(lastId) <= 0)) corrupt(NOT_IN_ORDER);
    if (isLive) {
      const start = builder.length;
      builder.length = writeEntryHead(bytes, start + 1, tagOf(id, baseId, hasOwnFields), id, fields);
      for (; at < end; at++) builder.add(elements, at);
      builder.length = endEntry(bytes, start, builder.length);
      lastId.set(id);
      hasLast = true;
      added++;
    }
    at = end + 1;
  }
  if (at !== elements.length || added !== live) corrupt(BROKEN_NODE);
  setWord(bytes, Node.Entries, live);
  setWord(bytes, Node.Deleted, deleted);
  setWord(bytes, Node.Fields, nodeFields);
  // XTRIM of a stock server can leave a node whose entries are all deleted. It is checked, and left out.
  if (live > 0) appendNode(stream, bytes, 0, builder.length, baseId, elements.sizeBytes);
  builder.reserve(0);
}

function integerAt(elements: CompactElements, index: number): number | bigint {
  if (index >= elements.length || elements.isRange(index)) corrupt(BROKEN_NODE);
  return elements.at(index) as number | bigint;
}

function countAt(elements: CompactElements, index: number): number {
  const count = index < elements.length ? elements.safeIntegerAt(index) : NaN;
  return count >= 0 && count <= elements.length ? count | 0 : corrupt(BROKEN_NODE);
}

/** Sets `id` from its two deltas, which usually change only the low words. */
function readId(baseId: StreamId, elements: CompactElements, index: number): void {
  if (index + 1 >= elements.length) corrupt(BROKEN_NODE);
  const msLow = (baseId.msLow >>> 0) + elements.safeIntegerAt(index);
  const sequenceLow = (baseId.sequenceLow >>> 0) + elements.safeIntegerAt(index + 1);
  if (msLow >>> 0 === msLow && sequenceLow >>> 0 === sequenceLow)
    id.setWords(baseId.msHigh, msLow | 0, baseId.sequenceHigh, sequenceLow | 0);
  else
    id.setParts(
      sum(baseId.ms, integerAt(elements, index)),
      sum(baseId.sequence, integerAt(elements, index + 1)),
    );
}

/** Adds a signed difference to a part of an id. As in Redis, the sum wraps around at 64 bits. */
function sum(part: Uint64, delta: number | bigint): Uint64 {
  const value = typeof part === 'number' && typeof delta === 'number' ? part + delta : -1;
  return value >= 0 && Number.isSafeInteger(value) ? value : BigInt.asUintN(64, BigInt(part) + BigInt(delta));
}
