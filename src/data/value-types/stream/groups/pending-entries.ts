/**
 * The pending entries of a group: those that were delivered and not acknowledged. Each one belongs to a consumer, or to
 * none after XNACK has released it. They are rows of a table by id, with an index by consumer and one by time.
 *
 * The methods that return true choose the current entry.
 */
import { MIN_ID, StreamId, WORD } from '../stream-id.js';
import { PagedSortedTable, type Totals } from './paged-sorted-table.js';

export interface Consumer {
  readonly name: string;
  /** Identifies the consumer in the pending entries. */
  readonly number: number;
  /** The time of the last attempt to read or claim entries. */
  seenAtMs: number;
  /** The time at which the consumer last received entries; -1 for never. */
  activeAtMs: number;
  pendingCount: number;
}

const ID_WORDS = 4;

/** The words of a row after the id. */
const enum Column {
  TimeHigh = 4,
  TimeLow,
  /** Orders the entries of one millisecond, and the released ones. It wraps around at 32 bits. */
  Order,
  /** The number of the consumer; 0 for none. */
  Owner,
  CountHigh,
  CountLow,
  Words,
}

const TIME_WORDS = Column.Owner - Column.TimeHigh;

const idKey = new Int32Array(ID_WORDS);
const ownerKey = new Int32Array(1 + ID_WORDS);
const timeKey = new Int32Array(TIME_WORDS + ID_WORDS);

export class PendingEntry {
  readonly id = new StreamId();
  /** 0 for a released entry. */
  deliveredAtMs = 0;
  deliveryCount = 0;
  owner = 0;

  /** A released entry counts as idle for any time. */
  isIdle(nowMs: number, minIdleMs: number): boolean {
    return this.owner === 0 || nowMs - this.deliveredAtMs >= minIdleMs;
  }
}

/** All groups share the current entry, because a million groups should not have a million such objects. */
const current = new PendingEntry();

export class PendingEntries {
  releasedCount = 0;
  private readonly byId: PagedSortedTable;
  private readonly byOwner: PagedSortedTable;
  /** Only XNACK and the option CLAIM need this index, so it is built at their first use. */
  private byTime: PagedSortedTable | null = null;
  private order = 0;

  /** @param consumers by their numbers */
  constructor(
    private readonly totals: Totals,
    private readonly consumers: readonly (Consumer | null)[],
  ) {
    this.byId = new PagedSortedTable(ID_WORDS, Column.Words, totals);
    this.byOwner = new PagedSortedTable(ownerKey.length, ownerKey.length, totals);
  }

  get size(): number {
    return this.byId.size;
  }

  /** The current entry. It is valid until an entry of any group is chosen. */
  get current(): PendingEntry {
    return current;
  }

  /** The consumer of the current entry; null if it is released. */
  get consumer(): Consumer | null {
    return this.consumers[current.owner];
  }

  find(id: StreamId): boolean {
    return this.byId.seek(keyOf(id)) && this.select();
  }

  /** Goes to the first entry that is not below an id: of a consumer, or of all. */
  seek(id: StreamId, of: Consumer | null = null): boolean {
    keyOf(id);
    return this.seekFromKey(of, false);
  }

  /** As {@link seek}, for the entry after the current one, which may have been changed or removed. */
  next(of: Consumer | null = null): boolean {
    keyOf(current.id);
    return this.seekFromKey(of, true);
  }

  last(): boolean {
    return this.byId.last() && this.select();
  }

  /** Goes to the entry that was released first, or else to the one that was delivered first. */
  oldest(): boolean {
    const byTime = this.timeIndex();
    return byTime.first() && this.selectIndexed(byTime, TIME_WORDS);
  }

  /** Continues after {@link oldest}. The entries must not change in between. */
  nextOldest(): boolean {
    const byTime = this.timeIndex();
    return byTime.next() && this.selectIndexed(byTime, TIME_WORDS);
  }

  /** Adds or changes an entry, which becomes the current one. */
  put(id: StreamId, consumer: Consumer | null, deliveredAtMs: number, deliveryCount: number): void {
    const { byId } = this;
    const owner = consumer?.number ?? 0;
    const { size } = byId;
    byId.put(keyOf(id));
    const { words, at } = byId;
    const oldOwner = byId.size === size ? words[at + Column.Owner] : -1;
    if (oldOwner !== -1) this.byTime?.remove(this.timeKey());
    words[at + Column.TimeHigh] = Math.floor(deliveredAtMs / WORD);
    words[at + Column.TimeLow] = deliveredAtMs;
    words[at + Column.Order] = this.order = (this.order + 1) | 0;
    words[at + Column.Owner] = owner;
    words[at + Column.CountHigh] = deliveryCount / WORD;
    words[at + Column.CountLow] = deliveryCount;
    this.byTime?.put(this.timeKey());
    if (oldOwner !== owner) {
      if (oldOwner !== -1) this.count(oldOwner, -1);
      this.count(owner, 1);
    }
    this.select();
  }

