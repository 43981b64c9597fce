/**
 * The memory of all data: buffers outside of V8's heap, which their owners free explicitly and immediately.
 *
 * A block that nobody frees is left to the garbage collector, which is late but never an error. Whoever keeps another view of a block must
 * therefore keep the block too.
 */
import { isAllocationFailure } from '../../../base/platform/is-error.js';
import { allocateBytes, withView } from '../../../base/resp/buffer-operations.js';
import { SharedBuffer } from '../../../base/resp/shared-buffer.js';
import { classOf, MAX_CLASS_BYTES, roundedSize } from './block-sizes.js';
import { poisonFreed, poisonNew, storeChecks } from './memory-checks.js';
import { MIN_REGION_BYTES, type RegionAllocator } from './region-allocator.js';

/** The V8 heap memory of a block: its Buffer, its DataView and the record of its location. */
export const BLOCK_OVERHEAD_BYTES = 384;

/** Freed blocks up to this size are cached for reuse, because creating the objects of a new block costs more than most commands. */
const MAX_CACHED_BLOCK_BYTES = 128 * 1024;
const MAX_CACHED_BYTES = 1024 * 1024;
const MAX_SYNC_FREE_BYTES = 8 * 1024 * 1024;
/** Creating the objects of a new block takes about as long as copying this many bytes. */
const MOVE_COST_BYTES = 8 * 1024;

const kept: Buffer[][] = Array.from({ length: classOf(MAX_CACHED_BLOCK_BYTES) + 1 }, () => []);
let keptBytes = 0;
let frozenValues = 0;
const sharedBlocks: (Buffer | SharedBuffer)[] = [];
const postponedBlocks: Buffer[] = [];
let isPostponing = false;
const forgottenValues = new FinalizationRegistry<null>(endFrozen);
/** Null in a process that is not a dedicated server. There each block is a separate buffer. */
let regions: RegionAllocator | null = null;

export const blockCounts = {
  /** The budget of bytes that {@link relocateBlock} may still copy. A negative value means that it has left a block in place. */
  movableBytes: 0,
  /** Counts the rounds in which all values are relocated. */
  round: 0,
  /** The bytes of freed blocks that only the garbage collector can return to the system. */
  garbageBytes: 0,
  /** The bytes of all blocks that were ever made. */
  allocatedBytes: 0,
};

/** The system has refused to allocate a block. The collection that requested it may have stopped between two steps of a change. */
export class BlockAllocationError extends RangeError {}

/** Allocates all further blocks from regions. */
export function useRegions(source: RegionAllocator | null): void {
  dropCachedBlocks();
  regions = source;
}

/** Whether the memory of a freed block can be reused for later blocks of any size. */
export function usesRegions(): boolean {
  return regions !== null;
}

export function expectGrowth(sizeBytes: number): void {
  regions?.expectGrowth(sizeBytes);
}

/** A block of at least this size, and a multiple of eight bytes if the size is one. Its content is undefined. */
export function allocateBlock(minBytes: number): Buffer {
  if (minBytes > MAX_CLASS_BYTES) return newBlock(minBytes, null);
  const sizeBytes = roundedSize(minBytes);
  const block = sizeBytes > MAX_CACHED_BLOCK_BYTES ? undefined : kept[classOf(sizeBytes)].pop();
  if (block === undefined) return newBlock(sizeBytes, regions);
  keptBytes -= sizeBytes;
  return block;
}

/**
 * As {@link allocateBlock}, for a request or a reply. Its failure leaves no value half changed, so it is not a
 * {@link BlockAllocationError}.
 */
export function allocateBuffer(minBytes: number): Buffer {
  try {
    return allocateBlock(minBytes);
  } catch (error) {
    throw error instanceof BlockAllocationError ? error.cause : error;
  }
}

function newBlock(sizeBytes: number, source: RegionAllocator | null): Buffer {
  blockCounts.allocatedBytes += sizeBytes;
  try {
    const block = source?.allocate(sizeBytes) ?? dedicatedBuffer(sizeBytes);
    if (storeChecks.areOn) poisonNew(block);
    return block;
  } catch (cause) {
    throw isAllocationFailure(cause)
      ? new BlockAllocationError(`allocation failed for ${sizeBytes} bytes`, { cause })
      : cause;
  }
}

