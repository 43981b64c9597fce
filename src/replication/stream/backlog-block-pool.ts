/**
 * The pool of buffers for a backlog's blocks.
 *
 * The C library does not return freed buffers of this size to the system. So the blocks for the configured size are permanent, and reused.
 * The overflow blocks for a lagging replica are cut from large slabs, which the system does get back when the lag is over.
 */
import { allocateBytes, withView } from '../../base/resp/buffer-operations.js';
import { blockCounts, usesRegions } from '../../data/keyspace/store/block-allocator.js';
import { MAX_PREPARED_BYTES, MIN_REGION_BYTES } from '../../data/keyspace/store/region-allocator.js';

/** The blocks per slab in a process that runs more than a server, such as an embedding application. */
const BLOCKS_PER_SMALL_SLAB = 16;
/** The permanent blocks exceed the configured backlog size by this fraction, for the usual lag of replicas. */
const LAG_FRACTION = 1 / 4;
/**
 * Pages are not prefaulted for a stream that uses fewer blocks than this between two runs, because its page faults are too few to matter.
 */
const MIN_PREPARED_DEMAND = 2;

export class BacklogBlockPool {
  /** Counts the blocks that were taken from slabs. */
  overflowCount = 0;
  private readonly maxPermanentCount: number;
  private permanentCount = 0;
  /** The blocks that were taken since {@link preparePages}. */
  private demand = 0;
  private readonly freePermanent: Buffer[] = [];
  private freeOverflow: Buffer[] = [];
  /** The part of the newest slab that was never used. Its pages take no memory. */
  private slabRemainder: Buffer | null = null;
  private slabBytes = 0;

  constructor(
    readonly blockBytes: number,
    backlogBytes: number,
  ) {
    this.maxPermanentCount = Math.ceil((backlogBytes * (1 + LAG_FRACTION)) / blockBytes) + 2;
  }

  /** The memory of the slabs that has been used so far. */
  get overflowBytes(): number {
    return this.slabBytes - (this.slabRemainder?.length ?? 0);
  }

  /** Periodic work while the backlog fills for the first time: touches the next blocks now, so that no client waits for their pages. */
  preparePages(): void {
    const { demand, blockBytes, freePermanent } = this;
    this.demand = 0;
    if (demand < MIN_PREPARED_DEMAND) return;
    const wanted = Math.min(2 * demand, MAX_PREPARED_BYTES / blockBytes);
    for (
      ;
      freePermanent.length < wanted && this.permanentCount < this.maxPermanentCount;
      this.permanentCount++
    )
      freePermanent.push(allocateBytes(blockBytes).fill(0));
  }

  take(): Buffer {
    this.demand++;
    return this.takePermanent() ?? this.takeOverflow();
  }

  takePermanent(): Buffer | null {
    const free = this.freePermanent.pop();
    if (free !== undefined || this.permanentCount === this.maxPermanentCount) return free ?? null;
    this.permanentCount++;
    return allocateBytes(this.blockBytes);
  }

  /** @param isReusable false if a socket may still read the buffer */
  release(bytes: Buffer, isReusable: boolean): void {
    if (isReusable) (isOverflow(bytes) ? this.freeOverflow : this.freePermanent).push(bytes);
    else if (!isOverflow(bytes)) this.permanentCount--;
  }

  /** Leaves the slabs to the garbage collector. None of their blocks may be in use. */
  releaseOverflow(): void {
    blockCounts.garbageBytes += this.slabBytes;
    this.freeOverflow = [];
    this.slabRemainder = null;
    this.slabBytes = 0;
  }

  private takeOverflow(): Buffer {
    const { blockBytes } = this;
    this.overflowCount++;
    const free = this.freeOverflow.pop();
    if (free !== undefined) return free;
    if (this.slabRemainder === null || this.slabRemainder.length < blockBytes) {
      this.slabRemainder = Buffer.allocUnsafeSlow(
        usesRegions() ? MIN_REGION_BYTES : BLOCKS_PER_SMALL_SLAB * blockBytes,
      );
      this.slabBytes += this.slabRemainder.length;
    }
    const bytes = withView(this.slabRemainder.subarray(0, blockBytes));
    this.slabRemainder = this.slabRemainder.subarray(blockBytes);
    return bytes;
  }
}

export function isOverflow(bytes: Buffer): boolean {
  return bytes.buffer.byteLength > bytes.length;
}
