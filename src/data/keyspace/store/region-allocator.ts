/**
 * Allocates blocks from large buffers (regions), and coalesces the holes that freed blocks leave, so that memory of one size serves any
 * other. When the holes are too small for the requested blocks, the sparsest windows of the regions are drained: they serve no blocks for a
 * while, and the owners move their blocks into other holes.
 *
 * Node has no call that returns memory to the system. The C library does so by itself only for a buffer of more than 32 MiB, when the
 * garbage collector has freed it. So a region has at least that size; its pages take no memory before they are written to. A sparse region
 * is retired: it serves no more blocks, the owners move their blocks, and the collector frees it.
 */
import { isAllocationFailure } from '../../../base/platform/is-error.js';
import { withView } from '../../../base/resp/buffer-operations.js';
import { classOf, classOfHole, CLASS_COUNT } from './block-sizes.js';

export const MIN_REGION_BYTES = 33 * 1024 * 1024;
const MAX_REGION_BYTES = 1024 * 1024 * 1024;
/** The size of a new region as a fraction of all regions, because V8 collects garbage after every 64 MiB of new buffers. */
const GROWTH = 1 / 16;
/** A load reserves regions in advance, to avoid repeated garbage collections: as many bytes as it has, and at least this many. */
const MIN_ADVANCE_BYTES = 256 * 1024 * 1024;
const MIN_WINDOW_BYTES = 4 * 1024 * 1024;
/** Draining takes a while. So for blocks of at least this size it begins while the holes still have room for a few. */
const EARLY_DRAIN_BYTES = 128 * 1024;
const EARLY_DRAIN_BLOCKS = 4;
export const MAX_PREPARED_BYTES = 4 * 1024 * 1024;
const PAGE_BYTES = 4096;
/** The position of a hole that is in no list, because its window is being drained. */
const PARKED = -1;

class Region {
  usedBytes = 0;
  /** The memory from this offset on has never been used. */
  touchedBytes = 0;
  readonly blocks = new Map<number, Extent>();
  readonly holesByStart = new Map<number, Extent>();
  readonly holesByEnd = new Map<number, Extent>();
  readonly drainedWindows = new Set<number>();

  /** @param buffer null when the region is retired */
  constructor(public buffer: ArrayBuffer | null) {}
}

interface Extent {
  readonly region: Region;
  readonly start: number;
  readonly sizeBytes: number;
  /** The position of a hole in its list. */
  position: number;
}

export class RegionAllocator {
  /** The bytes of all blocks, and those that the process has taken for them. Retired regions do not count. */
  usedBytes = 0;
  touchedBytes = 0;
  /** The size of the last block that fitted into no hole. The reader resets it to 0. */
  unfittingBytes = 0;
  /** The untouched memory that long blocks have taken since {@link preparePages}. */
  private longGrowthBytes = 0;
  private isDraining = false;
  private hasRetired = false;
  private wantedBytes = EARLY_DRAIN_BYTES;
  private windowBytes = MIN_WINDOW_BYTES;
  private readonly regions = new Map<ArrayBufferLike, Region>();
  private newest: Region | null = null;
  /** During a load: the buffers for the next regions, and the bytes that may still be made in advance. */
  private spareBuffers: ArrayBuffer[] = [];
  private expectedBytes = 0;
  /** The free lists: for each size class, the holes that have room for a block of it. */
  private readonly holes: Extent[][] = Array.from({ length: CLASS_COUNT }, () => []);
  /** Frees the blocks that their owners never freed. */
  private readonly abandoned = new FinalizationRegistry<Extent>((extent) => {
    if (extent.region.blocks.get(extent.start) === extent) this.release(extent);
  });

  /** @param sizeBytes the size of a class */
  allocate(sizeBytes: number): Buffer {
    if (sizeBytes >= EARLY_DRAIN_BYTES && !this.hasRoom(sizeBytes, EARLY_DRAIN_BLOCKS))
      this.unfittingBytes = sizeBytes;
    return this.blockOf(this.allocateFromHole(sizeBytes) ?? this.allocateUntouched(sizeBytes));
  }

  /**
   * Periodic work while long blocks consume untouched memory: prefaults the next pages. Otherwise a client would wait for the page faults,
   * which take twenty times as long as copying its value.
   */
  preparePages(): void {
    const { newest, longGrowthBytes } = this;
    this.longGrowthBytes = 0;
    if (longGrowthBytes === 0 || newest === null || newest.buffer === null) return;
    const untouched = new Uint8Array(newest.buffer, newest.touchedBytes);
    const end = Math.min(untouched.length, 2 * longGrowthBytes, MAX_PREPARED_BYTES);
    for (let at = 0; at < end; at += PAGE_BYTES) untouched[at] = 0;
  }

  /** Announces about how much memory a load will need; 0 at its end. */
  expectGrowth(sizeBytes: number): void {
    this.expectedBytes = sizeBytes;
    this.spareBuffers = [];
  }

