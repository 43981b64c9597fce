/**
 * Puts the contents of a snapshot into a keyspace: the sink of an RdbReader. The owner of the bytes (a file load, a
 * replication link) pushes them into {@link KeyspaceLoader.reader} and reads {@link KeyspaceLoader.facts} when the
 * snapshot is complete.
 *
 * Loading is not an execution unit: it causes no notifications, propagates nothing and does not count as changes.
 */

import { BulkInsertion } from '../../../data/keyspace/bulk-insertion.js';
import type { Database } from '../../../data/keyspace/database.js';
import { Entry } from '../../../data/keyspace/entry.js';
import type { Keyspace } from '../../../data/keyspace/keyspace.js';
import { freePostponedBlocks } from '../../../data/keyspace/store/block-allocator.js';
import type { Logger } from '../../../base/log/logger.js';
import { quoteBytes } from '../../../base/resp/ascii.js';
import { parseSafeInteger } from '../../../base/resp/numbers.js';
import { markFor } from '../lru-lfu-conversion.js';
import { RdbReader, type RdbEntry, type RdbSink } from '../rdb/reader.js';
import { PerKeyTestDelay } from '../snapshot/per-key-test-delay.js';
import {
  BY_REPLICA_FIELD,
  WRITES_END_FIELD,
  HISTORIES_FIELD,
  KEEPS_EXPIRED_FIELD,
  MIGRATION_FIELD,
  MOVE_FIELDS,
  positionInFields,
  streamDatabaseInFields,
  SESSIONS_FIELD,
} from '../snapshot/snapshot-frame.js';

export interface LoadOptions {
  /** `rdbchecksum`. */
  readonly verifyChecksum: boolean;
  /**
   * True for a master that loads its own snapshot: expired keys are left out. A replica keeps them until its master
   * deletes them, and the base of an AOF keeps them for the commands that follow.
   */
  readonly dropsExpired: boolean;
  readonly nowMs: number;
  /** DEBUG RELOAD MERGE replaces existing keys. For all other loads a duplicate key is an error. */
  readonly replacesExisting: boolean;
  /** `maxmemory-policy`: decides whether the time or the frequency of accesses is kept. */
  readonly evictionPolicy: string;
  /** `key-load-delay`. */
  readonly keyDelayMicroseconds: number;
}

export interface SnapshotFacts {
  /** The replication state at the moment of the snapshot, or null. */
  readonly replication: { readonly id: string; readonly offset: number; readonly term?: string } | null;
  /** The database that the replication stream had selected; 0 when the snapshot does not say. */
  readonly streamDatabase: number;
  readonly functions: readonly string[];
  /** The expired keys that were left out. They are listed only with a replication state, because replicas may still have them. */
  readonly expiredKeys: readonly ExpiredKey[];
}

export interface ExpiredKey {
  readonly databaseIndex: number;
  readonly key: string;
}

export class KeyspaceLoader implements RdbSink {
  readonly reader: RdbReader;
  keysLoaded = 0;
  keysAnnounced = 0;
  keysExpired = 0;
  emptyKeysSkipped = 0;

  private database: Database;
  private readonly entry: Entry;
  private readonly insertion: BulkInsertion;
  private readonly delay: PerKeyTestDelay;
  private readonly aux = new Map<string, string>();
  private readonly functions: string[] = [];
  private readonly expiredKeys: ExpiredKey[] = [];

  constructor(
    private readonly keyspace: Keyspace,
    private readonly options: LoadOptions,
    private readonly log: Logger,
  ) {
    // Frees the old data first, because the new data need their memory.
    while (keyspace.freeDiscarded(Infinity) || freePostponedBlocks(Infinity));
    this.database = keyspace.databases[0];
    this.entry = new Entry(this.database);
    this.insertion = new BulkInsertion(this.database, (key, offset) => this.refuseDuplicate(key, offset));
    this.delay = new PerKeyTestDelay(options.keyDelayMicroseconds);
    const { verifyChecksum } = options;
    this.reader = new RdbReader(this, { limits: keyspace.limits, verifyChecksum, lendsEntries: true });
  }

  /** Valid when the snapshot is complete. */
  get facts(): SnapshotFacts {
    const position = positionInFields(this.aux);
    return {
      replication: position && { id: position.replid, offset: position.offset, term: position.term },
      streamDatabase: streamDatabaseInFields(this.aux),
      functions: this.functions,
      expiredKeys: this.expiredKeys,
    };
  }

  /** The milliseconds to wait before the reader is resumed (`key-load-delay`). */
  takeDelayMs(): number {
    return this.delay.take();
  }

