/**
 * The message ids that a stream remembers for idempotent producers (XADD IDMP), each with the id of its entry. A message
 * id is forgotten when its producer has too many newer ones, or when the time in the entry's id is too old.
 */
import type { EncodingLimits } from '../../keyspace/encoding-limits.js';
import { DetachedValue, TypeCode } from '../../keyspace/value.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { copyBytes, viewOf } from '../../../base/resp/buffer-operations.js';
import { ByteDictionary, NO_ENTRY } from '../dictionary/byte-dictionary.js';
import { elementEnd, elementStart, packedElementBytes, writeElement } from '../packed-elements.js';
import { NameIndex, NAMED_ITEM_BYTES } from './name-index.js';
import type { Totals } from './groups/paged-sorted-table.js';
import { ID_BYTES, StreamId } from './stream-id.js';

export const MAX_DURATION_SECONDS = 86_400;
export const MAX_IDS_PER_PRODUCER = 10_000;
const NUMBER_BYTES = 8;
/** The size of a queue's objects on V8's heap. */
const QUEUE_OBJECT_BYTES = 160;

export interface Producer {
  readonly name: string;
  /** Identifies the producer in the index. */
  readonly number: number;
  /** From {@link head} on, the oldest first: each message id as a packed element, followed by the id of its entry. */
  readonly queue: DetachedValue;
  head: number;
}

const indexKey = new ByteRange();
const listed = new ByteRange();
const found = new StreamId();

export class IdempotentProducers {
  readonly byName = new NameIndex<Producer>();
  idCount = 0;
  /** The counters of XINFO STREAM. */
  idsAdded = 0;
  duplicates = 0;
  /** The stream's own limits. While this is null, the stream follows the directives. */
  private limitOverrides: { readonly durationSeconds: number; readonly maxSize: number } | null = null;
  /** The ids of entries by the number of the producer and the message id. */
  private index: ByteDictionary | null = null;
  private lastNumber = 0;
  /** The producers that the running round of {@link expire} has not visited. */
  private unvisited: Iterator<Producer> | null = null;

  constructor(
    private readonly totals: Totals,
    private readonly limits: EncodingLimits,
  ) {}

  get durationSeconds(): number {
    return this.limitOverrides?.durationSeconds ?? this.limits.streamIdmpDurationSeconds;
  }

  get maxSize(): number {
    return this.limitOverrides?.maxSize ?? this.limits.streamIdmpMaxSize;
  }

  /** Whether a snapshot without producers would lose more than the counters. */
  get isInUse(): boolean {
    return this.idCount > 0 || this.limitOverrides !== null;
  }

  /** Forgets all message ids, and sets the limits. */
  configure(durationSeconds: number, maxSize: number): void {
    const { streamIdmpDurationSeconds, streamIdmpMaxSize } = this.limits;
    const isDefault = durationSeconds === streamIdmpDurationSeconds && maxSize === streamIdmpMaxSize;
    this.limitOverrides = isDefault ? null : { durationSeconds, maxSize };
    this.clear();
  }

  /** The id of the entry of a message, which is valid until the next call; null if the message is unknown. */
  find(producer: Producer | undefined, { bytes, start, end }: ByteRange): StreamId | null {
    const { index } = this;
    if (producer === undefined || index === null) return null;
    const key = keyOf(producer, bytes, start, end);
    const address = index.find(key.bytes, 0, key.end);
    key.clear();
    return address === NO_ENTRY
      ? null
      : found.read(index.entries.bytesOf(address), index.entries.valueStart(address));
  }

  /** Remembers a message. A replica may still know the message, because it forgets by its own clock. */
  record(name: string, message: ByteRange, id: StreamId): void {
    const producer =
      this.byName.get(name) ?? this.register(name, new DetachedValue(TypeCode.Stream, this.limits), 0);
    const { queue } = producer;
    const oldBytes = this.bytesWith(producer);
    const index = (this.index ??= new ByteDictionary(this.limits.hashSeed));
    const key = keyOf(producer, message.bytes, message.start, message.end);
    const address = index.findOrAdd(key.bytes, 0, key.end, ID_BYTES);
    key.clear();
    if (!index.isNew) {
      this.totals.partBytes += this.bytesWith(producer) - oldBytes;
      while (this.find(producer, message) !== null) this.forgetOldest(producer);
      return this.record(name, message, id);
    }
    id.write(index.entries.bytesOf(address), index.entries.valueStart(address));
    const at = queue.splice(queue.length, 0, packedElementBytes(message.length) + ID_BYTES, 1);
    id.write(queue.bytes, writeElement(queue.bytes, at, message.bytes, message.start, message.end));
    this.totals.partBytes += this.bytesWith(producer) - oldBytes;
    this.idCount++;
    while (queue.count > this.maxSize) this.forgetOldest(producer);
  }

