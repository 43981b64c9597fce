/** Clients with Sentinel support continue writing after the death of the master. */
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';
import { afterEach, describe, expect, test } from 'vitest';
import { startSentinelTopology, type SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';

const platform = createNodePlatform();
const LIMIT_MS = 45_000;
const WRITES = 20;

let topology: SentinelTopology | null = null;
afterEach(async () => {
  await topology?.close();
  topology = null;
});

async function start(): Promise<SentinelTopology> {
  topology = await startSentinelTopology(platform, {
    downAfterMs: 1000,
    serverDirectives: ['repl-diskless-sync-delay 0'],
  });
  return topology;
}

/**
 * Writes numbered keys before and after the master is killed, until enough are acknowledged. A write that fails is
 * repeated. Returns the names of the acknowledged keys.
 */
async function writeAcrossFailover(
  running: SentinelTopology,
  write: (key: string) => Promise<unknown>,
): Promise<string[]> {
  const acknowledged: string[] = [];
  const put = async (key: string): Promise<string | null> => {
    try {
      await write(key);
    } catch (error) {
      return `write of ${key}: ${String(error)}`;
    }
    acknowledged.push(key);
    return null;
  };
  for (let i = 0; i < WRITES; i++) expect(await put(`before:${i}`)).toBeNull();
  const [master, ...replicas] = running.servers;
  expect(await master!.call('WAIT', String(replicas.length), '10000')).toBe(replicas.length);
  await master!.kill();
  for (let i = 0; i < WRITES; i++) await waitUntil(platform, LIMIT_MS, () => put(`after:${i}`));
  return acknowledged;
}

async function expectStored(running: SentinelTopology, keys: readonly string[]): Promise<void> {
  const promoted = await running.master();
  expect(promoted).not.toBe(running.servers[0]);
  for (const key of keys) expect(await promoted.call('GET', key)).toBe('x');
}

describe('clients after the death of the master', () => {
  test('ioredis continues with the new master and loses no acknowledged write', async () => {
    const running = await start();
    const client = new Redis({
      sentinels: running.sentinelAddresses.map(({ host, port }) => ({ host, port })),
      name: running.masterName,
      // A command in flight fails, so the test itself decides about the repetition.
      maxRetriesPerRequest: 0,
      enableOfflineQueue: true,
      sentinelRetryStrategy: () => 50,
      retryStrategy: () => 50,
    });
    // Connection errors are expected while there is no master. The test checks the errors of the commands.
    client.on('error', () => undefined);
    try {
      const acknowledged = await writeAcrossFailover(running, (key) => client.set(key, 'x'));
      expect(acknowledged).toHaveLength(2 * WRITES);
      await expectStored(running, acknowledged);
    } finally {
      client.disconnect();
    }
  });

  test('node-redis continues with the new master and loses no acknowledged write', async () => {
    const running = await start();
    const client = await createSentinel({
      name: running.masterName,
      sentinelRootNodes: running.sentinelAddresses.map(({ host, port }) => ({ host, port })),
      scanInterval: 100,
      // If the client notices the death before its sentinel does, it connects to the dead master again. By default it retries that for ever.
      nodeClientOptions: { socket: { reconnectStrategy: false } },
    })
      .on('error', () => undefined)
      .connect();
    try {
      const acknowledged = await writeAcrossFailover(running, (key) => client.set(key, 'x'));
      expect(acknowledged).toHaveLength(2 * WRITES);
      await expectStored(running, acknowledged);
    } finally {
      await client.destroy();
    }
  });
});
