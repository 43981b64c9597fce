/** Collects the bytes for one connection and writes them together. Ranges that follow each other are not copied. */
import type { Connection } from '../../base/platform/platform.js';
import { NO_BYTES } from '../../base/resp/byte-ranges.js';
import { ByteQueue, type MemoryAccount } from './byte-queue.js';

/** The place for a client's replies. */
export type ReplyOutput = Pick<Output, 'add' | 'flush'>;

export class Output {
  private readonly copied: ByteQueue;
  /** The last range. It follows the copied bytes. */
  private source: Buffer | null = null;
  private start = 0;
  private end = 0;

  constructor(
    private readonly connection: Connection,
    account: MemoryAccount,
  ) {
    this.copied = new ByteQueue(account);
  }

  /** The bytes that are not written yet. */
  get length(): number {
    return this.source === null ? 0 : this.copied.length + this.end - this.start;
  }

  /** Copies the last range, so that its bytes may change before {@link flush}. */
  keep(): void {
    if (this.source !== null) this.add(NO_BYTES, 0, 0);
  }

  /** The bytes must not change before {@link flush}. */
  add(bytes: Buffer, start = 0, end = bytes.length): void {
    if (bytes !== this.source || start !== this.end) {
      if (this.source !== null) this.copied.append(this.source, this.start, this.end);
      this.source = bytes;
      this.start = start;
    }
    this.end = end;
  }

  flush(): void {
    const { source, copied } = this;
    if (source === null) return;
    this.source = null;
    if (copied.end === 0) {
      this.write(source, this.start, this.end);
      return;
    }
    copied.append(source, this.start, this.end);
    this.write(copied.buffer, copied.start, copied.end);
    copied.drop(copied.length);
  }

  trim(): void {
    this.copied.trim();
  }

  free(): void {
    this.source = null;
    this.copied.free();
  }

  private write(bytes: Buffer, start: number, end: number): void {
    const { connection } = this;
    const written = connection.tryWrite?.(bytes, end - start, start) ?? 0;
    // The connection keeps the buffer that it gets, so it gets a copy.
    if (start + written < end) connection.write(Buffer.from(bytes.subarray(start + written, end)));
  }
}