  /** Allocates a block in one of the holes that are too small for the requested large blocks; null if none has room. */
  allocateInHole(sizeBytes: number): Buffer | null {
    const extent = this.allocateFromHole(sizeBytes, classOf(this.wantedBytes));
    return extent === null ? null : this.blockOf(extent);
  }

  /** Frees a block and returns a new one at the start of the preceding hole, which merges two holes. Null if no hole precedes it. */
  slide(block: Buffer): Buffer | null {
    const region = this.regions.get(block.buffer) as Region;
    const start = region.holesByEnd.get(block.byteOffset)?.start;
    if (start === undefined) return null;
    this.free(block);
    return this.blockOf(this.cut(region.holesByStart.get(start) as Extent, block.length));
  }

  /** Whether a block should move: it lies in a retired region or in a window that is being drained. */
  shouldRelocate(block: Buffer): boolean {
    if (!this.isDraining && !this.hasRetired) return false;
    const region = this.regions.get(block.buffer);
    return region === undefined || this.isDrained(region, block.byteOffset, block.length);
  }

  /** False for a block of a retired region. */
  includes(block: Buffer): boolean {
    return this.regions.has(block.buffer);
  }

  free(block: Buffer): void {
    const region = this.regions.get(block.buffer);
    if (region === undefined) return;
    const extent = region.blocks.get(block.byteOffset);
    if (extent?.sizeBytes !== block.length) throw new Error('regions: the block is not in use');
    this.release(extent);
  }

  /**
   * Retires the sparsest regions, until at most `allowedBytes` lie in holes or about `movedBytes` have to move.
   * @returns whether any region was retired
   */
  retire(allowedBytes: number, movedBytes: number): boolean {
    const share = ({ usedBytes, touchedBytes }: Region): number => usedBytes / touchedBytes;
    const before = this.regions.size;
    let leftBytes = movedBytes;
    for (const region of [...this.regions.values()].sort((a, b) => share(a) - share(b))) {
      if (this.touchedBytes - this.usedBytes <= allowedBytes || leftBytes <= 0) break;
      leftBytes -= region.usedBytes;
      for (const hole of region.holesByStart.values()) this.removeHole(hole);
      region.blocks.clear();
      this.usedBytes -= region.usedBytes;
      this.touchedBytes -= region.touchedBytes;
      this.regions.delete(region.buffer as ArrayBuffer);
      region.buffer = null;
      this.hasRetired = true;
    }
    return this.regions.size < before;
  }

  /** Begins to drain windows that are large enough for blocks of a size. Their blocks must fit into the holes of the other windows. */
  beginDraining(sizeBytes: number): void {
    this.isDraining = true;
    this.wantedBytes = sizeBytes;
    let smallHoleBytes = 0;
    const windowBytes = (this.windowBytes = Math.max(MIN_WINDOW_BYTES, 4 * sizeBytes));
    const windows: { region: Region; number: number; holeBytes: number }[] = [];
    for (const region of this.regions.values()) {
      const first = windows.length;
      for (let number = 0; number * windowBytes < region.touchedBytes; number++)
        windows.push({ region, number, holeBytes: 0 });
      for (const hole of region.holesByStart.values()) {
        if (hole.sizeBytes >= sizeBytes) continue;
        windows[first + Math.floor(hole.start / windowBytes)].holeBytes += hole.sizeBytes;
        smallHoleBytes += hole.sizeBytes;
      }
    }
    windows.sort((a, b) => b.holeBytes - a.holeBytes);
    const count = Math.max(1, Math.floor(smallHoleBytes / windowBytes));
    for (const { region, number } of windows.slice(0, count)) region.drainedWindows.add(number);
    for (const region of this.regions.values()) this.listHolesAgain(region, region.drainedWindows.size > 0);
  }

  /** Returns whether the holes have room for the wanted blocks now. */
  endDraining(): boolean {
    for (const region of this.regions.values()) {
      const wasDrained = region.drainedWindows.size > 0;
      region.drainedWindows.clear();
      this.listHolesAgain(region, wasDrained);
    }
    this.isDraining = false;
    this.unfittingBytes = 0;
    return this.hasRoom(this.wantedBytes, 1);
  }

  private listHolesAgain(region: Region, hasChanged: boolean): void {
    for (const hole of hasChanged ? [...region.holesByStart.values()] : []) {
      if ((hole.position === PARKED) === this.isParked(region, hole.start, hole.sizeBytes)) continue;
      this.removeHole(hole);
      this.addHole(region, hole.start, hole.start + hole.sizeBytes);
    }
  }

  /** A hole of the requested size is the goal of draining, so it is not parked and serves blocks immediately. */
  private isParked(region: Region, start: number, sizeBytes: number): boolean {
    return sizeBytes < this.wantedBytes && this.isDrained(region, start, sizeBytes);
  }

