/** Shared buffers when memory is compacted, and when the backlog is their last holder. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { SharedBuffer } from '../../../../../src/base/resp/shared-buffer.js';
import {
  allocateBlock,
  blockCounts,
  freeBlock,
  useRegions,
} from '../../../../../src/data/keyspace/store/block-allocator.js';
import { LargeByteValue } from '../../../../../src/data/keyspace/store/large-byte-value.js';
import {
  RegionAllocator,
  MIN_REGION_BYTES,
} from '../../../../../src/data/keyspace/store/region-allocator.js';
import { Backlog } from '../../../../../src/replication/stream/backlog.js';
import { BacklogBlockPool } from '../../../../../src/replication/stream/backlog-block-pool.js';
import { START } from '../../../../../src/replication/ids-and-offsets.js';

const MIB = 1024 * 1024;
const CONTENT = Buffer.from(Array.from({ length: MIB / 8 }, (_, n) => String(n).padStart(8)).join(''));
let regions: RegionAllocator;

beforeEach(() => useRegions((regions = new RegionAllocator())));
afterEach(() => useRegions(null));

function filledBuffer(): SharedBuffer {
  const shared = new SharedBuffer(allocateBlock(MIB), freeBlock);
  shared.bytes.set(CONTENT);
  return shared;
}

function contentOf(backlog: Backlog): Buffer {
  const cursor = backlog.open(backlog.first);
  const content = Buffer.concat(cursor.peekBlocks(Infinity));
  cursor.skip(content.length);
  cursor.close();
  return content;
}

it.each(['drained', 'retired'])(
  'a value that leaves a %s place does not disturb the other holders',
  (how) => {
    const [hole, shared] = [allocateBlock(MIB / 2), filledBuffer()];
    const value = LargeByteValue.adopt(shared, 100, MIB - 100)!;
    freeBlock(hole);
    if (how === 'drained') regions.beginDraining(2 * MIB);
    else regions.retire(0, Infinity);
    blockCounts.movableBytes = 10 * MIB;
    value.relocate();
    expect(value.block === shared.bytes).toBe(how === 'drained');
    expect(value.block.subarray(value.start).equals(CONTENT.subarray(100))).toBe(true);
    value.free();
    expect(shared.isExclusive && shared.bytes.equals(CONTENT)).toBe(true);
  },
);

it('a value does not keep a buffer that it fills only in part', () => {
  expect(LargeByteValue.adopt(filledBuffer(), 0, 0.8 * MIB)).toBeNull();
});

it('the backlog copies the rest of a trimmed command once it is the last holder', () => {
  const backlog = new Backlog(MIB / 4, START);
  const shared = filledBuffer();
  backlog.append(shared.bytes, 0, MIB, shared);
  backlog.releaseSpare();
  expect(shared.isExclusive).toBe(false);
  shared.release();
  backlog.releaseSpare();
  expect([shared.holderCount, regions.usedBytes]).toEqual([0, 0]);
  const { length } = backlog;
  expect(contentOf(backlog).equals(CONTENT.subarray(-length))).toBe(true);
});

it('the backlog does not keep a retired region in memory', () => {
  const backlog = new Backlog(4 * MIB, START);
  const [hole, shared] = [allocateBlock(MIB), filledBuffer()];
  backlog.append(shared.bytes, 0, MIB, shared);
  shared.release();
  backlog.releaseSpare();
  expect(shared.holderCount).toBeGreaterThan(0);
  freeBlock(hole);
  regions.retire(0, Infinity);
  backlog.releaseSpare();
  expect(shared.holderCount).toBe(0);
  expect(contentOf(backlog).equals(CONTENT)).toBe(true);
});

it('a block pool prepares no more blocks than the backlog can use', () => {
  const pool = new BacklogBlockPool(MIB / 16, MIB);
  const takeAll = (): Buffer[] => {
    const block = pool.takePermanent();
    return block === null ? [] : [block, ...takeAll()];
  };
  const taken = Array.from({ length: 12 }, () => pool.take());
  pool.preparePages();
  const rest = takeAll();
  expect(rest.every((block) => block.every((byte) => byte === 0))).toBe(true);
  expect(new Set([...taken, ...rest]).size).toBe(1.25 * 16 + 2);
});

it('a block above the largest class lies in a buffer that the C library returns to the system', () => {
  const block = allocateBlock(20 * MIB);
  expect([block.length, block.buffer.byteLength, regions.usedBytes]).toEqual([20 * MIB, MIN_REGION_BYTES, 0]);
});
