/** Reads a file from its beginning in blocks. The system reads the next block while the owner works on the last one. */
import type { FileHandle, Timers } from '../../../base/platform/platform.js';
import { allocateBytes } from '../../../base/resp/byte-ranges.js';

/** Limits `loading-process-events-interval-bytes`, so that other events do not wait longer than for one such block. */
export const LARGEST_BLOCK_BYTES = 256 * 1024;

type BlockCallback = (error: Error | null, block: Buffer) => void;

export class FileBlocks {
  /** Two buffers in turn, because new memory for each block costs more than reading it. */
  private readonly buffers: Buffer[] = [];
  private reads = 0;
  private isReading = false;
  private ahead: Parameters<BlockCallback> | null = null;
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
    if (this.ahead !== null) this.timers.endOfTurn(() => this.deliver());
    else if (!this.isReading) this.read();
  }

  /** Nothing is called back afterwards. */
  close(): void {
    this.waiting = null;
    this.handle.close(() => undefined);
  }

  private read(): void {
    const { blockBytes } = this;
    this.isReading = true;
    const buffer = (this.buffers[this.reads++ % 2] ??= allocateBytes(blockBytes));
    this.handle.read(
      blockBytes,
      (error, block) => {
        this.isReading = false;
        this.ahead = [error, block];
        this.deliver();
      },
      buffer,
    );
  }

  private deliver(): void {
    const { ahead, waiting } = this;
    if (ahead === null || waiting === null) return;
    this.ahead = this.waiting = null;
    const [error, block] = ahead;
    if (block.length === this.blockBytes) this.read();
    waiting(error, block);
  }
}
