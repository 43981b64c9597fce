/** The content of a pub/sub message on its way through a server. */
import { writeLatin1 } from './buffer-operations.js';
import type { SharedBuffer } from './shared-buffer.js';
import { sliceBytes } from './bytes-to-string.js';

/**
 * A long payload stays in the buffer in which it has arrived, because a string would need new memory. It is valid only during the call
 * that passes it.
 */
export interface PayloadRange {
  readonly bytes: Buffer;
  readonly start: number;
  readonly length: number;
  /** Set if replies may hold the buffer. */
  readonly shared: SharedBuffer | null;
}

export type Payload = string | PayloadRange;

/** The payload as a string, or as a range of the buffer if it has at least `minRangeBytes`. */
export function payloadIn(
  bytes: Buffer,
  start: number,
  end: number,
  minRangeBytes: number,
  shared: SharedBuffer | null = null,
): Payload {
  const length = end - start;
  return length < minRangeBytes ? sliceBytes(bytes, start, length) : { bytes, start, length, shared };
}

/** A copy that stays valid. */
export function payloadText(payload: Payload): string {
  return typeof payload === 'string' ? payload : sliceBytes(payload.bytes, payload.start, payload.length);
}

/** Returns the position after the copy. */
export function copyPayload(payload: Payload, target: Buffer, at: number): number {
  if (typeof payload === 'string') return writeLatin1(target, at, payload);
  return at + payload.bytes.copy(target, at, payload.start, payload.start + payload.length);
}
