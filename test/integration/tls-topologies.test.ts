/** Topologies with TLS: real clients go on after a failover, and every connection is encrypted. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster, createSentinel } from 'redis';
import { afterEach, describe, expect, test } from 'vitest';
import {
  createNodePlatform,
  MasterDiscovery,
  startCluster,
  startSentinelTopology,
  startServer,
  type StartedCluster,
  type StartedTopology,
} from '../../src/index.js';
import { pathOf } from '../support/programs.js';
import { OUR_CLI } from '../support/running-server.js';

const run = promisify(execFile);
const LIMIT_MS = 120_000;
/**
 * A master that is only slow must not be replaced, because a plain group can lose writes then. So the timeouts are long, and the
 * killed master is recognized by its closed port.
 */
const TIMEOUTS = {
  sentinel: { fast: true, downAfterMs: 30_000, failoverTimeoutMs: 10_000 },
  cluster: { fast: true, nodeTimeoutMs: 15_000 },
};
/** The first topology inside this process compiles the servers' code. */
const START = { tls: true };
const closers: (() => unknown)[] = [];

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

function stopping<Started extends StartedTopology>(topology: Started): Started {
  closers.push(() => topology.stop());
  return topology;
}

/** Repeats an operation that fails while there is no master. */
async function untilDone(operation: () => Promise<unknown>): Promise<void> {
  const endMs = Date.now() + LIMIT_MS;
  for (;;) {
    try {
      await operation();
      return;
    } catch (error) {
      if (Date.now() > endMs) throw error;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}

describe.each([
  ['inside this process', false],
  ['of processes', true],
])('topologies with TLS %s', (_where, processes) => {
  test('clients of sentinels go on after the master was killed', async () => {
    const topology = stopping(
      await startSentinelTopology({ ...START, processes, password: 'secret', ...TIMEOUTS.sentinel }),
    );
    const ioredis = new Redis({ ...topology.ioredis(), maxRetriesPerRequest: null });
    ioredis.on('error', () => undefined);
    closers.push(() => ioredis.disconnect());
    const nodeRedis = createSentinel({ ...topology.nodeRedis(), passthroughClientErrorEvents: false });
    nodeRedis.on('error', () => undefined);
    await nodeRedis.connect();
    closers.push(() => nodeRedis.destroy());
    await ioredis.set('a', '1');
    await nodeRedis.set('b', '1');

    await topology.settled(LIMIT_MS);
    const master = await topology.master();
    await master.kill();
    const successor = await topology.waitForFailover(LIMIT_MS);
    expect(successor.name).not.toBe(master.name);
    await ioredis.set('c', '2');
    await untilDone(() => nodeRedis.set('d', '2'));
    expect(await successor.call('MGET', 'a', 'b', 'c', 'd')).toEqual(['1', '1', '2', '2']);

    const discovery = new MasterDiscovery(createNodePlatform(), {
      sentinels: topology.sentinels,
      name: topology.masterName,
      masterPassword: 'secret',
      tls: topology.tls!,
    });
    expect((await discovery.resolve()).address.port).toBe(successor.port);
    discovery.stop();
  });

  test('clients of a cluster go on after a master was killed', async () => {
    const cluster = stopping(await startCluster({ ...START, processes, ...TIMEOUTS.cluster }));
    const ioredis = new Cluster(...cluster.ioredis());
    ioredis.on('error', () => undefined);
    closers.push(() => ioredis.disconnect());
    await ioredis.set('key', '1');
    expect(await readWithNodeRedis(cluster)).toBe('1');

    await cluster.settled(LIMIT_MS);
    const master = await cluster.master('key');
    await master.kill();
    await cluster.waitForFailover(LIMIT_MS);
    await ioredis.set('key', '2');
    expect((await cluster.master('key')).name).not.toBe(master.name);
    expect(await readWithNodeRedis(cluster)).toBe('2');
  });
});

/** A client of its own, because node-redis never leaves a killed master of a cluster, with TLS or without. */
async function readWithNodeRedis(cluster: StartedCluster): Promise<string | null> {
  const client = createCluster(cluster.nodeRedis());
  client.on('error', () => undefined);
  await client.connect();
  try {
    return await client.get('key');
  } finally {
    client.destroy();
  }
}

test('whole slots move to another master over TLS', async () => {
  const cluster = stopping(await startCluster({ ...START, ...TIMEOUTS.cluster }));
  await cluster.settled(LIMIT_MS);
  const source = await cluster.master('key');
  await source.call('SET', 'key', 'value');
  const slot = String(await source.call('CLUSTER', 'KEYSLOT', 'key'));
  const target = await cluster.master('bar');
  const id = String(await target.call('CLUSTER', 'MYID'));
  await source.call('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', slot, slot, 'NODE', id);
  await untilDone(async () => expect(await target.call('GET', 'key')).toBe('value'));
});

test('a server with TLS serves no plain client, and clients without a certificate of their own', async () => {
  const server = stopping(await startServer(START));
  expect(server.url).toBe(`rediss://127.0.0.1:${server.port}`);
  const plain = new Redis({ host: server.host, port: server.port, retryStrategy: () => null });
  plain.on('error', () => undefined);
  await expect(plain.ping()).rejects.toThrow();
  const { host, port, tls } = server.ioredis();
  const encrypted = new Redis({ host, port, tls: { ca: tls!.ca } });
  closers.push(() => encrypted.disconnect());
  expect(await encrypted.ping()).toBe('PONG');
  const nodeRedis = await createClient(server.nodeRedis()).connect();
  closers.push(() => nodeRedis.destroy());
  expect(await nodeRedis.ping()).toBe('PONG');
});

test('files for other programs exist until the topology is stopped', async () => {
  const server = stopping(await startServer(START));
  const files = server.tlsFiles()!;
  expect(server.tlsFiles()).toBe(files);
  for (const part of ['ca', 'cert', 'key'] as const) {
    expect(readFileSync(files[part], 'utf8')).toBe(server.tls![part]);
  }
  const options = ['-p', String(server.port), '--tls', '--cacert', files.ca, 'PING'];
  expect((await run(OUR_CLI, options)).stdout).toBe('PONG\n');
  if (pathOf('redis-cli') !== undefined) expect((await run('redis-cli', options)).stdout).toBe('PONG\n');
  await server.stop();
  expect(existsSync(files.ca)).toBe(false);
});

test('a topology without TLS has no certificates', async () => {
  const server = stopping(await startServer());
  expect(server.tls).toBeNull();
  expect(server.tlsFiles()).toBeNull();
  expect(server.ioredis()).toEqual({ host: '127.0.0.1', port: server.port });
});
