import { expandLzf } from '../../src/data/rdb/lzf.js';

/** Expands `input` to exactly `length` bytes. */
export function decompressLzf(input: Buffer, length: number): Buffer {
  const output = Buffer.allocUnsafe(length);
  expandLzf(input, 0, input.length, output, length);
  return output;
}
