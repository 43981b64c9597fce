/** All databases of a server, with their shared state: the time, the hooks, the snapshot and the counters. */
import type { AccessFrequency } from './access-frequency.js';
import { Database } from './database.js';
import type { HiddenImportingSlots } from './hidden-importing-slots.js';
import { ClientObservedKeys } from './client-observed-keys.js';
import { SlotIndex } from './slot-index.js';
import type { EncodingLimits } from './encoding-limits.js';
import { Entry } from './entry.js';
import type { KeyEvent } from './key-events.js';
import type { KeyTable } from './store/key-table.js';

/** The effect of an access to an expired key; see `Entry.forPeek`. */
export type ExpiryMode = 'delete' | 'hide' | 'see';

export interface KeyspaceHooks {
  /**
   * Whether a key is observed together with a whole range of keys, for example by a prefix. Otherwise {@link keyRemoved},
   * {@link keyTouched} and {@link keyReady} are called only for the keys in {@link Keyspace.observed}.
   */
  observesRange(entry: Entry): boolean;
  /** Called for the events of {@link Keyspace.notifiedClasses}. */
  keyEvent(entry: Entry, event: KeyEvent): void;
  tableReplaced(database: Database, before: KeyTable): void;
  /** For the simulator, which needs the value of a key that is about to be removed. */
  beforeRemoval?: (entry: Entry) => void;
  /** The key was deleted, expired or renamed, or its collection was replaced. */
  keyRemoved(database: Database, key: string): void;
  keyTouched(database: Database, key: string): void;
  keyReady(database: Database, key: string): void;
  /** The key expired and has been removed. The server propagates the deletion. */
  keyExpired(database: Database, key: string): void;
  /** A field of a hash has expired and is about to be removed. The server propagates the deletion. */
  fieldExpired(entry: Entry, field: Buffer, start: number, end: number): void;
  /** Whether another node may have the key too, because it is being migrated. The key then expires only through a command that names it. */
  isMoving(entry: Entry): boolean;
}

export const MAX_SNAPSHOT_NUMBER = 2 ** 30 - 1;

/** A running snapshot: saves entries before they change. */
export interface SnapshotObserver {
  /** Called before a change or the removal of an entry that the snapshot has not saved yet. */
  beforeChange(entry: Entry): void;
}

const REUSED_ENTRIES = 12;
const VALUES_FREED_PER_STEP = 1000;

const SILENT_HOOKS: KeyspaceHooks = {
  observesRange: () => false,
  keyEvent: () => undefined,
  tableReplaced: () => undefined,
  keyRemoved: () => undefined,
  keyTouched: () => undefined,
  keyReady: () => undefined,
  keyExpired: () => undefined,
  fieldExpired: () => undefined,
  isMoving: () => false,
};

export class Keyspace {
  readonly databases: Database[] = [];
  /** The keys of each slot; null outside of cluster mode, where no memory is spent on it. */
  readonly slotIndex: SlotIndex | null = null;
  /** The slots that this cluster node is importing atomically; null if there are none. */
  hiddenSlots: HiddenImportingSlots | null = null;
  /** Vedette's own auxiliary fields of the last loaded snapshot, by name, until their owners have consumed them. */
  loadedFields = new Map<string, string>();
  readonly observed: ClientObservedKeys;
  hooks: KeyspaceHooks = SILENT_HOOKS;
  /** The classes of events that are published. */
  notifiedClasses = 0;
  expiryMode: ExpiryMode = 'delete';
  /** While writes are paused, a master hides expired keys instead of deleting them. */
  expiryPaused = false;
  /** The current time for expiry. It is set once per turn, so it does not change within an execution unit. */
  nowMs = 0;
  /** The access time that entries get when they are added or accessed, unless {@link frequency} is used. */
  accessMark = 0;
  /** The access counters under an LFU policy, otherwise null. */
  frequency: AccessFrequency | null = null;
  /** False while a client with CLIENT NO-TOUCH executes a command. */
  marksAccess = true;

  /**
   * Called on a writable replica when a client sets the expire time of a key. The master may not have this
   * key, so the replica must delete it itself.
   */
  onLocalExpiry: ((database: Database, key: string, atMs: number) => void) | null = null;

  /** The number of changes since the server started; INFO subtracts its value at the last save. */
  dirty = 0;
  hits = 0;
  misses = 0;
  expiredKeys = 0;
  expiredFields = 0;

