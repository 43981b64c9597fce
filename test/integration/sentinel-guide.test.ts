/** The procedures of docs/sentinel.md with real processes, while a client writes. */
import { execFile } from 'node:child_process';
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { fieldsOf } from '../../src/client/reply.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { Member } from '../../src/apps/topologies/member.js';
import type { Engine } from '../../src/apps/topologies/programs.js';
import { codeBlocks, GuideProject, ROOT, shellBlocks } from '../support/documentation.js';
import { freePort } from '../support/ports.js';
import {
  LIMIT_MS,
  quotesOf,
  replicasAt,
  send,
  waitFor,
  waitForMaster,
  writeThrough,
} from '../support/procedures.js';
import { needs } from '../support/programs.js';
import { RealServers } from '../support/real-servers.js';

const PAGE = 'docs/sentinel.md';
const quote = quotesOf(PAGE);
const platform = createNodePlatform();
const project = new GuideProject();
const TEST = { timeout: 2 * LIMIT_MS };

afterAll(() => project.remove());

/** Servers, and sentinels with copies of the sample file. */
class Group {
  private readonly servers = new RealServers();
  readonly sentinels: Member[] = [];

  constructor() {
    onTestFinished(async () => {
      await Promise.all(this.sentinels.map((sentinel) => sentinel.kill()));
      await this.servers.close();
    });
  }

  startServer(engine: Engine, master: Member | null, ...lines: string[]): Promise<Member> {
    const follows = master === null ? [] : [`replicaof 127.0.0.1 ${master.address.port}`];
    return this.servers.start(engine, ['repl-diskless-sync-delay 0', ...follows, ...lines]);
  }

  async startSentinels(
    engine: Engine,
    master: Member,
    host = '127.0.0.1',
    lines: readonly string[] = [],
  ): Promise<void> {
    for (let index = 0; index < 3; index++) {
      const port = await freePort();
      const sample = readFileSync(join(ROOT, 'conf/sentinel.conf'), 'utf8')
        .replace('port 26379', `port ${port}`)
        .replace('127.0.0.1 6379 2', `${host} ${master.address.port} 2`)
        .split('\n')
        .filter((line) => engine === 'vedette' || !line.includes('forget-after-milliseconds'));
      this.sentinels.push(this.makeSentinel(engine, port, [...sample, ...lines]));
      await this.start(this.sentinels[index]);
    }
  }

  /** Stops a sentinel and starts another program with the same file. */
  async replaceSentinel(index: number, engine: Engine): Promise<Member> {
    const former = this.sentinels[index];
    await former.kill();
    this.sentinels[index] = this.makeSentinel(engine, former.address.port, []);
    copyFileSync(former.configurationFile, this.sentinels[index].configurationFile);
    await this.start(this.sentinels[index]);
    return this.sentinels[index];
  }

  async waitUntilKnown(replicas: readonly Member[], sentinels = this.sentinels): Promise<void> {
    for (const sentinel of sentinels) {
      await waitFor(async () => {
        const known = await replicasAt(sentinel);
        const peers = fieldsOf(await send(sentinel, 'SENTINEL MASTER mymaster'))?.get('num-other-sentinels');
        return (
          peers === '2' &&
          replicas.every(({ address }) => known.get(address.port)?.get('master-link-status') === 'ok')
        );
      });
    }
  }

  private makeSentinel(engine: Engine, port: number, configuration: readonly string[]): Member {
    const name = `sentinel-${port}-${String(engine)}`;
    const directory = join(this.servers.directory, name);
    return new Member(platform, {
      name,
      role: 'sentinel',
      engine,
      address: { host: '127.0.0.1', port },
      directory,
      configuration,
    });
  }

  /** The sentinel asks more often than usual, so that the steps wait less. */
  private async start(sentinel: Member): Promise<void> {
    await sentinel.start(LIMIT_MS);
    await send(sentinel, 'SENTINEL DEBUG info-period 200 publish-period 200');
  }
}

/** With these short periods a pause of the machine makes a replica's INFO stale, until the next one arrives. */
async function requestFailover(sentinel: Member, command: string): Promise<void> {
  let reply = '';
  await waitFor(async () => {
    reply = await send(sentinel, command).then(String, String);
    return !reply.includes('stale INFO');
  });
  expect(reply).toBe('OK');
}

