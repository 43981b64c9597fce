/**
 * The memory of the records of a database: blocks of bytes inside large buffers. The garbage collector has nothing to
 * follow there, and a block costs no object.
 *
 * Memory comes in chunks of 1 MiB, which are divided into pages of 64 KiB. All blocks of a page have one size. A page
 * without blocks can get another size, and a chunk without pages is given back. When too much memory lies unused, the
 * sparsest chunk is drained: it serves no more blocks, and the owner moves those that it has.
 *
 * An address counts units of eight bytes and fits into 32 bits, which is enough for 32 GiB. Address 0 is never used.
 */
import { NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { roundedSize } from './block-sizes.js';
import { allocateBlock, freeBlock, relocateBlock, wordsOf } from './block-allocator.js';
import { SizeLimitError } from './size-limit.js';

/** The number of address bits inside a chunk and inside a page. */
export const CHUNK_BITS = 17;
export const CHUNK_MASK = (1 << CHUNK_BITS) - 1;
const PAGE_BITS = 13;
const PAGE_UNITS = 1 << PAGE_BITS;
export const CHUNK_BYTES = 1 << (CHUNK_BITS + 3);
const PAGES_PER_CHUNK = 1 << (CHUNK_BITS - PAGE_BITS);
const MAX_CHUNKS = 1 << (32 - CHUNK_BITS);

/** Up to this size there is a block size for each unit; above it there are eight for each doubling. */
const EXACT_UNITS = 16;
/** Above this size few blocks fit into a page, and there is a block size for each number of them. */
const DIVIDING_UNITS = 256;
/** The largest block that shares its page. A larger one takes a chunk of its own. */
const MAX_SHARED_UNITS = PAGE_UNITS / 2;

/** The sizes of blocks in units, and for each number of units the smallest sufficient size. */
const SIZES: number[] = [];
const SIZE_CLASS = new Uint8Array(MAX_SHARED_UNITS + 1);
for (let units = 1; units <= MAX_SHARED_UNITS; units++) {
  const step = units <= EXACT_UNITS ? 1 : 2 ** (Math.floor(Math.log2(units - 1)) - 3);
  const size =
    units > DIVIDING_UNITS
      ? Math.floor(PAGE_UNITS / Math.floor(PAGE_UNITS / units))
      : Math.ceil(units / step) * step;
  if (SIZES.at(-1) !== size) SIZES.push(size);
  SIZE_CLASS[units] = SIZES.length - 1;
}
/** The class of the pages that have no blocks. */
const FREE_PAGE = SIZES.length;
const NONE = -1;

/** The unused memory that is tolerated: this much, plus a fraction of the used memory. Each block size in use has a partly free page. */
const ALLOWED_UNUSED_BYTES = 3 * CHUNK_BYTES;
const ALLOWED_UNUSED_SHARE = 1 / 16;
/**
 * Compaction tolerates this many rounds without a gain, because one chunk's blocks may need a new chunk, which the blocks of the next
 * chunks then fill.
 */
const MAX_FRUITLESS_ROUNDS = 16;

const NO_WORDS = new Int32Array(0);

/** The blocks of a page: a number of addresses at a fixed stride. */
export interface PageBlocks {
  first: number;
  step: number;
  count: number;
}

export class SlabMemory {
  /** The chunks by number, as bytes and as 32-bit words. A chunk that was freed is empty. */
  readonly bytes: Buffer[] = [];
  readonly words: Int32Array[] = [];
  /** The bytes of all blocks in use, and of all chunks. */
  usedBytes = 0;
  reservedBytes = 0;

  private readonly freeChunks: number[] = [];
  /** The number of pages with blocks in each chunk. */
  private readonly pagesInUse: number[] = [];
  /** The bytes of the blocks in use in each chunk. */
  private readonly chunkUsedBytes: number[] = [];
  /** The chunk that is being drained. Its pages are in no list. */
  private drained = NONE;
  /** The unused bytes that draining could not reduce, and the reserved ones when it began. */
  private irreducibleBytes = 0;
  private reservedBeforeBytes = 0;
  private fruitlessRounds = 0;
  private freePages = 0;

  // One element for each page. Pages with free blocks of one size form a doubly linked list, as do free pages.
  private sizeClass = new Uint8Array(PAGES_PER_CHUNK);
  private blocksInUse = new Uint16Array(PAGES_PER_CHUNK);
  /** The first free block, which has the address of the next one in its first word; 0 if there is none. */
  private freeBlock = new Int32Array(PAGES_PER_CHUNK);
  /** The units of the page that were never used begin here. */
  private freshUnit = new Uint16Array(PAGES_PER_CHUNK);
  private next = new Int32Array(PAGES_PER_CHUNK);
  private previous = new Int32Array(PAGES_PER_CHUNK);
  /** The first page with free blocks of each size, and the first free page. */
  private readonly first = new Int32Array(FREE_PAGE + 1).fill(NONE);

  /** Returns the address of a block of at least this size. Its content is undefined. */
  allocate(sizeBytes: number): number {
    const units = (sizeBytes + 7) >>> 3;
    if (units > MAX_SHARED_UNITS) return this.allocateChunk(units * 8);
    const sizeClass = SIZE_CLASS[units];
    let page = this.first[sizeClass];
    if (page === NONE) page = this.allocatePage(sizeClass);
    const size = SIZES[sizeClass];
    let address = this.freeBlock[page];
    if (address !== 0) {
      this.freeBlock[page] = this.words[address >>> CHUNK_BITS][(address & CHUNK_MASK) << 1];
    } else {
      address = ((page << PAGE_BITS) + this.freshUnit[page]) | 0;
      this.freshUnit[page] += size;
    }
    this.blocksInUse[page]++;
    this.usedBytes += size * 8;
    this.chunkUsedBytes[address >>> CHUNK_BITS] += size * 8;
    if (this.isFull(page, size)) this.unlink(page, sizeClass);
    return address;
  }

  free(address: number): void {
    const chunk = address >>> CHUNK_BITS;
    if (this.bytes[chunk].length !== CHUNK_BYTES) {
      this.usedBytes -= this.bytes[chunk].length;
      this.releaseChunk(chunk);
      return;
    }
    const page = address >>> PAGE_BITS;
    const sizeClass = this.sizeClass[page];
    const size = SIZES[sizeClass];
    this.usedBytes -= size * 8;
    this.chunkUsedBytes[chunk] -= size * 8;
    const wasFull = this.isFull(page, size);
    if (--this.blocksInUse[page] === 0) {
      if (!wasFull && chunk !== this.drained) this.unlink(page, sizeClass);
      this.releasePage(page);
      return;
    }
    this.words[chunk][(address & CHUNK_MASK) << 1] = this.freeBlock[page];
    this.freeBlock[page] = address;
    if (wasFull && chunk !== this.drained) this.link(page, sizeClass);
  }

  sizeOf(address: number): number {
    const { length } = this.bytes[address >>> CHUNK_BITS];
    return length === CHUNK_BYTES ? SIZES[this.sizeClass[address >>> PAGE_BITS]] * 8 : length;
  }

  /** Includes the pages without blocks. */
  get pageCount(): number {
    return this.bytes.length * PAGES_PER_CHUNK;
  }

  /** Describes the blocks of a page that are in use or have been. A block with a chunk of its own belongs to the first page. */
  blocksOf(page: number, blocks: PageBlocks): void {
    const { length } = this.bytes[page >>> (CHUNK_BITS - PAGE_BITS)];
    const isDivided = length === CHUNK_BYTES && this.sizeClass[page] !== FREE_PAGE;
    const isDedicatedChunk = length !== CHUNK_BYTES && length > 0 && page % PAGES_PER_CHUNK === 0;
    const firstUnit = page === 0 ? SIZES[0] : 0;
    blocks.first = ((page << PAGE_BITS) + firstUnit) | 0;
    blocks.step = isDivided ? SIZES[this.sizeClass[page]] : 0;
    blocks.count = isDivided ? (this.freshUnit[page] - firstUnit) / blocks.step : isDedicatedChunk ? 1 : 0;
  }

  get unusedBytes(): number {
    return this.reservedBytes - this.usedBytes;
  }

  get needsCompaction(): boolean {
    const { unusedBytes } = this;
    this.irreducibleBytes = Math.min(this.irreducibleBytes, unusedBytes);
    const allowedBytes = ALLOWED_UNUSED_BYTES + this.usedBytes * ALLOWED_UNUSED_SHARE;
    return this.drained !== NONE || unusedBytes > Math.max(allowedBytes, this.irreducibleBytes + CHUNK_BYTES);
  }

  /** The blocks of one page of the sparsest chunk, which the caller must move and free. */
  blocksToMove(): number[] {
    if (this.drained === NONE) this.beginDraining();
    if (this.drained === NONE) return [];
    let page = this.drained * PAGES_PER_CHUNK;
    while (this.blocksInUse[page] === 0) page++;
    const isFree = new Uint8Array(PAGE_UNITS);
    const words = this.words[this.drained];
    for (let address = this.freeBlock[page]; address !== 0; address = words[(address & CHUNK_MASK) << 1])
      isFree[address & (PAGE_UNITS - 1)] = 1;
    const blocks: number[] = [];
    for (let unit = 0; unit < this.freshUnit[page]; unit += SIZES[this.sizeClass[page]])
      if (isFree[unit] === 0) blocks.push(((page << PAGE_BITS) + unit) | 0);
    return blocks;
  }

  /** Moves the chunks that lie in retired regions. Addresses stay the same. */
  relocate(): void {
    for (let chunk = 0; chunk < this.bytes.length; chunk++) {
      const bytes = relocateBlock(this.bytes[chunk]);
      if (bytes === this.bytes[chunk]) continue;
      this.bytes[chunk] = bytes;
      this.words[chunk] = wordsOf(bytes);
    }
  }

  /** The memory must not be used afterwards. */
  freeAll(): void {
    for (const bytes of this.bytes.splice(0)) freeBlock(bytes);
    this.words.length = 0;
  }

  private beginDraining(): void {
    const { bytes, chunkUsedBytes, pagesInUse } = this;
    // A few free pages are no waste, because the moved blocks need them.
    const countsFreePages = this.freePages >= 2 * PAGES_PER_CHUNK;
    let sparsest = NONE;
    let maxUnusedBytes = 0;
    // Chunk 0 always stays, because address 0 must stay unused.
    for (let chunk = 1; chunk < bytes.length; chunk++) {
      if (bytes[chunk].length !== CHUNK_BYTES) continue;
      const unusedBytes =
        (countsFreePages ? PAGES_PER_CHUNK : pagesInUse[chunk]) * PAGE_UNITS * 8 - chunkUsedBytes[chunk];
      if (unusedBytes <= maxUnusedBytes) continue;
      sparsest = chunk;
      maxUnusedBytes = unusedBytes;
    }
    this.reservedBeforeBytes = this.reservedBytes;
    if (sparsest === NONE) {
      this.irreducibleBytes = this.unusedBytes;
      return;
    }
    this.drained = sparsest;
    for (let page = sparsest * PAGES_PER_CHUNK; page < (sparsest + 1) * PAGES_PER_CHUNK; page++) {
      const sizeClass = this.sizeClass[page];
      if (sizeClass === FREE_PAGE || !this.isFull(page, SIZES[sizeClass])) this.unlink(page, sizeClass);
    }
    if (this.pagesInUse[sparsest] === 0) this.endDraining();
  }

  private endDraining(): void {
    this.releaseChunk(this.drained);
    this.drained = NONE;
    this.fruitlessRounds = this.reservedBytes >= this.reservedBeforeBytes ? this.fruitlessRounds + 1 : 0;
    if (this.fruitlessRounds >= MAX_FRUITLESS_ROUNDS) this.irreducibleBytes = this.unusedBytes;
  }

  private isFull(page: number, size: number): boolean {
    return this.freeBlock[page] === 0 && this.freshUnit[page] + size > PAGE_UNITS;
  }

  /** Assigns a free page to a size class. */
  private allocatePage(sizeClass: number): number {
    if (this.first[FREE_PAGE] === NONE) this.addChunk();
    const page = this.first[FREE_PAGE];
    this.unlink(page, FREE_PAGE);
    this.sizeClass[page] = sizeClass;
    this.freeBlock[page] = 0;
    // Address 0 means that there is no block.
    this.freshUnit[page] = page === 0 ? SIZES[0] : 0;
    this.pagesInUse[page >>> (CHUNK_BITS - PAGE_BITS)]++;
    this.link(page, sizeClass);
    return page;
  }

  private releasePage(page: number): void {
    this.sizeClass[page] = FREE_PAGE;
    const chunk = page >>> (CHUNK_BITS - PAGE_BITS);
    if (chunk === this.drained) {
      if (--this.pagesInUse[chunk] === 0) this.endDraining();
      return;
    }
    this.link(page, FREE_PAGE);
    if (--this.pagesInUse[chunk] > 0 || chunk === 0) return;
    // Some free memory is kept, so that a size that varies around a limit causes no allocations.
    if (this.reservedBytes - this.usedBytes < 2 * CHUNK_BYTES) return;
    const firstPage = chunk << (CHUNK_BITS - PAGE_BITS);
    for (let i = 0; i < PAGES_PER_CHUNK; i++) this.unlink(firstPage + i, FREE_PAGE);
    this.releaseChunk(chunk);
  }

  private addChunk(): void {
    const chunk = this.reserve(CHUNK_BYTES);
    this.pagesInUse[chunk] = this.chunkUsedBytes[chunk] = 0;
    const pages = this.bytes.length * PAGES_PER_CHUNK;
    if (pages > this.sizeClass.length) this.growPageTable(pages * 2);
    const firstPage = chunk << (CHUNK_BITS - PAGE_BITS);
    for (let i = PAGES_PER_CHUNK - 1; i >= 0; i--) {
      this.sizeClass[firstPage + i] = FREE_PAGE;
      this.blocksInUse[firstPage + i] = 0;
      this.link(firstPage + i, FREE_PAGE);
    }
  }

  /** A chunk for one block that is larger than a page. */
  private allocateChunk(sizeBytes: number): number {
    // Ordinary chunks are recognized by their size.
    const chunk = this.reserve(roundedSize(sizeBytes) === CHUNK_BYTES ? CHUNK_BYTES + 8 : sizeBytes);
    this.usedBytes += this.bytes[chunk].length;
    return (chunk << CHUNK_BITS) | 0;
  }

  private reserve(sizeBytes: number): number {
    // Chunk 0 is an ordinary one, because address 0 must stay unused.
    if (this.bytes.length === 0 && sizeBytes !== CHUNK_BYTES) this.addChunk();
    const chunk = this.freeChunks.pop() ?? this.bytes.length;
    if (chunk >= MAX_CHUNKS) throw new SizeLimitError('the database exceeds 32 GiB of keys and small values');
    const bytes = allocateBlock(sizeBytes);
    this.bytes[chunk] = bytes;
    this.words[chunk] = wordsOf(bytes);
    this.reservedBytes += bytes.length;
    return chunk;
  }

  private releaseChunk(chunk: number): void {
    const bytes = this.bytes[chunk];
    this.reservedBytes -= bytes.length;
    freeBlock(bytes);
    this.bytes[chunk] = NO_BYTES;
    this.words[chunk] = NO_WORDS;
    this.freeChunks.push(chunk);
  }

  private growPageTable(pages: number): void {
    const grown = <A extends Uint8Array | Uint16Array | Int32Array>(larger: A, old: A): A => {
      larger.set(old);
      return larger;
    };
    this.sizeClass = grown(new Uint8Array(pages), this.sizeClass);
    this.blocksInUse = grown(new Uint16Array(pages), this.blocksInUse);
    this.freeBlock = grown(new Int32Array(pages), this.freeBlock);
    this.freshUnit = grown(new Uint16Array(pages), this.freshUnit);
    this.next = grown(new Int32Array(pages), this.next);
    this.previous = grown(new Int32Array(pages), this.previous);
  }

  private link(page: number, sizeClass: number): void {
    if (sizeClass === FREE_PAGE) this.freePages++;
    const next = this.first[sizeClass];
    this.next[page] = next;
    this.previous[page] = NONE;
    if (next !== NONE) this.previous[next] = page;
    this.first[sizeClass] = page;
  }

  private unlink(page: number, sizeClass: number): void {
    if (sizeClass === FREE_PAGE) this.freePages--;
    const next = this.next[page];
    const previous = this.previous[page];
    if (previous === NONE) this.first[sizeClass] = next;
    else this.next[previous] = next;
    if (next !== NONE) this.previous[next] = previous;
  }
}
