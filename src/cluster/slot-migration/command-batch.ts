/**
 * Encodes the commands that create keys at the target of a slot migration, and collects them in large buffers. Small
 * strings are sent as SET, which costs both sides the least. Other values are sent as RESTORE.
 */
import type { Value } from '../../data/keyspace/value.js';
import type { DumpEncoder } from '../../engine/persistence/rdb/dump-payload.js';
import { writeLatin1 } from '../../base/resp/buffer-operations.js';
import { encodeCommands } from '../../base/resp/command-writer.js';
import { writeHeader } from '../../base/resp/in-buffer-numbers.js';

const BATCH_BYTES = 128 * 1024;
/** Upper limit for the bytes of a command besides its key and its value. */
const FRAME_BYTES = 160;
const BULK = 36;
const RESTORE_END = '\r\n$7\r\nREPLACE\r\n$6\r\nABSTTL\r\n';

export class CommandBatch {
  private buffer = Buffer.allocUnsafeSlow(BATCH_BYTES);
  private used = 0;
  /** All bytes that were ever added. */
  totalBytes = 0;

  /** @param onFull gets each full buffer, and owns it unless it returns true */
  constructor(private readonly onFull: (bytes: Buffer) => boolean) {}

  add(args: readonly string[]): void {
    this.raw(encodeCommands([args]));
  }

  /** @param expireAtMs 0: the key does not expire */
  set(key: string, value: Value, expireAtMs: number): void {
    const { length } = value;
    this.reserve(key.length + length + FRAME_BYTES);
    const { buffer } = this;
    const head = `*${expireAtMs === 0 ? 3 : 5}\r\n${bulk('SET')}${bulk(key)}`;
    const at = writeHeader(buffer, writeLatin1(buffer, this.used, head), BULK, length);
    value.bytes.copy(buffer, at, value.start, value.end);
    const tail = expireAtMs === 0 ? '\r\n' : `\r\n${bulk('PXAT')}${bulk(String(expireAtMs))}`;
    this.advance(writeLatin1(buffer, at + length, tail));
  }

  /** @param expireAtMs 0: the key does not expire */
  restore(key: string, expireAtMs: number, dumps: DumpEncoder, payloadBytes: number): void {
    this.reserve(key.length + payloadBytes + FRAME_BYTES);
    const at = this.restoreHead(key, expireAtMs, payloadBytes);
    dumps.moveTo(this.buffer, at);
    this.advance(writeLatin1(this.buffer, at + payloadBytes, RESTORE_END));
  }

  /** Starts a RESTORE command. {@link raw} must add the payload, and {@link restoreTail} the end. */
  beginRestore(key: string, expireAtMs: number, payloadBytes: number): void {
    this.reserve(key.length + FRAME_BYTES);
    this.advance(this.restoreHead(key, expireAtMs, payloadBytes));
  }

  restoreTail(): void {
    this.reserve(FRAME_BYTES);
    this.advance(writeLatin1(this.buffer, this.used, RESTORE_END));
  }

  /** The bytes are copied. */
  raw(bytes: Buffer): void {
    this.reserve(bytes.length);
    bytes.copy(this.buffer, this.used);
    this.advance(this.used + bytes.length);
  }

  /** Passes the collected bytes to `onFull`. */
  flush(): void {
    if (this.used === 0) return;
    const full = this.buffer.subarray(0, this.used);
    const rest = this.buffer.subarray(this.used);
    this.used = 0;
    // Reuse the buffer if possible, because new buffers for gigabytes of data would keep the garbage collector busy.
    if (this.onFull(full)) return;
    this.buffer = rest.length >= BATCH_BYTES / 2 ? rest : Buffer.allocUnsafeSlow(BATCH_BYTES);
  }

  /** The command up to the payload. Returns the position of the payload. */
  private restoreHead(key: string, expireAtMs: number, payloadBytes: number): number {
    const head = `*6\r\n${bulk('RESTORE')}${bulk(key)}${bulk(String(expireAtMs))}`;
    return writeHeader(this.buffer, writeLatin1(this.buffer, this.used, head), BULK, payloadBytes);
  }

  private advance(to: number): void {
    this.totalBytes += to - this.used;
    this.used = to;
  }

  private reserve(count: number): void {
    if (this.used + count <= this.buffer.length) return;
    this.flush();
    if (count > this.buffer.length) this.buffer = Buffer.allocUnsafeSlow(Math.max(BATCH_BYTES, count));
  }
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}
