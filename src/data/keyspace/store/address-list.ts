/**
 * A list of 32-bit addresses in chunks of typed arrays, so that growing never copies more than one chunk.
 *
 * A frozen list shares the chunks. A chunk is copied before its first change after that.
 */
import { allocateBlock, freeBlock, freeSharedBlock, relocateBlock, wordsOf } from './block-allocator.js';

const CHUNK_BITS = 12;
const CHUNK_LENGTH = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_LENGTH - 1;
const MIN_CHUNK_LENGTH = 16;

export class AddressList {
  /** The number of frozen lists so far, and for each chunk the number at its creation or last copy. */
  private generation = 0;
  private readonly generations: number[] = [];

  constructor(
    private readonly blocks: Buffer[] = [],
    private readonly chunks: Int32Array[] = [],
    public length = 0,
  ) {}

  at(position: number): number {
    return this.chunks[position >>> CHUNK_BITS][position & CHUNK_MASK];
  }

  get sizeBytes(): number {
    const { chunks } = this;
    return chunks.length === 0 ? 0 : (chunks[0].length + (chunks.length - 1) * CHUNK_LENGTH) * 4;
  }

  set(position: number, address: number): void {
    const chunk = position >>> CHUNK_BITS;
    if (this.generations[chunk] !== this.generation) this.replaceChunk(chunk, this.chunks[chunk].length);
    this.chunks[chunk][position & CHUNK_MASK] = address;
  }

  /** Returns the position of the new address. */
  push(address: number): number {
    const position = this.length++;
    const chunk = position >>> CHUNK_BITS;
    if (chunk === this.chunks.length) {
      this.setChunk(chunk, allocateBlock(4 * (chunk === 0 ? MIN_CHUNK_LENGTH : CHUNK_LENGTH)));
    } else if ((position & CHUNK_MASK) >= this.chunks[chunk].length) {
      this.replaceChunk(chunk, this.chunks[chunk].length * 2);
    }
    this.set(position, address);
    return position;
  }

  /** Adds zeros up to a length, a chunk at a time. */
  extendTo(length: number): void {
    while (this.length < length) {
      const position = this.push(0);
      const chunk = this.chunks[position >>> CHUNK_BITS];
      const start = position & CHUNK_MASK;
      const count = Math.min(length - position, Math.min(chunk.length, CHUNK_LENGTH) - start);
      if (count > 1) chunk.fill(0, start, start + count);
      this.length = position + count;
    }
  }

  /** Removes the last address. One empty chunk is kept, for a length that varies around the end of a chunk. */
  pop(): number {
    const address = this.at(--this.length);
    if (this.chunks.length > (this.length >>> CHUNK_BITS) + 2) {
      this.freeChunk(this.chunks.length - 1);
      this.blocks.pop();
      this.chunks.pop();
      this.generations.pop();
    }
    const firstLength = this.chunks[0].length;
    if (this.length * 4 < firstLength && firstLength > MIN_CHUNK_LENGTH) {
      this.replaceChunk(0, firstLength / 2);
    }
    return address;
  }

  /** The current addresses, for reading. */
  freeze(): AddressList {
    this.generation++;
    return new AddressList(this.blocks.slice(), this.chunks.slice(), this.length);
  }

  relocate(): void {
    this.blocks.forEach((old, chunk) => {
      const block = relocateBlock(old);
      if (block !== old) this.setChunk(chunk, block);
    });
  }

  free(): void {
    for (let chunk = 0; chunk < this.blocks.length; chunk++) this.freeChunk(chunk);
  }

  private replaceChunk(chunk: number, length: number): void {
    const block = allocateBlock(4 * length);
    this.blocks[chunk].copy(block);
    this.freeChunk(chunk);
    this.setChunk(chunk, block);
  }

  private setChunk(chunk: number, block: Buffer): void {
    this.blocks[chunk] = block;
    this.chunks[chunk] = wordsOf(block);
    this.generations[chunk] = this.generation;
  }

  private freeChunk(chunk: number): void {
    if (this.generations[chunk] === this.generation) freeBlock(this.blocks[chunk]);
    else freeSharedBlock(this.blocks[chunk]);
  }
}
