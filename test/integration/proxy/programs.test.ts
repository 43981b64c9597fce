/** `vedette proxy` as docs/sentinel.md#run-the-proxy shows it, in front of Redis servers, with unchanged client programs. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { createNodePlatform, startProxy, startSentinelTopology } from '../../../src/index.js';
import {
  startSentinelTopology as startMembers,
  type SentinelTopology,
} from '../../../src/apps/topologies/sentinel-topology.js';
import { GuideProject, shellBlocks } from '../../support/documentation.js';
import { freePort, freePorts } from '../../support/ports.js';
import { needs } from '../../support/programs.js';
import { RawClient } from '../../support/raw-client.js';

const PAGE = 'docs/sentinel.md#run-the-proxy';
const EMBEDDING_PROGRAM = `import { startProxy } from 'vedette';

const proxy = await startProxy({ sentinels: [{ host: '127.0.0.1', port: 26379 }], name: 'mymaster' });
console.log(proxy.port, proxy.master, proxy.counters);
await proxy.stop();
`;
const PATIENTLY = { timeout: 60_000 };
const project = new GuideProject();
afterAll(() => project.remove());

async function run(program: string, ...args: readonly (string | number)[]): Promise<string> {
  return (await promisify(execFile)(program, args.map(String), { env: project.environment() })).stdout;
}

/** Resolves when the proxy listens. */
async function startCommand(line: string): Promise<ChildProcess> {
  const child = spawn('sh', ['-c', line.replace('vedette proxy', 'exec $&')], { env: project.environment() });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await expect.poll(() => output, PATIENTLY).toContain('Ready to accept connections');
  return child;
}

describe('the examples of the page', () => {
  test('start a proxy, which SIGTERM ends', async () => {
    const group = await startSentinelTopology({ replicas: 0, sentinels: 1 });
    onTestFinished(() => group.stop());
    const port = String(await freePort());
    const local = (text: string): string =>
      text.replace('26379', String(group.sentinels[0].port)).replaceAll('6378', port);
    const [start, use] = local(shellBlocks(PAGE)[0]).split('\n');
    const proxy = await startCommand(start);
    expect(await run('sh', '-c', use)).toBe('1\n');
    proxy.kill('SIGTERM');
    expect(await once(proxy, 'exit')).toEqual([0, null]);
    const program = EMBEDDING_PROGRAM;
    expect(await run('node', project.write('proxy.js', local(program)))).toContain('unknownOutcomes: 0');
  });

  test('take passwords from the environment and from a file', async () => {
    const group = await startSentinelTopology({
      replicas: 0,
      sentinels: 1,
      password: 'secret',
      sentinelDirectives: ['user proxy on >other &* +@all'],
    });
    onTestFinished(() => group.stop());
    const port = await freePort();
    const sentinel = `--sentinel 127.0.0.1:${group.sentinels[0].port} --sentinel-user proxy`;
    const passwordFile = `--sentinel-password-file ${project.write('password', 'other\n')}`;
    const line = `VEDETTE_PASSWORD=secret vedette proxy ${sentinel} ${passwordFile} --port ${port}`;
    await startCommand(line);
    const replies = await new RawClient(port).pipeline('PING', 'AUTH secret', 'PING');
    expect(replies).toEqual([{ text: expect.stringMatching(/^NOAUTH/) }, 'OK', 'PONG']);
  });
});

test('a proxy outlives SIGHUP and a rotation of its password, and its health routes follow the master', async () => {
  const group = await startSentinelTopology({
    replicas: 1,
    sentinels: 3,
    directives: ['user proxy on >first +role +info +script|load +client|unblock'],
  });
  onTestFinished(() => group.stop());
  const [port, httpPort] = await freePorts(2);
  const proxy = await startCommand(
    `vedette proxy --sentinel 127.0.0.1:${group.sentinels[0].port} --port ${port} --metrics-port ${httpPort}` +
      ` --http-password page --user proxy --password-file ${project.write('rotated', 'first\n')}`,
  );
  const statusOf = async (path: string) => (await fetch(`http://127.0.0.1:${httpPort}${path}`)).status;
  const metrics = async () =>
    (
      await fetch(`http://127.0.0.1:${httpPort}/metrics`, { headers: { authorization: 'Bearer page' } })
    ).text();
  const client = new RawClient(port);
  expect(await client.pipeline('INCR n', 'WAIT 1 0')).toEqual([1, 1]);
  expect(await Promise.all(['/live', '/ready', '/metrics'].map(statusOf))).toEqual([200, 200, 401]);
  expect(await metrics()).toContain('vedette_proxy_has_master 1');

  proxy.kill('SIGHUP');
  project.write('rotated', 'second\n');
  const [master, replica] = group.servers;
  await new RawClient(replica.port).pipeline('ACL SETUSER proxy >second <first');
  await master.kill();
  expect(await client.pipeline('INCR n')).toEqual([2]);

  await replica.kill();
  await expect.poll(() => statusOf('/ready'), PATIENTLY).toBe(503);
  expect(await statusOf('/live')).toBe(200);
  expect(await metrics()).toContain('vedette_proxy_has_master 0');
});

test('--cluster takes no option of a group', async () => {
  await expect(
    run('vedette', 'proxy', '--cluster', '127.0.0.1:7000', '--replica-port', 6381),
  ).rejects.toThrow('cannot be used with');
});

