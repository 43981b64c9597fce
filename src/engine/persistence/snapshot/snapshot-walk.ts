/**
 * Takes a snapshot without a fork: it serializes the dataset of the moment at which it begins, in slices between
 * requests.
 *
 * The invariant: every entry that existed at the beginning is written exactly once, with the value it had then. Each
 * entry has the number of the last snapshot that includes it. The walk writes the entries that do not have its own
 * number. Before an entry is changed or removed, the walk is called and serializes the old value. New entries get the
 * number of the current snapshot, so the walk skips them. Flushing or swapping databases replaces tables, and the
 * walk continues with the old ones.
 *
 * No call takes longer than a slice (about half a millisecond): a large collection is frozen, which is cheap, and
 * written piece by piece later. Old values that were serialized in advance are written before further entries, which
 * limits the memory they take.
 *
 * The receiver may pause the walk. Old values wait in memory meanwhile.
 */

import type { Database } from '../../../data/keyspace/database.js';
import type { Keyspace, SnapshotObserver } from '../../../data/keyspace/keyspace.js';
import { Entry } from '../../../data/keyspace/entry.js';
import type { KeyTable } from '../../../data/keyspace/store/key-table.js';
import { SnapshotRecordScan } from '../../../data/keyspace/store/snapshot-record-scan.js';
import { Deque } from '../../../data/keyspace/store/deque.js';
import type { DetachedValue } from '../../../data/keyspace/value.js';
import type { Timer, Timers } from '../../../base/platform/platform.js';
import type { Access } from '../lru-lfu-conversion.js';
import type { WritableRdbVersion } from '../../../data/rdb/format.js';
import type { BackLengthForm } from '../../../data/rdb/listpack-size.js';
import { RdbOutput } from '../../../data/rdb/output.js';
import { needsSteps } from '../../../data/value-types/index.js';
import type { Steps } from '../../../data/value-types/value-type.js';
import { runToEnd } from '../rdb/value-writing.js';
import { RdbWriter } from '../rdb/writer.js';
import { PerKeyTestDelay } from './per-key-test-delay.js';

/** Receives the body of a snapshot: the bytes between the header and the trailer of an RDB. */
export interface SnapshotReceiver {
  /**
   * Receives the next bytes. They never change, unless the receiver gives them back with {@link SnapshotWalk.recycle}.
   * The receiver may pause or abort the walk in this call.
   */
  onBytes(bytes: Buffer, walk: SnapshotWalk): void;
  onComplete(): void;
  /** The bytes received so far are useless. */
  onAborted(reason: string): void;
}

export interface SnapshotOptions {
  readonly version: WritableRdbVersion;
  readonly backLengths?: BackLengthForm;
  /** `rdbcompression`. */
  readonly compression: boolean;
  /** `rdb-key-save-delay`. */
  readonly keyDelayMicroseconds: number;
  readonly accessOf: (entry: Entry) => Access;
}

/** A database at the beginning of the snapshot. */
interface Section {
  readonly database: Database;
  readonly table: KeyTable;
  readonly keys: number;
  readonly keysWithExpiry: number;
  /** The keys that were neither written nor serialized in advance. */
  unsavedKeys: number;
}

/** An entry whose value is too large to be written in one slice. */
interface LargeEntry {
  readonly section: Section;
  readonly key: string;
  readonly value: DetachedValue;
  readonly expireAtMs: number;
  readonly access: Access;
}

const SLICE_BYTES = 128 * 1024;
/** The fixed cost of a key, expressed in bytes of work. */
const KEY_COST_BYTES = 32;
/** The cost of scanning a page of records, expressed in bytes of work. */
const PAGE_COST_BYTES = 1024;

export class SnapshotWalk implements SnapshotObserver {
  /** All keys of the snapshot, and those written or serialized in advance so far, for INFO. */
  readonly totalKeys: number;
  processedKeys = 0;
  /** Memory of the values that were copied because they changed. It corresponds to copy-on-write after a fork. */
  copiedBytes = 0;

