/**
 * Reads a snapshot from chunks as they arrive from a file or a replication link, and passes its contents to a sink. It
 * can stop at any byte.
 *
 * Memory grows with the bytes received, not with the lengths that the snapshot announces. For any input the result is a
 * complete snapshot or one RdbError with offset and reason.
 */

import type { EncodingLimits } from '../../../data/keyspace/encoding-limits.js';
import { DetachedValue, TypeCode } from '../../../data/keyspace/value.js';
import { Crc64 } from '../../../data/rdb/crc64.js';
import { MalformedPart, RdbError, unknownCode, type RdbErrorCode } from '../../../data/rdb/errors.js';
import { FIRST_VERSION_WITH_CHECKSUM, Opcode, ValueTypeCode } from '../../../data/rdb/format.js';
import { HashTemplates } from '../../../data/rdb/hash-templates.js';
import { RdbInput, UNDERFLOW } from '../../../data/rdb/input.js';
import { MAGIC_BYTES, parseMagic } from '../../../data/rdb/magic.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';
import { readModuleName, skipModuleValue } from './module-data.js';
import { beginSupportedLoad } from './unsupported-types.js';
import { loadFast, type Load } from '../../../data/value-types/index.js';

export interface RdbEntry {
  readonly key: string;
  /** The key as a range of bytes. Valid only while the sink is called. */
  readonly keyBytes: ByteRange;
  readonly value: DetachedValue;
  /** Unix time in milliseconds; -1 for none. */
  readonly expireAtMs: number;
  /** Seconds since the last access, or -1 when the snapshot does not say. */
  readonly idleSeconds: number;
  /** LFU counter 0..255, or -1 when the snapshot does not say. */
  readonly frequency: number;
}

/** Receives the contents of a snapshot in order. May call {@link RdbReader.fail} and {@link RdbReader.pause}. */
export interface RdbSink {
  onAux(name: string, value: string): void;
  /** The source of a function library. */
  onFunction(source: string): void;
  onSelectDatabase(index: number): void;
  /** The number of keys that follow in the current database. */
  onSizeHint(keys: number, keysWithExpiry: number): void;
  onEntry(entry: RdbEntry): void;
  /** A collection without elements, which is skipped. */
  onEmptyKey(key: string): void;
  /** Data of a module that belongs to no key. It is skipped. */
  onModuleAux(moduleName: string): void;
  /** The reader is about to return, to read something other than an entry, or to fail. The sink completes its last entries. */
  onEntriesEnd?(): void;
  /** The snapshot is complete and its checksum is correct. */
  onEnd(): void;
}

export interface RdbReaderOptions {
  readonly limits: EncodingLimits;
  /** False ignores the checksum (`rdbchecksum no`). */
  readonly verifyChecksum: boolean;
  /** The sink keeps no entry, and either moves each value into a key or frees it. The reader then need not copy them. */
  readonly lendsEntries?: boolean;
  /** Reads each entry from its type byte on, and the sink gets none. After UNDERFLOW it is called again with more bytes. */
  readonly readRawEntry?: (input: RdbInput, expireAtMs: number) => void;
}

/** A reused entry, which creates the text of its key only on demand. */
class LentEntry implements RdbEntry {
  readonly keyBytes = new ByteRange();
  expireAtMs = -1;
  idleSeconds = -1;
  frequency = -1;

  constructor(public value: DetachedValue) {}

  get key(): string {
    return textOf(this.keyBytes);
  }
}

function textOf({ bytes, start, length }: ByteRange): string {
  return sliceBytes(bytes, start, length);
}

export type ReaderState =
  'magic' | 'opcode' | 'key' | 'value' | 'module data' | 'hash template' | 'checksum' | 'complete' | 'failed';

/** The sink gets the running imports of a Valkey node as an aux field of this name: a line with name and slots for each. */
export const VALKEY_IMPORT_FIELD = 'valkey-slot-import';

/** Types count up from 0, and opcodes down from 255. No key follows an unknown opcode. */
const FIRST_OPCODE = 0xe0;

export class RdbReader {
  /** Valid when the snapshot is complete. */
  hasChecksum = false;
  private readonly input = new RdbInput();
  private templates: HashTemplates | null = null;
  private readonly crc = new Crc64();
  private readonly sink: RdbSink;
  private readonly options: RdbReaderOptions;
  private state: ReaderState = 'magic';
  /** The state in which reading failed. */
  private failedAt: ReaderState | null = null;
  private isPaused = false;
  /** The position in the input's window up to which the checksum is calculated. */
  private checksummedTo = 0;
  /** The position in that window at which reading continues if the input ends. */
  private itemMark = 0;
  /** `readRawEntry` reads an incomplete entry again from its start. Waiting for more bytes each time keeps that work linear. */
  private awaitedBytes = 0;

