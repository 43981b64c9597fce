/** Collects the bytes for one connection and writes them together. Ranges that follow each other are not copied. */
import type { Connection } from '../../base/platform/platform.js';
import { writeAll } from '../../base/platform/write-all.js';
import { NO_BYTES } from '../../base/resp/buffer-operations.js';
import { releaseAll, type SharedBuffer } from '../../base/resp/shared-buffer.js';
import { ByteQueue, type MemoryAccount } from './byte-queue.js';

/** A connection may keep a buffer that is up to this many times as large as the bytes that it has to send. */
const MAX_HELD_FACTOR = 4;

export type ReplyOutput = Pick<Output, 'add' | 'flush'>;

export class Output {
  private readonly copied: ByteQueue;
  /** The buffer of the last added range, which is not copied yet and follows the copied bytes. */
  private source: Buffer | null = null;
  private start = 0;
  private end = 0;
  /** The buffers from which the connection may still send. */
  private readonly holds: SharedBuffer[] = [];
  private readonly minSharedBytes: number;

  constructor(
    private readonly connection: Connection,
    private readonly account: MemoryAccount,
  ) {
    this.copied = new ByteQueue(account);
    this.minSharedBytes = account.pool?.minSharedBytes ?? Infinity;
  }

  /** The bytes that are not written yet. */
  get length(): number {
    return this.source === null ? 0 : this.copied.length + this.end - this.start;
  }

  /** Copies the last range, so that its bytes may change before {@link flush}. */
  keep(): void {
    if (this.source !== null) this.add(NO_BYTES, 0, 0);
  }

  /** The bytes must not change before {@link flush}. A large range may be written earlier, because that saves a copy. */
  add(bytes: Buffer, start = 0, end = bytes.length): void {
    if (bytes !== this.source || start !== this.end) {
      if (this.source !== null) this.setAside(this.source);
      this.source = bytes;
      this.start = start;
    }
    this.end = end;
  }

  flush(): void {
    const { source, copied } = this;
    if (this.holds.length > 0) this.releaseSent();
    if (source === null) return;
    this.source = null;
    if (this.end - this.start >= this.minSharedBytes) return this.writeLarge(source);
    if (copied.end === 0) {
      this.write(source, this.start, this.end);
      return;
    }
    copied.append(source, this.start, this.end);
    this.write(copied.buffer, copied.start, copied.end);
    copied.drop(copied.length);
  }

  trim(): void {
    this.releaseSent();
    this.copied.trim();
  }

  free(): void {
    this.source = null;
    this.releaseSent();
    this.copied.free();
  }

  private setAside(source: Buffer): void {
    if (this.end - this.start >= this.minSharedBytes) this.writeLarge(source);
    else this.copied.append(source, this.start, this.end);
  }

  /** Writes the copied bytes and the last range. */
  private writeLarge(source: Buffer): void {
    const { copied, start, end } = this;
    if (copied.end === 0) return this.write(source, start, end);
    writeAll(this.connection, [
      this.lend(copied.buffer, copied.start, copied.end),
      this.lend(source, start, end),
    ]);
    this.releaseSent();
    copied.drop(copied.length);
  }

  /** A view of a range, or of a copy, that stays unchanged until the connection has drained. */
  private lend(bytes: Buffer, start: number, end: number): Buffer {
    const { pool } = this.account;
    const length = end - start;
    if (pool === undefined || length < this.minSharedBytes / 2)
      return Buffer.from(bytes.subarray(start, end));
    const owner = pool.ownerOf(bytes);
    if (owner !== null && owner.bytes.length <= MAX_HELD_FACTOR * length) {
      this.holds.push(owner.hold());
      return bytes.subarray(start, end);
    }
    const copy = pool.acquire(length);
    this.holds.push(copy);
    return copy.bytes.subarray(0, bytes.copy(copy.bytes, 0, start, end));
  }

  private releaseSent(): void {
    if (this.connection.bufferedBytes === 0) releaseAll(this.holds);
  }

  private write(bytes: Buffer, start: number, end: number): void {
    const { connection } = this;
    const written = connection.tryWrite?.(bytes, end - start, start) ?? 0;
    if (start + written < end) connection.write(this.lend(bytes, start + written, end));
  }
}