describe('in front of Redis', () => {
  async function start(): Promise<{ group: SentinelTopology; port: number }> {
    needs('redis');
    const group = await startMembers(createNodePlatform(), {
      servers: ['stock', 'stock'],
      sentinels: ['vedette'],
      isFast: true,
      downAfterMs: 30_000,
      serverDirectives: ['repl-diskless-sync-delay 0', 'save ""'],
    });
    onTestFinished(() => group.close());
    const proxy = await startProxy({
      sentinels: [group.sentinels[0].address],
      name: 'mymaster',
      shutdownTimeoutMs: 0,
    });
    onTestFinished(() => proxy.stop());
    return { group, port: proxy.port };
  }

  const role = async (server: SentinelTopology['servers'][number]): Promise<string> =>
    String(await server.call('ROLE').catch(String));

  test('reads in flight are sent again, and writes in flight get an error', async () => {
    const { group, port } = await start();
    const [master] = group.servers;
    const client = new RawClient(port);
    // Another client writes, because a crash disconnects one that has written just before it.
    await master.call('SET', 'a', '1');
    await expect.poll(() => group.servers[1].call('GET', 'a'), PATIENTLY).toBe('1');
    expect(await client.call('GET a')).toBe('1');
    await master.call('CLIENT', 'PAUSE', '100000', 'WRITE');
    client.send('INCR b', 'GET a', 'MULTI', 'INCR b', 'EXEC', 'GET a');
    // The sentinels' hellos are blocked too.
    await expect.poll(() => master.call('CLIENT', 'LIST'), PATIENTLY).toMatch(/flags=b .* cmd=incr /);
    await master.kill();
    const unknown = { text: expect.stringMatching(/^UNCONFIRMED The outcome is unknown/) };
    expect(await client.take(6)).toEqual([unknown, '1', 'OK', 'QUEUED', unknown, '1']);
    expect(await client.call('INCR b')).toBe(1);
  });

  test('planned failovers cause no error, and a blocked pop goes on', async () => {
    const { group, port } = await start();
    const [writer, blocked] = [new RawClient(port), new RawClient(port)];
    let [master, replica] = group.servers;
    let count = 0;
    blocked.send('BLPOP jobs 0');
    for (const way of ['SENTINEL FAILOVER mymaster COORDINATED', 'SENTINEL FAILOVER mymaster', 'FAILOVER']) {
      await expect
        .poll(() => master.call('INFO', 'clients').catch(String), PATIENTLY)
        .toContain('blocked_clients:1');
      await expect.poll(() => role(replica), PATIENTLY).toContain('connected');
      const target = way === 'FAILOVER' ? master : group.sentinels[0];
      await expect.poll(() => target.call(...way.split(' ')).catch(String), PATIENTLY).toBe('OK');
      do {
        const replies = await writer.pipeline('INCR a', 'MULTI', 'INCR a', 'EXEC');
        expect(replies).toEqual([expect.any(Number), 'OK', 'QUEUED', [expect.any(Number)]]);
        expect(replies[0]).toBeLessThanOrEqual(count + 1);
        count += 2;
        // A sentinel demotes the former master after 8 seconds. A slower writer saves CPU time until then.
        await sleep(10);
      } while (!(await role(master)).includes('connected'));
      [master, replica] = [replica, master];
    }
    await writer.call('RPUSH jobs one');
    expect(await blocked.next()).toEqual(['jobs', 'one']);
  });

  test('redis-cli, redis-benchmark, node-redis, ioredis and BullMQ run unchanged', async () => {
    const { port } = await start();
    expect(await run('redis-cli', '-3', '-p', port, 'INCR', 'a')).toBe('1\n');
    expect(await run('sh', '-c', `echo 'INCR a' | redis-cli -p ${port} --pipe`)).toContain(
      'errors: 0, replies: 1',
    );
    expect(await run('redis-benchmark', '-p', port, '-n', 200, '-c', 4, '-P', 4, '--csv')).toContain(
      '"MSET (10 keys)"',
    );
    const nodeRedis = await createClient({ socket: { host: '127.0.0.1', port }, RESP: 3 }).connect();
    expect(await nodeRedis.multi().incr('a').get('a').exec()).toEqual([3, '3']);
    nodeRedis.destroy();
    const ioredis = new Redis(port);
    expect(await ioredis.incr('a')).toBe(4);
    await ioredis.quit();
    const connection = { host: '127.0.0.1', port };
    const queue = new Queue<number>('doubles', { connection });
    const worker = new Worker<number, number>('doubles', ({ data }) => Promise.resolve(data * 2), {
      connection,
    });
    const result = new Promise((resolve) => worker.once('completed', (_job, value) => resolve(value)));
    await queue.add('double', 21);
    expect(await result).toBe(42);
    await Promise.all([worker.close(), queue.close()]);
  });

  test('redis-py runs unchanged', async () => {
    needs('redis-py');
    const { port } = await start();
    const program = `import redis
r = redis.Redis(port=${port}, db=2)
print(r.pipeline().incr('a').incr('a').execute(), r.register_script('return 7')(), list(r.scan_iter()))`;
    expect(await run('/usr/bin/python3', '-c', program)).toBe("[1, 2] 7 [b'a']\n");
  });
});
