/** The proxy in front of an embedded Sentinel group: what a client sees on its connection. */
import { once } from 'node:events';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startProxyOn } from '../../../src/apps/embedding/start-proxy.js';
import {
  createNodePlatform,
  startProxy,
  startSentinelTopology,
  type ProxyOptions,
  type SentinelTopologyOptions,
  type StartedProxy,
  type StartedSentinelTopology,
} from '../../../src/index.js';
import { Effect, effectOf, Kind } from '../../../src/proxy/commands/kinds.js';
import { kindOfName } from '../../../src/proxy/commands/command-table.js';
import { CLOSED, RawClient } from '../../support/raw-client.js';
import type { TestReply } from '../../support/resp.js';

const PATIENTLY = { timeout: 60_000 };
const error = (pattern: RegExp): unknown => ({ text: expect.stringMatching(pattern) });

async function proxyFor(
  group: StartedSentinelTopology,
  options: Partial<ProxyOptions> = {},
): Promise<StartedProxy> {
  const sentinels = group.sentinels.map(({ host, port }) => ({ host, port }));
  const proxy = await startProxy({ sentinels, name: group.masterName, shutdownTimeoutMs: 0, ...options });
  onTestFinished(() => proxy.stop());
  return proxy;
}

async function ownGroup(options: SentinelTopologyOptions = {}): Promise<StartedSentinelTopology> {
  const group = await startSentinelTopology({
    replicas: 1,
    sentinels: 1,
    fast: true,
    downAfterMs: 20_000,
    ...options,
  });
  onTestFinished(() => group.stop());
  return group;
}

async function killMaster(group: StartedSentinelTopology): Promise<void> {
  await group.settled();
  await (await group.master()).kill();
  await group.waitForFailover();
}