  /** Forgets the expired message ids of a producer. Returns their number. */
  expireOf(producer: Producer, nowMs: number): number {
    const { queue } = producer;
    const { count } = queue;
    const oldestKeptMs = nowMs - 1000 * this.durationSeconds;
    while (
      queue.count > 0 &&
      found.read(queue.bytes, elementEnd(queue.bytes, producer.head)).ms <= oldestKeptMs
    )
      this.forgetOldest(producer);
    return count - queue.count;
  }

  /** Continues a round over all producers, for about `work` producers and ids. Returns the unused work. */
  expire(nowMs: number, work: number): number {
    const unvisited = (this.unvisited ??= this.byName.values()[Symbol.iterator]());
    for (let left = work; left > 0; left--) {
      const next = unvisited.next();
      if (next.done === true) {
        this.unvisited = null;
        return left;
      }
      left -= this.expireOf(next.value, nowMs);
    }
    return 0;
  }

  /** The message ids of a producer, the oldest first. Each range is valid until the next one. */
  *messagesOf({ queue: { bytes, end }, head }: Producer): Iterable<[message: ByteRange, id: StreamId]> {
    for (let at = head; at < end; at = elementEnd(bytes, at) + ID_BYTES) {
      const idAt = elementEnd(bytes, at);
      yield [listed.set(bytes, elementStart(bytes, at), idAt), new StreamId().read(bytes, idAt)];
    }
    listed.clear();
  }

  /** Frozen producers have no index. */
  clone(totals: Totals, isFrozen: boolean): IdempotentProducers {
    const clone = new IdempotentProducers(totals, this.limits);
    clone.limitOverrides = this.limitOverrides;
    clone.idsAdded = this.idsAdded;
    clone.duplicates = this.duplicates;
    for (const producer of this.byName.values()) {
      if (isFrozen) clone.register(producer.name, producer.queue.freezePart(), producer.head);
      else for (const [message, id] of this.messagesOf(producer)) clone.record(producer.name, message, id);
    }
    if (isFrozen) clone.idCount = this.idCount;
    return clone;
  }

  relocate(): void {
    for (const { queue } of this.byName.values()) queue.relocate();
    this.index?.relocate();
  }

  clear(): void {
    for (const producer of this.byName.values()) this.remove(producer);
  }

  private register(name: string, queue: DetachedValue, head: number): Producer {
    this.totals.partBytes += NAMED_ITEM_BYTES + QUEUE_OBJECT_BYTES + name.length;
    return this.byName.add({ name, number: ++this.lastNumber, queue, head });
  }

  private remove(producer: Producer): void {
    const { name, queue } = producer;
    this.totals.partBytes -= NAMED_ITEM_BYTES + QUEUE_OBJECT_BYTES + name.length + queue.sizeBytes;
    this.idCount -= queue.count;
    this.byName.remove(producer);
    queue.free();
    if (this.byName.size > 0 || this.index === null) return;
    this.totals.partBytes -= this.index.sizeBytes;
    this.index.free();
    this.index = null;
  }

  private forgetOldest(producer: Producer): void {
    const { queue, head } = producer;
    const oldBytes = this.bytesWith(producer);
    const end = elementEnd(queue.bytes, head);
    const key = keyOf(producer, queue.bytes, elementStart(queue.bytes, head), end);
    this.index?.remove(key.bytes, 0, key.end);
    key.clear();
    producer.head = end + ID_BYTES;
    queue.count--;
    this.idCount--;
    // This stores the count, and copies bytes that a frozen stream shares.
    queue.resize(queue.length, queue.length);
    if (2 * producer.head > queue.length) {
      queue.splice(0, producer.head, 0, 0);
      producer.head = 0;
    }
    this.totals.partBytes += this.bytesWith(producer) - oldBytes;
    if (queue.count === 0) this.remove(producer);
  }

  private bytesWith({ queue }: Producer): number {
    return queue.sizeBytes + (this.index?.sizeBytes ?? 0);
  }
}

function keyOf(producer: Producer, bytes: Buffer, start: number, end: number): ByteRange {
  indexKey.reserve(NUMBER_BYTES + end - start);
  viewOf(indexKey.bytes).setFloat64(0, producer.number);
  copyBytes(bytes, start, indexKey.bytes, NUMBER_BYTES, end - start);
  return indexKey;
}
