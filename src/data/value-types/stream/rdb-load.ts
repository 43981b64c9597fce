/**
 * Reads a stream in the RDB format; rdb-encode.ts shows the form of a node. A stream is refused if its ids do not ascend, or
 * if a pending entry is neither released nor belongs to exactly one consumer.
 */
import type { Value } from '../../keyspace/value.js';
import { corrupt } from '../../rdb/errors.js';
import { ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { scratchBytesOf } from '../../../base/resp/buffer-operations.js';
import type { LoadStep } from '../value-type.js';
import type { Group } from './groups/group.js';
import type { Consumer } from './groups/pending-entries.js';
import { entriesAddedUpTo } from './groups/consumer-group-lag.js';
import { loadNode } from './rdb-load-node.js';
import { MAX_DURATION_SECONDS, MAX_IDS_PER_PRODUCER } from './idempotent-producers.js';
import { ID_BYTES, MIN_ID, StreamId, UINT64_MAX } from './stream-id.js';
import { Stream } from './stream.js';

/** Reads one piece, and changes the stream only after that. It runs again if the input ends in the middle. */
type Piece = (input: RdbInput) => void;
type Pieces<Result = void> = Generator<Piece, Result>;

const nodeKey = new ByteRange();
const baseId = new StreamId();
const message = new ByteRange();

export function load(value: Value, type: ValueTypeCode): LoadStep {
  const pieces = streamPieces(new Stream(value), type);
  let next = pieces.next();
  return (input) => {
    if (next.done !== true) next.value(input);
    next = pieces.next();
    return next.done === true;
  };
}

function* read<Result>(piece: (input: RdbInput) => Result): Pieces<Result> {
  let result: Result | undefined;
  yield (input) => {
    result = piece(input);
  };
  return result as Result;
}

const readCount = (): Pieces<number> => read((input) => input.lengthOf());

/** A count and that many pieces. Returns the count. */
function* each(piece: Piece): Pieces<number> {
  const count = yield* readCount();
  for (let i = 0; i < count; i++) yield piece;
  return count;
}

function* streamPieces(stream: Stream, type: ValueTypeCode): Pieces {
  stream.create();
  yield* each((input) => readNode(stream, input));
  yield (input) => readCounters(stream, input, type);
  for (let left = yield* readCount(); left > 0; left--) yield* groupPieces(stream, type);
  if (type >= ValueTypeCode.StreamWithProducers) yield* producerPieces(stream);
  stream.updateVariant();
}

function readNode(stream: Stream, input: RdbInput): void {
  const { bytes, start, length } = input.range(nodeKey);
  const blob = input.blob();
  nodeKey.clear();
  if (length !== ID_BYTES) corrupt('Stream node key entry is not the size of a stream ID');
  loadNode(stream, baseId.read(bytes, start), blob, input.mayExpand);
}

function readCounters(stream: Stream, input: RdbInput, type: ValueTypeCode): void {
  const length = input.lengthOf();
  const lastId = readId(input);
  const hasCounters = type !== ValueTypeCode.Stream;
  // The first id is skipped, because it follows from the entries.
  if (hasCounters) readId(input);
  const maxDeletedId = hasCounters ? readId(input) : MIN_ID;
  const entriesAdded = hasCounters ? Number(input.uint64()) : length;
  if (length !== stream.size) corrupt('Stream length does not match its entries');
  if (lastId.compare(stream.lastId) < 0) corrupt('Stream has entries after its last ID');
  stream.setCounters(lastId, maxDeletedId, entriesAdded);
}

function* groupPieces(stream: Stream, type: ValueTypeCode): Pieces {
  const group = yield* read((input) => {
    const name = input.string();
    const id = readId(input);
    const entriesRead = type === ValueTypeCode.Stream ? entriesAddedUpTo(stream, id) : input.uint64();
    if (stream.groups.get(name) !== undefined) corrupt('Duplicated consumer group name');
    return stream.addGroup(
      name,
      id,
      entriesRead === null || entriesRead === UINT64_MAX ? null : Number(entriesRead),
    );
  });
  const { pending } = group;
  // The entries have no consumer until the snapshot names one.
  yield* each((input) => {
    const [id, deliveredAtMs, deliveryCount] = [idOf(input.rawText(ID_BYTES)), input.int64(), input.uint64()];
    if (pending.find(id)) corrupt('Duplicated global PEL entry loading stream consumer group');
    pending.put(id, null, deliveredAtMs, Math.min(Number(deliveryCount), 2 ** 63));
  });
  const assignTo = (consumer: Consumer | null, problem: string): Pieces<number> =>
    each((input) => {
      const id = idOf(input.rawText(ID_BYTES));
      if (!pending.find(id) || pending.consumer !== null) corrupt(problem);
      const { deliveredAtMs, deliveryCount } = pending.current;
      if (consumer === null) pending.release(id, deliveryCount);
      else pending.put(id, consumer, deliveredAtMs, deliveryCount);
    });
  for (let left = yield* readCount(); left > 0; left--) {
    const consumer = yield* read((input) => readConsumer(group, input, type));
    yield* assignTo(consumer, 'Consumer entry not found in group global PEL');
  }
  const hasReleased = type === ValueTypeCode.StreamWithReleased;
  const released = hasReleased ? yield* assignTo(null, 'Released entry not found in group global PEL') : 0;
  if (pending.releasedCount !== released) corrupt('NACK entry without consumer');
}

function readConsumer(group: Group, input: RdbInput, type: ValueTypeCode): Consumer {
  const name = input.string();
  const seenAtMs = input.int64();
  const activeAtMs = type >= ValueTypeCode.Stream3 ? input.int64() : seenAtMs;
  if (group.consumers.get(name) !== undefined) corrupt('Duplicate stream consumer detected');
  return group.addConsumer(name, seenAtMs, activeAtMs);
}

/** Redis writes this part for every stream. One that has never used producers stays without them. */
function* producerPieces(stream: Stream): Pieces {
  const { streamIdmpDurationSeconds, streamIdmpMaxSize } = stream.value.limits;
  const [durationSeconds, maxSize] = yield* read((input) => [input.lengthOf(), input.lengthOf()]);
  if (durationSeconds < 1 || durationSeconds > MAX_DURATION_SECONDS)
    corrupt('Stream IDMP duration out of range');
  if (maxSize < 1 || maxSize > MAX_IDS_PER_PRODUCER) corrupt('Stream IDMP size out of range');
  if (durationSeconds !== streamIdmpDurationSeconds || maxSize !== streamIdmpMaxSize)
    stream.openProducers().configure(durationSeconds, maxSize);
  for (let left = yield* readCount(); left > 0; left--) {
    const name = yield* read((input) => input.string());
    yield* each((input) => {
      stream.openProducers().record(name, input.range(message), readId(input));
      message.clear();
    });
  }
  const [idsAdded, duplicates] = yield* read((input) => [Number(input.uint64()), Number(input.uint64())]);
  if (idsAdded > 0 || duplicates > 0) Object.assign(stream.openProducers(), { idsAdded, duplicates });
}

function idOf(bytes: string): StreamId {
  return new StreamId().read(scratchBytesOf(bytes), 0);
}

function readId(input: RdbInput): StreamId {
  return new StreamId().setParts(input.uint64(), input.uint64());
}
