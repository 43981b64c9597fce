/** MIGRATE between cluster nodes that speak nothing but TLS: from Vedette to Vedette, to Redis, and back. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { keySlot } from '../../src/base/resp/key-slot.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import {
  startClusterTopology,
  type ClusterTopology,
} from '../../src/apps/topologies/cluster/cluster-topology.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { needs } from '../support/programs.js';

needs('redis');

/** Its slot belongs to the first node. */
const TAG = '{3}';
const TIMEOUT_MS = '20000';
const OURS = 0;
const OURS_TOO = 1;
const STOCK = 2;

let cluster: ClusterTopology;

beforeAll(async () => {
  cluster = await startClusterTopology(createNodePlatform(), {
    masters: ['vedette', 'vedette', 'stock'],
    replicas: [],
    hasTls: true,
    nodeTimeoutMs: 10_000,
    serverDirectives: ['enable-debug-command yes'],
  });
});
afterAll(() => cluster?.close());

function numbered(count: number, make: (index: number) => string): string[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** Commands that create keys, small ones and one of several megabytes. */
const DATASET: readonly (readonly [command: string, key: string, ...values: string[]])[] = [
  ['SET', 'integer', '12345'],
  ['SET', 'bytes', '\x00\xff\r\n'],
  ['SET', 'huge', numbered(500_000, String).join(',')],
  ['RPUSH', 'list', ...numbered(5000, (i) => `element ${i}`)],
  ['SADD', 'set', ...numbered(3000, (i) => `member ${i}`)],
  ['HSET', 'hash', ...numbered(4000, (i) => `word ${i}`)],
  ['ZADD', 'sorted set', ...numbered(2000, (i) => (i % 2 === 0 ? `${i / 8}` : `m${i}`))],
  ['XADD', 'stream', '1-1', 'field', 'value'],
];
const KEYS = DATASET.map(([, key]) => TAG + key);

/** Moves the slot with its keys in the order of Redis's cluster manager. */
async function move(source: Member, target: Member): Promise<void> {
  const slot = String(keySlot(TAG));
  const [sourceId, targetId] = [await idOf(source), await idOf(target)];
  expect(await target.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', sourceId)).toBe('OK');
  expect(await source.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', targetId)).toBe('OK');
  const { host, port } = target.address;
  expect(await source.call('MIGRATE', host, String(port), '', '0', TIMEOUT_MS, 'KEYS', ...KEYS)).toBe('OK');
  for (const node of [target, source]) {
    expect(await node.call('CLUSTER', 'SETSLOT', slot, 'NODE', targetId)).toBe('OK');
  }
}

async function idOf(node: Member): Promise<string> {
  return String(await node.call('CLUSTER', 'MYID'));
}

test('keys keep their values on the way through nodes of Vedette and Redis', async () => {
  const route = [OURS, OURS_TOO, STOCK, OURS].map((index) => cluster.nodes[index]!);
  const first = route[0]!;
  for (const [command, key, ...values] of DATASET) await first.call(command, TAG + key, ...values);
  await first.call('PEXPIRE', KEYS[0]!, '1000000');
  const digests = await first.call('DEBUG', 'DIGEST-VALUE', ...KEYS);
  for (const [index, target] of route.slice(1).entries()) {
    const source = route[index]!;
    await move(source, target);
    expect(await target.call('DEBUG', 'DIGEST-VALUE', ...KEYS)).toEqual(digests);
    expect(await source.call('DBSIZE')).toBe(0);
  }
  expect(Number(await first.call('PTTL', KEYS[0]!))).toBeGreaterThan(500_000);
});
