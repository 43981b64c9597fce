/** The type descriptor of streams. */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { ValueTypeCode } from '../../rdb/format.js';
import { isBorderLength, MIN_BORDER_BYTES } from '../../rdb/listpack-size.js';
import { inGroups, type ValueType } from '../value-type.js';
import { exactCounter } from './counter-precision.js';
import { encode, rdbType } from './rdb-encode.js';
import type { EntryCursor } from './entries/cursor.js';
import { DeletedPendingIds } from './groups/deleted-pending-ids.js';
import type { Group } from './groups/group.js';
import { load } from './rdb-load.js';
import type { IdempotentProducers } from './idempotent-producers.js';
import { MIN_ID, StreamId } from './stream-id.js';
import { Stream } from './stream.js';

const RDB_TYPES = [
  ValueTypeCode.Stream,
  ValueTypeCode.Stream2,
  ValueTypeCode.Stream3,
  ValueTypeCode.StreamWithProducers,
  ValueTypeCode.StreamWithReleased,
];

export const STREAM: ValueType<Stream> = {
  code: TypeCode.Stream,
  name: 'stream',
  open: (value) => new Stream(value),
  encoding: () => 'stream',
  freeEffort(value) {
    const { nodeCount, groups } = new Stream(value);
    return Array.from(groups.values()).reduce((sum, { pending }) => sum + 1 + pending.size, nodeCount);
  },
  digest(value, digest) {
    const { cursor } = new Stream(value);
    for (let has = cursor.first(); has; has = cursor.next()) {
      digest.mix(`${cursor.id.ms}.${cursor.id.sequence}`);
      for (const text of textsOf(cursor)) digest.mix(text);
    }
  },
  extension: (value) => new Stream(value).extension,
  hasBorderElement,
  rdbType,
  encode,
  loaders: Object.fromEntries(RDB_TYPES.map((type) => [type, (value: Value) => load(value, type)])),
  fastLoaders: {},
  commands,
  pieces,
};

function hasBorderElement(value: Value): boolean {
  if (value.sizeBytes < MIN_BORDER_BYTES) return false;
  const { cursor } = new Stream(value);
  for (let has = cursor.first(); has; has = cursor.next()) {
    for (let i = 0; i < cursor.fieldCount; i++) {
      cursor.nextField();
      if (
        isBorderLength(cursor.fieldEnd - cursor.fieldStart) ||
        isBorderLength(cursor.valueEnd - cursor.valueStart)
      )
        return true;
    }
  }
  return false;
}

function counterText(counter: number): string {
  return String(exactCounter(counter));
}

function textsOf(cursor: EntryCursor): string[] {
  const texts: string[] = [];
  for (let i = 0; i < cursor.fieldCount; i++) {
    cursor.nextField();
    const { bytes, fieldStart, fieldEnd, valueStart, valueEnd } = cursor;
    texts.push(bytes.latin1Slice(fieldStart, fieldEnd), bytes.latin1Slice(valueStart, valueEnd));
  }
  return texts;
}

/** @param deleted ids of deleted entries that are still pending. XCLAIM needs an entry, so they get a temporary one. */
function* commands(key: string, value: Value, deleted?: DeletedPendingIds): Iterable<string[]> {
  const stream = new Stream(value);
  const { cursor, producers } = stream;
  const lastId = String(stream.lastId);
  // A stream without entries still exists. XSETID sets the rest of its state.
  if (stream.size === 0 && deleted?.hasMore !== true)
    yield ['XADD', key, 'MAXLEN', '0', lastId === '0-0' ? '0-1' : lastId, 'x', 'y'];
  for (let has = cursor.first(); has; has = cursor.next()) {
    for (const id of deleted?.before(cursor.id) ?? []) yield ['XADD', key, id, 'x', 'y'];
    yield ['XADD', key, String(cursor.id)].concat(textsOf(cursor));
  }
  for (const id of deleted?.before(null) ?? []) yield ['XADD', key, id, 'x', 'y'];
  const counters = [
    'ENTRIESADDED',
    counterText(stream.entriesAdded),
    'MAXDELETEDID',
    String(stream.maxDeletedId),
  ];
  yield ['XSETID', key, lastId, ...counters];
  for (const group of stream.groups.inOrder()) yield* groupCommands(key, group);
  if (producers?.isInUse === true) yield* producerCommands(key, producers);
}

function* pieces(key: string, value: Value): Iterable<string[]> {
  const deleted = new DeletedPendingIds(new Stream(value));
  yield* commands(key, value, deleted);
  const { inner } = deleted;
  let at = 0;
  yield* inGroups(['XDEL', key], inner.length, () => [inner[at++]]);
  // XDEL would raise the greatest deleted id.
  if (deleted.leadingCount > 0) yield ['XTRIM', key, 'MAXLEN', String(value.size)];
}

function* groupCommands(
  key: string,
  { name, lastDeliveredId, entriesRead, consumers, pending }: Group,
): Iterable<string[]> {
  yield [
    'XGROUP',
    'CREATE',
    key,
    name,
    String(lastDeliveredId),
    'ENTRIESREAD',
    counterText(entriesRead ?? -1),
  ];
  // Commands choose other entries while this function pauses.
  const id = new StreamId();
  for (const consumer of consumers.inOrder()) {
    if (consumer.pendingCount === 0) yield ['XGROUP', 'CREATECONSUMER', key, name, consumer.name];
    for (let has = pending.seek(MIN_ID, consumer); has; has = id.step(1) && pending.seek(id, consumer)) {
      const { deliveredAtMs, deliveryCount } = pending.current;
      const options = [
        'TIME',
        String(deliveredAtMs),
        'RETRYCOUNT',
        counterText(deliveryCount),
        'JUSTID',
        'FORCE',
      ];
      yield ['XCLAIM', key, name, consumer.name, '0', String(id.set(pending.current.id)), ...options];
    }
  }
  for (let i = 0; i < pending.releasedCount && (i === 0 ? pending.oldest() : pending.nextOldest()); i++) {
    const options = ['RETRYCOUNT', counterText(pending.current.deliveryCount), 'FORCE'];
    yield ['XNACK', key, name, 'FAIL', 'IDS', '1', String(pending.current.id), ...options];
  }
}

function* producerCommands(key: string, producers: IdempotentProducers): Iterable<string[]> {
  yield [
    'XCFGSET',
    key,
    'IDMP-DURATION',
    String(producers.durationSeconds),
    'IDMP-MAXSIZE',
    String(producers.maxSize),
  ];
  for (const producer of producers.byName.inOrder()) {
    for (const [{ bytes, start, end }, id] of producers.messagesOf(producer))
      yield ['XIDMPRECORD', key, producer.name, bytes.latin1Slice(start, end), String(id)];
  }
}
