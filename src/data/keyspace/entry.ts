/**
 * A key of a database with its value: the one way to read and to change a key. The key need not exist; the first change
 * of its value creates it.
 *
 * {@link Database.at} finds the key as it is stored. The caller then states its purpose ({@link Entry.forRead},
 * {@link Entry.forWrite} and others), which applies expiry, statistics and a running snapshot. After a change it calls
 * {@link Entry.changed}.
 *
 * An entry follows its own changes, but not those through another entry of the same key.
 */
import { copyBytes, NO_BYTES, writeLatin1, allocateBytes } from '../../base/resp/buffer-operations.js';
import type { SharedBuffer } from '../../base/resp/shared-buffer.js';
import { sliceBytes } from '../../base/resp/bytes-to-string.js';
import type { Database } from './database.js';
import { DELETED, EXPIRED, KEY_MISS, NEW_KEY, type KeyEvent } from './key-events.js';
import type { KeyList } from './key-list.js';
import type { Keyspace } from './keyspace.js';
import { freeValue } from './store/block-allocator.js';
import type { KeyTable } from './store/key-table.js';
import type { LargeValue } from './store/large-value.js';
import { LargeByteValue } from './store/large-byte-value.js';
import { MAX_INLINE_BYTES, Marks, Shift, Word, wordAt } from './store/key-records.js';
import { HAS_EXTENSION, TypeCode, Value } from './value.js';

/** A value moves to a smaller record only if that saves at least this many bytes. */
const MIN_SHRINK_BYTES = 48;
const LOW_MARKS = (1 << Shift.Access) - 1;
const EXTENSION_MARK = HAS_EXTENSION << Shift.Variant;

/** A scratch buffer for keys that are given as text. The usual scratch buffer may hold an element while the key is created. */
const keyScratch = allocateBytes(1024);

export class Entry extends Value {
  readonly keyspace: Keyspace;
  table: KeyTable;
  /** The address of the key's record; 0 if there is none, or if the key has expired and is hidden. */
  private address = 0;
  /** The address of the record of a hidden key. */
  private hiddenAddress = 0;
  private expires = false;
  private expectedBytes = 0;
  private keyHash = 0;
  /** The key's bytes, unless it was given as text. For an entry of a scan they lie in the record, and have no hash yet. */
  keyBytes = NO_BYTES;
  keyStart = 0;
  keyLength = 0;
  private isKeyInRecord = false;
  private keyText: string | null = null;

  constructor(public database: Database) {
    super(database.keyspace.limits);
    this.keyspace = database.keyspace;
    this.table = database.table;
  }

  /** Points the entry at a key. The bytes must stay unchanged while the entry is used. */
  locate(database: Database, hash: number, bytes: Buffer, start: number, length: number): this {
    this.database = database;
    this.table = database.table;
    this.keyHash = hash;
    this.keyBytes = bytes;
    this.keyStart = start;
    this.keyLength = length;
    this.keyText = null;
    return this.loadFromRecord(this.table.find(hash, bytes, start, length));
  }

  /** As {@link locate}. The table may be one that the database had before a flush, for a running snapshot. */
  locateText(table: KeyTable, key: string): this {
    this.table = table;
    this.keyText = key;
    this.keyLength = key.length;
    const bytes = bytesOfKey(key);
    this.keyHash = table.hashOfBytes(bytes, 0, key.length);
    return this.loadFromRecord(table.find(this.hash, bytes, 0, key.length));
  }

  locateRecord(table: KeyTable, address: number): this {
    this.table = table;
    this.keyBytes = table.records.bytesOf(address);
    this.keyStart = table.records.keyStart(address);
    this.keyLength = table.records.word(address, Word.KeyLength);
    this.keyText = null;
    this.isKeyInRecord = true;
    return this.loadFromRecord(address);
  }

  /** Points the entry at the record of another one, which must exist. */
  locateSame(other: Entry): this {
    return this.locateRecord(other.table, other.address);
  }

  /** Drops the references to the key and the value, so that a reused entry keeps nothing in memory. */
  clear(): void {
    this.table = this.database.table;
    this.keyBytes = NO_BYTES;
    this.keyText = null;
    this.loadFromRecord(0);
  }

  get key(): string {
    return (this.keyText ??= sliceBytes(this.keyBytes, this.keyStart, this.keyLength));
  }

  get hasKeyRange(): boolean {
    return this.keyText === null;
  }

