/**
 * The consumer groups of a stream: the position of each group, and its pending entries, which were delivered
 * to a consumer and not acknowledged yet.
 *
 * Every pending entry is in the list of its group and in the list of exactly one consumer. Only the methods
 * of {@link StreamGroup} change these lists.
 */

import { OBJECT_BYTES, REFERENCE_BYTES, stringMemory } from './memory-estimate.js';
import { OrderedEntries, type OrderedView } from './ordered-entries.js';
import type { StreamId } from './stream-id.js';

/** An entry that was delivered and not acknowledged. It is immutable. */
export interface PendingEntry {
  readonly key: StreamId;
  readonly consumer: StreamConsumer;
  readonly deliveredAtMs: number;
  readonly deliveryCount: number;
}

export class StreamConsumer {
  readonly pending = new OrderedEntries<PendingEntry>();

  constructor(
    readonly name: string,
    /** The time of the last attempt to read or claim entries. */
    public seenAtMs: number,
    /** The time at which the consumer last received entries; -1 for never. */
    public activeAtMs: number,
  ) {}
}

/** A group at the time of {@link StreamGroup.freeze}. */
export interface StreamGroupView {
  readonly name: string;
  readonly lastDeliveredId: StreamId;
  readonly entriesRead: number | null;
  readonly pending: OrderedView<PendingEntry>;
  readonly consumers: readonly StreamConsumerView[];
}

export interface StreamConsumerView {
  readonly name: string;
  readonly seenAtMs: number;
  readonly activeAtMs: number;
  readonly pending: OrderedView<PendingEntry>;
}

const PENDING_BYTES = OBJECT_BYTES + 6 * REFERENCE_BYTES + 32;
const CONSUMER_BYTES = 5 * OBJECT_BYTES + 8 * REFERENCE_BYTES;

export class StreamGroup {
  readonly pending = new OrderedEntries<PendingEntry>();
  private readonly consumersByName = new Map<string, StreamConsumer>();
  private consumerBytes = 0;

  constructor(
    readonly name: string,
    public lastDeliveredId: StreamId,
    /**
     * The number of entries that the group has read since the start of the stream; null when it is unknown.
     */
    public entriesRead: number | null,
  ) {}

  /** The consumers in order of their names, as Redis lists them. */
  get consumers(): StreamConsumer[] {
    return [...this.consumersByName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  get consumerCount(): number {
    return this.consumersByName.size;
  }

  get memoryBytes(): number {
    return CONSUMER_BYTES + this.pending.size * PENDING_BYTES + stringMemory(this.name) + this.consumerBytes;
  }

  consumer(name: string): StreamConsumer | undefined {
    return this.consumersByName.get(name);
  }

  /** Adds a consumer; undefined when one with this name exists. */
  addConsumer(name: string, seenAtMs: number, activeAtMs = -1): StreamConsumer | undefined {
    if (this.consumersByName.has(name)) return undefined;
    const consumer = new StreamConsumer(name, seenAtMs, activeAtMs);
    this.consumersByName.set(name, consumer);
    this.consumerBytes += CONSUMER_BYTES + stringMemory(name);
    return consumer;
  }

  /**
   * Removes a consumer and its pending entries. Returns the number of these entries; -1 when the consumer
   * does not exist.
   */
  removeConsumer(name: string): number {
    const consumer = this.consumersByName.get(name);
    if (consumer === undefined) return -1;
    consumer.pending.walk('', (entry) => {
      this.pending.delete(entry.key);
      return true;
    });
    this.consumersByName.delete(name);
    this.consumerBytes -= CONSUMER_BYTES + stringMemory(name);
    return consumer.pending.size;
  }

  /** Makes an entry pending for a consumer, and removes it from the consumer that had it. */
  assign(id: StreamId, consumer: StreamConsumer, deliveredAtMs: number, deliveryCount: number): PendingEntry {
    const known = this.pending.get(id);
    if (known !== undefined && known.consumer !== consumer) known.consumer.pending.delete(id);
    const entry: PendingEntry = { key: id, consumer, deliveredAtMs, deliveryCount };
    this.pending.set(entry);
    consumer.pending.set(entry);
    return entry;
  }

  /**
   * Removes a pending entry that was acknowledged or deleted from the stream. False when it was not pending.
   */
  acknowledge(id: StreamId): boolean {
    const entry = this.pending.delete(id);
    if (entry === undefined) return false;
    entry.consumer.pending.delete(id);
    return true;
  }

  copy(): StreamGroup {
    const copy = new StreamGroup(this.name, this.lastDeliveredId, this.entriesRead);
    for (const consumer of this.consumersByName.values()) {
      copy.addConsumer(consumer.name, consumer.seenAtMs, consumer.activeAtMs);
    }
    this.pending.walk('', (entry) => {
      const owner = copy.consumer(entry.consumer.name);
      if (owner !== undefined) copy.assign(entry.key, owner, entry.deliveredAtMs, entry.deliveryCount);
      return true;
    });
    return copy;
  }

  freeze(): StreamGroupView {
    return {
      name: this.name,
      lastDeliveredId: this.lastDeliveredId,
      entriesRead: this.entriesRead,
      pending: this.pending.freeze(),
      consumers: this.consumers.map((consumer) => ({
        name: consumer.name,
        seenAtMs: consumer.seenAtMs,
        activeAtMs: consumer.activeAtMs,
        pending: consumer.pending.freeze(),
      })),
    };
  }
}
