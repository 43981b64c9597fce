/** Buffers the input of a paused virtual connection. The connection's window limits the amount. */
import { allocateBytes } from '../resp/buffer-operations.js';

/** Short pieces share a block, because an object for each would take many times their size. */
const BLOCK_BYTES = 16 * 1024;

export interface MemoryAccount {
  usedBytes: number;
}

export class ReceiveBuffer {
  private blocks: { readonly bytes: Buffer; used: number }[] = [];

  constructor(
    private readonly account: MemoryAccount,
    private readonly blockBytes = BLOCK_BYTES,
  ) {}

  get isEmpty(): boolean {
    return this.blocks.length === 0;
  }

  append(source: Buffer, start: number, end: number): void {
    const last = this.blocks.at(-1);
    const copied = last === undefined ? 0 : source.copy(last.bytes, last.used, start, end);
    if (last !== undefined) last.used += copied;
    if (start + copied === end) return;
    const bytes = allocateBytes(Math.max(this.blockBytes, end - start - copied));
    this.account.usedBytes += bytes.length;
    this.blocks.push({ bytes, used: source.copy(bytes, 0, start + copied, end) });
  }

  /** The oldest bytes; null if there are none. */
  take(): Buffer | null {
    const block = this.blocks.shift();
    if (block === undefined) return null;
    this.account.usedBytes -= block.bytes.length;
    return block.bytes.subarray(0, block.used);
  }

  clear(): void {
    for (const { bytes } of this.blocks) this.account.usedBytes -= bytes.length;
    this.blocks = [];
  }
}
