/** A reusable reference to some bytes: to a range of another buffer, or to a text or number in a buffer of its own. */
import { allocateBytes, NO_BYTES, writeLatin1 } from './buffer-operations.js';
import { integerLength, writeDouble, writeInteger } from './in-buffer-numbers.js';

const INLINE_BYTES = 4096;

export class ByteRange {
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  private readonly inline = allocateBytes(INLINE_BYTES);

  get length(): number {
    return this.end - this.start;
  }

  set(bytes: Buffer, start: number, end: number): this {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    return this;
  }

  /** Points the range at `length` bytes of its own buffer, from position 0, which the caller then writes. */
  reserve(length: number): this {
    return this.set(length > INLINE_BYTES ? allocateBytes(length) : this.inline, 0, length);
  }

  setText(text: string): this {
    writeLatin1(this.reserve(text.length).bytes, 0, text);
    return this;
  }

  setInteger(integer: number): this {
    const length = integerLength(integer);
    writeInteger(this.reserve(length).bytes, 0, integer, length);
    return this;
  }

  setDouble(double: number): this {
    return this.set(this.inline, 0, writeDouble(this.inline, 0, double));
  }

  /** An element of a compact encoding; a number stands for its digits. */
  setElement(element: string | number | bigint): this {
    return typeof element === 'number' ? this.setInteger(element) : this.setText(String(element));
  }

  /** Drops the reference to the bytes, so that a large buffer does not stay in memory. */
  clear(): void {
    this.set(NO_BYTES, 0, 0);
  }
}
