/** Topologies inside this process, with real clients: the behavior that docs/reference/library.md describes. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster, Redis, type RedisOptions } from 'ioredis';
import { createCluster, createSentinel } from 'redis';
import { createSentinel as createSentinel6 } from 'redis-6';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import {
  type LabError,
  MasterDiscovery,
  type CommonOptions,
  startCluster,
  startSentinelTopology,
  startServer,
  type StartedSentinelTopology,
  type TimelineEntry,
  type TopologyMember,
} from '../../src/index.js';
const LIMIT_MS = 30_000;
const closers: (() => unknown)[] = [];

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** Waits for a condition. An exception counts as not met. */
async function eventually(condition: () => Promise<boolean> | boolean): Promise<void> {
  const deadlineMs = Date.now() + LIMIT_MS;
  let reason: unknown = 'it does not hold';
  while (Date.now() < deadlineMs) {
    try {
      if (await condition()) return;
    } catch (error) {
      reason = error;
    }
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  throw new Error(`not within ${LIMIT_MS} ms: ${condition.toString()}`, { cause: reason });
}

function client(options: RedisOptions): Redis {
  const redis = new Redis({ ...options, maxRetriesPerRequest: null });
  redis.on('error', () => undefined);
  closers.push(() => redis.disconnect());
  return redis;
}

describe('a sentinel topology', () => {
  let topology: StartedSentinelTopology;

  beforeAll(async () => {
    topology = await startSentinelTopology({ downAfterMs: 1000, password: 'sécret' });
  });
  beforeEach(() => topology.reset());
  afterAll(() => topology.stop());

  test('ioredis continues to write after the master was killed', async () => {
    const redis = client(topology.ioredis());
    await redis.set('before', '1');
    await topology.settled();
    const master = await topology.master();
    await master.kill();
    const successor = await topology.waitForFailover();
    expect(successor.name).not.toBe(master.name);
    await redis.set('after', '2');
    expect(await redis.mget('before', 'after')).toEqual(['1', '2']);
    expect((await topology.master()).name).toBe(successor.name);
    expect(stepsOf(topology.timeline())).toEqual([
      'kill',
      'suspected',
      'confirmed',
      'elected',
      'promoted',
      'switched',
    ]);

    const elected = topology
      .timeline()
      .find((entry) => entry.kind === 'failover' && entry.event.kind === 'elected');
    expect(elected).toMatchObject({ event: { electedEpoch: expect.any(BigInt) as unknown } });
    expect(JSON.stringify(topology.timeline())).toMatch(/"electedEpoch":\d/);
  });

  test('the topology, its members, a discovery and its results can be written as JSON', async () => {
    const { masterName: name, sentinels, servers } = topology;
    const timeouts = { sentinelTimeoutMs: LIMIT_MS, masterTimeoutMs: LIMIT_MS };
    const discovery = new MasterDiscovery({ name, sentinels, masterPassword: 'sécret', ...timeouts });
    closers.push(() => discovery.stop());
    discovery.start();
    const values = {
      topology,
      discovery,
      master: await discovery.resolve(),
      connection: await discovery.connect(),
    };
    const address = { host: '127.0.0.1', port: servers[0]!.port };
    const text = JSON.stringify(values);
    expect(text).not.toContain('cret');
    expect(JSON.parse(text)).toMatchObject({
      topology: {
        members: expect.arrayContaining([
          { name: 'server-1', role: 'server', state: 'running', ...address },
        ]) as unknown,
      },
      discovery: { state: 'watching' },
      master: { address },
      connection: { address },
    });
  });

  test('node-redis continues to write after the master was paused', async () => {
    const sentinel = createSentinel({ ...topology.nodeRedis(), passthroughClientErrorEvents: false });
    sentinel.on('error', () => undefined);
    await sentinel.connect();
    closers.push(() => sentinel.destroy());
    expect(await sentinel.set('before', '1')).toBe('OK');
    const master = await topology.master();
    master.pause();
    expect(master.state).toBe('paused');
    const successor = await topology.waitForFailover();
    expect(successor.name).not.toBe(master.name);
    await eventually(async () => (await sentinel.set('after', '2')) === 'OK');
    expect(await successor.call('GET', 'after')).toBe('2');
    master.resume();
    expect(master.state).toBe('running');
  });

  test('node-redis 6 follows the failover if it notices the dead master before the sentinels do', async () => {
    const sentinel = createSentinel6(topology.nodeRedis());
    sentinel.on('error', () => undefined);
    await sentinel.connect();
    closers.push(() => sentinel.destroy());
    const master = await topology.master();
    // The partition hides the closed connections from the sentinels.
    topology.partition([master]);
    await master.kill();
    const [reply, successor] = await Promise.all([sentinel.set('after', '1'), topology.waitForFailover()]);
    expect(reply).toBe('OK');
    expect(await successor.call('GET', 'after')).toBe('1');
  });

  test('an isolated master is replaced, still serves clients that reach it, and becomes a replica after heal()', async () => {
    const master = await topology.master();
    topology.partition([master]);
    const successor = await topology.waitForFailover();
    expect(successor.name).not.toBe(master.name);
    expect(await client(master.ioredis()).set('lost', '1')).toBe('OK');
    expect(await successor.call('GET', 'lost')).toBeNull();
    topology.heal();
    await eventually(async () => String(await seenBy(topology.sentinels[0]!, master)) === 'slave');
  });

  test('call() and waitForFailover() work while the clients are cut off with the master', async () => {
    const master = await topology.master();
    topology.partition([master, 'clients']);
    // This needs a new connection during the partition.
    await topology.sentinels[1]!.restart();
    expect((await topology.waitForFailover()).name).not.toBe(master.name);
    for (const member of topology.members) expect(await member.call('PING')).toBe('PONG');
  });

  test('switchover() replaces a healthy master', async () => {
    const master = await topology.master();
    expect((await topology.switchover()).name).not.toBe(master.name);
    expect(topology.timeline()).toContainEqual(
      expect.objectContaining({ fault: 'switchover', member: master.name }),
    );
  });

  test('commands to an unreachable member arrive after heal()', async () => {
    const [replica] = topology.servers.slice(1) as [TopologyMember];
    const redis = client(replica.ioredis());
    await redis.ping();
    topology.partition(['clients'], [replica]);
    let isAnswered = false;
    const answer = redis.ping().then((reply) => {
      isAnswered = true;
      return reply;
    });
    expect(await replica.call('PING')).toBe('PONG');
    expect(isAnswered).toBe(false);
    topology.heal();
    expect(await answer).toBe('PONG');
  });

  test('a slow member delays requests and replies', async () => {
    const replica = topology.servers[2]!;
    const redis = client(replica.ioredis());
    await redis.ping();
    topology.slow(replica, 60);
    const startMs = performance.now();
    await redis.ping();
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(119);
  });

  test('a command whose reply is dropped is executed, and its client gets an error', async () => {
    const master = await topology.master();
    const redis = new Redis({ ...master.ioredis(), retryStrategy: () => null });
    redis.on('error', () => undefined);
    closers.push(() => redis.disconnect());
    await redis.ping();
    topology.dropReplies(master);
    const answer = redis.incr('counter').catch((error: Error) => error);
    await eventually(async () => (await master.call('GET', 'counter')) === '1');
    topology.heal();
    expect(await answer).toBeInstanceOf(Error);
  });

  test("a killed replica restarts at its address and has the master's data after settled()", async () => {
    const master = await topology.master();
    const replica = topology.servers.find(({ name }) => name !== master.name)!;
    const { port } = replica;
    await replica.kill();
    expect(replica.state).toBe('down');
    await master.call('SET', 'key', 'välue');
    await replica.restart();
    await topology.settled();
    expect(replica.port).toBe(port);
    expect(await replica.call('GET', 'key')).toBe(Buffer.from('välue').toString('latin1'));
  });

  test('reset() restores the initial state', async () => {
    const master = await topology.master();
    await master.call('SET', 'key', 'value');
    await topology.reset();
    expect(await (await topology.master()).call('DBSIZE')).toBe(0);

    await topology.servers[0]!.kill();
    topology.partition([topology.sentinels[0]!]);
    topology.sentinels[1]!.pause();
    await topology.reset();
    expect((await topology.master()).name).toBe('server-1');
    expect(topology.members.map(({ state }) => state)).toEqual(Array(6).fill('running'));
    for (const server of topology.servers) expect(await server.call('DBSIZE')).toBe(0);
  });

  test('an unknown member, and resume() of a running one, are refused', () => {
    expect(() => topology.slow('server-9', 10)).toThrow('There is no member server-9');
    expect(() => topology.servers[0]!.resume()).toThrow('server-1 is not paused');
  });
});

/** The flags of a server in a sentinel's reply. */
async function seenBy(sentinel: TopologyMember, server: TopologyMember): Promise<unknown> {
  const replicas = (await sentinel.call('SENTINEL', 'REPLICAS', 'mymaster')) as string[][];
  const fields = replicas.find((each) => each.includes(String(server.port)));
  return fields?.[fields.indexOf('flags') + 1];
}

/** The kinds of faults and the main steps of the failover, each at its first occurrence. */
function stepsOf(timeline: readonly TimelineEntry[]): string[] {
  const told = timeline.map((entry) => {
    switch (entry.kind) {
      case 'fault':
        return entry.fault;
      case 'failover':
        return entry.event.kind;
      case 'sighting':
        return entry.event;
    }
  });
  const milestones = ['kill', 'suspected', 'confirmed', 'elected', 'promoted', 'switched'];
  return [...new Set(told)].filter((step) => milestones.includes(step));
}

describe('a cluster', () => {
  test('clients find every node and continue to write after a master was killed, and reset() restores the roles', async () => {
    await using cluster = await startCluster();
    const redis = new Cluster(...cluster.ioredis());
    redis.on('error', () => undefined);
    closers.push(() => redis.disconnect());
    const other = createCluster(cluster.nodeRedis());
    other.on('error', () => undefined);
    await other.connect();
    closers.push(() => other.destroy());
    await redis.set('key', '1');
    expect(await other.get('key')).toBe('1');
    await cluster.settled();
    const master = await cluster.master('key');
    expect(await cluster.replicasOf(master)).toHaveLength(1);
    await master.kill();
    const successor = await cluster.waitForFailover();
    expect((await cluster.master('key')).name).toBe(successor.name);
    await eventually(async () => (await redis.set('key', '2')) === 'OK');

    await cluster.reset();
    expect((await cluster.master('key')).name).toBe(master.name);
    for (const node of cluster.nodes) expect(await node.call('DBSIZE')).toBe(0);
  });
});

describe('single servers', () => {
  test('several servers in one process are independent', async () => {
    const lines: string[] = [];
    await using one = await startServer({ log: (line, member) => lines.push(`${member} ${line}`) });
    await using other = await startServer();
    await client(one.ioredis()).set('key', 'one');
    expect(await client(other.ioredis()).get('key')).toBeNull();
    expect(lines.some((line) => line.startsWith('server-1 ') && line.includes('Ready to accept'))).toBe(true);
    expect(other.server.readLog()).toContain('Ready to accept');
  });

  test('SHUTDOWN and DEBUG SLEEP do not affect the calling process', async () => {
    await using server = await startServer({ directives: ['enable-debug-command yes'] });
    const redis = client(server.ioredis());
    const startMs = performance.now();
    let turns = 0;
    const timer = setInterval(() => turns++, 1);
    await redis.call('DEBUG', 'SLEEP', '0.05');
    clearInterval(timer);
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(49);
    expect(turns).toBeGreaterThan(0);
    redis.disconnect();
    await server.call('SHUTDOWN', 'NOSAVE').catch(() => undefined);
    await eventually(() => server.state === 'down');
    await server.restart();
    expect(await server.call('PING')).toBe('PONG');
  });

  test('synced data survives kill() without files on disk', async () => {
    const before = readdirSync(process.cwd());
    await using server = await startServer({ directives: ['appendonly yes', 'appendfsync always'] });
    await client(server.ioredis()).set('key', 'value');
    await server.kill();
    await server.restart();
    expect(await server.call('GET', 'key')).toBe('value');
    expect(readdirSync(process.cwd())).toEqual(before);
  });

  test('files are in the given directory and are kept', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'vedette-embedding-'));
    closers.push(() => rmSync(dir, { recursive: true }));
    const server = await startServer({ dir, directives: ['appendonly yes'] });
    await server.call('SET', 'key', 'value');
    await server.stop();
    expect(readdirSync(join(dir, 'server-1'))).toContain('appendonlydir');
    await using again = await startServer({ dir, directives: ['appendonly yes'] });
    expect(await again.call('GET', 'key')).toBe('value');
  });

  test('a server that cannot start reports the reason and leaves nothing running', async () => {
    const refused = startServer({ directives: ['maxmemory a-lot'] });
    await expect(refused).rejects.toThrow(/maxmemory/);
    await using server = await startServer();
    await expect(startServer({ port: server.port })).rejects.toMatchObject({ code: 'PORT_IN_USE' });
  });
});

