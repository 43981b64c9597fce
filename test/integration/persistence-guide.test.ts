/** Runs the procedures of the pages on persistence and backups with a single server, while a client writes. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { startCommand } from '../support/commands.js';
import { codeBlocks, GuideProject } from '../support/documentation.js';
import { freePort } from '../support/ports.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';
import { missingLines, outputOf } from '../support/documented-output.js';

const BLOCKS = ['docs/backups.md#restore', 'docs/backups.md#other-servers', 'docs/reference/guards.md']
  .flatMap(codeBlocks)
  .filter(({ language }) => language === 'sh');
const blockOf = (name: string): string => BLOCKS.find((block) => block.name === name)!.text;
const PATIENCE = { timeout: 60_000, interval: 20 };
const project = new GuideProject();
const run = promisify(execFile);
let site: Site;
let running: Site | null = null;

interface Listing {
  readonly windows: readonly { readonly toMs: number }[];
  readonly marks: readonly { readonly before: string }[];
}

/** The server of the page, in a directory of its own, with a client that counts up all the time. */
class Site {
  readonly root = mkdtempSync(join(project.directory, 'site-'));
  readonly data = join(this.root, 'data');
  readonly client: Redis;
  /** The last value of the counter that the server has replied with. */
  acknowledged = 0;
  private writing: Promise<void> | null = null;
  private isWriting = false;

  private constructor(readonly port: number) {
    const options = { lazyConnect: true, retryStrategy: () => 20, maxRetriesPerRequest: null };
    // The server is down between the steps, and the client connects again.
    this.client = new Redis(port, '127.0.0.1', options).on('error', () => undefined);
  }

  static async start(...lines: string[]): Promise<Site> {
    const started = new Site(await freePort());
    running = started;
    const { root, data, port } = started;
    for (const name of ['data', 'backup']) mkdirSync(join(root, name));
    const own = [`port ${port}`, 'bind 127.0.0.1', `dir ${data}`, `pidfile ${root}/pid`, 'daemonize yes'];
    const quick = ['repl-diskless-sync-delay 0', 'enable-debug-command yes'];
    writeFileSync(join(root, 'redis.conf'), `${[...own, ...quick, ...lines].join('\n')}\n`);
    await started.shell('vedette-server /etc/vedette/redis.conf');
    await started.client.call('DEBUG', 'POPULATE', 5000);
    await started.write();
    return started;
  }

  /** Runs the block with this name. */
  async follow(name: string, replacements: Readonly<Record<string, string>> = {}): Promise<void> {
    await this.shell(blockOf(name), replacements);
  }

  /** Resolves to the output. */
  async shell(text: string, further: Readonly<Record<string, string>> = {}): Promise<string> {
    const options = { cwd: this.root, env: project.environment() };
    return (await run('sh', ['-ec', this.localized(text, further)], options)).stdout;
  }

  /** Replaces the paths and the port of the page. */
  localized(text: string, further: Readonly<Record<string, string>> = {}): string {
    const { root, data, port } = this;
    const places: Record<string, string> = {
      '/var/lib/vedette': data,
      '/etc/vedette': root,
      '/backup': `${root}/backup`,
      'a.example': `--server 127.0.0.1:${port}`,
      '6379': String(port),
      ...further,
    };
    return text.replace(new RegExp(Object.keys(places).join('|'), 'g'), (found) => places[found]!);
  }

  /** Begins to write, and waits for the first replies. */
  async write(): Promise<void> {
    this.isWriting = true;
    let count = 0;
    this.writing ??= (async () => {
      while (this.isWriting) {
        this.acknowledged = await this.client.incr('counter');
        count++;
        await new Promise((resolve) => setTimeout(resolve, 2));
      }
    })();
    await vi.waitUntil(() => count >= 5, PATIENCE);
  }

  async stopWriting(): Promise<void> {
    this.isWriting = false;
    await this.writing;
    this.writing = null;
  }

  async counter(): Promise<number> {
    return Number(await this.client.get('counter'));
  }

  async kill(): Promise<void> {
    const closed = new Promise((resolve) => this.client.once('close', resolve));
    await this.client.ping();
    process.kill(Number(readFileSync(join(this.root, 'pid'), 'latin1')), 'SIGKILL');
    await closed;
  }