  /** Adds the key, which must exist, to a list. */
  addTo(list: KeyList): void {
    list.add(this.address);
  }

  keyStartsWith(prefix: string): boolean {
    if (this.keyText !== null) return this.keyText.startsWith(prefix);
    if (this.keyLength < prefix.length) return false;
    for (let i = 0; i < prefix.length; i++)
      if (this.keyBytes[this.keyStart + i] !== prefix.charCodeAt(i)) return false;
    return true;
  }

  get exists(): boolean {
    return this.address !== 0;
  }

  /** The expire time as Unix time in milliseconds; null if the key does not expire. */
  get expiresAtMs(): number | null {
    return this.expires ? this.table.records.expiresAtMs(this.address) : null;
  }

  get isExpired(): boolean {
    return this.expires && this.table.records.isExpired(this.address, this.keyspace.nowMs);
  }

  /** The time of the last access in seconds (LRU), or a counter with its time (LFU); used for eviction. */
  get access(): number {
    return this.table.records.word(this.address, Word.Marks) >>> Shift.Access;
  }

  set access(access: number) {
    const words = this.table.records.wordsOf(this.address);
    const at = wordAt(this.address) + Word.Marks;
    words[at] = (access << Shift.Access) | (words[at] & LOW_MARKS);
  }

  /** The number of the last snapshot that has saved this entry or does not need it. */
  get snapshotNumber(): number {
    return this.table.records.word(this.address, Word.Snapshot);
  }

  set snapshotNumber(snapshotNumber: number) {
    this.table.records.setWord(this.address, Word.Snapshot, snapshotNumber);
  }

  get memoryBytes(): number {
    return this.table.records.memory.sizeOf(this.address) + (this.external?.sizeBytes ?? 0);
  }

  /**
   * Applies expiry, and nothing else (OBJECT, DEBUG, SCAN). An expired key is deleted on a master and hidden from the clients
   * of a replica. The commands of a replication stream see it, because the master decides when it is deleted.
   */
  forPeek(): this {
    if (!this.isExpired) return this;
    const { expiryMode, expiryPaused } = this.keyspace;
    if (expiryMode === 'see') return this;
    if (expiryMode === 'delete' && !expiryPaused) this.expire();
    else {
      const { address } = this;
      this.loadFromRecord(0).hiddenAddress = address;
    }
    return this;
  }

  /** As {@link forPeek}, and also counts a keyspace hit or miss (TTL, TYPE, EXISTS). */
  forInspection(): this {
    if (this.forPeek().address !== 0) this.keyspace.hits++;
    else {
      this.keyspace.misses++;
      this.notify(KEY_MISS);
    }
    return this;
  }

  /** As {@link forInspection}, and also records the access for eviction. */
  forRead(): this {
    if (this.forInspection().address !== 0 && this.keyspace.marksAccess) this.markAccess();
    return this;
  }

  /**
   * Prepares a change: a hidden key is deleted, and a running snapshot saves the key. Bytes that a frozen value shares
   * are copied only by {@link makeWritable} or {@link reset}, so that a change of the key alone costs nothing.
   */
  forWrite(): this {
    if (this.forPeek().address === 0) {
      if (this.hiddenAddress !== 0) this.loadFromRecord(this.hiddenAddress).expire();
      return this;
    }
    this.markAccess();
    if (this.keyspace.snapshot !== null) this.saveForSnapshot();
    return this;
  }

  /** Prepares the removal of expired parts of the value. It does not count as an access. */
  forExpiry(): void {
    if (this.keyspace.snapshot !== null) this.saveForSnapshot();
    this.makeWritable(this.type);
  }

  /** Prepares a change of the value in place, after {@link forWrite}. A missing key gets the type. */
  makeWritable(type: TypeCode): void {
    this.type = type;
    if (this.large !== null) this.table.largeValues.open(this.large);
    else if (this.long !== null) this.resize(this.length, this.length);
  }

  /** Announces the length that the value of a missing key will reach, so that its record need not move for each added element. */
  expectBytes(length: number): void {
    this.expectedBytes = Math.min(length, MAX_INLINE_BYTES);
  }

  /** Releases the space that {@link expectBytes} reserved but that was not needed, for example because elements were duplicates. */
  trim(): void {
    if (this.length < this.expectedBytes && this.exists) this.moveValue(this.expires);
    this.expectedBytes = 0;
  }

