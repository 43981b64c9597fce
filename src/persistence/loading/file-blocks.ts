/**
 * Reads a file from its beginning in blocks. The system reads ahead while the owner works on the last block.
 *
 * The first use of a page of memory takes longer than filling it. So a long file is read into the memory of the store, which gets
 * each piece back for the data that follow. Then the thread that reads is the first to use the pages.
 */
import { allocateBlock, freeBlock, usesRegions } from '../../keyspace/store/blocks.js';
import type { FileHandle, Timers } from '../../platform/platform.js';
import { allocateBytes, NO_BYTES } from '../../resp/byte-ranges.js';

/** Limits `loading-process-events-interval-bytes`, so that other events do not wait longer than for one such block. */
export const LARGEST_BLOCK_BYTES = 256 * 1024;
/** The size of a chunk of records. */
const PIECE_BYTES = 1024 * 1024;
const SHORT_FILE_BYTES = 4 * PIECE_BYTES;
/** The thread that reads shares its core with V8's compiler and garbage collector, so it is late at times. */
const PIECES_AHEAD = 4;

type BlockCallback = (error: Error | null, block: Buffer) => void;

/** The result of one read. `room` is the block of the store in which it lies, or empty. */
interface Piece {
  readonly error: Error | null;
  readonly bytes: Buffer;
  readonly isFull: boolean;
  readonly room: Buffer;
}

const NO_PIECE: Piece = { error: null, bytes: NO_BYTES, isFull: false, room: NO_BYTES };

export class FileBlocks {
  /** Two buffers in turn, because new memory for each block costs more than reading it. */
  private readonly buffers: Buffer[] = [];
  private reads = 0;
  private readBytes = 0;
  private runningReads = 0;
  private current = NO_PIECE;
  private deliveredBytes = 0;
  private readonly ahead: Piece[] = [];
  private waiting: BlockCallback | null = null;
  private readonly blockBytes: number;

  constructor(
    private readonly handle: FileHandle,
    private readonly timers: Timers,
    blockBytes: number,
  ) {
    this.blockBytes = Math.min(blockBytes, LARGEST_BLOCK_BYTES);
  }

  /** Calls back in a later turn. The block is valid until the next call, and is empty at the end of the file. */
  next(callback: BlockCallback): void {
    this.waiting = callback;
    if (this.ahead.length > 0 || this.deliveredBytes < this.current.bytes.length) this.timers.endOfTurn(() => this.deliver());
    else if (this.runningReads === 0) this.read();
  }

  /** Nothing is called back afterwards. */
  close(): void {
    this.waiting = null;
    this.handle.close(() => {
      for (const { room } of [this.current, ...this.ahead]) freeBlock(room);
    });
  }

  private get readsIntoStore(): boolean {
    return this.readBytes >= SHORT_FILE_BYTES && usesRegions();
  }

  private read(): void {
    const room = this.readsIntoStore ? allocateBlock(PIECE_BYTES) : NO_BYTES;
    const buffer = room.length > 0 ? room : (this.buffers[this.reads++ % 2] ??= allocateBytes(this.blockBytes));
    this.runningReads++;
    this.handle.read(
      buffer.length,
      (error, bytes) => {
        this.runningReads--;
        this.readBytes += bytes.length;
        this.ahead.push({ error, bytes, isFull: bytes.length === buffer.length, room });
        if (this.deliveredBytes === this.current.bytes.length) this.deliver();
      },
      buffer,
    );
  }

  private deliver(): void {
    const { ahead, waiting } = this;
    if (waiting === null) return;
    if (this.deliveredBytes === this.current.bytes.length) {
      const next = ahead.shift();
      if (next === undefined) return;
      const { room } = this.current;
      this.current = next;
      this.deliveredBytes = 0;
      // If the thread that reads is behind, it gets the used piece again. Otherwise that is left for the data.
      const isBehind = ahead.length === 0;
      if (isBehind) freeBlock(room);
      while (next.isFull && ahead.length + this.runningReads < (this.readsIntoStore ? PIECES_AHEAD : 1)) this.read();
      if (!isBehind) freeBlock(room);
    }
    this.waiting = null;
    const block = this.current.bytes.subarray(this.deliveredBytes, this.deliveredBytes + this.blockBytes);
    this.deliveredBytes += block.length;
    waiting(this.current.error, block);
  }
}
