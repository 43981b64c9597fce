/**
 * Splits a snapshot into its entries while its bytes arrive, and checks its checksum. Values are not decoded, because most of
 * them reach their target as they are. The scanner needs memory for the largest entry.
 */
import { readModuleName, skipModuleValue } from './module-data.js';
import { Crc64 } from '../../rdb/crc64.js';
import { MalformedPart, RdbError, unsupported } from '../../rdb/errors.js';
import { FIRST_VERSION_WITH_CHECKSUM, Opcode, ValueTypeCode } from '../../rdb/format.js';
import { RdbInput, UNDERFLOW } from '../../rdb/input.js';
import { MAGIC_BYTES, parseMagic } from '../../rdb/magic.js';
import { ByteRange } from '../../resp/byte-range.js';
import { NO_BYTES } from '../../resp/byte-ranges.js';
import { ValueExtent } from './value-extent.js';

const CHECKSUM_BYTES = 8;

/** A key with its undecoded value. The scanner reuses the object and its bytes. */
export class RawEntry {
  /** The version of the snapshot. */
  version = 0;
  database = 0;
  /** Unix time; -1 for none. */
  expiresAtMs = -1;
  type = ValueTypeCode.String;
  readonly key = new ByteRange();
  bytes = NO_BYTES;
  /** The position of the type byte. The key and the value follow it. */
  start = 0;
  valueStart = 0;
  end = 0;
  longestStringBytes = 0;
  /** Only for the value of a module. */
  moduleName = '';

  get keyText(): string {
    return this.key.bytes.latin1Slice(this.key.start, this.key.end);
  }
}

export interface EntrySink {
  /** May throw MalformedPart. */
  onEntry(entry: RawEntry): void;
  /** The source of a function library. */
  onFunction(source: string): void;
  /** Data of a module that belong to no key. They are skipped. */
  onModuleAux(moduleName: string): void;
}

export class EntryScanner {
  /** Valid after {@link end}. */
  hasChecksum = false;
  private readonly input = new RdbInput();
  private readonly extent = new ValueExtent(this.input);
  private readonly entry = new RawEntry();
  private readonly crc = new Crc64();
  private state: 'magic' | 'body' | 'checksum' | 'complete' = 'magic';
  private checksummedTo = 0;
  /** An incomplete entry is scanned again from its start. Waiting for more bytes each time keeps that work linear. */
  private awaitedBytes = 0;

  constructor(
    private readonly sink: EntrySink,
    private readonly verifiesChecksum = true,
  ) {}

  /** The chunk may be reused after the call. @throws RdbError */
  push(chunk: Buffer): void {
    this.input.append(chunk);
    if (this.input.availableBytes >= this.awaitedBytes) this.scan();
    this.input.keep();
  }

  /** Called at the end of the bytes. @throws RdbError */
  end(): void {
    const { input } = this;
    this.scan();
    if (this.state !== 'complete')
      throw new RdbError('truncated', 'Unexpected end of the RDB file', input.offset + input.availableBytes);
    // The base of an append-only file of old servers looks like this. Its commands would be lost.
    if (input.availableBytes > 0)
      throw new RdbError('corrupt', 'More bytes follow the snapshot', input.offset);
  }

  private scan(): void {
    const { input } = this;
    let mark = input.mark;
    this.checksummedTo = mark;
    try {
      for (; this.state !== 'complete'; mark = input.mark) {
        if (this.state === 'body') this.readItem();
        else if (this.state === 'magic') this.readMagic();
        else this.readChecksum();
      }
    } catch (problem) {
      input.rewind(mark);
      if (problem instanceof MalformedPart) throw new RdbError(problem.code, problem.reason, input.offset);
      if (problem !== UNDERFLOW) throw problem;
    }
    if (this.state === 'body') this.updateChecksum();
    this.awaitedBytes = 1.5 * input.availableBytes;
  }

  private readMagic(): void {
    const version = parseMagic(this.input.rawText(MAGIC_BYTES));
    if (typeof version === 'string') throw new RdbError('signature', version, 0);
    this.input.version = version;
    this.entry.version = version;
    this.state = 'body';
  }

  private readItem(): void {
    const { input, entry } = this;
    const code = input.byte() as Opcode;
    if (code < Opcode.KeyMetadataOrSlotImport) return this.readEntry();
    switch (code) {
      case Opcode.ExpiryMs:
        entry.expiresAtMs = input.int64();
        return;
      case Opcode.ExpirySeconds:
        entry.expiresAtMs = input.int32() * 1000;
        return;
      case Opcode.SelectDatabase:
        entry.database = input.lengthOf();
        return;
      case Opcode.Frequency:
        return input.skip(1);
      case Opcode.Idle:
        return this.skipNumbers(1);
      case Opcode.ResizeDatabase:
        return this.skipNumbers(2);
      case Opcode.SlotInfo:
        return this.skipNumbers(3);
      case Opcode.Aux:
        this.extent.skip(ValueTypeCode.String);
        return this.extent.skip(ValueTypeCode.String);
      case Opcode.Function:
        return this.sink.onFunction(input.string());
      case Opcode.FunctionPreRelease:
        return unsupported('Pre-release function format not supported.');
      case Opcode.KeyMetadataOrSlotImport:
        if (input.dialect !== 'valkey') unsupported('A key has metadata of a module');
        this.extent.skip(ValueTypeCode.String);
        return this.skipNumbers(2 * input.lengthOf());
      case Opcode.ModuleAux:
        return this.readModuleAux();
      case Opcode.End:
        this.updateChecksum();
        this.state = input.version < FIRST_VERSION_WITH_CHECKSUM ? 'complete' : 'checksum';
    }
  }

  private readEntry(): void {
    const { input, entry, extent } = this;
    entry.start = input.mark - 1;
    input.rewind(entry.start);
    entry.type = input.valueType();
    input.range(entry.key);
    entry.valueStart = input.mark;
    extent.skip(entry.type);
    entry.bytes = input.bytes;
    entry.end = input.mark;
    entry.longestStringBytes = extent.longestStringBytes;
    entry.moduleName = extent.moduleName;
    this.sink.onEntry(entry);
    entry.expiresAtMs = -1;
  }

  private readModuleAux(): void {
    const name = readModuleName(this.input);
    this.skipNumbers(2);
    while (!skipModuleValue(this.input));
    this.sink.onModuleAux(name);
  }

  private readChecksum(): void {
    const { input } = this;
    const start = input.mark;
    input.skip(CHECKSUM_BYTES);
    this.hasChecksum = input.bytes.readBigUInt64LE(start) !== 0n;
    if (this.verifiesChecksum && this.hasChecksum && !this.crc.equals(input.bytes, start))
      throw new RdbError('checksum', 'RDB CRC error', input.offset);
    this.state = 'complete';
  }

  private skipNumbers(count: number): void {
    for (let i = 0; i < count; i++) this.input.lengthOf();
  }

  private updateChecksum(): void {
    if (this.verifiesChecksum) this.crc.update(this.input.bytes, this.checksummedTo, this.input.mark);
    this.checksummedTo = this.input.mark;
  }
}
