/** Records with the checks of memory-checks.ts. They are a class of their own, so that servers in production pay nothing for them. */
import { FREED_BYTE, StaleHandle } from './memory-checks.js';
import { KeyRecords, Word, wordAt } from './key-records.js';
import { CHUNK_BITS, SlabMemory } from './slab-memory.js';

/** No record has these marks, because no stream has this variant. */
const FREED_MARKS = (FREED_BYTE * 0x01010101) | 0;

class CheckedMemory extends SlabMemory {
  override allocate(sizeBytes: number): number {
    const address = super.allocate(sizeBytes);
    this.words[address >>> CHUNK_BITS][wordAt(address) + Word.Marks] = 0;
    return address;
  }

  override free(address: number): void {
    const start = wordAt(address) << 2;
    this.check(address);
    this.bytes[address >>> CHUNK_BITS].fill(FREED_BYTE, start, start + this.sizeOf(address));
    super.free(address);
  }

  check(address: number): void {
    const words = this.words.at(address >>> CHUNK_BITS);
    const at = wordAt(address) + Word.Marks;
    if (address === 0 || words === undefined || at >= words.length || words[at] === FREED_MARKS)
      throw new StaleHandle('a record is used after it was moved or removed');
  }
}

export class MemoryCheckedRecords extends KeyRecords {
  constructor(
    hasSlots: boolean,
    private readonly checked = new CheckedMemory(),
  ) {
    super(hasSlots, checked);
  }

  override wordsOf(address: number): Int32Array {
    this.checked.check(address);
    return super.wordsOf(address);
  }

  override bytesOf(address: number): Buffer {
    this.checked.check(address);
    return super.bytesOf(address);
  }
}
