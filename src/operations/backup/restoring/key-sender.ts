/** Turns the entries of a dataset into commands for the masters that own their keys. Each command overwrites its key. */
import { Crc64 } from '../../../data/rdb/crc64.js';
import { FOOTER_BYTES, ValueTypeCode } from '../../../data/rdb/format.js';
import { RdbInput } from '../../../data/rdb/input.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import { CommandWriter } from '../../../base/resp/command-writer.js';
import { slotOfRange } from '../../../base/resp/key-slot.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import { versionOf, type ValueConversion } from '../../../engine/persistence/rdb/value-conversion.js';
import type { Visitor } from '../format/snapshot-walk.js';
import type { RawEntry } from '../../../engine/persistence/rdb/entry-scanner.js';
import { withinLimit } from './oversized-arguments.js';
import type { TargetLink } from './target-link.js';
import type { TargetMasters } from './target-masters.js';

/** A string up to this length shares an MSET with others. */
const MAX_PLAIN_BYTES = 4096;
const PAIRS_PER_COMMAND = 100;

/** The limit for a string that is sent with RESTORE, because a server blocks while it decodes a payload. */
const MAX_STRING_PAYLOAD_BYTES = 16 * 1024 * 1024;

/** SET and MSET spare both sides the checksum. Strings of medium length stay compressed in a RESTORE payload. */
export function isSentPlain({ type, stringBytes }: RawEntry): boolean {
  return (
    type === ValueTypeCode.String &&
    (stringBytes <= MAX_PLAIN_BYTES ||
      (stringBytes > MAX_STRING_PAYLOAD_BYTES && stringBytes <= MAX_STRING_BYTES))
  );
}

/** The length of the argument that has the value of an entry, unless it is converted. */
export function sentBytesOf(entry: RawEntry): number {
  return isSentPlain(entry) ? entry.stringBytes : 1 + entry.end - entry.valueStart + FOOTER_BYTES;
}

/** Whether a string must be sent by {@link withinLimit}, because APPEND stops at the same limit as an argument. */
export function isLongString(entry: RawEntry, maxArgumentBytes: number): boolean {
  return (
    entry.type === ValueTypeCode.String &&
    entry.stringBytes <= MAX_STRING_BYTES &&
    sentBytesOf(entry) > maxArgumentBytes
  );
}

/** The payload of RESTORE for the bytes of an entry. It is valid until the range is used again. */
export function payloadOf(entry: RawEntry, into: ByteRange): ByteRange {
  const valueBytes = entry.end - entry.valueStart;
  const { bytes } = into.reserve(1 + valueBytes + FOOTER_BYTES);
  bytes[0] = entry.bytes[entry.start];
  copyBytes(entry.bytes, entry.valueStart, bytes, 1, valueBytes);
  const checksumAt = bytes.writeUInt16LE(versionOf(entry), 1 + valueBytes);
  const crc = new Crc64();
  crc.update(bytes, 0, checksumAt);
  crc.writeTo(bytes, checksumAt);
  return into;
}

export type CommandOutput = Pick<TargetLink, 'output' | 'commandCount' | 'send'>;

/** The commands for one master. Strings that follow each other in one slot share an MSET. */
export class Pipeline {
  private readonly pairs = new CommandWriter();
  private pairCount = 0;
  private slot = 0;
  private database = 0;

  constructor(readonly link: CommandOutput) {}

  select(database: number): void {
    if (database === this.database) return;
    this.endPairs();
    this.database = database;
    this.link.send(['SELECT', String(database)]);
  }

  addPair(slot: number, key: ByteRange, value: ByteRange): void {
    if (slot !== this.slot || this.pairCount === PAIRS_PER_COMMAND) this.endPairs();
    this.slot = slot;
    this.pairs.bytes(key.bytes, key.start, key.end).bytes(value.bytes, value.start, value.end);
    this.pairCount++;
  }

  /** @param count the number of arguments, including the command name */
  begin(count: number, name: string, { bytes, start, end }: ByteRange): CommandWriter {
    this.link.commandCount++;
    return this.link.output.begin(count).text(name).bytes(bytes, start, end);
  }

  endPairs(): void {
    const { pairs, pairCount, link } = this;
    if (pairCount === 0) return;
    link.commandCount++;
    link.output
      .begin(1 + 2 * pairCount)
      .text('MSET')
      .raw(pairs.buffer, 0, pairs.length);
    pairs.clear();
    this.pairCount = 0;
  }
}

export class KeyEncoder {
  protected readonly pipelines: readonly Pipeline[];
  private readonly isCluster: boolean;
  private readonly indexBySlot: Int16Array;
  private readonly input = new RdbInput();
  protected readonly value = new ByteRange();