  private isDrained({ drainedWindows }: Region, start: number, sizeBytes: number): boolean {
    const { windowBytes } = this;
    if (drainedWindows.size === 0) return false;
    return (
      drainedWindows.has(Math.floor(start / windowBytes)) ||
      drainedWindows.has(Math.floor((start + sizeBytes - 1) / windowBytes))
    );
  }

  private blockOf(extent: Extent): Buffer {
    const { region, start, sizeBytes } = extent;
    region.blocks.set(start, extent);
    region.usedBytes += sizeBytes;
    this.usedBytes += sizeBytes;
    const block = withView(Buffer.from(region.buffer as ArrayBuffer, start, sizeBytes));
    this.abandoned.register(block, extent);
    return block;
  }

  private hasRoom(sizeBytes: number, blocks: number): boolean {
    let missing = blocks;
    for (let sizeClass = classOf(sizeBytes); sizeClass < CLASS_COUNT; sizeClass++) {
      for (const hole of this.holes[sizeClass])
        if ((missing -= Math.floor(hole.sizeBytes / sizeBytes)) <= 0) return true;
    }
    return false;
  }

  private allocateFromHole(sizeBytes: number, endClass = CLASS_COUNT): Extent | null {
    for (let sizeClass = classOf(sizeBytes); sizeClass < endClass; sizeClass++) {
      const hole = this.holes[sizeClass].at(-1);
      if (hole !== undefined) return this.cut(hole, sizeBytes);
    }
    return null;
  }

  private cut(hole: Extent, sizeBytes: number): Extent {
    const { region, start } = hole;
    this.removeHole(hole);
    if (hole.sizeBytes > sizeBytes) this.addHole(region, start + sizeBytes, start + hole.sizeBytes);
    return { region, start, sizeBytes, position: 0 };
  }

  private allocateUntouched(sizeBytes: number): Extent {
    this.unfittingBytes = sizeBytes;
    if (sizeBytes >= EARLY_DRAIN_BYTES) this.longGrowthBytes += sizeBytes;
    let region = this.newest;
    if (region === null || region.touchedBytes + sizeBytes > (region.buffer?.byteLength ?? 0)) {
      const buffer = this.spareBuffers.pop() ?? this.newBuffer();
      this.newest = region = new Region(buffer);
      this.regions.set(buffer, region);
    }
    const start = region.touchedBytes;
    region.touchedBytes += sizeBytes;
    this.touchedBytes += sizeBytes;
    return { region, start, sizeBytes, position: 0 };
  }

  private newBuffer(): ArrayBuffer {
    const grownBytes = Math.min(Math.floor(this.touchedBytes * GROWTH), MAX_REGION_BYTES);
    const sizeBytes = Math.max(MIN_REGION_BYTES, grownBytes);
    const { buffer } = Buffer.allocUnsafeSlow(sizeBytes);
    const advanceBytes = this.regions.size === 0 ? 0 : Math.max(MIN_ADVANCE_BYTES, this.touchedBytes);
    this.expectedBytes -= sizeBytes;
    try {
      for (let bytes = 0; bytes < advanceBytes && this.expectedBytes > 0; bytes += sizeBytes) {
        this.spareBuffers.push(Buffer.allocUnsafeSlow(sizeBytes).buffer);
        this.expectedBytes -= sizeBytes;
      }
    } catch (error) {
      if (!isAllocationFailure(error)) throw error;
      // The process is near a memory limit, so the regions reserved in advance are released for the heap.
      this.expectGrowth(0);
    }
    return buffer;
  }

  private release({ region, start, sizeBytes }: Extent): void {
    region.blocks.delete(start);
    region.usedBytes -= sizeBytes;
    this.usedBytes -= sizeBytes;
    const before = region.holesByEnd.get(start);
    const after = region.holesByStart.get(start + sizeBytes);
    if (before !== undefined) this.removeHole(before);
    if (after !== undefined) this.removeHole(after);
    this.addHole(region, before?.start ?? start, start + sizeBytes + (after?.sizeBytes ?? 0));
  }

  private addHole(region: Region, start: number, end: number): void {
    const list = this.holes[classOfHole(end - start)];
    const hole = { region, start, sizeBytes: end - start, position: list.length };
    if (this.isParked(region, start, end - start)) hole.position = PARKED;
    else list.push(hole);
    region.holesByStart.set(start, hole);
    region.holesByEnd.set(end, hole);
  }

  private removeHole(hole: Extent): void {
    const list = this.holes[classOfHole(hole.sizeBytes)];
    const last = hole.position === PARKED ? hole : (list.pop() as Extent);
    if (last !== hole) list[(last.position = hole.position)] = last;
    hole.region.holesByStart.delete(hole.start);
    hole.region.holesByEnd.delete(hole.start + hole.sizeBytes);
  }
}
