/**
 * Splits a snapshot into its entries while its bytes arrive. The {@link RdbReader} reads everything but the entries, whose values
 * stay undecoded, because most of them reach their target as they are. The scanner needs memory for the largest entry.
 */
import { DEFAULT_ENCODING_LIMITS } from '../../../data/keyspace/encoding-limits.js';
import { MalformedPart, RdbError } from '../../../data/rdb/errors.js';
import { ValueTypeCode } from '../../../data/rdb/format.js';
import { RdbInput } from '../../../data/rdb/input.js';
import { RdbOutput } from '../../../data/rdb/output.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { templateLoaders } from '../../../data/value-types/hash/rdb-template-loaders.js';
import { RdbReader, type RdbSink } from './reader.js';
import { ValueEndFinder, withLoadedValue } from './value-end-finder.js';
import { beginValue, runToEnd } from './value-writing.js';

/** `redis-cli --rdb -` cannot remove the mark that ends a transfer from its output. */
const END_MARK = /^[0-9a-f]{40}$/;
const END_MARK_BYTES = 40;

/** A key with its undecoded value. The scanner reuses the object and its bytes. */
export class RawEntry extends ValueEndFinder {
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

  get keyText(): string {
    return this.key.bytes.latin1Slice(this.key.start, this.key.end);
  }
}

export interface EntrySink extends Pick<RdbSink, 'onFunction' | 'onModuleAux'> {
  /** May throw MalformedPart. */
  onEntry(entry: RawEntry): void;
  onAux?(name: string, value: string): void;
}

export class EntryScanner {
  private readonly entry = new RawEntry();
  private readonly rewritten = { output: new RdbOutput(false), input: new RdbInput() };
  private readonly reader: RdbReader;
  /** The first bytes after the snapshot. */
  private rest = '';

  constructor(
    private readonly sink: EntrySink,
    verifyChecksum = true,
  ) {
    const skip = (): void => undefined;
    const frame: RdbSink = {
      onAux: (name, value) => sink.onAux?.(name, value),
      onFunction: (source) => sink.onFunction(source),
      onModuleAux: (name) => sink.onModuleAux(name),
      onSelectDatabase: (index) => (this.entry.database = index),
      onSizeHint: skip,
      onEntry: skip,
      onEmptyKey: skip,
      onEnd: skip,
    };
    this.reader = new RdbReader(frame, {
      limits: DEFAULT_ENCODING_LIMITS,
      verifyChecksum,
      readRawEntry: (input, expiresAtMs) => this.readEntry(input, expiresAtMs),
    });
  }

  /** Valid after {@link end}. */
  get hasChecksum(): boolean {
    return this.reader.hasChecksum;
  }

  /** The chunk may be reused after the call. @throws RdbError */
  push(chunk: Buffer): void {
    if (this.reader.isComplete) return this.addRest(chunk);
    this.reader.push(chunk);
    if (this.reader.isComplete) this.addRest(this.reader.takeRest());
  }

  /** @throws RdbError */
  end(): void {
    const { reader } = this;
    if (!reader.isComplete) reader.resume();
    reader.end();
    this.addRest(reader.takeRest());
    // Trailing data are refused, because old servers' AOF files have commands after the snapshot, and those would be lost.
    if (this.rest !== '' && !END_MARK.test(this.rest))
      throw new RdbError('corrupt', 'More bytes follow the snapshot', reader.offset);
  }

  private addRest(bytes: Buffer): void {
    this.rest += bytes.toString('latin1', 0, END_MARK_BYTES + 1 - this.rest.length);
  }

  private readEntry(input: RdbInput, expiresAtMs: number): void {
    const { entry } = this;
    this.readHead(input);
    try {
      const source = templateLoaders[entry.type] === undefined ? input : this.withoutTemplate(input);
      entry.measure(source, entry.type);
      entry.bytes = source.bytes;
      entry.end = source.mark;
    } catch (problem) {
      if (!(problem instanceof MalformedPart)) throw problem;
      throw new MalformedPart(problem.code, `${problem.reason} (key '${entry.keyText}')`);
    }
    entry.version = input.version;
    entry.expiresAtMs = expiresAtMs;
    this.sink.onEntry(entry);
  }

  private readHead(input: RdbInput): void {
    const { entry } = this;
    entry.start = input.mark;
    entry.type = input.valueType();
    input.range(entry.key);
    entry.valueStart = input.mark;
  }

  /**
   * Converts the entry to an ordinary hash, because its target lacks the template. Returns an input that is positioned at the new value.
   */
  private withoutTemplate(snapshot: RdbInput): RdbInput {
    const { type, keyText } = this.entry;
    const { output, input } = this.rewritten;
    output.clear();
    withLoadedValue(snapshot, type, (value) => runToEnd(beginValue(output, keyText, value)));
    input.restart(output.collected, output.length);
    this.readHead(input);
    return input;
  }
}
