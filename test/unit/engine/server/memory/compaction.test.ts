/** Compaction keeps the memory close to the data, and changes no data. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { useRegions } from '../../../../../src/data/keyspace/store/block-allocator.js';
import { RegionAllocator } from '../../../../../src/data/keyspace/store/region-allocator.js';
import { roundedSize } from '../../../../../src/data/keyspace/store/block-sizes.js';
import { SeededRandom } from '../../../../../src/base/platform/virtual/seeded-random.js';
import { digestOfEntry } from '../../../../../src/engine/commands/debug/digest.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

const MIB = 1024 * 1024;
let server: TestServer;
let client: TestClient;

beforeEach(() => {
  server = new TestServer({ 'enable-debug-command': 'yes' });
  server.server.compaction.manageProcessMemory();
  client = server.connect();
});
afterEach(() => useRegions(null));

const unusedBytes = (): number => server.server.compaction.unusedBytes;
const element = (key: number, sizeBytes: number, position = 0): string =>
  `${key} ${position} `.padEnd(sizeBytes, '.');
const digestOf = (key: string): string =>
  digestOfEntry(client.client.database.get(key), server.server.platform.hash);

const WRITES: Record<string, (key: number, text: string, position: number) => (string | number)[]> = {
  string: (key, text) => ['APPEND', key, text],
  hash: (key, text, position) => ['HSET', key, position, text],
  'hash with expiry': (key, text, position) => ['HSETEX', key, 'EX', 9999, 'FIELDS', 1, position, text],
  list: (key, text) => ['RPUSH', key, text],
  set: (key, text) => ['SADD', key, text],
  zset: (key, text, position) => ['ZADD', key, position, text],
  stream: (key, text) => ['XADD', key, '*', 'field', text],
};

test.each(Object.keys(WRITES))('memory is given back when most values of the type %s are deleted', (type) => {
  const keys = 60;
  for (let position = 0; position < 150; position++)
    for (let key = 0; key < keys; key++)
      client.call(...WRITES[type](key, element(key, 3000, position), position));
  if (type === 'stream') {
    client.call('XGROUP', 'CREATE', 0, 'group', 0);
    client.call('XREADGROUP', 'GROUP', 'group', 'consumer', 'STREAMS', 0, '>');
  }
  const kept = ['0', '20', '40'];
  const digests = kept.map(digestOf);
  const frozen = client.client.database.get('20')!.freeze();
  for (let key = 0; key < keys; key++) if (key % 20 !== 0) client.call('DEL', key);
  expect(unusedBytes()).toBeGreaterThan(20 * MIB);
  server.advance(3000);
  expect(unusedBytes()).toBeLessThan(3 * MIB);
  // Whatever was wrongly freed is overwritten now.
  for (let key = 100; key < 400; key++) client.call('SET', key, 'x'.repeat(key * 100));
  expect(kept.map(digestOf)).toEqual(digests);
  client.client.database.named('thawed').replace(frozen.copy());
  frozen.free();
  expect(digestOf('thawed')).toBe(digests[1]);
  if (type === 'stream') expect((client.call('XPENDING', 0, 'group') as unknown[])[0]).toBe(150);
});

test('records move out of sparse pages, with their values and expire times', () => {
  const count = 40_000;
  for (let key = 0; key < count; key++)
    client.call('SET', key, element(key, 400), ...(key % 3 === 0 ? ['EX', 9999] : []));
  for (let key = 0; key < count; key++) if (key % 50 !== 0) client.call('DEL', key);
  const { memory } = client.client.database.table.records;
  expect(memory.unusedBytes).toBeGreaterThan(15 * MIB);
  server.advance(1000);
  expect(memory.unusedBytes).toBeLessThan(4 * MIB);
  for (let key = 0; key < count; key += 50) {
    expect(client.call('GET', key)).toBe(element(key, 400));
    expect(client.call('TTL', key)).toBe(key % 3 === 0 ? 9998 : -1);
  }
  expect(server.server.compaction.isRunning).toBe(false);
});

test('a cache whose values grow takes little more than maxmemory', () => {
  client.call('CONFIG', 'SET', 'maxmemory', '40mb', 'maxmemory-policy', 'allkeys-random');
  let most = 0;
  for (const sizeBytes of [2000, 20_000, 300_000]) {
    for (let key = 0; key < (60 * MIB) / sizeBytes; key++) {
      client.call('SET', `${sizeBytes} ${key}`, element(key, sizeBytes));
      server.propagated.length = 0;
      if (key % 8 === 0 || sizeBytes > 100_000) server.advance(1);
      most = Math.max(most, unusedBytes());
    }
  }
  expect(most).toBeLessThan(16 * MIB);
  for (const name of client.call('KEYS', '*') as string[]) {
    const [sizeBytes, key] = name.split(' ').map(Number);
    expect(client.call('GET', name) === element(key, sizeBytes)).toBe(true);
  }
});

test('a very large collection is freed in slices after its deletion', () => {
  for (let position = 0; position < 4000; position++)
    client.call(...WRITES.hash(0, element(0, 3000), position));
  const before = unusedBytes();
  client.call('DEL', 0);
  expect(unusedBytes() - before).toBeLessThan(MIB);
  server.advance(200);
  expect(unusedBytes() - before).toBeGreaterThan(10 * MIB);
});

test('FLUSHALL frees all memory, and MEMORY PURGE does not wait', () => {
  for (let key = 0; key < 1500; key++) client.call('SET', key, element(key, 9000));
  client.call('FLUSHALL');
  expect(unusedBytes()).toBeGreaterThan(8 * MIB);
  expect(client.call('MEMORY', 'PURGE')).toBe('OK');
  server.advance(20);
  expect(unusedBytes()).toBeLessThan(MIB);
});

test('blocks of regions never overlap, and their holes join', () => {
  const random = new SeededRandom('regions');
  const regions = new RegionAllocator();
  const blocks: [Buffer, number][] = [];
  const free = (): void => {
    const [[block, mark]] = blocks.splice(random.integer(blocks.length), 1);
    expect([block[0], block.at(-1)]).toEqual([mark, mark]);
    regions.free(block);
  };
  for (let i = 0; i < 5000; i++) {
    const mark = i % 256;
    blocks.push([regions.allocate(roundedSize(random.integer(2 ** random.integer(19)))).fill(mark), mark]);
    if (blocks.length > 500) free();
  }
  const [[first]] = blocks;
  while (blocks.length > 0) free();
  expect(regions.usedBytes).toBe(0);
  expect(() => regions.free(first)).toThrow('not in use');
  const { touchedBytes } = regions;
  regions.allocate(roundedSize(Math.floor(touchedBytes * 0.9)));
  expect(regions.touchedBytes).toBe(touchedBytes);
});