  private readonly output: RdbOutput;
  private readonly writer: RdbWriter;
  /** Entries that were serialized in advance, before a change. They must not be written in the middle of a large entry. */
  private readonly earlyOutput: RdbOutput;
  private readonly earlyWriter: RdbWriter;
  private readonly number: number;
  private readonly sections: Section[] = [];
  private readonly sectionsByTable = new Map<KeyTable, Section>();
  private readonly delay: PerKeyTestDelay;

  private sectionNumber = -1;
  /** Null between two sections. */
  private unsaved: SnapshotRecordScan | null = null;
  private readonly entry: Entry;
  /** The work of this slice for finding keys, in bytes. */
  private searchBytes = 0;
  /** The database that is selected at the end of each output, or -1. */
  private selected = -1;
  private earlySelected = -1;
  private readonly largeEntries = new Deque<LargeEntry>();
  private current: { readonly value: DetachedValue; readonly steps: Steps } | null = null;
  private timer: Timer | null = null;
  private isPaused = false;
  private isScheduled = false;
  private isRunning = true;

  /**
   * Begins a snapshot of the current dataset. The caller does this between two execution units. The receiver gets the
   * first bytes in the next turn of the event loop. A keyspace can have only one snapshot at a time.
   */
  constructor(
    private readonly keyspace: Keyspace,
    private readonly timers: Timers,
    private readonly options: SnapshotOptions,
    private readonly receiver: SnapshotReceiver,
    private readonly onDone: (isComplete: boolean) => void,
  ) {
    if (keyspace.snapshot !== null) throw new Error('a snapshot of this keyspace is already running');
    this.output = new RdbOutput(options.compression, options.version, options.backLengths, 'fast');
    this.writer = new RdbWriter(this.output);
    this.earlyOutput = new RdbOutput(options.compression, options.version, options.backLengths, 'fast');
    this.earlyWriter = new RdbWriter(this.earlyOutput);
    this.entry = new Entry(keyspace.databases[0]);
    this.delay = new PerKeyTestDelay(options.keyDelayMicroseconds);
    for (const database of keyspace.databases) {
      const { table, size, expiringSize } = database;
      if (size === 0) continue;
      const section = { database, table, keys: size, keysWithExpiry: expiringSize, unsavedKeys: size };
      this.sections.push(section);
      this.sectionsByTable.set(table, section);
    }
    this.totalKeys = this.sections.reduce((sum, section) => sum + section.keys, 0);
    this.number = keyspace.nextSnapshotNumber();
    keyspace.snapshot = this;
    this.schedule();
  }

  beforeChange(entry: Entry): void {
    const section = this.sectionsByTable.get(entry.table);
    // Entries of a dataset that replaced the old one are not part of this snapshot.
    if (section === undefined) return;
    section.unsavedKeys--;
    this.processedKeys++;
    this.delay.add();
    const expireAtMs = expiryOf(entry);
    const access = this.options.accessOf(entry);
    this.copiedBytes += entry.memoryBytes;
    if (needsSteps(entry)) {
      this.largeEntries.pushBack({ section, key: entry.key, value: entry.freeze(), expireAtMs, access });
      return;
    }
    if (this.earlySelected !== section.database.index) {
      this.earlyWriter.selectDatabase(section.database.index);
      this.earlySelected = section.database.index;
    }
    runToEnd(this.earlyWriter.entry(entry, entry, expireAtMs, access));
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.schedule();
  }

  /** A wait under the old `rdb-key-save-delay` ends. */
  changeKeyDelay(microseconds: number): void {
    this.delay.change(microseconds);
    if (this.timer === null) return;
    this.timer.cancel();
    this.timer = null;
    this.isScheduled = false;
    this.schedule();
  }

  /** Takes back bytes that the receiver no longer needs. */
  recycle(bytes: Buffer): void {
    this.output.recycle(bytes);
  }

  /** The receiver is notified, and nothing is called afterwards. */
  abort(reason: string): void {
    if (!this.isRunning) return;
    this.end();
    this.receiver.onAborted(reason);
    this.onDone(false);
  }

  /** Runs to the end synchronously, for SAVE, which blocks the server. */
  runToEnd(sleep: (ms: number) => void): void {
    while (this.isRunning) {
      this.slice();
      const delayMs = this.delay.take();
      if (delayMs > 0) sleep(delayMs);
    }
  }