  resize(length: number, keptBytes: number): void {
    if (length > MAX_INLINE_BYTES || this.long !== null) this.resizeExternal(length, keptBytes);
    else {
      const oldLength = this.length;
      if (this.address === 0 || (length !== oldLength && !this.fits(length, oldLength)))
        this.placeRecord(length, keptBytes, this.expires);
      this.length = length;
      this.store(length | (this.count << 16), 0);
    }
  }

  /** As {@link reset}, with a new expire time. It moves the record at most once. */
  resetExpiring(type: TypeCode, length: number, expiresAtMs: number | null): void {
    const expires = expiresAtMs !== null;
    if (this.address !== 0 && this.type !== TypeCode.String) this.reportRemoval();
    if (expires !== this.expires && this.external === null && length <= MAX_INLINE_BYTES) {
      this.type = type;
      this.placeRecord(length, 0, expires);
      this.length = length;
    }
    this.reset(type, 0, length, 0);
    this.setExpiry(expiresAtMs);
  }

  /**
   * Replaces the value with a string that stays in its shared buffer. Returns false, and changes nothing, if the string is better copied.
   */
  adoptString(shared: SharedBuffer, start: number, length: number, expiresAtMs: number | null): boolean {
    const long = length > MAX_INLINE_BYTES ? LargeByteValue.adopt(shared, start, length) : null;
    if (long === null) return false;
    this.resetExpiring(TypeCode.String, 0, expiresAtMs);
    this.setLarge(long);
    return true;
  }

  /** Replaces the value and the expire time; see {@link moveFrom}. */
  replace(source: Value, expiresAtMs: number | null = null): void {
    this.resetExpiring(source.type, inlineBytesOf(source), expiresAtMs);
    this.moveFrom(source);
  }

  /** As {@link replace}, but to all observers the key is removed and created again. */
  recreate(source: Value, expiresAtMs: number | null): void {
    // The per-slot list and the list of extended keys treat a new key differently, so the old one is removed first.
    if (this.exists && (this.table.slots !== null || (this.variant & HAS_EXTENSION) !== 0)) this.remove();
    if (!this.exists) return this.replace(source, expiresAtMs);
    this.keyspace.hooks.beforeRemoval?.(this);
    if (this.type === TypeCode.String) this.reportRemoval();
    this.replace(source, expiresAtMs);
    this.ready();
    this.notify(NEW_KEY);
  }

  /** Returns a value that can be moved into another key while this key keeps its own. A move does not alter bytes that lie in a record. */
  copyForMove(): Value {
    return this.external === null ? this : this.copy();
  }

  /** Stores a value from a snapshot. Loading is not a change, so nothing is notified. */
  load(source: Value, expiresAtMs: number | null, access: number): void {
    if (this.exists) this.remove();
    this.length = inlineBytesOf(source);
    this.expires = expiresAtMs !== null;
    this.address = this.createRecord(this.length, this.expires);
    this.loadInline();
    this.moveFrom(source);
    if (expiresAtMs !== null) this.table.expiring.setTime(this.address, expiresAtMs);
    this.access = access;
  }

  setLarge(large: LargeValue): void {
    if (this.external !== null) freeValue(this.detachExternal());
    if (this.address === 0 || !this.fits(0, this.length)) this.placeRecord(0, 0, this.expires);
    this.store(this.table.largeValues.add(large), Marks.IsLarge);
    this.setExternal(large);
  }

  override setVariant(variant: number): void {
    this.variant = variant;
    if (this.address === 0) return;
    this.store(this.table.records.word(this.address, Word.Value), this.external === null ? 0 : Marks.IsLarge);
  }

  /** Sets or removes the expire time of a key that exists. */
  setExpiry(atMs: number | null): void {
    if ((atMs !== null) !== this.expires) this.moveValue(atMs !== null);
    if (atMs === null) return;
    this.table.expiring.setTime(this.address, atMs);
    this.reportLocalExpiry(atMs);
  }

  /** Called when the key or a part of its value has got an expire time. */
  reportLocalExpiry(atMs: number): void {
    // The mode `hide` applies to a replica's clients. The master deletes the keys whose expire time came from its stream.
    const { onLocalExpiry, expiryMode } = this.keyspace;
    if (onLocalExpiry !== null && expiryMode === 'hide') onLocalExpiry(this.database, this.key, atMs);
  }

