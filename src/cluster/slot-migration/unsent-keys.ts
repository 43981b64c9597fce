/**
 * The keys of one slot that the target of a migration still needs, in the order in which they are sent: a walk through the slot,
 * the keys that have changed meanwhile, and last those with large values.
 *
 * A slot can have millions of keys, if they share a hash tag. So nothing here lists them all.
 */
import type { SlotIndex } from '../../data/keyspace/slot-index.js';
import { BytesSet } from '../../base/resp/bytes-map.js';

/** How many large values are sent as one group, as long as that shrinks the queue. */
const MIN_GROUP_SIZE = 4;

export class UnsentKeys {
  private isWalking = true;
  private readonly changed = new KeyQueue();
  private readonly large = new KeyQueue();
  private groupSize = MIN_GROUP_SIZE;
  private largeBeforeLastGroup = Infinity;

  constructor(
    private readonly index: SlotIndex,
    readonly slot: number,
  ) {
    index.beginWalk(slot);
  }

  /** Whether a key may still be unsent. True for every key during the scan, because nothing records which keys it has passed. */
  mayContain(key: string): boolean {
    return this.isWalking || this.changed.has(key) || this.large.has(key);
  }

  addChanged(key: string): void {
    if (!this.large.has(key)) this.changed.add(key);
  }

  addLarge(key: string): void {
    this.large.add(key);
  }

  /** The next key; null if only large ones are left, or none. */
  take(): string | null {
    const key = this.isWalking ? this.index.nextOfWalk() : null;
    if (key !== null) return key;
    this.isWalking = false;
    return this.changed.take();
  }

  /** If changes requeue large keys as fast as they are sent, the groups grow, so that the slot finishes. */
  takeLarge(): string[] {
    const { large } = this;
    if (large.size >= this.largeBeforeLastGroup) this.groupSize *= 2;
    this.largeBeforeLastGroup = large.size;
    return Array.from({ length: Math.min(this.groupSize, large.size) }, () => large.take()!);
  }
}

/** A queue that has each key at most once. */
class KeyQueue extends BytesSet {
  /** One iterator is reused, because a new one would first have to skip all deleted entries. */
  private readonly front: Iterator<string, void> = this[Symbol.iterator]();

  take(): string | null {
    // An iterator that has reached the end does not see later keys.
    if (this.size === 0) return null;
    const key = this.front.next().value!;
    this.delete(key);
    return key;
  }
}
