/**
 * Random numbers from the operating system's generator. They are read in blocks, because a system call per number would
 * be slow.
 */
import { randomFillSync } from 'node:crypto';
import type { Randomness, Secret } from '../platform.js';

const POOL_BYTES = 4096;
const BYTES_PER_FRACTION = 6;
const FRACTION_RANGE = 2 ** (8 * BYTES_PER_FRACTION);

export class NodeRandomness implements Randomness {
  private readonly pool = Buffer.alloc(POOL_BYTES);
  private readonly view = new DataView(this.pool.buffer, this.pool.byteOffset, POOL_BYTES);
  private position = POOL_BYTES;

  fraction(): number {
    const at = this.consume(BYTES_PER_FRACTION);
    return (this.view.getUint32(at, true) * 2 ** 16 + this.view.getUint16(at + 4, true)) / FRACTION_RANGE;
  }

  integer(bound: number): number {
    return Math.floor(this.fraction() * bound);
  }

  secret(): Secret {
    return randomFillSync(new Int32Array(2));
  }

  hex(length: number): string {
    let text = '';
    while (text.length < length) {
      const byteCount = Math.min(Math.ceil((length - text.length) / 2), POOL_BYTES);
      const start = this.consume(byteCount);
      text += this.pool.toString('hex', start, start + byteCount);
    }
    return text.slice(0, length);
  }

  /** Returns the position of that many unused bytes in the pool. */
  private consume(byteCount: number): number {
    if (this.position + byteCount > POOL_BYTES) {
      randomFillSync(this.pool);
      this.position = 0;
    }
    const start = this.position;
    this.position += byteCount;
    return start;
  }
}