  override get expiredUpToMs(): number {
    return this.keyspace.expiryMode === 'see' ? -1 : this.keyspace.nowMs;
  }

  override scheduleExpiry(atMs: number): void {
    this.table.extendedKeys(this.type).schedule(this.hash, this.address, atMs);
  }

  /** Removes a key that exists, whether or not it has expired. The caller reports the change. */
  remove(): void {
    this.keyspace.hooks.beforeRemoval?.(this);
    if (this.keyspace.snapshot !== null) this.saveForSnapshot();
    if (this.external !== null) freeValue(this.detachExternal());
    if ((this.variant & HAS_EXTENSION) !== 0) this.setVariant(0);
    this.table.remove(this.hash, this.address);
    this.loadFromRecord(0).reportRemoval();
  }

  expire(): void {
    this.remove();
    this.keyspace.expiredKeys++;
    this.keyspace.hooks.keyExpired(this.database, this.key);
    this.notify(EXPIRED);
    this.touch();
  }

  /**
   * Reports a change to notifications, WATCH and tracking, and removes a collection that has lost its last element.
   * @param changes the number to add to INFO's rdb_changes_since_last_save. A command that counts no change is not propagated.
   */
  changed(event: KeyEvent, changes = 1): void {
    this.keyspace.dirty += changes;
    this.notify(event);
    if (this.address !== 0 && this.isEmptied) {
      this.remove();
      this.notify(DELETED);
    }
    this.touch();
  }

  /** Publishes a keyspace event, without reporting a change. */
  notify(event: KeyEvent): void {
    const { keyspace } = this;
    if ((keyspace.notifiedClasses & event.eventClass) !== 0) keyspace.hooks.keyEvent(this, event);
  }

  /** Notifies WATCH and tracking of a change, without an event and without counting it. */
  touch(): void {
    const { observed, hooks } = this.keyspace;
    if (observed.mayInclude(this.hash) || hooks.observesRange(this))
      hooks.keyTouched(this.database, this.key);
  }

  /** Signals that the key may be ready for clients that are blocked on it. A new key is signaled automatically. */
  ready(): void {
    const { observed, hooks } = this.keyspace;
    if (observed.mayInclude(this.hash)) hooks.keyReady(this.database, this.key);
  }

  protected override detachExternal(): LargeValue {
    this.table.largeValues.remove(this.table.records.word(this.address, Word.Value));
    this.store(0, 0);
    const external = super.detachExternal();
    this.loadInline();
    return external;
  }

  private loadFromRecord(address: number): this {
    this.address = address;
    this.hiddenAddress = 0;
    this.large = this.long = null;
    if (address === 0) {
      this.type = TypeCode.None;
      this.bytes = NO_BYTES;
      this.variant = this.start = this.length = this.count = this.expectedBytes = 0;
      this.expires = false;
      return this;
    }
    const { records } = this.table;
    const words = records.wordsOf(address);
    const at = wordAt(address);
    const marks = words[at + Word.Marks];
    const value = words[at + Word.Value];
    this.type = (marks >> Shift.Type) & 7;
    this.variant = (marks >> Shift.Variant) & 7;
    this.expires = (marks & Marks.HasExpiry) !== 0;
    if ((marks & Marks.IsLarge) !== 0) this.setExternal(this.table.largeValues.get(value));
    else {
      this.bytes = records.bytesOf(address);
      this.start = (at << 2) + records.keyOffset(marks) + this.keyLength;
      this.length = value & 0xffff;
      this.count = value >>> 16;
    }
    return this;
  }

  private loadInline(): void {
    this.bytes = this.table.records.bytesOf(this.address);
    this.start = this.table.records.valueStart(this.address);
  }

  /** Writes the value's word, its type and its variant to the record. */
  private store(value: number, isLarge: number): void {
    const words = this.table.records.wordsOf(this.address);
    const at = wordAt(this.address);
    const old = words[at + Word.Marks];
    const kind = (this.variant << Shift.Variant) | (this.type << Shift.Type) | isLarge;
    const marks = (old & (~LOW_MARKS | Marks.HasExpiry)) | kind;
    words[at + Word.Value] = value;
    words[at + Word.Marks] = marks;
    if (((old | marks) & EXTENSION_MARK) !== 0 && old !== marks) this.listExtension(old, marks);
  }

