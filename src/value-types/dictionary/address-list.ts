/**
 * A list of 32-bit addresses in chunks of typed arrays, so that growing never copies more than one chunk.
 *
 * A frozen list shares the chunks. A chunk is copied before its first change after that.
 */
const CHUNK_BITS = 12;
const CHUNK_LENGTH = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_LENGTH - 1;
const SHORTEST_CHUNK_LENGTH = 16;

export class AddressList {
  /** The number of frozen lists so far, and for each chunk the number at its creation or last copy. */
  private generation = 0;
  private readonly generations: number[] = [0];

  constructor(
    private readonly chunks: Int32Array[] = [new Int32Array(SHORTEST_CHUNK_LENGTH)],
    public length = 0,
  ) {}

  at(position: number): number {
    return this.chunks[position >>> CHUNK_BITS][position & CHUNK_MASK];
  }

  get sizeBytes(): number {
    return (this.chunks[0].length + (this.chunks.length - 1) * CHUNK_LENGTH) * 4;
  }

  set(position: number, address: number): void {
    const chunk = position >>> CHUNK_BITS;
    if (this.generations[chunk] !== this.generation) this.replaceChunk(chunk, this.chunks[chunk].length);
    this.chunks[chunk][position & CHUNK_MASK] = address;
  }

  /** Adds an address at the end, and returns its position. */
  push(address: number): number {
    const position = this.length++;
    const chunk = position >>> CHUNK_BITS;
    if (chunk === this.chunks.length) {
      this.chunks.push(new Int32Array(CHUNK_LENGTH));
      this.generations.push(this.generation);
    } else if ((position & CHUNK_MASK) >= this.chunks[chunk].length) {
      this.replaceChunk(chunk, this.chunks[chunk].length * 2);
    }
    this.set(position, address);
    return position;
  }

  /** Removes the last address. One empty chunk is kept, for a length that varies around the end of a chunk. */
  pop(): number {
    const address = this.at(--this.length);
    if (this.chunks.length > (this.length >>> CHUNK_BITS) + 2) {
      this.chunks.pop();
      this.generations.pop();
    }
    const firstLength = this.chunks[0].length;
    if (this.length * 4 < firstLength && firstLength > SHORTEST_CHUNK_LENGTH) {
      this.replaceChunk(0, firstLength / 2);
    }
    return address;
  }

  /** The present addresses, for reading. */
  freeze(): AddressList {
    this.generation++;
    return new AddressList(this.chunks.slice(), this.length);
  }

  private replaceChunk(chunk: number, length: number): void {
    const copy = new Int32Array(length);
    copy.set(this.chunks[chunk].subarray(0, length));
    this.chunks[chunk] = copy;
    this.generations[chunk] = this.generation;
  }
}