  private readonly slotImports: string[] = [];
  private moduleName = '';
  private readonly entry: LentEntry;
  private readonly key: ByteRange;
  /** The value object for the next value that is read in one call. */
  private fastValue: DetachedValue;
  private type = ValueTypeCode.String;
  private load: Load | null = null;

  constructor(sink: RdbSink, options: RdbReaderOptions) {
    this.sink = sink;
    this.options = options;
    this.fastValue = new DetachedValue(TypeCode.None, options.limits);
    this.entry = new LentEntry(this.fastValue);
    this.key = this.entry.keyBytes;
    this.input.lendsBytes = options.lendsEntries === true;
  }

  /** Valid after the first bytes. */
  get version(): number {
    return this.input.version;
  }

  get isComplete(): boolean {
    return this.state === 'complete';
  }

  /** The item that is being read, or was being read when the reader failed, with its key if it is a value. */
  get activity(): { readonly state: ReaderState; readonly key: string | null } {
    const state = this.failedAt ?? this.state;
    return { state, key: state === 'value' ? textOf(this.key) : null };
  }

  /** Bytes consumed from the start of the snapshot. */
  get offset(): number {
    return this.input.offset;
  }

  /**
   * Reads the next bytes as far as possible. The chunk may be reused after the call.
   * @throws RdbError when the snapshot is bad; the reader cannot be used any more
   */
  push(chunk: Buffer): void {
    const { input } = this;
    if (this.options.readRawEntry === undefined) {
      input.appendInWorkspace(chunk);
      return this.run();
    }
    input.append(chunk);
    if (input.availableBytes < this.awaitedBytes) return input.keep();
    this.run();
    this.awaitedBytes = 1.5 * input.availableBytes;
  }