  /** Adds or changes an entry so that it has no consumer. */
  release(id: StreamId, deliveryCount: number): void {
    this.timeIndex();
    this.put(id, null, 0, deliveryCount);
  }

  /** Returns false if the entry is not pending. */
  remove(id: StreamId): boolean {
    const { byId } = this;
    if (!byId.seek(keyOf(id))) return false;
    this.byTime?.remove(this.timeKey());
    this.count(byId.words[byId.at + Column.Owner], -1);
    byId.remove(idKey);
    return true;
  }

  removeAllOf(consumer: Consumer): void {
    const { byOwner } = this;
    while (consumer.pendingCount > 0) {
      // After a removal the index is at the start of that page, which is mostly the consumer's next entry.
      if (byOwner.hasRow && byOwner.words[byOwner.at] === consumer.number) this.selectIndexed(byOwner, 1);
      else this.seek(MIN_ID, consumer);
      this.remove(current.id);
    }
  }

  /** Fills this empty list with the entries of another one. */
  cloneFrom(source: PendingEntries, isFrozen: boolean): void {
    this.byId.cloneFrom(source.byId, isFrozen);
    this.byOwner.cloneFrom(source.byOwner, isFrozen);
    if (source.byTime !== null) this.byTime = this.newTimeIndex().cloneFrom(source.byTime, isFrozen);
    this.order = source.order;
    this.totals.releasedEntries += this.releasedCount = source.releasedCount;
  }

  relocate(): void {
    this.byId.relocate();
    this.byOwner.relocate();
    this.byTime?.relocate();
  }

  free(): void {
    this.totals.releasedEntries -= this.releasedCount;
    this.byId.free();
    this.byOwner.free();
    this.byTime?.free();
  }

  /** Adds the entry in `idKey` to an owner's entries, or removes it from them. */
  private count(owner: number, change: 1 | -1): void {
    const consumer = this.consumers[owner];
    if (consumer === null) {
      this.releasedCount += change;
      this.totals.releasedEntries += change;
      return;
    }
    consumer.pendingCount += change;
    if (change === 1) this.byOwner.put(ownerKeyOf(owner));
    else this.byOwner.remove(ownerKeyOf(owner));
  }

  private seekFromKey(of: Consumer | null, isExclusive: boolean): boolean {
    const rows = of === null ? this.byId : this.byOwner;
    if (rows.seek(of === null ? idKey : ownerKeyOf(of.number)) && isExclusive) rows.next();
    if (!rows.hasRow) return false;
    return of === null ? this.select() : rows.words[rows.at] === of.number && this.selectIndexed(rows, 1);
  }

  private timeIndex(): PagedSortedTable {
    if (this.byTime !== null) return this.byTime;
    const byTime = this.newTimeIndex();
    for (let has = this.byId.first(); has; has = this.byId.next()) byTime.put(this.timeKey());
    return (this.byTime = byTime);
  }

  private newTimeIndex(): PagedSortedTable {
    return new PagedSortedTable(timeKey.length, timeKey.length, this.totals);
  }

  private timeKey(): Int32Array {
    const { words, at } = this.byId;
    for (let i = 0; i < TIME_WORDS; i++) timeKey[i] = words[at + Column.TimeHigh + i];
    for (let i = 0; i < ID_WORDS; i++) timeKey[TIME_WORDS + i] = words[at + i];
    // Released entries have the time 0, and come before delivered ones with that time.
    if (words[at + Column.Owner] !== 0) timeKey[0]++;
    return timeKey;
  }

  private selectIndexed({ words, at }: PagedSortedTable, idColumn: number): true {
    for (let i = 0; i < ID_WORDS; i++) idKey[i] = words[at + idColumn + i];
    this.byId.seek(idKey);
    return this.select();
  }

  private select(): true {
    const { words, at } = this.byId;
    current.id.setWords(words[at], words[at + 1], words[at + 2], words[at + 3]);
    current.owner = words[at + Column.Owner];
    current.deliveredAtMs = words[at + Column.TimeHigh] * WORD + (words[at + Column.TimeLow] >>> 0);
    current.deliveryCount = (words[at + Column.CountHigh] >>> 0) * WORD + (words[at + Column.CountLow] >>> 0);
    return true;
  }
}

function keyOf(id: StreamId): Int32Array {
  idKey[0] = id.msHigh;
  idKey[1] = id.msLow;
  idKey[2] = id.sequenceHigh;
  idKey[3] = id.sequenceLow;
  return idKey;
}

function ownerKeyOf(owner: number): Int32Array {
  ownerKey[0] = owner;
  for (let i = 0; i < ID_WORDS; i++) ownerKey[1 + i] = idKey[i];
  return ownerKey;
}