  private schedule(): void {
    if (!this.isRunning || this.isPaused || this.isScheduled) return;
    this.isScheduled = true;
    const delayMs = this.delay.take();
    if (delayMs > 0) this.timer = this.timers.after(delayMs, this.turn);
    else this.timers.endOfTurn(this.turn);
  }

  private readonly turn = (): void => {
    this.timer = null;
    this.isScheduled = false;
    if (!this.isRunning || this.isPaused) return;
    this.slice();
    this.schedule();
  };

  private slice(): void {
    let isFinished = false;
    this.searchBytes = 0;
    while (!this.isSliceFull && !isFinished) {
      isFinished = !this.step();
      this.searchBytes += KEY_COST_BYTES;
    }
    if (this.output.length > 0) this.receiver.onBytes(this.output.take(), this);
    // The receiver may have aborted the snapshot when it got these bytes.
    if (!isFinished || !this.isRunning) return;
    this.end();
    this.receiver.onComplete();
    this.onDone(true);
  }

  private get isSliceFull(): boolean {
    return this.output.workBytes + this.searchBytes >= SLICE_BYTES || this.delay.isDue;
  }

  /** Does the next piece of work. Returns false when there is nothing left. */
  private step(): boolean {
    if (this.current !== null) {
      if (this.current.steps.next().done === true) this.endLarge();
    } else if (this.earlyOutput.length > 0) {
      const bytes = this.earlyOutput.take();
      this.output.raw(bytes);
      this.earlyOutput.recycle(bytes);
      this.selected = this.earlySelected;
      this.earlySelected = -1;
    } else {
      const large = this.largeEntries.popFront();
      if (large === undefined) return this.walk();
      this.beginLarge(large);
    }
    return true;
  }

  private walk(): boolean {
    const { unsaved, sections } = this;
    if (unsaved !== null) {
      this.writeKeys(sections[this.sectionNumber], unsaved);
      return true;
    }
    if (++this.sectionNumber >= sections.length) return false;
    const next = sections[this.sectionNumber];
    this.select(next);
    this.writer.sizeHint(next.keys, next.keysWithExpiry);
    this.unsaved = new SnapshotRecordScan(next.table, this.number);
    return true;
  }

  /** Writes keys up to a large one, the end of the slice or the end of the section. */
  private writeKeys(section: Section, unsaved: SnapshotRecordScan): void {
    unsaved.resume();
    while (section.unsavedKeys > 0 && !unsaved.isComplete) {
      const address = unsaved.next();
      this.searchBytes += address === 0 ? PAGE_COST_BYTES : KEY_COST_BYTES;
      if (address !== 0) this.write(section, this.entry.locateRecord(section.table, address));
      if (this.current !== null || this.isSliceFull) return;
    }
    this.unsaved = null;
  }

  private write(section: Section, entry: Entry): void {
    section.unsavedKeys--;
    this.processedKeys++;
    if (this.delay.isSet) this.delay.add();
    const expireAtMs = expiryOf(entry);
    const access = this.options.accessOf(entry);
    entry.snapshotNumber = this.number;
    if (needsSteps(entry))
      return this.beginLarge({ section, key: entry.key, value: entry.freeze(), expireAtMs, access });
    this.select(section);
    runToEnd(this.writer.entry(entry, entry, expireAtMs, access));
  }

  private beginLarge({ section, key, value, expireAtMs, access }: LargeEntry): void {
    this.select(section);
    this.current = { value, steps: this.writer.entry(key, value, expireAtMs, access) };
  }

  private endLarge(): void {
    this.current?.value.free();
    this.current = null;
  }

  private select(section: Section): void {
    if (this.selected === section.database.index) return;
    this.writer.selectDatabase(section.database.index);
    this.selected = section.database.index;
  }

  private end(): void {
    this.isRunning = false;
    this.entry.clear();
    this.endLarge();
    while (this.largeEntries.length > 0) this.largeEntries.popFront()?.value.free();
    this.timer?.cancel();
    this.timer = null;
    if (this.keyspace.snapshot === this) this.keyspace.snapshot = null;
  }
}

function expiryOf(entry: Entry): number {
  return entry.expiresAtMs ?? -1;
}