  private listExtension(oldMarks: number, marks: number): void {
    const { table, hash, address } = this;
    const oldType =
      (oldMarks & EXTENSION_MARK) === 0 ? TypeCode.None : (((oldMarks >> Shift.Type) & 7) as TypeCode);
    const type = (marks & EXTENSION_MARK) === 0 ? TypeCode.None : this.type;
    if (oldType === type) return;
    if (oldType !== TypeCode.None) table.extendedKeys(oldType).remove(hash, address);
    if (type !== TypeCode.None) table.extendedKeys(type).add(hash, address);
  }

  /** Whether the record has room for `length` bytes, and not much more than that if the value shrinks. */
  private fits(length: number, oldLength: number): boolean {
    const { address } = this;
    const neededBytes = this.start + length - (wordAt(address) << 2);
    const roomBytes = this.table.records.memory.sizeOf(address);
    if (length > oldLength) return neededBytes <= roomBytes;
    return roomBytes <= neededBytes + (neededBytes >> 1) + MIN_SHRINK_BYTES;
  }

  /** Moves the key to a record without spare room. */
  private moveValue(expires: boolean): void {
    const inlineBytes = this.external === null ? this.length : 0;
    this.placeRecord(inlineBytes, inlineBytes, expires);
  }

  /** Creates or moves the record. */
  private placeRecord(length: number, keptBytes: number, expires: boolean): void {
    const isNew = this.address === 0;
    this.address = isNew
      ? this.createRecord(Math.max(length, this.expectedBytes), expires)
      : this.table.move(this.hash, this.address, length, keptBytes, expires);
    this.expires = expires;
    if (this.external === null) this.loadInline();
    if (!isNew) return;
    this.ready();
    this.notify(NEW_KEY);
  }

  private createRecord(length: number, expires: boolean): number {
    const { table, keyspace, keyText, keyLength } = this;
    const marks = (keyspace.accessMark << Shift.Access) | (expires ? Marks.HasExpiry : 0);
    const address =
      keyText === null
        ? table.records.create(this.keyBytes, this.keyStart, keyLength, marks, length)
        : table.records.create(bytesOfKey(keyText), 0, keyLength, marks, length);
    table.records.setWord(address, Word.Snapshot, keyspace.snapshotNumber);
    if (table.size === 0) keyspace.markUsed(this.database);
    table.add(this.hash, address);
    return address;
  }

  /** {@link resize} for a value that is too long for the record, before or after the change. */
  private resizeExternal(length: number, keptBytes: number): void {
    const { long, bytes, start, count } = this;
    if (long === null) {
      const created = new LargeByteValue();
      created.resize(length, 0);
      created.count = count;
      copyBytes(bytes, start, created.block, 0, keptBytes);
      this.setLarge(created);
    } else if (length > MAX_INLINE_BYTES) {
      this.table.largeValues.open(long);
      this.resizeLong(long, length, keptBytes);
      this.setVariant(this.variant);
    } else {
      this.detachExternal();
      this.count = count;
      this.resize(length, 0);
      copyBytes(bytes, start, this.bytes, this.start, keptBytes);
      long.free();
    }
  }

  private markAccess(): void {
    const { frequency, accessMark } = this.keyspace;
    this.access = frequency === null ? accessMark : frequency.nextMark(this.access);
  }

  private saveForSnapshot(): void {
    const { snapshot, snapshotNumber } = this.keyspace;
    if (this.snapshotNumber === snapshotNumber) return;
    snapshot?.beforeChange(this);
    this.snapshotNumber = snapshotNumber;
  }

  /** The hash of the key, which everything that moves or removes the record needs first. */
  get hash(): number {
    if (this.isKeyInRecord) this.detachKey();
    return this.keyHash;
  }

  /** Copies the key out of the record, so that it survives a move or removal of the record. */
  private detachKey(): void {
    this.keyText = this.key;
    this.keyHash = this.table.hashOfBytes(this.keyBytes, this.keyStart, this.keyStart + this.keyLength);
    this.isKeyInRecord = false;
  }

  private reportRemoval(): void {
    const { observed, hooks } = this.keyspace;
    if (observed.mayInclude(this.hash)) hooks.keyRemoved(this.database, this.key);
  }
}

function inlineBytesOf({ length }: Value): number {
  return length <= MAX_INLINE_BYTES ? length : 0;
}

function bytesOfKey(key: string): Buffer {
  const bytes = key.length > keyScratch.length ? allocateBytes(key.length) : keyScratch;
  writeLatin1(bytes, 0, key);
  return bytes;
}
