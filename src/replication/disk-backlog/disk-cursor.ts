/**
 * The cursor of a replica that is behind the in-memory backlog. It reads the AOF, one block per turn and only as fast as the replica
 * consumes it, until the newer half of the backlog has the next byte.
 */
import type { Span } from '../../engine/persistence/aof/backlog-index.js';
import type { FileHandle, Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { NO_BYTES } from '../../base/resp/buffer-operations.js';
import type { Backlog, BacklogCursor, StreamCursor } from '../stream/backlog.js';
import { toOffset } from '../ids-and-offsets.js';
import { AofSpanDecoder } from './aof-span-decoder.js';
import type { ReplicationStreamRecorder } from './replication-stream-recorder.js';

export interface DiskCursorContext {
  readonly platform: Platform;
  readonly recorder: ReplicationStreamRecorder;
  readonly backlog: Backlog;
  readonly pathOf: (span: Span) => string;
  /**
   * Receives complete commands before they can be read. It may close the cursor.
   * @param offset the offset before their first byte
   */
  readonly examine: (commands: Buffer, offset: number) => void;
  readonly onReadable: () => void;
  /** The owner closes the cursor after `onCorruption` or `onDropped`. */
  readonly onCorruption: (span: Span, reason: string) => void;
  readonly onDropped: () => void;
}

export class DiskCursor implements StreamCursor {
  private reading: { readonly span: Span; readonly file: FileHandle } | null = null;
  private decoder = new AofSpanDecoder();
  private decoded = NO_BYTES;
  private inMemory: BacklogCursor | null = null;
  private isFetching = false;
  private isClosed = false;

  /** @param offset the offset of the last byte that the replica has */
  constructor(
    private readonly context: DiskCursorContext,
    private offset: number,
  ) {}

  get isOnDisk(): boolean {
    return this.inMemory === null;
  }

  get pendingBytes(): number {
    return this.inMemory?.pendingBytes ?? 0;
  }

  read(maxBytes: number): Buffer | null {
    if (this.inMemory !== null) return this.inMemory.read(maxBytes);
    if (this.isFetching || this.isClosed) return null;
    const { backlog } = this.context;
    if (this.decoded.length > 0) {
      const bytes = this.decoded.subarray(0, maxBytes);
      this.decoded = this.decoded.subarray(bytes.length);
      this.offset += bytes.length;
      return bytes;
    }
    // Switch to memory only between two commands, because the filler for a pub/sub message differs from the message in memory.
    if (this.continuesInMemory) {
      this.closeFile();
      this.decoder = new AofSpanDecoder();
      this.decoded = NO_BYTES;
      this.inMemory = backlog.open(toOffset(this.offset + 1));
      return this.inMemory.read(maxBytes);
    }
    this.isFetching = true;
    this.fetchSoon();
    return null;
  }

  close(): void {
    this.isClosed = true;
    this.closeFile();
    this.inMemory?.close();
  }

  /**
   * Whether to switch to the in-memory backlog. Bytes there count toward the replica's output limit, which may be no larger than the
   * backlog.
   */
  private get continuesInMemory(): boolean {
    const { offset } = this;
    const { backlog, recorder } = this.context;
    if (offset + 1 < backlog.first) return false;
    const isInLog = offset < recorder.writtenOffset && recorder.spanIndexOf(offset) !== -1;
    return !isInLog || backlog.offset - offset <= backlog.sizeBytes / 2;
  }

  private readonly fetchSoon = (): void => {
    this.context.platform.timers.endOfTurn(() => this.fetch());
  };

  private fetch(): void {
    if (this.isClosed) return;
    const { context, decoder, reading, offset } = this;
    const { spans, writtenOffset, writeListeners } = context.recorder;
    const index = context.recorder.spanIndexOf(offset);
    if (index === -1) return context.onDropped();
    if (offset >= writtenOffset) return void writeListeners.push(this.fetchSoon);
    if (reading?.span !== spans[index]) return this.open(spans[index]);
    const bytes = decoder.decode(Math.min(writtenOffset, spans.at(index + 1)?.offset ?? Infinity));
    if (decoder.corruption !== null) return this.fail(reading.span, decoder.corruption);
    if (bytes.length === 0) return this.readBlock(reading.span, reading.file);
    this.decoded = bytes.subarray(bytes.length - (decoder.offset - offset));
    this.isFetching = false;
    context.examine(this.decoded, offset);
    if (!this.isClosed) context.onReadable();
  }

  private open(span: Span): void {
    const { context } = this;
    this.closeFile();
    this.decoder.begin(span);
    context.platform.disk.open(context.pathOf(span), 'read', (error, file) => {
      if (file === null) return this.fail(span, systemErrorText(error));
      this.reading = { span, file };
      if (this.isClosed) return this.closeFile();
      file.seek(span.fileBytes);
      this.fetch();
    });
  }

  private readBlock(span: Span, file: FileHandle): void {
    const room = this.decoder.freeSpace();
    file.read(
      room.length,
      (error, bytes) => {
        if (error !== null) return this.fail(span, systemErrorText(error));
        if (bytes.length === 0) return this.fail(span, 'no mark follows');
        this.decoder.feed(bytes);
        this.fetch();
      },
      room,
    );
  }

  private fail(span: Span, reason: string): void {
    if (!this.isClosed) this.context.onCorruption(span, `at byte ${this.decoder.checkedBytes}: ${reason}`);
  }

  private closeFile(): void {
    this.reading?.file.close(() => undefined);
    this.reading = null;
  }
}
