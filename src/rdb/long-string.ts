/** A long string value that is collected while its bytes arrive. */
import type { RdbInput } from './input.js';

/** The first allocation. Memory grows with the bytes received, not with the length that a header announces. */
const FIRST_BYTES = 1024 * 1024;
/**
 * The factor of each growth, which copies the bytes so far. Allocated memory costs almost nothing until it is written
 * to.
 */
const GROWTH = 4;

export class LongString {
  private bytes: Buffer;
  private filled = 0;

  constructor(private readonly lengthBytes: number) {
    this.bytes = Buffer.allocUnsafeSlow(Math.min(lengthBytes, FIRST_BYTES));
  }

  /** Takes the bytes that have arrived. Returns true when the string is complete. */
  takeFrom(input: RdbInput): boolean {
    const piece = input.someOf(this.lengthBytes - this.filled);
    const filled = this.filled + piece.length;
    if (filled > this.bytes.length) {
      const grown = Buffer.allocUnsafeSlow(
        Math.min(this.lengthBytes, Math.max(filled, this.bytes.length * GROWTH)),
      );
      this.bytes.copy(grown, 0, 0, this.filled);
      this.bytes = grown;
    }
    piece.copy(this.bytes, this.filled);
    this.filled = filled;
    return filled === this.lengthBytes;
  }

  /** The string. Valid when it is complete. */
  value(): Buffer {
    return this.bytes;
  }
}
