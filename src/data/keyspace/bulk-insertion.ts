/**
 * Adds the small keys of a snapshot to a database. Each key gets its record immediately, but is added to the index in a batch with the
 * following keys, so that their cache misses overlap.
 */
import { copyBytes } from '../../base/resp/buffer-operations.js';
import type { Database } from './database.js';
import { MAX_INLINE_BYTES, Marks, Shift, Word, wordAt } from './store/key-records.js';
import { HAS_EXTENSION, type Value } from './value.js';

const KEYS_PER_BATCH = 64;

/** Reports a key that the database already had. `origin` is the argument of {@link BulkInsertion.add}. */
export type OnDuplicate = (key: string, origin: number) => void;

export class BulkInsertion {
  private readonly hashes = new Int32Array(KEYS_PER_BATCH);
  private readonly addresses = new Int32Array(KEYS_PER_BATCH);
  private readonly origins = new Float64Array(KEYS_PER_BATCH);
  private count = 0;

  /** @param database may be replaced after {@link complete} */
  constructor(
    public database: Database,
    private readonly onDuplicate: OnDuplicate,
  ) {}

  /** Whether a value qualifies: it is stored inline in its record, and is in no other list of the table. */
  static accepts({ large, length, variant }: Value): boolean {
    return large === null && length <= MAX_INLINE_BYTES && (variant & HAS_EXTENSION) === 0;
  }

  /**
   * Copies a key and its value. Nothing else may use the database before {@link complete}.
   * @param expiresAtMs -1 for none
   */
  add(
    key: Buffer,
    start: number,
    end: number,
    value: Value,
    expiresAtMs: number,
    access: number,
    origin: number,
  ): void {
    const { table, keyspace } = this.database;
    const { records } = table;
    const { length } = value;
    const kind = (value.variant << Shift.Variant) | (value.type << Shift.Type);
    const marks = (access << Shift.Access) | kind | (expiresAtMs === -1 ? 0 : Marks.HasExpiry);
    const address = records.create(key, start, end - start, marks, length);
    const words = records.wordsOf(address);
    const at = wordAt(address);
    words[at + Word.Value] = length | (value.count << 16);
    words[at + Word.Snapshot] = keyspace.snapshotNumber;
    copyBytes(
      value.bytes,
      value.start,
      records.bytesOf(address),
      (at << 2) + records.keyOffset(marks) + end - start,
      length,
    );
    if (expiresAtMs !== -1) records.setExpiresAtMs(address, expiresAtMs);
    this.hashes[this.count] = table.hashOfBytes(key, start, end);
    this.addresses[this.count] = address;
    this.origins[this.count] = origin;
    if (++this.count === KEYS_PER_BATCH) this.complete();
  }

  /** Makes the keys a part of the database. The first duplicate is reported, and dropped with all keys after it. */
  complete(): void {
    const { count, hashes, addresses, database } = this;
    if (count === 0) return;
    this.count = 0;
    const { table } = database;
    const { records, index } = table;
    if (table.size === 0) database.keyspace.markUsed(database);
    index.touchAll(hashes, count);
    for (let i = 0; i < count; i++) {
      const address = addresses[i];
      if (index.tryInsert(hashes[i], address)) table.added(address);
      else if (this.isDuplicate(i)) return this.drop(i, count);
      else table.add(hashes[i], address);
      if (records.hasExpiry(address)) table.expiring.reschedule(address, records.expiresAtMs(address));
    }
  }

  private isDuplicate(position: number): boolean {
    const { table } = this.database;
    const { records } = table;
    const address = this.addresses[position];
    const length = records.word(address, Word.KeyLength);
    return (
      table.find(this.hashes[position], records.bytesOf(address), records.keyStart(address), length) !== 0
    );
  }

  private drop(first: number, count: number): void {
    const { records } = this.database.table;
    const key = records.key(this.addresses[first]);
    for (let i = first; i < count; i++) records.free(this.addresses[i]);
    this.onDuplicate(key, this.origins[first]);
  }
}