describe('after the death of the master', () => {
  test('each connection has its state again', async () => {
    const group = await ownGroup({ password: 'secret' });
    const proxy = await proxyFor(group, { masterPassword: 'secret', closeSubscribers: false });
    const clients = Array.from({ length: 10 }, () => new RawClient(proxy.port));
    const [plain, queuing, watching, subscriber, tracker, receiver, redirector, muted, monitor, reset] =
      clients;
    expect(await plain.call('GET a')).toEqual(error(/^NOAUTH/));
    for (const client of clients) expect(await client.call('AUTH secret')).toBe('OK');
    const sha = (await plain.call(['SCRIPT', 'LOAD', 'return 7'])) as string;
    const keys = Array.from({ length: 200 }, (_, index) => `key:${index}`);
    await plain.pipeline('SELECT 3', 'CLIENT SETNAME one', ['MSET', ...keys.flatMap((key) => [key, 'x'])]);
    let [cursor, found] = (await plain.call('SCAN 0 COUNT 100')) as [string, string[]];
    await queuing.pipeline('MULTI', 'INCR queued');
    await watching.pipeline('WATCH w', 'MULTI', 'INCR watched');
    subscriber.send('SUBSCRIBE a b', 'PSUBSCRIBE p*', 'UNSUBSCRIBE b');
    await subscriber.take(4);
    await tracker.pipeline('HELLO 3', 'CLIENT TRACKING ON', 'GET cached');
    const [id] = await receiver.pipeline('CLIENT ID', 'SUBSCRIBE __redis__:invalidate');
    expect(await redirector.call(`CLIENT TRACKING ON BCAST PREFIX cached REDIRECT ${id as number}`)).toBe(
      'OK',
    );
    muted.send('CLIENT REPLY SKIP', 'PING skipped', 'PING heard', 'CLIENT REPLY OFF');
    expect(await muted.next()).toBe('heard');
    await reset.pipeline('SELECT 5', 'RESET');
    await monitor.call('MONITOR');
    monitor.send('MONITOR');

    await killMaster(group);

    expect(await plain.pipeline('CLIENT GETNAME', 'DBSIZE', `EVALSHA ${sha} 0`)).toEqual(['one', 200, 7]);
    while (cursor !== '0') {
      const [next, more] = (await plain.call(`SCAN ${cursor}`)) as [string, string[]];
      [cursor, found] = [next, [...found, ...more]];
    }
    expect(new Set(found)).toEqual(new Set(keys));
    expect(await queuing.pipeline('INCR queued', 'EXEC')).toEqual(['QUEUED', [1, 2]]);
    expect(await watching.pipeline('EXEC', 'GET watched', 'MULTI', 'EXEC')).toEqual([null, null, 'OK', []]);
    expect(await subscriber.call('PING')).toEqual(['pong', '']);
    expect(await plain.pipeline('PUBLISH a 1', 'PUBLISH b 2', 'PUBLISH pq 3')).toEqual([1, 0, 1]);
    expect(await subscriber.take(2)).toEqual([
      ['message', 'a', '1'],
      ['pmessage', 'p*', 'pq', '3'],
    ]);
    expect(await tracker.next()).toEqual({ push: ['invalidate', null] });
    // With BCAST the cache is dropped at both ends of the gap.
    for (const flush of await receiver.take(2))
      expect(flush).toEqual(['message', '__redis__:invalidate', null]);
    await tracker.call('GET cached');
    muted.send('SET cached 1', 'CLIENT REPLY ON');
    expect(await muted.next()).toBe('OK');
    expect(await tracker.next()).toEqual({ push: ['invalidate', ['cached']] });
    expect(await receiver.next()).toEqual(['message', '__redis__:invalidate', ['cached']]);
    let line: TestReply;
    do line = await monitor.next();
    while (line !== CLOSED);
    expect(await reset.call('GET a')).toEqual(error(/^NOAUTH/));
    expect(proxy.counters).toMatchObject({ clients: 9, failovers: 1, unknownOutcomes: 0 });
  });

  test('the replica port reads from a replica, then from the master, and never writes', async () => {
    const group = await ownGroup();
    const proxy = await proxyFor(group, { replicaPort: 0 });
    const client = new RawClient(proxy.replicaPort!);
    const role = async (): Promise<TestReply> => ((await client.call('ROLE')) as TestReply[])[0];
    const writes = [
      'SET a 1',
      ['EVAL', "return redis.call('SET', 'a', 1)", '0'],
      'MULTI',
      'INCR a',
      'EXEC',
      'GET a',
    ];
    const refused = [
      error(/^READONLY/),
      error(/read.only/),
      'OK',
      error(/^READONLY/),
      error(/^EXECABORT/),
      null,
    ];
    await expect.poll(role, PATIENTLY).toBe('slave');
    expect(await client.pipeline(...writes)).toEqual(refused);
    group.servers[1].pause();
    await expect.poll(role, PATIENTLY).toBe('master');
    expect(await client.pipeline(...writes)).toEqual(refused);
    group.servers[1].resume();
    await expect.poll(role, PATIENTLY).toBe('slave');
  });

  test('a replica gets the scripts that are loaded while it serves the replica port', async () => {
    const proxy = await proxyFor(await ownGroup(), { replicaPort: 0 });
    const reader = new RawClient(proxy.replicaPort!);
    await expect.poll(async () => ((await reader.call('ROLE')) as TestReply[])[0], PATIENTLY).toBe('slave');
    const sha = (await new RawClient(proxy.port).call(['SCRIPT', 'LOAD', 'return 7'])) as string;
    await expect.poll(() => reader.call(`EVALSHA ${sha} 0`), PATIENTLY).toBe(7);
  });

  test('commands wait up to the limits, and then get an error', async () => {
    const group = await ownGroup({ replicas: 0 });
    const [brief, small] = [
      await proxyFor(group, { maxWaitMs: 1500 }),
      await proxyFor(group, { maxClientBytes: 1000 }),
    ];
    const [first, second] = [new RawClient(brief.port), new RawClient(small.port)];
    await expect.poll(() => first.call('PING'), PATIENTLY).toBe('PONG');
    await second.call('PING');
    await group.servers[0].kill();
    await expect.poll(() => brief.master ?? small.master, PATIENTLY).toBeNull();
    expect(await first.pipeline('INCR a', 'MULTI', 'INCR a')).toEqual([
      error(/^MASTERDOWN .* 1500 ms/),
      'OK',
      error(/^MASTERDOWN/),
    ]);
    expect(await second.call(['SET', 'a', 'x'.repeat(500_000)])).toEqual(error(/^MASTERDOWN .* memory/));
    await group.servers[0].restart();
    await expect.poll(() => brief.master !== null && small.master !== null, PATIENTLY).toBe(true);
    expect(await first.pipeline('INCR a', 'EXEC')).toEqual(['QUEUED', error(/^EXECABORT/)]);
    expect(await second.call('GET a')).toBeNull();
  });
});

test('both sides can use TLS', async () => {
  const group = await ownGroup({ replicas: 0, tls: true });
  const { ca, cert, key } = group.tls!;
  const proxy = await proxyFor(group, { tls: { ca }, listenTls: { ca, cert, key } });
  const redis = new Redis(proxy.port, { tls: { cert, key, rejectUnauthorized: false } });
  onTestFinished(() => redis.disconnect());
  expect(await redis.incr('a')).toBe(1);
  expect(await new RawClient(proxy.port).call('PING')).not.toBe('PONG');
});