  async end(): Promise<void> {
    this.isWriting = false;
    this.writing?.catch(() => undefined);
    this.client.disconnect();
    await this.shell('vedette-cli -p 6379 SHUTDOWN NOSAVE NOW FORCE || true');
  }
}

afterEach(async () => {
  await running?.end();
  running = null;
});
afterAll(() => project.remove());

test('a server is backed up once and restored, and a follower leads back to the moment before FLUSHALL', async () => {
  site = await Site.start();
  await site.stopWriting();
  await site.follow('once', { 'vedette backups': `vedette-cli -p ${site.port} FLUSHALL; vedette backups` });
  expect([await site.counter(), await site.client.dbsize()]).toEqual([site.acknowledged, 5001]);

  await startCommand(site.localized(blockOf('follow')), project.environment(), /restore is available/);
  await site.write();
  await site.stopWriting();
  const listing = async (): Promise<Listing> =>
    JSON.parse(await site.shell(`${blockOf('list').trim()} --json`)) as Listing;
  const untilArchived = (timeMs: number) =>
    vi.waitUntil(async () => (await listing()).windows.at(-1)!.toMs > timeMs, {
      ...PATIENCE,
      interval: 1000,
    });
  await untilArchived(Date.now());
  await site.client.flushall();
  await untilArchived(Date.now() + 1000);
  const moment = { '2031-05-17T14:30:00.000Z': (await listing()).marks.at(-1)!.before };
  const plan = await site.shell(blockOf('dry run'), moment);
  expect(missingLines(outputOf('docs/backups.md', 'dry run'), plan), plan).toEqual([]);
  expect(await site.client.dbsize()).toBe(0);
  await site.follow('go back', moment);
  expect([await site.counter(), await site.client.dbsize()]).toEqual([site.acknowledged, 5001]);
});

test('the log is switched on, and a damaged one is repaired', async () => {
  site = await Site.start();
  await site.follow('switch on');
  await site.stopWriting();
  await site.kill();
  await site.shell('vedette-server /etc/vedette/redis.conf');
  expect(await site.counter()).toBe(site.acknowledged);

  const beforeDamage = await site.counter();
  await site.client.set('damaged', 'here');
  await site.write();
  await site.stopWriting();
  await site.kill();
  const log = join(site.data, 'appendonlydir');
  const path = join(
    log,
    readdirSync(log).find((name) => name.endsWith('.incr.aof'))!,
  );
  writeFileSync(path, readFileSync(path, 'latin1').replace('$7\r\ndamaged', '?7\r\ndamaged'), 'latin1');
  await expect(site.shell('vedette-server /etc/vedette/redis.conf --daemonize no')).rejects.toThrow();
  await site.follow('repair');
  expect(await site.counter()).toBe(beforeDamage);
});

test('a replica that has stopped at a command goes on in both ways', async () => {
  site = await Site.start();
  const replica = await RunningServer.start(OUR_SERVER, '--replicaof', '127.0.0.1', String(site.port));
  try {
    const client = replica.connectRedis();
    await vi.waitUntil(async () => (await client.info('replication')).includes('link_status:up'), PATIENCE);
    const procedures = [`REPLICAOF 127.0.0.1 ${site.port}`, 'CONFIG SET propagation-error-behavior ignore'];
    for (const procedure of procedures) {
      await site.client.call('DEBUG', 'REPLICATE', 'NEWER', 'command');
      await vi.waitUntil(async () => (await client.info('replication')).includes('command-failed'), PATIENCE);
      await site.client.set(procedure, 'done');
      expect(await site.client.call('WAIT', 1, 50)).toBe(0);
      const [command, ...args] = procedure.split(' ');
      expect(await client.call(command, ...args)).toMatch(/^OK/);
      await vi.waitUntil(async () => (await client.info('replication')).includes('link_status:up'), PATIENCE);
      expect(await site.client.call('WAIT', 1, PATIENCE.timeout)).toBe(1);
      expect(await client.get(procedure)).toBe('done');
    }
    expect(await site.client.info('stats')).toContain('sync_full:2');
  } finally {
    await replica.stop();
  }
});

test('the pages have no procedure that is not run above', () => {
  expect(BLOCKS.map(({ name }) => name).sort()).toEqual([
    'dry run',
    'follow',
    'go back',
    'list',
    'once',
    'repair',
    'switch on',
  ]);
});
