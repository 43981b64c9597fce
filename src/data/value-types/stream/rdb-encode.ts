/**
 * Writes a stream in the RDB format. A node is a listpack:
 *
 *     count deleted N field_1 … field_N 0
 *     then per entry: flags ms-delta sequence-delta
 *                     value_1 … value_N                          with the node's fields, or
 *                     M field_1 value_1 … field_M value_M        with its own
 *                     number of elements of this entry before this one
 */
import { DECLINED } from '../../kernels/code/areas.js';
import { kernels, staged } from '../../kernels/workspace.js';
import type { Value } from '../../keyspace/value.js';
import { StreamEntryFlag, ValueTypeCode } from '../../rdb/format.js';
import { MIN_BORDER_BYTES } from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { allocateBytes } from '../../../base/resp/buffer-operations.js';
import { elementEnd, elementStart } from '../packed-elements.js';
import type { Steps } from '../value-type.js';
import { exactCounter } from './counter-precision.js';
import type { EntryCursor } from './entries/cursor.js';
import { difference, hasNarrowSequence, Node, NODE_TRAILER_BYTES, wordIn } from './entries/layout.js';
import type { Group } from './groups/group.js';
import type { Consumer } from './groups/pending-entries.js';
import { IdempotentProducers } from './idempotent-producers.js';
import { ID_BYTES, MIN_ID, StreamId, UINT64_MAX } from './stream-id.js';
import { Stream } from './stream.js';

/** The first version with the time at which a consumer was active. */
const ACTIVE_TIME_VERSION = 11;

const idBytes = allocateBytes(ID_BYTES);

export function rdbType(value: Value, { version }: RdbOutput): ValueTypeCode {
  const { extension } = new Stream(value);
  if (extension === 'released-entries') return ValueTypeCode.StreamWithReleased;
  if (extension !== null) return ValueTypeCode.StreamWithProducers;
  return version >= ACTIVE_TIME_VERSION ? ValueTypeCode.Stream3 : ValueTypeCode.Stream2;
}

export function* encode(value: Value, output: RdbOutput): Steps {
  const stream = new Stream(value);
  const { cursor } = stream;
  const type = rdbType(value, output);
  output.lengthOf(stream.nodeCount);
  for (let has = cursor.first(); has; has = cursor.nextNode()) {
    output.lengthOf(ID_BYTES);
    writeRawId(output, cursor.baseId);
    if (!encodeUsualNode(cursor, output)) encodeAnyNode(cursor, output);
    if (output.endsStep()) yield;
  }
  output.lengthOf(stream.size);
  for (const id of [stream.lastId, stream.firstId, stream.maxDeletedId]) writeId(output, id);
  writeCounter(output, stream.entriesAdded);
  output.lengthOf(stream.groups.size);
  for (const group of stream.groups.inOrder()) yield* encodeGroup(group, type, output);
  if (type >= ValueTypeCode.StreamWithProducers)
    yield* encodeProducers(
      stream.producers ?? new IdempotentProducers({ partBytes: 0, releasedEntries: 0 }, value.limits),
      output,
    );
}

/** Returns false if the kernel declines the node. */
function encodeUsualNode({ bytes, node, baseId, nodeEntries }: EntryCursor, output: RdbOutput): boolean {
  const length = wordIn(bytes, node + Node.SizeBytes) - Node.HeaderBytes - NODE_TRAILER_BYTES;
  if (length >= MIN_BORDER_BYTES || !hasNarrowSequence(baseId)) return false;
  const at = staged(bytes, node + Node.HeaderBytes, length);
  const sizeBytes = kernels.encodeNode(
    at,
    at + length,
    nodeEntries,
    wordIn(bytes, node + Node.Fields),
    baseId.sequenceLow,
  );
  if (sizeBytes !== DECLINED) output.encodedListpack(sizeBytes);
  return sizeBytes !== DECLINED;
}

