/**
 * CRC-64 "Jones", the checksum of RDB files and DUMP payloads: reflected polynomial 95ac9329ac4bc9b5, initial value 0,
 * no final xor. `crc64("123456789")` is e9c6d914c4b8d9ca.
 */

import { STAGE_BYTES, Word } from '../kernels/code/areas.js';
import { MIN_FOLDED_BYTES } from '../kernels/code/folding.js';
import { kernels, setWordOf, staged, wordOf } from '../kernels/workspace.js';
import { viewOf } from '../../base/resp/buffer-operations.js';

export class Crc64 {
  private low = 0;
  private high = 0;

  update(bytes: Buffer, start = 0, end = bytes.length): void {
    setWordOf(Word.Checksum, 0, this.low);
    setWordOf(Word.Checksum, 1, this.high);
    for (let from = start; from < end; from += STAGE_BYTES) {
      const length = Math.min(STAGE_BYTES, end - from);
      const at = staged(bytes, from, length);
      if (length < MIN_FOLDED_BYTES) kernels.extendCrc64(at, at + length);
      else {
        const rest = kernels.foldForCrc(at, at + length, 64);
        setWordOf(Word.Checksum, 0, 0);
        setWordOf(Word.Checksum, 1, 0);
        kernels.extendCrc64(rest, wordOf(Word.Next));
      }
    }
    this.low = wordOf(Word.Checksum, 0);
    this.high = wordOf(Word.Checksum, 1);
  }

  /** Writes the checksum in the form that files use: 8 bytes, least significant first. */
  writeTo(bytes: Buffer, offset: number): void {
    viewOf(bytes).setInt32(offset, this.low, true);
    viewOf(bytes).setInt32(offset + 4, this.high, true);
  }

  equals(bytes: Buffer, offset: number): boolean {
    const view = viewOf(bytes);
    return view.getInt32(offset, true) === this.low && view.getInt32(offset + 4, true) === this.high;
  }
}