test.each(
  Object.entries<(options: CommonOptions) => Promise<unknown>>({
    startServer,
    startSentinelTopology,
    startCluster,
  }),
)('%s ends after startTimeoutMs and reports the missing condition', async (_name, start) => {
  // A server counts as ready when it replies to INFO.
  const refused = start({ startTimeoutMs: 200, directives: ['rename-command INFO ""'] });
  const error = (await refused.then(
    () => null,
    (reason: unknown) => reason,
  )) as LabError;
  expect(error.code).toBe('NOT_READY');
  expect(Number(/^Not ready in (\d+) ms: ./.exec(error.message)?.[1])).toBeLessThanOrEqual(200);
});

test('a topology of processes starts without sentinels', async () => {
  await using topology = await startSentinelTopology({ processes: true, replicas: 0, sentinels: 0 });
  expect(await topology.servers[0]!.call('PING')).toBe('PONG');
});

test('faults and reset() work with separate processes', async () => {
  await using topology = await startSentinelTopology({ processes: true, replicas: 1, sentinels: 1 });
  const redis = client(topology.ioredis());
  await redis.set('key', '1');
  const master = await topology.master();
  if (process.platform === 'linux') topology.partition([master, 'clients']);
  else await master.kill();
  const successor = await topology.waitForFailover();
  expect(successor.name).not.toBe(master.name);
  const sighting = { kind: 'sighting', observer: 'sentinel-1', event: '+odown' };
  expect(topology.timeline()).toContainEqual(expect.objectContaining(sighting));
  await topology.reset();
  expect((await topology.master()).name).toBe(master.name);
  await eventually(async () => (await redis.set('key', '2')) === 'OK');
});