describe('while the master lives', () => {
  let group: StartedSentinelTopology;
  beforeAll(async () => {
    group = await startSentinelTopology({ replicas: 0, sentinels: 1, downAfterMs: 60_000 });
  });
  afterAll(() => group.stop());

  test('no command that the server calls a write is taken for a read, and each is known', async () => {
    const commands = (await group.servers[0].call('COMMAND')) as [string, number, string[]][];
    const writes = commands.filter(([, , flags]) => flags.includes('write')).map(([name]) => name);
    const kindOf = (name: string): Kind => kindOfName(Buffer.from(name), 0, name.length);
    const others = writes.filter(
      (name) => effectOf(kindOf(name)) !== Effect.Data && kindOf(name) !== Kind.ByArguments,
    );
    expect(others.sort()).toEqual(['migrate', 'pfdebug']);
    expect(others.map(kindOf)).toEqual([Kind.Other, Kind.Other]);
  });

  test('inline commands work, and bad input ends the connection after the earlier replies', async () => {
    const { port } = await proxyFor(group);
    const [client, browser, leaving] = [new RawClient(port), new RawClient(port), new RawClient(port)];
    client.socket.write('SET inline "a b"\r\n\r\nGET inline\n*1\r\nx');
    expect(await client.take(4)).toEqual(['OK', 'a b', error(/^ERR Protocol error: expected '\$'/), CLOSED]);
    browser.socket.write('POST / HTTP/1.1\r\nDEL inline\r\n');
    expect(await browser.next()).toBe(CLOSED);
    leaving.socket.end('GET inline\r\n');
    expect(await leaving.take(2)).toEqual(['a b', CLOSED]);
  });

  test('values above the limit pass through, and so does a pipeline whose sender reads nothing before its end', async () => {
    const client = new RawClient((await proxyFor(group, { maxClientBytes: 100_000 })).port);
    // Before the master is known, the limit would apply.
    await client.call('PING');
    const value = 'v'.repeat(1_000_000);
    const replies = await client.pipeline('PING', ['SET', 'large', value], 'GET large', 'PING');
    expect(replies.map((reply) => (reply === value ? 'the value' : reply))).toEqual([
      'PONG',
      'OK',
      'the value',
      'PONG',
    ]);
    const reply = `$10000\r\n${'e'.repeat(10_000)}\r\n`;
    const { socket } = client;
    socket.removeAllListeners('data').pause();
    await new Promise((resolve) => socket.write(`*2\r\n$4\r\nECHO\r\n${reply}`.repeat(3000), resolve));
    let receivedBytes = 0;
    socket.on('data', (chunk) => (receivedBytes += chunk.length)).resume();
    await expect.poll(() => receivedBytes, PATIENTLY).toBe(reply.length * 3000);
  });

  test('a refused write waits, and a script that only pretends a refusal runs once', async () => {
    const [master] = group.servers;
    const client = new RawClient((await proxyFor(group)).port);
    await master.call('CONFIG', 'SET', 'min-replicas-to-write', 1);
    client.send('INCR refused', 'MULTI', 'INCR refused', 'EXEC', 'GET refused');
    await expect.poll(() => master.call('INFO', 'errorstats'), PATIENTLY).toContain('NOREPLICAS');
    await master.call('CONFIG', 'SET', 'min-replicas-to-write', 0);
    // The refusal may end within the pipeline. Then the refused commands cannot be repeated.
    const [first, , , second, total] = await client.take(5);
    expect(Number(total)).toBe(Number(typeof first === 'number') + Number(Array.isArray(second)));
    expect(Number(total)).toBeGreaterThan(0);
    const script = `redis.call('INCR', 'runs') return {err="READONLY You can't write against a read only replica."}`;
    expect(await client.pipeline(['EVAL', script, '0'], 'GET runs')).toEqual([error(/^READONLY/), '1']);
  });

  test('stopping lets a command in flight finish', async () => {
    const [master] = group.servers;
    const proxy = await proxyFor(group, { shutdownTimeoutMs: 60_000 });
    const [blocked, idle] = [new RawClient(proxy.port), new RawClient(proxy.port)];
    await idle.call('PING');
    blocked.send('BLPOP last 0');
    await expect.poll(() => master.call('INFO', 'clients'), PATIENTLY).toContain('blocked_clients:1');
    const stopped = proxy.stop();
    await once(idle.socket, 'close');
    blocked.send('SET late 1');
    await master.call('RPUSH', 'last', 'x');
    expect(await blocked.take(2)).toEqual([['last', 'x'], CLOSED]);
    await stopped;
    expect(await master.call('GET', 'late')).toBeNull();
  });

  test('a server without a password is not reachable from another machine', async () => {
    const [master] = group.servers;
    // Each client of this platform seems to come from another machine.
    const machine = createNodePlatform();
    const listen = machine.network.listen.bind(machine.network);
    machine.network.listen = (address, options, accept, onReady) =>
      listen(
        address,
        options,
        (each) => accept(Object.defineProperty(each, 'remoteAddress', { value: '192.0.2.1' })),
        onReady,
      );
    const connect = async (protectedMode: boolean): Promise<RawClient> => {
      const sentinels = group.sentinels.map(({ host, port }) => ({ host, port }));
      const proxy = await startProxyOn(machine, { sentinels, name: group.masterName, protectedMode });
      onTestFinished(() => proxy.stop());
      return new RawClient(proxy.port);
    };
    expect(await (await connect(true)).pipeline('SET outside 1', 'PING')).toEqual([error(/^DENIED/), CLOSED]);
    expect(await (await connect(false)).call('GET outside')).toBeNull();
    expect(await master.call('GET', 'outside')).toBeNull();
  });
});
