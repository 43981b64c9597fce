/** Reads a file from its beginning in blocks. The system reads the next block while the owner works on the last one. */
import type { FileHandle, Timers } from '../../../base/platform/platform.js';
import { allocateBytes, NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { allocateBlock, freeBlock, usesRegions } from '../../../data/keyspace/store/block-allocator.js';
import { CHUNK_BYTES } from '../../../data/keyspace/store/slab-memory.js';

/** Limits `loading-process-events-interval-bytes`, so that other events do not wait longer than for one such block. */
export const MAX_BLOCK_BYTES = 256 * 1024;
/** A file up to this size is not worth the memory of larger reads. */
const SHORT_FILE_BYTES = 2 * CHUNK_BYTES;

type BlockCallback = (error: Error | null, block: Buffer) => void;

export class FileBlockReader {
  /** Two buffers in turn, because new memory for each block costs more than reading it. */
  private readonly buffers: Buffer[] = [];
  /** In a long load these chunks replace the two buffers; see {@link renewChunk}. */
  private readonly chunks = [NO_BYTES, NO_BYTES];
  private reads = 0;
  private requestedBytes = 0;
  /** The part of the last read that the owner has not got yet. */
  private rest = NO_BYTES;
  private isReading = false;
  private ahead: Parameters<BlockCallback> | null = null;
  private waiting: BlockCallback | null = null;
  private readonly blockBytes: number;

  /** @param growsDataset the owner loads the file into the dataset */
  constructor(
    private readonly handle: FileHandle,
    private readonly timers: Timers,
    blockBytes: number,
    private readonly growsDataset = false,
  ) {
    this.blockBytes = Math.min(blockBytes, MAX_BLOCK_BYTES);
  }

  /** Calls back in a later turn. The block is valid until the next call, and is empty at the end of the file. */
  next(callback: BlockCallback): void {
    this.waiting = callback;
    if (this.ahead !== null || this.rest.length > 0) this.timers.endOfTurn(() => this.deliver());
    else if (!this.isReading) this.read();
  }

  /** Nothing is called back afterwards. */
  close(): void {
    this.waiting = null;
    // The callback of `close` runs after that of a read in progress, so the chunks are no longer in use.
    this.handle.close(() => this.chunks.splice(0).forEach(freeBlock));
  }

  private read(): void {
    const { blockBytes } = this;
    this.isReading = true;
    const turn = this.reads++ % 2;
    const isLongLoad = this.growsDataset && this.reads * blockBytes > SHORT_FILE_BYTES;
    const buffer =
      isLongLoad && usesRegions()
        ? this.renewChunk(turn)
        : (this.buffers[turn] ??= allocateBytes(blockBytes));
    this.requestedBytes = buffer.length;
    this.handle.read(
      buffer.length,
      (error, block) => {
        this.isReading = false;
        this.ahead = [error, block];
        if (this.rest.length === 0) this.deliver();
      },
      buffer,
    );
  }

  /**
   * The first write to each page of new memory is a page fault, and these take a quarter of the time of a load. So the file is read
   * into memory that the dataset takes over afterwards, and the faults occur in the thread that reads.
   */
  private renewChunk(turn: number): Buffer {
    const chunk = allocateBlock(CHUNK_BYTES);
    freeBlock(this.chunks[turn]);
    return (this.chunks[turn] = chunk);
  }

  private deliver(): void {
    const { ahead, waiting, blockBytes } = this;
    if (waiting === null) return;
    let error: Error | null = null;
    if (this.rest.length === 0) {
      if (ahead === null) return;
      [error, this.rest] = ahead;
      this.ahead = null;
      if (this.rest.length === this.requestedBytes) this.read();
    }
    const block = this.rest.subarray(0, blockBytes);
    this.rest = this.rest.subarray(blockBytes);
    this.waiting = null;
    waiting(error, block);
  }
}
