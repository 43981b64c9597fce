/**
 * A key that code outside of the hot path reads and changes. It is a view of a record: it holds no value of its own, and
 * several views can exist of one record.
 *
 * A record can move when any value of its table changes. The view then finds it again by its key. When the key has been
 * removed, the view must not be used any more.
 */
import type { Value, ValueType } from '../values/value.js';
import type { KeyTable } from './key-table.js';
import type { StoredValue } from './packed-collections.js';

export class Entry {
  private moves: number;

  constructor(
    private readonly table: KeyTable,
    readonly key: string,
    private address: number,
  ) {
    this.moves = table.moves;
  }

  get type(): ValueType {
    return this.table.records.typeOf(this.locate());
  }

  get value(): Value {
    return this.table.records.value(this.locate());
  }

  /** Replaces the value. Collections and Buffers may also be changed in place. */
  set value(value: Value) {
    this.address = this.table.setValue(this.locate(), value);
    this.moves = this.table.moves;
  }

  /** The bytes of a value that is in the record itself, otherwise null. They are valid until the table changes. */
  get stored(): StoredValue | null {
    return this.table.records.stored(this.locate());
  }

  /** The expire time as Unix time in milliseconds; null if the key does not expire. */
  get expiresAtMs(): number | null {
    const address = this.locate();
    const { records } = this.table;
    return records.hasExpiry(address) ? records.expiresAtMs(address) : null;
  }

  set expiresAtMs(atMs: number | null) {
    this.address = this.table.setExpiry(this.locate(), atMs);
    this.moves = this.table.moves;
  }

  /** The time of the last access in seconds (LRU), or a packed counter (LFU); used for eviction. */
  get access(): number {
    return this.table.records.access(this.locate());
  }

  set access(access: number) {
    this.table.records.setAccess(this.locate(), access);
  }

  /** The number of the last snapshot that has saved this entry or does not need it. */
  get snapshotNumber(): number {
    return this.table.records.snapshotNumber(this.locate());
  }

  set snapshotNumber(snapshotNumber: number) {
    this.table.records.setSnapshotNumber(this.locate(), snapshotNumber);
  }

  /** The memory of the key with its value. */
  get memoryBytes(): number {
    return this.table.memoryOf(this.locate());
  }

  /** Whether this is a view of a key in this table. */
  belongsTo(table: KeyTable): boolean {
    return this.table === table;
  }

  /** The address of the record, for the table's own methods. */
  locate(): number {
    if (this.moves !== this.table.moves) {
      this.address = this.table.find(this.key);
      if (this.address === 0) throw new Error('entry: the key has been removed');
      this.moves = this.table.moves;
    }
    return this.address;
  }
}