  /** @param outputs one for each master, with database 0 selected */
  constructor(
    outputs: readonly CommandOutput[],
    slotMap: Pick<TargetMasters, 'isCluster' | 'indexBySlot'>,
    protected readonly conversion: ValueConversion,
    protected readonly maxArgumentBytes = Infinity,
  ) {
    this.pipelines = outputs.map((output) => new Pipeline(output));
    this.isCluster = slotMap.isCluster;
    this.indexBySlot = slotMap.indexBySlot;
  }

  onEntry(entry: RawEntry): void {
    const { key } = entry;
    const slot = this.isCluster ? slotOfRange(key.bytes, key.start, key.end) : 0;
    const pipeline = this.pipelines[this.indexBySlot[slot]];
    pipeline.select(entry.database);
    this.send(pipeline, slot, entry);
  }

  protected send(pipeline: Pipeline, slot: number, entry: RawEntry): void {
    const { key, expiresAtMs } = entry;
    if (isLongString(entry, this.maxArgumentBytes)) this.sendLongString(pipeline, entry);
    else if (isSentPlain(entry)) {
      const value = this.stringOf(entry);
      const expires = expiresAtMs !== -1;
      if (!expires && value.length <= MAX_PLAIN_BYTES) return pipeline.addPair(slot, key, value);
      const output = pipeline.begin(expires ? 5 : 3, 'SET', key).bytes(value.bytes, value.start, value.end);
      if (expires) output.text('PXAT').integer(expiresAtMs);
    } else if (this.conversion.isAcceptedAsIs(entry)) restore(pipeline, entry, payloadOf(entry, this.value));
    else this.sendConverted(pipeline, entry);
  }

  /** Completes the commands of all entries so far, and selects database 0. */
  endBatch(): void {
    for (const pipeline of this.pipelines) {
      pipeline.endPairs();
      pipeline.select(0);
    }
  }

  protected stringOf({ bytes, valueStart, end }: RawEntry): ByteRange {
    const { input } = this;
    input.restart(bytes, end);
    input.rewind(valueStart);
    return input.range(this.value, true);
  }

  protected sendLongString({ link }: Pipeline, entry: RawEntry, ...options: string[]): void {
    const { keyText, expiresAtMs } = entry;
    const { bytes, start, end } = this.stringOf(entry);
    const expiry = expiresAtMs === -1 ? [] : ['PXAT', String(expiresAtMs)];
    link.send(
      withinLimit(
        ['SET', keyText, bytes.latin1Slice(start, end), ...options, ...expiry],
        keyText,
        this.maxArgumentBytes,
      ),
    );
  }

  private sendConverted(pipeline: Pipeline, entry: RawEntry): void {
    this.conversion.convert(entry, {
      onPayload: (payload) => restore(pipeline, entry, this.value.set(payload, 0, payload.length)),
      onCommands: (commands) => {
        pipeline.begin(2, 'UNLINK', entry.key);
        for (const args of commands)
          pipeline.link.send(withinLimit(args, entry.keyText, this.maxArgumentBytes));
        if (entry.expiresAtMs !== -1) pipeline.begin(3, 'PEXPIREAT', entry.key).integer(entry.expiresAtMs);
      },
    });
  }
}

export class KeySender extends KeyEncoder implements Visitor {
  constructor(
    private readonly masters: TargetMasters,
    conversion: ValueConversion,
    private readonly onProgress: () => void,
    maxArgumentBytes?: number,
  ) {
    super(
      masters.all.map(({ link }) => link),
      masters,
      conversion,
      maxArgumentBytes,
    );
  }

  async afterChunk(): Promise<void> {
    for (const pipeline of this.pipelines) {
      pipeline.endPairs();
      // A master may get no keys for a long time, and would close an idle connection.
      if (pipeline.link.output.length === 0) pipeline.link.send(['PING']);
    }
    await this.masters.each(({ link }) => link.flush());
    this.onProgress();
  }

  /** Resolves when the masters have executed all commands, and have database 0 selected again. */
  async finish(): Promise<void> {
    this.endBatch();
    await this.masters.each(({ link }) => link.call('PING'));
  }
}

function restore(pipeline: Pipeline, { key, expiresAtMs }: RawEntry, { bytes, start, end }: ByteRange): void {
  const expires = expiresAtMs !== -1;
  const output = pipeline.begin(expires ? 6 : 5, 'RESTORE', key).integer(expires ? expiresAtMs : 0);
  output.bytes(bytes, start, end).text('REPLACE');
  if (expires) output.text('ABSTTL');
}
