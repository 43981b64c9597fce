/** The proxy before a cluster with real processes: the page's commands, client libraries in their single-server mode, and stock nodes. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { Queue, QueueEvents, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createNodePlatform, startCluster } from '../../../src/index.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { startClusterTopology } from '../../../src/apps/topologies/cluster/cluster-topology.js';
import { codeBlocks, GuideProject } from '../../support/documentation.js';
import { oracleEngine, ORACLES } from '../../support/oracles.js';
import { freeFirstPort, freePort } from '../../support/ports.js';
import { needs } from '../../support/programs.js';
import { RawClient } from '../../support/raw-client.js';

const PATIENTLY = { timeout: 120_000, interval: 200 };
const project = new GuideProject();
afterAll(() => project.remove());

function linesOf(example: string): string[] {
  const { text } = codeBlocks('docs/cluster.md#slots').find(({ name }) => name === example)!;
  return text.trim().split(/\n\s*/);
}

async function run(script: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-ec', script], { env: project.environment() })).stdout;
}

/** Starts the last line of a script. Returns a function that ends it. */
function start(lines: readonly string[]): () => Promise<unknown> {
  const script = [...lines.slice(0, -1), `exec ${lines.at(-1)}`].join('\n');
  const child = spawn('sh', ['-c', script], { env: project.environment(), stdio: 'ignore' });
  const exit = once(child, 'exit');
  const stop = (): Promise<unknown> => (child.kill('SIGTERM'), exit);
  onTestFinished(async () => void (await stop()), 60_000);
  return stop;
}

describe('before a durable cluster', () => {
  let cluster: Awaited<ReturnType<typeof startCluster>>;
  beforeAll(async () => {
    cluster = await startCluster({ durable: true, fast: true, proxy: true, nodeTimeoutMs: 5000 });
    return () => cluster.stop();
  }, 120_000);

  test('the example of the page runs', async () => {
    const port = String(await freePort());
    const [proxy, use] = linesOf('cluster').map((line) =>
      line.replace('6378', port).replace(':7000', `:${cluster.nodes[0].port}`),
    );
    start([proxy]);
    await expect.poll(() => run(use).catch(String), PATIENTLY).toBe('OK\n');
  });

  test('node-redis runs unchanged', async () => {
    const client = await createClient({ ...cluster.proxy!.nodeRedis(), RESP: 3 }).connect();
    onTestFinished(() => client.destroy());
    await client.flushAll();
    await expect(client.mSet({ a: '1', b: '2' })).rejects.toThrow(/^CROSSSLOT .*--split-commands yes/);
    await Promise.all([client.set('a', '1'), client.set('b', '2'), client.set('c', '3')]);
    expect(await client.multi().incr('a').get('a').exec()).toEqual([2, '2']);
    const keys: string[] = [];
    for await (const some of client.scanIterator()) keys.push(...some);
    expect(await client.mGet(keys.sort())).toEqual(['2', '2', '3']);
  });

  test('redis-py runs unchanged', async () => {
    needs('redis-py');
    const program = `import redis
r = redis.Redis(port=${cluster.proxy!.port})
r.flushall(); r.set('b', 1); r.set('c', 2)
print(r.pipeline().incr('a').incr('a').execute(), r.register_script('return 7')(keys=['b']), sorted(r.scan_iter()), r.info()['db0']['keys'])`;
    expect(await run(`/usr/bin/python3 -c "${program}"`)).toBe("[1, 2] 7 [b'a', b'b', b'c'] 3\n");
  });

  test('ioredis and BullMQ run each job once over a failover', { timeout: 120_000 }, async () => {
    const options = { connection: cluster.proxy!.ioredis(), prefix: '{jobs}' };
    const client = new Redis({ ...options.connection, retryStrategy: null });
    const queue = new Queue<number>('doubles', options);
    const events = new QueueEvents('doubles', options);
    const worker = new Worker<number, number>('doubles', () => client.incr('{jobs}count'), options);
    onTestFinished(async () => {
      await Promise.all([worker.close(), queue.close(), events.close()]);
      client.disconnect();
    });
    await events.waitUntilReady();
    const master = await cluster.master('{jobs}');
    for (let count = 1; count <= 6; count++) {
      const job = await queue.add('count', count);
      if (count === 3) await master.kill();
      expect(await job.waitUntilFinished(events)).toBe(count);
    }
  });
});