test('three sentinels with host names, further masters, and handing over', TEST, async () => {
  const group = new Group();
  const first = await group.startServer('vedette', null, 'replica-announce-ip localhost');
  const second = await group.startServer('vedette', first, 'replica-announce-ip localhost');
  const never = await group.startServer('vedette', first, quote('replica-priority 0'));
  const names = codeBlocks('docs/reference/guards.md#host-names').find(({ text }) =>
    text.includes('resolve-hostnames'),
  )!.text;
  await group.startSentinels('vedette', first, 'localhost', [names, 'sentinel announce-ip localhost']);
  await group.waitUntilKnown([second, never]);
  const { sentinels } = group;
  const writer = await writeThrough(sentinels);

  const [start, ask] = shellBlocks(PAGE);
  expect(start.trim()).toBe('vedette-sentinel /etc/vedette/sentinel.conf');
  const commands = ask.replaceAll('26379', String(sentinels[0].address.port));
  const { stdout } = await promisify(execFile)('sh', ['-ec', commands], { env: project.environment() });
  expect(stdout).toMatch(/^OK 3 usable Sentinels[^]*localhost:\d+[^]*priority/);

  const events: string[] = [];
  const subscriber = new Redis({ ...sentinels[0].address, enableReadyCheck: false });
  onTestFinished(() => subscriber.disconnect());
  subscriber.on('pmessage', (_pattern, channel) => events.push(channel));
  await subscriber.psubscribe(quote('PSUBSCRIBE *').split(' ')[1]);
  const other = await group.startServer('vedette', null);
  const steps = [
    `${quote('SENTINEL MONITOR')} other localhost ${other.address.port} 2`,
    `${quote('SENTINEL SET')} other quorum 3`,
    `${quote('SENTINEL REMOVE')} other`,
  ];
  for (const step of steps) for (const sentinel of sentinels) expect(await send(sentinel, step)).toBe('OK');
  await waitFor(async () => ['+monitor', '+set', '-monitor'].every((event) => events.includes(event)));

  await requestFailover(sentinels[0], quote('SENTINEL FAILOVER mymaster COORDINATED'));
  await waitForMaster(sentinels, second);
  expect(await writer.lostWrites()).toEqual([]);
  expect(await send(sentinels[2], 'SENTINEL GET-MASTER-ADDR-BY-NAME mymaster')).toContain('localhost');

  await group.waitUntilKnown([first, never]);
  const next = await writeThrough(sentinels);
  await requestFailover(sentinels[1], quote('SENTINEL FAILOVER mymaster'));
  await waitForMaster(sentinels, first);
  await next.progress();
});

test('a durable group whose missing members do not come back accepts the loss', TEST, async () => {
  const group = new Group();
  const durable = 'min-replicas-to-acknowledge 1';
  const master = await group.startServer('vedette', null, durable);
  const lost = await group.startServer('vedette', master, durable);
  const left = await group.startServer('vedette', master, durable);
  await group.startSentinels('vedette', master);
  await group.waitUntilKnown([lost, left]);
  const [sentinel] = group.sentinels;
  const check = (): Promise<string> =>
    send(sentinel, quote('SENTINEL CKQUORUM mymaster')).then(String, String);
  await waitFor(async () => (await check()).startsWith('OK'));
  const writer = await writeThrough(group.sentinels);
  await Promise.all([master.kill(), lost.kill()]);
  await waitFor(async () => (await check()).includes(quote('NOTSAFE')));
  expect(await send(sentinel, quote('SENTINEL FAILOVER mymaster ACCEPT-LOSS'))).toMatch(/^OK/);
  await waitFor(async () => (await left.info('role', 'replication')) === 'master');
  await group.startServer('vedette', left, durable);
  await writer.progress();
});

test('from stock, and back', TEST, async () => {
  needs('redis');
  const group = new Group();
  const stock = await group.startServer('stock', null);
  await group.startSentinels('stock', stock);
  await group.waitUntilKnown([]);
  const { sentinels } = group;
  const writer = await writeThrough(sentinels);

  const replaceSentinels = async (engine: Engine): Promise<void> => {
    for (let index = 0; index < 3; index++) {
      const id = await send(sentinels[index], 'SENTINEL MYID');
      const sentinel = await group.replaceSentinel(index, engine);
      expect(await send(sentinel, 'SENTINEL MYID')).toBe(id);
      await waitFor(async () =>
        String(await send(sentinel, quote('SENTINEL CKQUORUM mymaster'))).startsWith('OK'),
      );
    }
  };
  const replaceMaster = async (former: Member, engine: Engine): Promise<Member> => {
    const next = await group.startServer(engine, former, `${quote('replica-priority')} 1`);
    await group.waitUntilKnown([next]);
    await requestFailover(sentinels[0], quote('SENTINEL FAILOVER mymaster COORDINATED'));
    await waitForMaster(sentinels, next);
    await former.kill();
    for (const sentinel of sentinels) {
      expect(await send(sentinel, 'SENTINEL RESET mymaster')).toBe(1);
      await group.waitUntilKnown([], [sentinel]);
      expect((await replicasAt(sentinel)).size).toBe(0);
    }
    await writer.progress();
    return next;
  };

  await replaceSentinels('vedette');
  await replaceMaster(await replaceMaster(stock, 'vedette'), 'stock');
  await replaceSentinels('stock');
  expect(await writer.lostWrites()).toEqual([]);
});
