/**
 * The memory of long strings and large collections: buffers outside of V8's heap, which their owners give back at once.
 *
 * A block that nobody gives back is left to the garbage collector. That is the right way for a block that a snapshot may
 * still read, and it is never an error.
 */
import { allocateBytes } from '../../resp/byte-ranges.js';

/** The heap memory of a block: a Buffer, its DataView and their ArrayBuffer. */
export const BLOCK_OVERHEAD_BYTES = 320;

const SMALLEST_BYTES = 64;
/** Larger blocks have exactly the size that was asked for, and are not kept for reuse. */
const LARGEST_KEPT_BYTES = 256 * 1024;
const MOST_KEPT_BYTES = 1024 * 1024;
/** There are 16 sizes for each doubling. */
const STEP_BITS = 4;

/** Free blocks by the class of their size. */
const kept: Buffer[][] = Array.from({ length: classOf(LARGEST_KEPT_BYTES) + 1 }, () => []);
let keptBytes = 0;

/** A block of at least this size, and a multiple of four bytes if the size is one. Its content is undefined. */
export function allocateBlock(leastBytes: number): Buffer {
  if (leastBytes > LARGEST_KEPT_BYTES) return allocateBytes(leastBytes);
  const last = Math.max(leastBytes, SMALLEST_BYTES + 1) - 1;
  const sizeBytes = (last | ((1 << shiftOf(last)) - 1)) + 1;
  const block = kept[classOf(sizeBytes)].pop();
  if (block === undefined) return allocateBytes(sizeBytes);
  keptBytes -= sizeBytes;
  return block;
}

/** Gives a block back. Nobody may use it afterwards. An empty buffer is ignored. */
export function freeBlock(block: Buffer): void {
  const { length } = block;
  if (length === 0 || length > LARGEST_KEPT_BYTES || keptBytes + length > MOST_KEPT_BYTES) return;
  kept[classOf(length)].push(block);
  keptBytes += length;
}

function shiftOf(lastByte: number): number {
  return 31 - STEP_BITS - Math.clz32(lastByte);
}

function classOf(sizeBytes: number): number {
  const shift = shiftOf(sizeBytes - 1);
  return (shift << STEP_BITS) + ((sizeBytes - 1) >>> shift);
}
