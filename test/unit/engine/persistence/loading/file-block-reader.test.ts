/** A long load reads its file into the memory of the dataset. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import {
  allocateBlock,
  freeBlock,
  useRegions,
} from '../../../../../src/data/keyspace/store/block-allocator.js';
import { RegionAllocator } from '../../../../../src/data/keyspace/store/region-allocator.js';
import {
  FileBlockReader,
  MAX_BLOCK_BYTES,
} from '../../../../../src/engine/persistence/loading/file-block-reader.js';

const MEGABYTE = 1024 * 1024;

let directory: string;
let regions: RegionAllocator;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-blocks-'));
  useRegions((regions = new RegionAllocator()));
});
afterEach(() => {
  useRegions(null);
  rmSync(directory, { recursive: true });
});

function open(content: Buffer, blockBytes: number): Promise<FileBlockReader> {
  const { disk, timers } = createNodePlatform();
  const path = join(directory, 'file');
  writeFileSync(path, content);
  return new Promise((done, fail) => {
    disk.open(path, 'read', (error, handle) =>
      handle === null ? fail(error) : done(new FileBlockReader(handle, timers, blockBytes, true)),
    );
  });
}

function next(blocks: FileBlockReader): Promise<Buffer> {
  return new Promise((done, fail) =>
    blocks.next((error, block) => (error === null ? done(block) : fail(error))),
  );
}

test.each([
  [6 * MEGABYTE, MAX_BLOCK_BYTES],
  [6 * MEGABYTE + 1, MAX_BLOCK_BYTES],
  [6 * MEGABYTE, 100_000],
])(
  'a file of %i bytes arrives in blocks of at most %i while the dataset uses free memory',
  async (sizeBytes, blockBytes) => {
    const content = randomBytes(sizeBytes);
    const blocks = await open(content, blockBytes);
    let offset = 0;
    for (let block = await next(blocks); block.length > 0; block = await next(blocks)) {
      freeBlock(allocateBlock(MEGABYTE).fill(0));
      expect(block.length).toBeLessThanOrEqual(blockBytes);
      expect(block.equals(content.subarray(offset, (offset += block.length)))).toBe(true);
    }
    expect(offset).toBe(sizeBytes);
    expect(regions.touchedBytes).toBe(3 * MEGABYTE);
    blocks.close();
    await expect.poll(() => regions.usedBytes, { timeout: 20_000 }).toBe(0);
  },
);

test('a load that stops keeps its memory until the read in progress has ended', async () => {
  const blocks = await open(Buffer.alloc(6 * MEGABYTE), MAX_BLOCK_BYTES);
  while (regions.usedBytes < 2 * MEGABYTE) await next(blocks);
  blocks.close();
  expect(regions.usedBytes).toBe(2 * MEGABYTE);
  await expect.poll(() => regions.usedBytes, { timeout: 20_000 }).toBe(0);
});
