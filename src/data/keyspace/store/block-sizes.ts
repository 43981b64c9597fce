/** The sizes of blocks: 16 classes for each doubling, so a block is on average 2 % larger than it has to be. */

const STEP_BITS = 4;
const MIN_STEP_BITS = 3;
const MIN_BLOCK_BYTES = 64;
/** A larger block has no class, and is a buffer of its own. */
export const MAX_CLASS_BYTES = 16 * 1024 * 1024;
export const CLASS_COUNT = classOf(MAX_CLASS_BYTES) + 1;

/** The size of the smallest class that holds `minBytes`. It is a multiple of eight. */
export function roundedSize(minBytes: number): number {
  const last = Math.max(minBytes, MIN_BLOCK_BYTES) - 1;
  return (last | ((1 << shiftOf(last)) - 1)) + 1;
}

/** The smallest class that holds this size. */
export function classOf(sizeBytes: number): number {
  const shift = shiftOf(sizeBytes - 1);
  return ((shift - MIN_STEP_BITS) << STEP_BITS) + ((sizeBytes - 1) >>> shift);
}

/** The largest class that fits into a hole of this size. */
export function classOfHole(sizeBytes: number): number {
  return sizeBytes >= MAX_CLASS_BYTES ? CLASS_COUNT - 1 : classOf(sizeBytes + 1) - 1;
}

function shiftOf(lastByte: number): number {
  return Math.max(MIN_STEP_BITS, 31 - STEP_BITS - Math.clz32(lastByte));
}
