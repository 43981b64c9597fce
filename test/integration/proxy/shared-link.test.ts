/** Many clients at once on the link that a proxy shares, with real sockets. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform, startProxy } from '../../../src/index.js';
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { between, oneOf } from '../../simulator/plan/draw.js';
import { startSentinelTopology } from '../../../src/apps/topologies/sentinel-topology.js';
import { SEED } from '../../support/fixed-seeds.js';
import { CLOSED, RawClient } from '../../support/raw-client.js';
import { ErrorReply, type TestReply } from '../../support/resp.js';
import { BreakingRelay } from './random/breaking-relay.js';

/** The environment can ask for more runs: `PROXY_RUNS=5000`. */
const RUNS = Number(process.env.PROXY_RUNS ?? 12);
const CLIENTS = 12;

type Batch = string[][];

async function start() {
  const group = await startSentinelTopology(createNodePlatform(), {
    servers: ['vedette'],
    sentinels: ['vedette'],
    downAfterMs: 60_000,
    serverDirectives: ['save ""', 'enable-debug-command yes', 'appendonly yes'],
  });
  onTestFinished(() => group.close());
  const { port } = group.servers[0].address;
  const relay = new BreakingRelay(port);
  const relayAddress = { host: '127.0.0.1', port: await relay.listen() };
  onTestFinished(() => relay.close());
  const proxy = await startProxy({
    sentinels: [group.sentinels[0].address],
    name: group.masterName,
    addressMap: (announced) => (announced.port === port ? relayAddress : undefined),
    maxClientBytes: 1024 * 1024,
    shutdownTimeoutMs: 0,
  });
  onTestFinished(() => proxy.stop());
  return { port, relay, proxy, admin: new RawClient(port) };
}

/** Each client has keys of its own, so its replies do not depend on the order among the clients. */
function drawBatches(random: SeededRandom, client: number): Batch[] {
  const [text, count, list, hash] = ['text', 'count', 'list', 'hash'].map((name) => `${name}:${client}`);
  const value = (): string => random.hex(6).repeat(random.integer(20) === 0 ? 12_000 : between(random, 1, 9));
  const short = (): string[] =>
    oneOf(random, [
      ['SET', text, value()],
      ['APPEND', text, random.hex(3)],
      ['GET', text],
      ['INCR', count],
      ['RPUSH', list, random.hex(4)],
      ['LPOP', list],
      ['HINCRBY', hash, random.hex(1), '3'],
      ['INCR', list],
    ]);
  const step = (): Batch =>
    oneOf(random, [
      [short()],
      [short()],
      [short(), short(), short()],
      [['MULTI'], short(), short(), ['EXEC']],
      [['EVAL', "return redis.call('INCRBY', KEYS[1], 5)", '1', count]],
      [['SELECT', String(random.integer(3))], short()],
      [
        ['RPUSH', `queue:${client}`, value()],
        ['BLPOP', `queue:${client}`, '0'],
      ],
    ]);
  return Array.from({ length: 12 }, step);
}

async function run(port: number, admin: RawClient, scripts: readonly Batch[][]): Promise<TestReply[][]> {
  await admin.call('FLUSHALL');
  const replies = await Promise.all(
    scripts.map(async (batches) => {
      const client = new RawClient(port);
      const own: TestReply[] = [];
      for (const batch of batches) own.push(await client.pipeline(...batch));
      client.close();
      return own;
    }),
  );
  return [...replies, [await admin.call('DEBUG DIGEST')]];
}

test(
  'clients on a link that breaks at random bytes get the replies of direct ones',
  { timeout: 600_000 },
  async () => {
    const { port, relay, proxy, admin } = await start();
    const random = new SeededRandom(String(SEED));
    let breakCount = 0;
    for (let number = 0; number < RUNS; number++) {
      const scripts = Array.from({ length: CLIENTS }, (_, client) => drawBatches(random, client));
      const breaks = Array.from({ length: between(random, 1, 5) }, () => ({
        direction: oneOf(random, ['commands', 'replies'] as const),
        afterBytes: random.integer(oneOf(random, [300, 3000, 100_000])),
      }));
      const story = `run ${number}, ${JSON.stringify(breaks)}`;
      relay.breaks = [...breaks];
      const proxied = await run(proxy.port, admin, scripts);
      breakCount += breaks.length - relay.breaks.length;
      relay.breaks = [];
      expect(proxied, story).toEqual(await run(port, admin, scripts));
    }
    expect(breakCount).toBeGreaterThan(RUNS);
  },
);

test(
  'a client that does not read and a malformed request stop no other client',
  { timeout: 120_000 },
  async () => {
    const { proxy, admin } = await start();
    const other = new RawClient(proxy.port);
    await other.call('SETRANGE large 63999999 x');
    const slow = connect(proxy.port, '127.0.0.1').pause();
    onTestFinished(() => void slow.destroy());
    slow.write('CLIENT SETNAME slow\r\nGET large\r\n');
    const unsentBytes = async (): Promise<number> =>
      Number(/name=slow .* omem=(\d+)/.exec((await other.call('CLIENT LIST')) as string)?.[1] ?? 0);
    await expect.poll(unsentBytes, { timeout: 60_000 }).toBeGreaterThan(0);

    // The proxy passes this command on, and the server finds its length invalid.
    await admin.call('CONFIG SET proto-max-bulk-len 1mb');
    const malformed = new RawClient(proxy.port);
    malformed.send(['SET', 'k', 'x'.repeat(1024 * 1024 + 1)]);
    const reply = await malformed.next();
    expect(reply instanceof ErrorReply ? await malformed.next() : reply).toBe(CLOSED);
    for (let count = 1; count <= 200; count++) expect(await other.call('INCR n')).toBe(count);
    expect(await admin.call('INFO sessions')).toContain('shared_links:1\r\n');
    expect(await unsentBytes()).toBeGreaterThan(30_000_000);

    let missingBytes = '+OK\r\n$64000000\r\n\r\n'.length + 64_000_000;
    slow.on('data', (chunk) => (missingBytes -= chunk.length) <= 0 && slow.end()).resume();
    await once(slow, 'close');
    expect(missingBytes).toBe(0);
  },
);

test('a client can write a large pipeline with a blocking command before it reads', async () => {
  const { proxy } = await start();
  await new RawClient(proxy.port).call('PING');
  const bulk = `$100000\r\n${'x'.repeat(100_000)}\r\n`;
  const half = `*2\r\n$4\r\nECHO\r\n${bulk}`.repeat(200);
  const client = connect(proxy.port, '127.0.0.1').pause();
  onTestFinished(() => void client.destroy());
  await new Promise((resolve) => client.write(`${half}BLPOP none 0.01\r\n${half}QUIT\r\n`, resolve));
  let missingBytes = 400 * bulk.length + '*-1\r\n+OK\r\n'.length;
  client.on('data', (chunk) => (missingBytes -= chunk.length)).resume();
  await once(client, 'close');
  expect(missingBytes).toBe(0);
});
