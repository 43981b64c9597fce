/**
 * Cuts blocks from large buffers, and joins the holes that freed blocks leave, so that memory of one size serves any other.
 *
 * Node has no call that gives memory back to the system. The C library does so by itself only for a buffer of more than
 * 32 MiB, when the garbage collector has freed it. So a region has at least that size; its pages take no memory before they
 * are written to. A sparse region is retired: it serves no more blocks, its owners move theirs, and the collector frees it.
 */
import { withView } from '../../resp/byte-ranges.js';
import { classOf, classOfHole, CLASS_COUNT } from './block-sizes.js';

const SMALLEST_REGION_BYTES = 33 * 1024 * 1024;
const LARGEST_REGION_BYTES = 1024 * 1024 * 1024;
/** A new region has this share of all regions, because V8 collects garbage whenever it has been given 64 MiB more. */
const GROWTH = 1 / 16;

class Region {
  usedBytes = 0;
  /** Nothing from here on was ever used. */
  touchedBytes = 0;
  readonly blocks = new Map<number, Extent>();
  readonly holesByStart = new Map<number, Extent>();
  readonly holesByEnd = new Map<number, Extent>();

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

export class Regions {
  /** The bytes of all blocks, and those that the process has taken for them. Retired regions do not count. */
  usedBytes = 0;
  touchedBytes = 0;
  private readonly regions = new Map<ArrayBufferLike, Region>();
  private newest: Region | null = null;
  /** By class: the holes that have room for a block of it. */
  private readonly holes: Extent[][] = Array.from({ length: CLASS_COUNT }, () => []);
  /** Frees the blocks that nobody gave back. */
  private readonly abandoned = new FinalizationRegistry<Extent>((extent) => {
    if (extent.region.blocks.get(extent.start) === extent) this.release(extent);
  });

  /** @param sizeBytes the size of a class */
  allocate(sizeBytes: number): Buffer {
    const extent = this.takeHole(sizeBytes) ?? this.takeUntouched(sizeBytes);
    const { region, start } = extent;
    region.blocks.set(start, extent);
    region.usedBytes += sizeBytes;
    this.usedBytes += sizeBytes;
    const block = withView(Buffer.from(region.buffer as ArrayBuffer, start, sizeBytes));
    this.abandoned.register(block, extent);
    return block;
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
   * @returns whether there was one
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
    }
    return this.regions.size < before;
  }

  private takeHole(sizeBytes: number): Extent | null {
    for (let sizeClass = classOf(sizeBytes); sizeClass < CLASS_COUNT; sizeClass++) {
      const hole = this.holes[sizeClass].at(-1);
      if (hole === undefined) continue;
      const { region, start } = hole;
      this.removeHole(hole);
      if (hole.sizeBytes > sizeBytes) this.addHole(region, start + sizeBytes, start + hole.sizeBytes);
      return { region, start, sizeBytes, position: 0 };
    }
    return null;
  }

  private takeUntouched(sizeBytes: number): Extent {
    let region = this.newest;
    if (region === null || region.touchedBytes + sizeBytes > (region.buffer?.byteLength ?? 0)) {
      const grownBytes = Math.min(Math.floor(this.touchedBytes * GROWTH), LARGEST_REGION_BYTES);
      const { buffer } = Buffer.allocUnsafeSlow(Math.max(SMALLEST_REGION_BYTES, grownBytes));
      this.newest = region = new Region(buffer);
      this.regions.set(buffer, region);
    }
    const start = region.touchedBytes;
    region.touchedBytes += sizeBytes;
    this.touchedBytes += sizeBytes;
    return { region, start, sizeBytes, position: 0 };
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
    list.push(hole);
    region.holesByStart.set(start, hole);
    region.holesByEnd.set(end, hole);
  }

  private removeHole(hole: Extent): void {
    const list = this.holes[classOfHole(hole.sizeBytes)];
    const last = list.pop() as Extent;
    if (last !== hole) list[(last.position = hole.position)] = last;
    hole.region.holesByStart.delete(hole.start);
    hole.region.holesByEnd.delete(hole.start + hole.sizeBytes);
  }
}