  /** Called by the sink to stop after the current entry. The other bytes are kept for {@link resume}. */
  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.run();
  }

  get paused(): boolean {
    return this.isPaused;
  }

  /** @throws RdbError if the snapshot is not complete */
  end(): void {
    if (this.state !== 'complete') this.fail('truncated', 'Unexpected end of the RDB file');
  }

  /** The pushed bytes after the end of the snapshot. */
  takeRest(): Buffer {
    return this.input.takeRest();
  }

  /** The sink may call this method too. */
  fail(code: RdbErrorCode, reason: string, offset = this.input.offset): never {
    this.sink.onEntriesEnd?.();
    this.failedAt = this.state;
    this.state = 'failed';
    throw new RdbError(code, reason, offset);
  }

  private run(): void {
    const { input } = this;
    this.checksummedTo = input.mark;
    try {
      while (!this.isPaused && !this.isComplete) {
        this.itemMark = input.mark;
        this.step();
      }
    } catch (problem) {
      if (problem === UNDERFLOW) input.rewind(this.itemMark);
      else if (problem instanceof MalformedPart) this.fail(problem.code, this.withKey(problem.reason));
      else throw problem;
    }
    this.sink.onEntriesEnd?.();
    if (this.state !== 'checksum' && this.state !== 'complete') this.updateChecksum();
    if (this.state === 'value') this.keepKey();
    input.keep();
  }

  private step(): void {
    const { input } = this;
    switch (this.state) {
      case 'opcode':
        return this.readEntry();
      case 'value':
        return this.readValue();
      case 'key':
        return this.readKey();
      case 'magic':
        return this.readMagic();
      case 'module data':
        if (!skipModuleValue(input)) return;
        this.state = 'opcode';
        return this.sink.onModuleAux(this.moduleName);
      case 'hash template':
        input.templates = this.templates ??= new HashTemplates();
        if (this.templates.readNext(input)) this.state = 'opcode';
        return;
      case 'checksum':
        return this.readChecksum();
      case 'complete':
      case 'failed':
        throw new Error('the RDB reader was used after its end');
    }
  }

  /** Reads the next entry as far as possible, or else one opcode. */
  private readEntry(): void {
    const { input } = this;
    let code = input.byte();
    if ((code as Opcode) === Opcode.ExpiryMs) {
      this.entry.expireAtMs = input.int64();
      code = input.byte();
    }
    if (code >= FIRST_OPCODE) return this.readOpcode(code);
    input.rewind(input.mark - 1);
    if (this.options.readRawEntry !== undefined) {
      this.options.readRawEntry(input, this.entry.expireAtMs);
      this.entry.expireAtMs = -1;
      return;
    }
    this.type = input.valueType();
    this.state = 'key';
    this.itemMark = input.mark;
    this.readKey();
  }

  private readKey(): void {
    const { input } = this;
    input.range(this.key);
    this.state = 'value';
    this.itemMark = input.mark;
    this.readValue();
  }

  private readValue(): void {
    if (this.load === null && loadFast(this.type, this.fastValue, this.input))
      this.finishEntry(this.fastValue);
    else this.readSteps();
  }

  private readSteps(): void {
    const { input } = this;
    const { value, step } = (this.load ??= beginSupportedLoad(this.type, input, this.options.limits));
    while (!step(input)) this.itemMark = input.mark;
    this.load = null;
    this.finishEntry(value);
  }

  private readMagic(): void {
    const version = parseMagic(this.input.rawText(MAGIC_BYTES));
    if (typeof version === 'string') this.fail('signature', version);
    this.input.version = version;
    this.state = 'opcode';
  }

  private readOpcode(code: Opcode): void {
    const { input, sink, entry } = this;
    if (code === Opcode.Frequency) entry.frequency = input.byte();
    else if (code === Opcode.Idle) entry.idleSeconds = input.lengthOf();
    else if (code === Opcode.ExpirySeconds) entry.expireAtMs = input.int32() * 1000;
    else if (code === Opcode.ExpiryMs) entry.expireAtMs = input.int64();
    else {
      sink.onEntriesEnd?.();
      this.readOutsideEntries(code);
    }
  }

  private readOutsideEntries(code: Opcode): void {
    const { input, sink } = this;
    switch (code) {
      case Opcode.SelectDatabase:
        return sink.onSelectDatabase(input.lengthOf());
      case Opcode.ResizeDatabase: {
        const keys = input.lengthOf();
        return sink.onSizeHint(keys, input.lengthOf());
      }
      case Opcode.KeyMetadataOrSlotImport:
        if (input.dialect === 'valkey') return this.readSlotImport();
        return this.fail('unsupported', 'A key has metadata of a module, and this server has no modules');
      case Opcode.SlotInfo:
        for (let i = 0; i < 3; i++) input.lengthOf();
        return;
      case Opcode.Aux: {
        const name = input.string();
        return sink.onAux(name, input.string());
      }
      case Opcode.Function:
        return sink.onFunction(input.string());
      case Opcode.FunctionPreRelease:
        return this.fail('unsupported', 'Pre-release function format not supported.');
      case Opcode.ModuleAux:
        return this.readModuleAux();
      case Opcode.HashTemplate:
        if (!input.mayHaveTemplates) unknownCode(code, input.version);
        this.state = 'hash template';
        return;
      case Opcode.End:
        return this.finishBody();
      default:
        return unknownCode(code, input.version);
    }
  }

  private finishEntry(value: DetachedValue): void {
    const { entry, sink } = this;
    this.state = 'opcode';
    entry.value = value;
    if (value.isEmptied) sink.onEmptyKey(entry.key);
    else if (this.input.lendsBytes) sink.onEntry(entry);
    else {
      this.fastValue = new DetachedValue(TypeCode.None, this.options.limits);
      const { key, keyBytes, expireAtMs, idleSeconds, frequency } = entry;
      sink.onEntry({ key, keyBytes, value, expireAtMs, idleSeconds, frequency });
    }
    entry.expireAtMs = entry.idleSeconds = entry.frequency = -1;
  }

  /** Copies a key that lies in the input, because its value continues in the next chunk. */
  private keepKey(): void {
    const { bytes, start, length } = this.key;
    if (bytes === this.input.bytes) copyBytes(bytes, start, this.key.reserve(length).bytes, 0, length);
  }

  private finishBody(): void {
    if (this.input.version < FIRST_VERSION_WITH_CHECKSUM) return this.complete();
    this.updateChecksum();
    this.state = 'checksum';
  }

  private readChecksum(): void {
    const { input } = this;
    const start = input.mark;
    input.skip(8);
    const { bytes } = input;
    this.hasChecksum = bytes.readInt32LE(start) !== 0 || bytes.readInt32LE(start + 4) !== 0;
    if (this.options.verifyChecksum && this.hasChecksum && !this.crc.equals(bytes, start)) {
      this.fail('checksum', 'RDB CRC error');
    }
    this.complete();
  }

  private complete(): void {
    this.state = 'complete';
    this.sink.onEnd();
  }

  private readModuleAux(): void {
    const { input } = this;
    const name = readModuleName(input);
    // An opcode, and when the module wrote this data: before or after the keys.
    input.lengthOf();
    input.lengthOf();
    this.moduleName = name;
    this.state = 'module data';
  }

  private readSlotImport(): void {
    const { input } = this;
    const fields = [input.string()];
    for (let ranges = input.lengthOf(); ranges > 0; ranges--)
      fields.push(`${input.lengthOf()}-${input.lengthOf()}`);
    this.slotImports.push(fields.join(' '));
    this.sink.onAux(VALKEY_IMPORT_FIELD, this.slotImports.join('\n'));
  }

  private withKey(reason: string): string {
    if (this.state !== 'key' && this.state !== 'value') return reason;
    return `${reason} (key '${this.activity.key ?? ''}')`;
  }

  private updateChecksum(): void {
    const { input } = this;
    if (this.options.verifyChecksum) this.crc.update(input.bytes, this.checksummedTo, input.mark);
    this.checksummedTo = input.mark;
  }
}
