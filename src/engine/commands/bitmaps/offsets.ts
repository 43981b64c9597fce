/** Bit offsets in arguments, and the bits at an offset. Offsets go beyond 2^32, so their byte cannot be found with a shift. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Value } from '../../../data/keyspace/value.js';
import { integerIn } from '../../../base/resp/in-buffer-numbers.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { maxValueBytes } from '../value-length.js';

/** Kernels get long strings in pieces that stay in the processor's first cache. */
export const PIECE_BYTES = 8 * 1024;

export const SETBIT = keyEvent('String', 'setbit');

/**
 * An offset; NaN after an error reply.
 * @param fieldBits the unit of the form `#3`; 0 for commands without that form
 */
export function bitOffsetAt(client: Client, request: Request, index: number, fieldBits = 0): number {
  const offset =
    fieldBits !== 0 && request.startsWith(index, '#')
      ? integerIn(request.buffer, request.startOf(index) + 1, request.endOf(index)) * fieldBits
      : request.safeInteger(index);
  if (offset >= 0 && offset < maxValueBytes(client) * 8) return offset;
  client.reply.error('ERR bit offset is not an integer or out of range');
  return NaN;
}

export function byteOf(offset: number): number {
  return Math.floor(offset / 8);
}

/** Up to 32 bits as an unsigned number. Zeros follow the end of the string. */
export function readBits({ bytes, start, length }: Value, offset: number, count: number): number {
  let result = 0;
  for (let i = byteOf(offset), skipped = offset & 7, left = count; left > 0; i++, skipped = 0) {
    const takenBits = Math.min(8 - skipped, left);
    const byte = i < length ? bytes[start + i] : 0;
    result = (result << takenBits) | ((byte >> (8 - skipped - takenBits)) & ((1 << takenBits) - 1));
    left -= takenBits;
  }
  return result >>> 0;
}

/** Writes the lowest bits of a number, up to 32. The string must be long enough. */
export function writeBits({ bytes, start }: Value, offset: number, count: number, bits: number): void {
  for (let at = start + byteOf(offset), skipped = offset & 7, left = count; left > 0; at++, skipped = 0) {
    const takenBits = Math.min(8 - skipped, left);
    const shift = 8 - skipped - takenBits;
    const mask = ((1 << takenBits) - 1) << shift;
    left -= takenBits;
    bytes[at] = (bytes[at] & ~mask) | (((bits >>> left) << shift) & mask);
  }
}
