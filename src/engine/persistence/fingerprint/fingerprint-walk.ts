/**
 * Hashes the dataset as it is when the walk begins, in slices between requests. It sees keys before they change in the same way as a
 * snapshot (snapshot/snapshot-walk.ts), so the two cannot run together. Keys that have expired count until they are deleted.
 */
import type { Platform, Timer } from '../../../base/platform/platform.js';
import { withView } from '../../../base/resp/buffer-operations.js';
import { Entry } from '../../../data/keyspace/entry.js';
import type { Keyspace, SnapshotObserver } from '../../../data/keyspace/keyspace.js';
import type { KeyTable } from '../../../data/keyspace/store/key-table.js';
import { SnapshotRecordScan } from '../../../data/keyspace/store/snapshot-record-scan.js';
import type { DetachedValue } from '../../../data/keyspace/value.js';
import { needsSteps } from '../../../data/value-types/index.js';
import { FUNCTIONS, type Fingerprint, type KeyLabel } from './fingerprint.js';
import { ValueHasher } from './value-hasher.js';

const SLICE_MS = 1;
/** The work between two readings of the clock. */
const BATCH_BYTES = 16 * 1024;
/** All servers of a group hash at the same time, so each leaves the CPU to other processes between slices. */
const PAUSE_MS = 4;
const KEY_COST_BYTES = 128;
const PAGE_COST_BYTES = 1024;

interface Section {
  readonly index: number;
  readonly records: SnapshotRecordScan;
  remainingKeys: number;
}

interface FrozenEntry {
  readonly value: DetachedValue;
  readonly values: ValueHasher;
  readonly bucket: number;
  readonly label: KeyLabel | null;
}

export class FingerprintWalk implements SnapshotObserver {
  state: 'running' | 'complete' | 'aborted' = 'running';
  readonly totalKeys: number;
  hashedKeys = 0;
  private readonly sections = new Map<KeyTable, Section>();
  private readonly frozen: FrozenEntry[] = [];
  private readonly values = new ValueHasher();
  private readonly entry: Entry;
  private readonly number: number;
  private sliceCount = 0;
  private budgetBytes = 0;
  private timer: Timer;

  /** The caller begins the walk between two execution units. */
  constructor(
    private readonly keyspace: Keyspace,
    private readonly platform: Pick<Platform, 'clock' | 'timers'>,
    functions: readonly string[],
    readonly fingerprint: Fingerprint,
  ) {
    if (keyspace.snapshot !== null) throw new Error('a snapshot of this keyspace is already running');
    this.number = keyspace.nextSnapshotNumber();
    this.totalKeys = keyspace.size;
    this.entry = new Entry(keyspace.databases[0]);
    for (const { table, index, size } of keyspace.databases) {
      if (size > 0)
        this.sections.set(table, {
          index,
          records: new SnapshotRecordScan(table, this.number),
          remainingKeys: size,
        });
    }
    for (const source of functions) this.hashLibrary(source);
    keyspace.snapshot = this;
    this.timer = platform.timers.after(PAUSE_MS, this.slice);
  }

  beforeChange(entry: Entry): void {
    const section = this.sections.get(entry.table);
    // The command may be using the handles of its own entry.
    if (section !== undefined) this.hash(section, this.entry.locateSame(entry));
  }

  abort(): void {
    if (this.state === 'running') this.end('aborted');
  }

  expiryOf(entry: Entry): number {
    return entry.expiresAtMs ?? -1;
  }

  private readonly slice = (): void => {
    const { clock, timers } = this.platform;
    const endMs = clock.monotonicMs() + SLICE_MS;
    // The simulator's clock stands still within a slice, so the nth slice is also limited to n batches.
    for (let batches = ++this.sliceCount; batches > 0; batches--) {
      if (!this.hashBatch()) return this.end('complete');
      if (clock.monotonicMs() >= endMs) break;
    }
    this.timer = timers.after(PAUSE_MS, this.slice);
  };

  /** Returns false when nothing is left. */
  private hashBatch(): boolean {
    this.budgetBytes = BATCH_BYTES;
    while (this.budgetBytes > 0) {
      if (this.frozen.length > 0) this.stepFrozen();
      else if (this.sections.size > 0) this.stepSection();
      else return false;
    }
    return true;
  }

  /** Hashes keys up to a large one, the end of the batch or the end of the first section. */
  private stepSection(): void {
    const [[table, section]] = this.sections;
    const { records } = section;
    records.resume();
    while (section.remainingKeys > 0 && !records.isComplete) {
      if (this.budgetBytes <= 0 || this.frozen.length > 0) return;
      const address = records.next();
      if (address === 0) this.budgetBytes -= PAGE_COST_BYTES;
      else this.hash(section, this.entry.locateRecord(table, address));
    }
    this.sections.delete(table);
  }

  private stepFrozen(): void {
    const { value, values, bucket, label } = this.frozen[this.frozen.length - 1];
    if (!this.step(values, value)) return;
    this.fingerprint.add(bucket, label, values.hasher);
    this.hashedKeys++;
    this.frozen.pop();
    value.free();
  }

  private hash(section: Section, entry: Entry): void {
    const { fingerprint } = this;
    const isLarge = needsSteps(entry);
    const values = isLarge ? new ValueHasher() : this.values;
    const { hasher } = values;
    const { keyBytes, keyStart, keyLength } = entry;
    section.remainingKeys--;
    entry.snapshotNumber = this.number;
    this.budgetBytes -= KEY_COST_BYTES + keyLength;
    hasher
      .reset()
      .args(section.index, 0)
      .range(keyBytes, keyStart, keyStart + keyLength)
      .finish();
    const bucket = fingerprint.bucketOf(hasher);
    const label = fingerprint.labelOf(bucket, hasher, section.index, entry);
    hasher.args(entry.type, 0).number(this.expiryOf(entry));
    if (isLarge) {
      const value = entry.freeze();
      values.begin(value);
      this.frozen.push({ value, values, bucket, label });
      return;
    }
    values.begin(entry);
    while (!this.step(values, entry));
    fingerprint.add(bucket, label, hasher);
    this.hashedKeys++;
  }

  private step(values: ValueHasher, value: Entry | DetachedValue): boolean {
    const isComplete = values.step(value);
    this.budgetBytes -= values.workBytes;
    return isComplete;
  }

  /** The first line of a library has its name. */
  private hashLibrary(source: string): void {
    const { fingerprint } = this;
    const [key] = source.split('\n', 1);
    const hasher = this.values.hasher.reset().args(FUNCTIONS, 0).text(key).finish();
    const bucket = fingerprint.bucketOf(hasher);
    const label = fingerprint.labelOf(bucket, hasher, FUNCTIONS, { key });
    fingerprint.add(bucket, label, hasher.range(withView(Buffer.from(source, 'latin1')), 0, source.length));
  }

  private end(state: 'complete' | 'aborted'): void {
    this.state = state;
    this.timer.cancel();
    this.entry.clear();
    this.sections.clear();
    for (const { value } of this.frozen.splice(0)) value.free();
    this.keyspace.snapshot = null;
  }
}