  onAux(name: string, value: string): void {
    this.aux.set(name, value);
    if (name === 'redis-ver' || name === 'valkey-ver') {
      this.log.notice(`Loading RDB produced by version ${value}`);
    } else if (name === 'ctime') {
      const ageSeconds = Math.max(0, Math.floor(this.options.nowMs / 1000) - parseSafeInteger(value));
      this.log.notice(`RDB age ${ageSeconds} seconds`);
    } else if (name === 'used-mem') {
      this.log.notice(`RDB memory usage when created ${(parseSafeInteger(value) / 1048576).toFixed(2)} Mb`);
    } else if (
      MOVE_FIELDS.includes(name) ||
      [SESSIONS_FIELD, MIGRATION_FIELD, HISTORIES_FIELD, WRITES_END_FIELD, BY_REPLICA_FIELD].includes(name)
    ) {
      this.keyspace.loadedFields.set(name, value);
    } else if (name.startsWith('%')) {
      this.log.notice(`RDB '${name}': ${value}`);
    }
  }

  onFunction(source: string): void {
    this.functions.push(source);
  }

  onSelectDatabase(index: number): void {
    this.insertion.database = this.database = databaseOf(this.keyspace, index, this.reader);
  }

  onSizeHint(keys: number): void {
    this.keysAnnounced += keys;
    this.database.table.index.expect(keys);
  }

  onEntry(read: RdbEntry): void {
    const { value, expireAtMs } = read;
    const { options, keyspace } = this;
    this.applyKeyDelay();
    if (
      expireAtMs !== -1 &&
      options.dropsExpired &&
      expireAtMs < options.nowMs &&
      !this.aux.has(KEEPS_EXPIRED_FIELD)
    )
      return this.dropExpired(read);
    const access = markFor(read, options.evictionPolicy, keyspace.accessMark, options.nowMs);
    const { bytes, start, end } = read.keyBytes;
    if (BulkInsertion.accepts(value) && !options.replacesExisting) {
      this.insertion.add(bytes, start, end, value, expireAtMs, access, this.reader.offset);
      value.free();
    } else this.loadSingly(read, access);
    this.keysLoaded++;
  }

  onEntriesEnd(): void {
    this.insertion.complete();
  }

  onEmptyKey(key: string): void {
    // Only the first empty keys are logged, because a file may be full of them.
    if (this.emptyKeysSkipped++ < 10) this.log.notice(`rdbLoadObject skipping empty key: ${key}`);
  }

  onModuleAux(moduleName: string): void {
    this.log.warning(`The RDB file contains AUX data of the module '${moduleName}', which is skipped`);
  }

  onEnd(): void {
    this.log.notice(
      `Done loading RDB, keys loaded: ${this.keysLoaded}, keys expired: ${this.keysExpired}, ` +
        `empty keys skipped: ${this.emptyKeysSkipped}.`,
    );
  }

  private dropExpired(read: RdbEntry): void {
    this.keysExpired++;
    read.value.free();
    if (this.aux.has('repl-id')) this.expiredKeys.push({ databaseIndex: this.database.index, key: read.key });
  }

  private loadSingly(read: RdbEntry, access: number): void {
    const { database } = this;
    const { bytes, start, end } = read.keyBytes;
    this.insertion.complete();
    const entry = this.entry.locate(
      database,
      database.table.hashOfBytes(bytes, start, end),
      bytes,
      start,
      end - start,
    );
    if (entry.exists && !this.options.replacesExisting) this.refuseDuplicate(read.key, this.reader.offset);
    entry.load(read.value, read.expireAtMs === -1 ? null : read.expireAtMs, access);
  }

  private refuseDuplicate(key: string, offset: number): never {
    this.reader.fail(
      'duplicate',
      `RDB has duplicated key ${quoteBytes(key)} in DB ${this.database.index}`,
      offset,
    );
  }

  private applyKeyDelay(): void {
    if (!this.delay.isSet) return;
    this.delay.add();
    if (this.delay.isDue) this.reader.pause();
  }
}

/** The database that a snapshot selects. Makes the reader fail if this server has none with that number. */
export function databaseOf({ databases, slotIndex }: Keyspace, index: number, reader: RdbReader): Database {
  if (slotIndex !== null && index !== 0) {
    reader.fail(
      'unsupported',
      `The snapshot has keys in database ${index}, but a cluster of this server has only database 0`,
    );
  }
  return (
    databases[index] ??
    reader.fail(
      'unsupported',
      `FATAL: Data file was created with a Redis server configured to handle more than ${databases.length} databases`,
    )
  );
}
