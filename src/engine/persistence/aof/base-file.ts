/**
 * Writes the base of an AOF from a snapshot: either the snapshot itself (with a header and a checksum around it) or the commands that make
 * its keys (`aof-use-rdb-preamble no`).
 */
import type { EncodingLimits } from '../../../data/keyspace/encoding-limits.js';
import type { Timer, Timers } from '../../../base/platform/platform.js';
import { Opcode, type WritableRdbVersion } from '../../../data/rdb/format.js';
import { RdbOutput } from '../../../data/rdb/output.js';
import { encodeCommands } from '../../../base/resp/command-writer.js';
import { RdbReader, type RdbEntry, type RdbSink } from '../rdb/reader.js';
import { writeMagic } from '../rdb/writer.js';
import type { FileFrame, SnapshotFile } from '../snapshot/snapshot-file.js';
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import type { SnapshotReceiver, SnapshotWalk } from '../snapshot/snapshot-walk.js';
import { timestampLine } from './command-buffer.js';
import { EMPTY_CHECKSUM, extendChecksum } from './checksum.js';
import { MAX_MARK_BYTES, termLine, writeMark } from './replication-offset-marks.js';
import { typeOf } from '../../../data/value-types/index.js';
import { checksumLine } from './file-checksums.js';

/** Bytes that are written to the file at a time, and produced between two events. */
const PIECE_BYTES = 64 * 1024;
const NOTHING = Buffer.alloc(0);
const CHECKSUM_BYTES = 8;

/** The header and trailer of a base of commands. The header loads the function libraries, the trailer has the position. */
export class CommandFrame implements FileFrame {
  private checksum = EMPTY_CHECKSUM;

  /**
   * @param timestamp seconds; null without `aof-timestamp-enabled`
   * @param commands further commands of the header
   */
  constructor(
    private readonly functions: readonly string[],
    private readonly timestamp: number | null,
    private readonly position: StreamPosition | null,
    private readonly commands: readonly (readonly string[])[] = [],
    private readonly needsChecksum = false,
  ) {}

  header(): Buffer {
    const lines = this.timestamp === null ? NOTHING : Buffer.from(timestampLine(this.timestamp), 'latin1');
    const header = Buffer.concat([
      lines,
      ...this.functions.map((source) => encodeCommands([['FUNCTION', 'LOAD', source]])),
      encodeCommands(this.commands),
    ]);
    this.checksum = extendChecksum(EMPTY_CHECKSUM, header);
    return header;
  }

  body(bytes: Buffer): void {
    this.checksum = extendChecksum(this.checksum, bytes);
  }

  trailer(): Buffer {
    const { position } = this;
    if (position === null) return this.needsChecksum ? checksumLine(this.checksum) : NOTHING;
    const term = termLine(position, null);
    const checksum = extendChecksum(this.checksum, Buffer.from(term, 'latin1'));
    const lines = Buffer.alloc(term.length + MAX_MARK_BYTES);
    return lines.subarray(0, writeMark(lines, lines.write(term, 'latin1'), position, null, checksum));
  }
}

/**
 * Turns a snapshot into commands while it is taken. One key is in memory at a time. A key with many elements is written
 * in pieces between events, and the snapshot waits meanwhile.
 */
export class CommandBase implements SnapshotReceiver, RdbSink {
  private readonly reader: RdbReader;
  private pieces: Buffer[] = [];
  private pieceBytes = 0;
  private steps: Generator<readonly string[], void> | null = null;
  private timer: Timer | null = null;
  private isOver = false;

  /** @param hold pauses the snapshot (true) or continues it (false) */
  constructor(
    private readonly file: SnapshotFile,
    private readonly timers: Timers,
    limits: EncodingLimits,
    version: WritableRdbVersion,
    private readonly hold: (isHeld: boolean) => void,
  ) {
    this.reader = new RdbReader(this, { limits, verifyChecksum: false });
    const output = new RdbOutput(false);
    writeMagic(output, version);
    this.reader.push(output.take());
  }

  onBytes(bytes: Buffer, walk: SnapshotWalk): void {
    this.reader.push(bytes);
    walk.recycle(bytes);
    this.flush();
  }

  onComplete(): void {
    const end = Buffer.alloc(1 + CHECKSUM_BYTES);
    end[0] = Opcode.End;
    this.reader.push(end);
    if (this.steps === null) this.complete();
  }

  onAborted(): void {
    this.isOver = true;
    this.timer?.cancel();
    this.file.onAborted();
  }

  onSelectDatabase(index: number): void {
    this.add(['SELECT', String(index)]);
  }

  onEntry(entry: RdbEntry): void {
    if (this.pieceBytes >= PIECE_BYTES) this.flush();
    this.steps = commandsFor(entry);
    if (this.step()) return;
    this.reader.pause();
    this.hold(true);
    this.continueLater();
  }

  onAux(): void {
    // The fields of a snapshot's header are not in its body.
  }

  onFunction(): void {
    // The frame writes the functions.
  }

  onSizeHint(): void {
    // Commands have no size hints.
  }

  onEmptyKey(): void {
    // A keyspace has no empty keys.
  }

  onModuleAux(): void {
    // Vedette has no modules.
  }

  onEnd(): void {
    // `onComplete` is called when the snapshot is complete.
  }

  /** Returns true when the current key is complete. */
  private step(): boolean {
    while (this.steps !== null && this.pieceBytes < PIECE_BYTES) {
      const next = this.steps.next();
      if (next.done === true) this.steps = null;
      else this.add(next.value);
    }
    return this.steps === null;
  }

  private continueLater(): void {
    this.timer = this.timers.after(0, () => {
      this.flush();
      if (!this.step()) return this.continueLater();
      this.timer = null;
      this.reader.resume();
      if (this.timer !== null || this.isOver) return;
      this.flush();
      this.hold(false);
      if (this.reader.isComplete) this.complete();
    });
  }

  private add(command: readonly string[]): void {
    const bytes = encodeCommands([command]);
    this.pieces.push(bytes);
    this.pieceBytes += bytes.length;
  }

  private flush(): void {
    if (this.pieceBytes === 0) return;
    const bytes = Buffer.concat(this.pieces);
    this.pieces = [];
    this.pieceBytes = 0;
    this.file.onBytes(bytes, NO_OWNER);
  }

  private complete(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.flush();
    this.file.onComplete();
  }
}

const NO_OWNER = { recycle: () => undefined };

function* commandsFor({ key, value, expireAtMs }: RdbEntry): Generator<readonly string[], void> {
  yield* typeOf(value).commands(key, value);
  if (expireAtMs !== -1) yield ['PEXPIREAT', key, String(expireAtMs)];
  value.free();
}