function encodeAnyNode(cursor: EntryCursor, output: RdbOutput): void {
  const { listpack } = output;
  const { bytes, node, id, baseId, nodeEntries } = cursor;
  const nodeFields = wordIn(bytes, node + Node.Fields);
  listpack.appendInteger(nodeEntries);
  listpack.appendInteger(0);
  listpack.appendInteger(nodeFields);
  for (let i = 0, at = node + Node.HeaderBytes; i < nodeFields; i++, at = elementEnd(bytes, at))
    listpack.appendRange(bytes, elementStart(bytes, at), elementEnd(bytes, at));
  listpack.appendInteger(0);
  do {
    const { hasOwnFields, fieldCount } = cursor;
    listpack.appendInteger(hasOwnFields ? 0 : StreamEntryFlag.SameFields);
    listpack.appendInteger(difference(id.ms, baseId.ms));
    listpack.appendInteger(difference(id.sequence, baseId.sequence));
    if (hasOwnFields) listpack.appendInteger(fieldCount);
    for (let i = 0; i < fieldCount; i++) {
      cursor.nextField();
      if (hasOwnFields) listpack.appendRange(bytes, cursor.fieldStart, cursor.fieldEnd);
      listpack.appendRange(bytes, cursor.valueStart, cursor.valueEnd);
    }
    listpack.appendInteger(hasOwnFields ? 2 * fieldCount + 4 : fieldCount + 3);
  } while (!cursor.isLastOfNode && cursor.next());
  output.endListpack();
}

function* encodeGroup(group: Group, type: ValueTypeCode, output: RdbOutput): Steps {
  const { pending } = group;
  output.string(group.name);
  writeId(output, group.lastDeliveredId);
  writeCounter(output, group.entriesRead);
  yield* encodePending(group, null, output);
  output.lengthOf(group.consumers.size);
  for (const consumer of group.consumers.inOrder()) {
    output.string(consumer.name);
    output.int64(consumer.seenAtMs);
    if (type !== ValueTypeCode.Stream2) output.int64(consumer.activeAtMs);
    yield* encodePending(group, consumer, output);
  }
  if (type !== ValueTypeCode.StreamWithReleased) return;
  output.lengthOf(pending.releasedCount);
  for (let i = 0; i < pending.releasedCount && (i === 0 ? pending.oldest() : pending.nextOldest()); i++) {
    writeRawId(output, pending.current.id);
    if (output.endsStep()) yield;
  }
}

/** The entries of the group with their details, or the ids of one consumer. */
function* encodePending({ pending }: Group, of: Consumer | null, output: RdbOutput): Steps {
  output.lengthOf(of?.pendingCount ?? pending.size);
  for (let has = pending.seek(MIN_ID, of); has; has = pending.next(of)) {
    const { id, deliveredAtMs, deliveryCount } = pending.current;
    writeRawId(output, id);
    if (of === null) {
      output.int64(deliveredAtMs);
      writeCounter(output, deliveryCount);
    }
    if (!output.endsStep()) continue;
    // The id is copied, because commands may select other entries during the pause.
    const written = new StreamId().set(id);
    yield;
    pending.find(written);
  }
  if (output.endsStep()) yield;
}

function* encodeProducers(producers: IdempotentProducers, output: RdbOutput): Steps {
  output.lengthOf(producers.durationSeconds);
  output.lengthOf(producers.maxSize);
  output.lengthOf(producers.byName.size);
  for (const producer of producers.byName.inOrder()) {
    output.string(producer.name);
    output.lengthOf(producer.queue.count);
    for (const [{ bytes, start, end }, id] of producers.messagesOf(producer)) {
      output.range(bytes, start, end);
      writeId(output, id);
      if (output.endsStep()) yield;
    }
  }
  output.lengthOf(producers.idsAdded);
  output.lengthOf(producers.duplicates);
}

/** @param counter null if it is unknown */
function writeCounter(output: RdbOutput, counter: number | null): void {
  if (counter === null) output.lengthOf(UINT64_MAX);
  else output.lengthOf(Number.isSafeInteger(counter) ? counter : exactCounter(counter));
}

function writeId(output: RdbOutput, id: StreamId): void {
  output.lengthOf(id.ms);
  output.lengthOf(id.sequence);
}

function writeRawId(output: RdbOutput, id: StreamId): void {
  id.write(idBytes, 0);
  output.rawRange(idBytes, 0, ID_BYTES);
}