test.each(ORACLES)(
  'follows a slot that moves key by key between nodes of %s',
  { timeout: 120_000 },
  async (name) => {
    needs(name);
    const engine = oracleEngine(name);
    const topology = await startClusterTopology(createNodePlatform(), {
      masters: [engine, engine, engine],
      replicas: [],
      nodeTimeoutMs: 15_000,
      proxyPort: 0,
    });
    onTestFinished(() => topology.close());
    const client = new RawClient(topology.proxy!.address.port);
    const [source, target] = topology.nodes;
    const [from, to] = await Promise.all(
      [source, target].map(async (node) => String(await node.call('CLUSTER', 'MYID'))),
    );
    const slot = String(keySlot('b'));
    expect(await client.pipeline('SET a 1', 'SET {b}old 1', 'SET c 1', 'DBSIZE')).toEqual([
      'OK',
      'OK',
      'OK',
      3,
    ]);
    let [cursor] = (await client.call('SCAN 0 COUNT 1')) as string[];
    await target.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', from);
    await source.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', to);
    expect(await client.pipeline('INCR {b}new', 'MULTI', 'INCR {b}new', 'EXEC', 'INCR {b}old')).toEqual([
      1,
      'OK',
      'QUEUED',
      [2],
      2,
    ]);
    expect(await client.call('EVAL return(1) 1 {b}new TASK')).toBe(1);
    client.send('MSET {b}old 10 {b}new 10', 'INCR {b}old');
    await expect.poll(() => source.call('INFO', 'errorstats'), PATIENTLY).toContain('TRYAGAIN');
    await source.call('MIGRATE', target.address.host, String(target.address.port), '{b}old', '0', '5000');
    for (const node of [target, source]) await node.call('CLUSTER', 'SETSLOT', slot, 'NODE', to);
    expect(await client.take(2)).toEqual(['OK', 11]);
    expect(((await client.call('KEYS *')) as string[]).sort()).toEqual(['a', 'c', '{b}new', '{b}old']);
    const found: string[] = [];
    do {
      const [next, keys] = (await client.call(`SCAN ${cursor} COUNT 2`)) as [string, string[]];
      found.push(...keys);
      cursor = next;
    } while (cursor !== '0');
    expect(found.sort()).toEqual(['a', 'c', '{b}new', '{b}old']);
    expect(await client.call(['EVAL', "return redis.call('DBSIZE')", '0'])).toMatchObject({
      text: expect.stringMatching(/^CROSSSLOT/),
    });
    for (const command of ['MEMORY STATS', 'LATENCY HISTOGRAM', 'LATENCY LATEST', 'FUNCTION STATS'])
      expect(JSON.stringify(await client.call(command)), command).toMatch(/^\[(?!.*NaN)/);
  },
);

test('the way from a group to a cluster keeps the data and the address', { timeout: 600_000 }, async () => {
  const port = await freeFirstPort(4, 20_000);
  const hosts = ['a', 'b', 'c'];
  const local = (line: string): string =>
    line
      .replace(/(?<!\d)(?:6379|700([123]))\b/g, (_, last: string | undefined) =>
        String(port + Number(last ?? 0)),
      )
      .replace(/(\w)\.example/g, (_, host: string) => `127.0.8.${1 + hosts.indexOf(host)}`)
      .replace(/\/(?:var\/lib|backup)\//, `${project.directory}/`);
  const password = 'export VEDETTE_PASSWORD=secret';
  const nodes = `NODES=${hosts.flatMap((host) => [1, 2, 3].map((last) => `${host}.example:700${last}`)).join()}`;
  const member = 'vedette serve --cluster --members $NODES --self a.example:7001 --dir /var/lib/vedette-7001';
  const copy = [
    "vedette-cli -h a.example -p 7001 -a secret ACL SETUSER app on '>app-secret' '~*' '&*' +@all -@admin",
    'vedette backup a.example:6379 --to /backup/group',
    'vedette restore --from /backup/group --cluster a.example:7001',
  ];
  const prefix = [password, local(nodes)];
  const cli = (words: string): Promise<string> =>
    run(local(`vedette-cli -h a.example -p 6379 -a secret --no-auth-warning -t 20 ${words}`)).catch(String);
  const isReady = (host: number, offset: number): Promise<boolean> =>
    fetch(`http://127.0.8.${host}:${port + offset + 2000}/ready`).then(
      ({ ok }) => ok,
      () => false,
    );

  // One member stands for the group, because three would only cost time.
  const stopGroup = start([password, local('vedette serve --members a.example:6379 --dir /var/lib/group')]);
  for (const host of hosts) {
    for (const own of ['7001', '7002', '7003']) {
      const line = member.replace('a.example', `${host}.example`).replace('vedette-7001', `${host}-7001`);
      start([...prefix, `${local(line.replaceAll('7001', own))} --down-after 20000`]);
    }
  }
  for (const host of [1, 2, 3])
    for (const offset of [1, 2, 3]) await expect.poll(() => isReady(host, offset), PATIENTLY).toBe(true);
  await expect.poll(() => cli('MSET a 1 b 2 c 3'), PATIENTLY).toBe('OK\n');

  await run([...prefix, ...copy.map(local)].join('\n'));
  await stopGroup();
  start([
    ...prefix,
    local(
      'vedette serve --cluster --members $NODES --proxy-only --bind a.example --port 6379 --dir /var/lib/sidecar',
    ),
  ]);
  await expect.poll(() => cli('MGET a b c'), PATIENTLY).toBe('1\n2\n3\n');
  expect(await cli('--user app --pass app-secret MGET a b c')).toBe('1\n2\n3\n');
  expect(await run(`vedette-cli -h 127.0.8.2 -p ${port + 1002} -a secret --no-auth-warning DBSIZE`)).toBe(
    '3\n',
  );
});
