import { describe, expect, test } from 'vitest';
import { SlabMemory } from '../../../../../src/data/keyspace/store/slab-memory.js';
import { SeededRandom } from '../../../../../src/base/platform/virtual/seeded-random.js';

const MAX_SHARED_BYTES = 32 * 1024;

describe('the memory of records', () => {
  test('never overlaps, and is given back when blocks of one size end and another size begins', () => {
    const random = new SeededRandom('blocks');
    const memory = new SlabMemory();
    const blocks = new Map<number, { readonly sizeBytes: number; readonly mark: number }>();
    let faults = 0;
    for (let round = 0; round < 6; round++) {
      const largest = [64, 1200, MAX_SHARED_BYTES, 200_000, 300, 2_000_000][round];
      let bytes = 0;
      while (bytes < 5_000_000) {
        const sizeBytes = 8 + random.integer(largest);
        const address = memory.allocate(sizeBytes);
        if (blocks.has(address) || memory.sizeOf(address) < sizeBytes) faults++;
        const mark = random.integer(256);
        const start = (address & 0x1ffff) << 3;
        memory.bytes[address >>> 17].fill(mark, start, start + sizeBytes);
        blocks.set(address, { sizeBytes, mark });
        bytes += sizeBytes;
      }
      for (const [address, { sizeBytes, mark }] of blocks) {
        const start = (address & 0x1ffff) << 3;
        const chunk = memory.bytes[address >>> 17];
        if (chunk[start] !== mark || chunk[start + sizeBytes - 1] !== mark) faults++;
        memory.free(address);
      }
      blocks.clear();
      expect(faults).toBe(0);
      expect(memory.usedBytes).toBe(0);
      expect(memory.reservedBytes).toBeLessThan(4 * 1024 * 1024);
    }
  });
});

test('every size gets a block that is large enough, and large blocks fill their page', () => {
  const memory = new SlabMemory();
  const inPage = (sizeBytes: number): number => Math.floor(65_536 / sizeBytes);
  for (let sizeBytes = 8; sizeBytes <= MAX_SHARED_BYTES; sizeBytes += 8) {
    const blockBytes = memory.sizeOf(memory.allocate(sizeBytes));
    expect(blockBytes).toBeGreaterThanOrEqual(sizeBytes);
    if (sizeBytes > 2048) expect(inPage(blockBytes)).toBe(inPage(sizeBytes));
  }
});
