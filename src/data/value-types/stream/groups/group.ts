/** A consumer group of a stream: its position, its consumers and its pending entries. */
import { NameIndex, NAMED_ITEM_BYTES } from '../name-index.js';
import type { Totals } from './paged-sorted-table.js';
import { StreamId } from '../stream-id.js';
import { PendingEntries, type Consumer } from './pending-entries.js';

/** The size of a group's objects on V8's heap. */
const HEAP_OVERHEAD_BYTES = 768;

export class Group {
  readonly lastDeliveredId = new StreamId();
  readonly consumers = new NameIndex<Consumer>();
  readonly pending: PendingEntries;
  private readonly byNumber: (Consumer | null)[] = [null];
  private freeNumbers: number[] = [];

  /** @param entriesRead the number of entries that the group has read since the start of the stream; null if unknown */
  constructor(
    readonly name: string,
    private readonly totals: Totals,
    lastDeliveredId: StreamId,
    public entriesRead: number | null,
  ) {
    this.lastDeliveredId.set(lastDeliveredId);
    this.pending = new PendingEntries(totals, this.byNumber);
    totals.partBytes += HEAP_OVERHEAD_BYTES + name.length;
  }

  /** Adds a consumer whose name is new. */
  addConsumer(name: string, seenAtMs: number, activeAtMs = -1): Consumer {
    const number = this.freeNumbers.pop() ?? this.byNumber.length;
    return this.register({ name, number, seenAtMs, activeAtMs, pendingCount: 0 });
  }

  /** Removes a consumer and its pending entries. */
  removeConsumer(consumer: Consumer): void {
    this.pending.removeAllOf(consumer);
    this.consumers.remove(consumer);
    this.byNumber[consumer.number] = null;
    if (consumer.number === this.byNumber.length - 1) this.byNumber.pop();
    else this.freeNumbers.push(consumer.number);
    this.totals.partBytes -= NAMED_ITEM_BYTES + consumer.name.length;
  }

  clone(totals: Totals, isFrozen: boolean): Group {
    const clone = new Group(this.name, totals, this.lastDeliveredId, this.entriesRead);
    for (const consumer of this.byNumber.slice(1)) {
      if (consumer === null) clone.byNumber.push(null);
      else clone.register({ ...consumer });
    }
    clone.freeNumbers = this.freeNumbers.slice();
    clone.pending.cloneFrom(this.pending, isFrozen);
    return clone;
  }

  free(): void {
    this.pending.free();
    this.totals.partBytes -= HEAP_OVERHEAD_BYTES + this.name.length;
    for (const { name } of this.consumers.values()) this.totals.partBytes -= NAMED_ITEM_BYTES + name.length;
  }

  private register(consumer: Consumer): Consumer {
    this.byNumber[consumer.number] = consumer;
    this.totals.partBytes += NAMED_ITEM_BYTES + consumer.name.length;
    return this.consumers.add(consumer);
  }
}