/**
 * Allocates at least a region's size, because the C library would not return a smaller buffer to the system. The extra pages are never
 * touched.
 */
function dedicatedBuffer(sizeBytes: number): Buffer {
  return regions === null || sizeBytes >= MIN_REGION_BYTES
    ? allocateBytes(sizeBytes)
    : withView(Buffer.allocUnsafeSlow(MIN_REGION_BYTES).subarray(0, sizeBytes));
}

/** Nobody may use the block afterwards. An empty buffer is ignored. */
export function freeBlock(block: Buffer): void {
  const { length } = block;
  if (length === 0) return;
  if (isPostponing) return void postponedBlocks.push(block);
  if (storeChecks.areOn) poisonFreed(block);
  if (length > MAX_CLASS_BYTES) blockCounts.garbageBytes += length;
  else if (length > MAX_CACHED_BLOCK_BYTES || storeChecks.areOn) regions?.free(block);
  else if (regions?.shouldRelocate(block) === true) regions.free(block);
  else {
    if (keptBytes + length > MAX_CACHED_BYTES) dropCachedBlocks();
    kept[classOf(length)].push(block);
    keptBytes += length;
  }
}

/** Frees a value. The blocks of a very large value are queued for {@link freePostponedBlocks}, so that no client waits for them. */
export function freeValue(value: { readonly sizeBytes: number; free(): void }): void {
  isPostponing = regions !== null && value.sizeBytes > MAX_SYNC_FREE_BYTES;
  value.free();
  isPostponing = false;
}

/** Frees up to `count` queued blocks. Returns false if there were none. */
export function freePostponedBlocks(count: number): boolean {
  const blocks = postponedBlocks.splice(-count);
  for (const block of blocks) freeBlock(block);
  return blocks.length > 0;
}

/** As {@link freeBlock}, for a block that a frozen value may still read. */
export function freeSharedBlock(block: Buffer | SharedBuffer): void {
  if (frozenValues > 0) {
    if (regions !== null || storeChecks.areOn) sharedBlocks.push(block);
  } else if (block instanceof SharedBuffer) block.release();
  else freeBlock(block);
}

export function hasFrozenValues(): boolean {
  return frozenValues > 0;
}

/** Shared blocks stay until {@link endFrozen} is called for this value, or until it is garbage. */
export function beginFrozen(value: object): void {
  frozenValues++;
  forgottenValues.register(value, null, value);
}

export function endFrozen(value: object | null): void {
  if (value !== null && !forgottenValues.unregister(value)) return;
  if (--frozenValues === 0) for (const block of sharedBlocks.splice(0)) freeSharedBlock(block);
}

/** Whether a block should be moved, so that the memory around it can be returned to the system or coalesced. */
export function shouldRelocate(block: Buffer): boolean {
  return (
    regions !== null && block.length > 0 && block.length <= MAX_CLASS_BYTES && regions.shouldRelocate(block)
  );
}

/**
 * Returns the block to use from now on: a copy, if this one should be moved. Frozen values can still read the old one.
 * @param shared given if others hold the block too. The caller's hold ends with the move.
 */
export function relocateBlock(block: Buffer, shared: SharedBuffer | null = null): Buffer {
  const { length } = block;
  if (regions === null || !shouldRelocate(block)) return block;
  if (blockCounts.movableBytes <= 0) {
    blockCounts.movableBytes = -1;
    return block;
  }
  const copy = regions.includes(block) ? regions.allocateInHole(length) : regions.allocate(length);
  const moved = copy ?? (frozenValues === 0 && shared === null ? regions.slide(block) : null);
  if (moved === null) return block;
  blockCounts.movableBytes = Math.max(0, blockCounts.movableBytes - length - MOVE_COST_BYTES);
  moved.set(block);
  if (copy !== null) freeSharedBlock(shared ?? block);
  return moved;
}

/** Must be called before regions are retired or drained. */
export function dropCachedBlocks(): void {
  for (const blocks of kept)
    for (let block = blocks.pop(); block !== undefined; block = blocks.pop()) regions?.free(block);
  keptBytes = 0;
}

export function wordsOf(block: Buffer): Int32Array {
  return new Int32Array(block.buffer, block.byteOffset, block.length >>> 2);
}