  /** The running snapshot, and the number of the last one started. */
  snapshot: SnapshotObserver | null = null;
  snapshotNumber = 0;

  /** The pool of entries that commands reuse, and the number of those that the running command holds. */
  private readonly entries: Entry[] = [];
  private usedEntries = 0;
  private readonly discarded: KeyTable[] = [];
  /** The databases that have ever had keys. With `maxmemory` every command adds up their memory, and most others stay empty. */
  private readonly usedDatabases: Database[] = [];

  constructor(
    databaseCount: number,
    readonly limits: EncodingLimits,
    /** Cluster mode: the keyspace maintains the keys of each slot. */
    hasSlots = false,
  ) {
    this.observed = new ClientObservedKeys(limits.hashSeed);
    if (hasSlots) this.slotIndex = new SlotIndex(this.databases);
    for (let index = 0; index < databaseCount; index++) this.databases.push(new Database(this, index));
    for (let i = 0; i < REUSED_ENTRIES; i++) this.entries.push(new Entry(this.databases[0]));
  }

  /** An entry for {@link Database.at}. */
  nextEntry(): Entry {
    return this.usedEntries < REUSED_ENTRIES
      ? this.entries[this.usedEntries++]
      : new Entry(this.databases[0]);
  }

  /**
   * Invalidates the entries of {@link Database.at} and returns them to the pool. Dispatch calls it before each command, and loops over many
   * keys call it in each iteration.
   */
  reuseEntries(): void {
    this.usedEntries = 0;
  }

  /** Drops all references that the pooled entries hold. It must not be called while a command runs. */
  clearEntries(): void {
    for (const entry of this.entries) {
      entry.clear();
      entry.handles = null;
    }
  }

  /** An empty keyspace with the same settings, into which another dataset can be loaded. */
  emptyCopy(): Keyspace {
    const copy = new Keyspace(this.databases.length, this.limits, this.slotIndex !== null);
    copy.snapshotNumber = this.snapshotNumber;
    copy.accessMark = this.accessMark;
    return copy;
  }

  get size(): number {
    let size = 0;
    for (const database of this.databases) size += database.size;
    return size;
  }

  /** The number of keys in a database that clients may see. */
  visibleSize({ index, size }: Database): number {
    const { hiddenSlots, slotIndex } = this;
    if (hiddenSlots === null || slotIndex === null || index !== 0) return size;
    return size - hiddenSlots.countKeys(slotIndex);
  }

  /** The memory of the tables, without keys and values. */
  get overheadBytes(): number {
    let bytes = 0;
    for (const { table } of this.databases) if (table.size > 0) bytes += table.overheadBytes;
    return bytes;
  }

  /** The estimated memory of the databases, including keys and values. */
  get memoryBytes(): number {
    let bytes = 0;
    const { usedDatabases } = this;
    for (let i = 0; i < usedDatabases.length; i++) {
      const { table } = usedDatabases[i];
      if (table.size > 0) bytes += table.overheadBytes + table.contentBytes;
    }
    return bytes;
  }

  /** Called when a database gets its first key, or a table with keys. */
  markUsed(database: Database): void {
    if (!this.usedDatabases.includes(database)) this.usedDatabases.push(database);
  }

  /** Snapshot numbers wrap around, because a record has 31 bits for them. That is safe, because each snapshot renumbers all records. */
  nextSnapshotNumber(): number {
    return (this.snapshotNumber = (this.snapshotNumber % MAX_SNAPSHOT_NUMBER) + 1);
  }

  /** Frees a table that no database has any more. A running snapshot, or many large values, delay that. */
  discard(table: KeyTable): void {
    if (this.snapshot !== null || !table.free(VALUES_FREED_PER_STEP)) this.discarded.push(table);
  }

  get hasDiscarded(): boolean {
    return this.discarded.length > 0;
  }

  /** Frees up to `count` large values of a discarded table. Returns false if there was nothing to do. */
  freeDiscarded(count: number): boolean {
    const table = this.snapshot === null ? this.discarded.at(-1) : undefined;
    if (table?.free(count) === true) this.discarded.pop();
    return table !== undefined;
  }

  /** Clients keep their database number. */
  swap(first: Database, second: Database): void {
    const { table } = first;
    first.replaceTable(second.table);
    second.replaceTable(table);
  }
}
