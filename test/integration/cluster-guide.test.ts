/** Runs all commands of docs/cluster.md in order, with the configuration files of conf/cluster, while a client writes. */
import { execFile } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { Cluster } from 'ioredis';
import { afterEach, describe, expect, test } from 'vitest';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { runVedetteCli } from '../support/cluster-cli.js';
import { clusterEngines } from '../support/cluster-engines.js';
import { shellBlocks } from '../support/documentation.js';
import { freeFirstPort } from '../support/ports.js';
import { quotesOf } from '../support/procedures.js';
import { needsEngines } from '../support/programs.js';
import { SteadyWriter } from '../support/steady-writer.js';

const run = promisify(execFile);
const ROOT = resolve(import.meta.dirname, '../..');
const platform = createNodePlatform();
const NODE_COUNT = 8;
const blocks = shellBlocks('docs/cluster.md');
const quote = quotesOf('docs/cluster.md');
const stops: (() => void)[] = [];

afterEach(() => stops.splice(0).forEach((stop) => stop()));

class Guide {
  readonly directory = mkdtempSync(join(tmpdir(), 'vedette-guide-'));

  /** @param programs the folder of `vedette-server` and `vedette-cli` */
  private constructor(
    private readonly firstPort: number,
    private readonly programs: string,
  ) {}

  static async open(engine: 'vedette' | 'stock'): Promise<Guide> {
    const firstPort = await freeFirstPort(NODE_COUNT, 10_000);
    const guide = new Guide(firstPort, engine === 'vedette' ? join(ROOT, 'bin') : '');
    stops.push(() => guide.close());
    mkdirSync(join(guide.directory, 'conf/cluster'), { recursive: true });
    for (let port = 7000; port < 7006; port++) {
      const text = readFileSync(join(ROOT, `conf/cluster/${port}.conf`), 'utf8');
      writeFileSync(join(guide.directory, `conf/cluster/${guide.port(port)}.conf`), guide.translate(text));
    }
    if (engine === 'vedette') return guide;
    const stock = join(guide.directory, 'programs');
    mkdirSync(stock);
    for (const name of ['server', 'cli'])
      symlinkSync(`/usr/bin/redis-${name}`, join(stock, `vedette-${name}`));
    return Object.assign(guide, { programs: stock });
  }

  /** Runs commands of the guide with free ports instead of those in the text. Resolves to their output. */
  async run(shown: string): Promise<string> {
    const environment = { ...process.env, TERM: 'dumb', PATH: `${this.programs}:${process.env.PATH}` };
    const options = { cwd: this.directory, env: environment };
    try {
      return (await run('/bin/sh', ['-e', '-c', this.translate(shown)], options)).stdout;
    } catch (error) {
      // The cluster managers print their errors to the standard output.
      const { message, stdout } = error as Error & { readonly stdout: string };
      throw new Error(`${message}\n${stdout}`, { cause: error });
    }
  }

  /** Waits, as the guide says, until all nodes agree and their state is ok. */
  async agreed(nodes: number): Promise<void> {
    await waitUntil(platform, 30_000, async () => {
      const check = await this.cli(7000, '--cluster check 127.0.0.1:7000');
      const known = check.match(/^[MS]: /gm)?.length ?? 0;
      if (known !== nodes || /\[(ERR|WARNING)]/.test(check)) return check;
      const states = await this.cli(7000, '--cluster call 127.0.0.1:7000 CLUSTER INFO');
      const working = states.match(/cluster_state:ok/g)?.length;
      // CLUSTER FORGET fails on a node that does not know the other one yet.
      const informed = states.match(new RegExp(`cluster_known_nodes:${nodes}\\b`, 'g'))?.length;
      return working === nodes && informed === nodes ? null : states;
    });
  }

  async slotsOf(port: number): Promise<number> {
    const nodes = await this.cli(port, 'CLUSTER NODES');
    const own = nodes.split('\n').find((line) => line.includes('myself'))!;
    return own
      .split(' ')
      .slice(8)
      .map((range) => range.split('-').map(Number))
      .reduce((sum, [first, last = first]) => sum + last! - first! + 1, 0);
  }

  /** A client that writes until the end of the test. */
  writer(): SteadyWriter {
    const seeds = [7000, 7001, 7002].map((port) => ({ host: '127.0.0.1', port: this.port(port) }));
    const writer = new SteadyWriter(new Cluster(seeds));
    stops.unshift(() => writer.close());
    return writer;
  }

  /** A command of the test, not of the guide. It runs in this process, because most of the time goes into starting processes. */
  async cli(port: number, command: string): Promise<string> {
    const words = this.translate(`-p ${port} ${command}`).trim().split(' ');
    return (await runVedetteCli(words)).output;
  }

  /** Waits until the output of a command has this text. */
  async shows(port: number, command: string, text: string): Promise<void> {
    await waitUntil(platform, 30_000, async () => {
      const output = await this.cli(port, command);
      return output.includes(text) ? null : output;
    });
  }

  /** The port, as the guide would show it, of the replica of a master. */
  async replicaOf(port: number): Promise<number> {
    await this.shows(port, 'INFO replication', 'state=online');
    const [, real] = /port=(\d+),state=online/.exec(await this.cli(port, 'INFO replication'))!;
    return Number(real) - this.firstPort + 7000;
  }

  private port(shown: number): number {
    return this.firstPort + shown - 7000;
  }

  translate(text: string): string {
    return text.replace(/\b700[0-7]\b/g, (port) => String(this.port(Number(port))));
  }

  kill(port: number): void {
    const pidFile = join(this.directory, String(this.port(port)), 'node.pid');
    // A server removes its file when it ends.
    if (!existsSync(pidFile)) return;
    process.kill(Number(readFileSync(pidFile, 'utf8')), 'SIGKILL');
    rmSync(pidFile);
  }

  private close(): void {
    for (let port = 7000; port < 7000 + NODE_COUNT; port++) this.kill(port);
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/**
 * Opens the slot of the writer's key `c`, and moves that key but not two others. Then the source and another master die,
 * which are a majority, and their replicas are told to take over.
 */
async function interruptMove(guide: Guide): Promise<void> {
  const masters = [7000, 7001];
  const [source, target] = await Promise.all([7001, 7002].map((port) => guide.cli(port, 'CLUSTER MYID')));
  const replicas = await Promise.all(masters.map((port) => guide.replicaOf(port)));
  await guide.cli(7001, 'MSET {c}1 1 {c}2 2');
  await guide.cli(7002, `CLUSTER SETSLOT 7365 IMPORTING ${source}`);
  await guide.cli(7001, `CLUSTER SETSLOT 7365 MIGRATING ${target}`);
  expect(await guide.cli(7001, 'MIGRATE 127.0.0.1 7002 c 0 5000')).toBe('OK\n');
  for (const port of masters) guide.kill(port);
  for (const port of replicas) await guide.cli(port, 'CLUSTER FAILOVER TAKEOVER');
  for (const port of masters) await guide.run(`vedette-server conf/cluster/${port}.conf`);
  for (const port of masters) await guide.shows(port, 'INFO replication', 'master_link_status:up');
}

describe.each(clusterEngines)('the guide to clusters, with %s programs', (engine) => {
  needsEngines(engine);
  test('works when all commands are run in order', { timeout: 180_000 }, async () => {
    expect(blocks).toHaveLength(12);
    const guide = await Guide.open(engine);
    // proxy/cluster.test.ts runs the block about the proxy.
    const [startNodes, create, write, , startMore, addReplica, reshard, ...further] = blocks;
    const [removeReplica, moveBack, removeMaster, follow, repair] = further;

    await guide.run(startNodes);
    await waitUntil(platform, 20_000, async () => {
      const pong = await guide.run('vedette-cli -p 7005 PING');
      return pong === 'PONG\n' ? null : pong;
    });
    expect(await guide.run(create)).toContain('[OK] All 16384 slots covered.');
    await guide.agreed(6);
    const seen = await guide.run(quote('vedette-cli --cluster check 127.0.0.1:7000'));
    expect(seen).toContain('[OK] All nodes agree about slots configuration.');

    expect(await guide.run(write)).toBe('OK\n8106\n');
    expect(await guide.run('vedette-cli -p 7000 GET {user1}:age')).toContain(
      guide.translate(quote('MOVED 8106 127.0.0.1:7001')),
    );
    const refused = await guide.run('vedette-cli -c -p 7000 MSET user1:name Ann user1:age 42');
    expect(refused).toContain('CROSSSLOT');

    const writer = guide.writer();
    await writer.progress();

    expect(await guide.run(startMore)).toContain('[OK] New node added correctly.');
    await guide.agreed(7);
    expect(await guide.run(addReplica)).toContain('[OK] New node added correctly.');
    await guide.agreed(8);
    await guide.run(reshard);
    await guide.agreed(8);
    // 600 slots from three sources: 201 after rounding up, and twice 199 after rounding down.
    expect(await guide.slotsOf(7006)).toBe(599);

    await guide.run(removeReplica);
    await guide.agreed(7);
    await guide.run(moveBack);
    await guide.agreed(7);
    expect(await guide.slotsOf(7006)).toBe(0);
    await guide.run(removeMaster);
    await guide.agreed(6);
    if (engine === 'vedette') {
      const before = await guide.slotsOf(7002);
      const target = await guide.cli(7002, 'CLUSTER MYID');
      await guide.cli(7001, `${quote('CLUSTER MIGRATESLOTS')} SLOTSRANGE 6000 6099 8100 8199 NODE ${target}`);
      expect(await guide.cli(7001, quote('CLUSTER GETSLOTMIGRATIONS'))).toContain('6000-6099 8100-8199');
      await waitUntil(platform, 30_000, async () =>
        (await guide.slotsOf(7002)) === before + 200 ? null : 'not moved',
      );
      await guide.cli(7001, 'CLUSTER CANCELSLOTMIGRATIONS');
      await guide.agreed(6);
      await interruptMove(guide);
      expect(await guide.run(repair!)).toContain('>>> Case 1: Moving slot 7365');
      await guide.run('vedette-cli --cluster check 127.0.0.1:7000');
    }
    expect(await writer.lostWrites()).toEqual([]);
    expect(await guide.run('vedette-cli -c -p 7002 GET {user1}:age')).toBe('42\n');
    // The command runs until it is interrupted, and a busy machine needs some seconds to start it.
    await expect
      .poll(() => guide.run(`timeout 5 ${follow!.trim()} || true`), { timeout: 90_000 })
      .toContain('psubscribe');
    for (let port = 7000; port < 7000 + NODE_COUNT; port++)
      await guide.run(`vedette-cli -p ${port} SHUTDOWN NOSAVE`);
  });
});

test('the six configurations differ only by their ports', () => {
  const files = [7000, 7001, 7002, 7003, 7004, 7005].map((port) =>
    readFileSync(join(ROOT, `conf/cluster/${port}.conf`), 'utf8').replaceAll(
      new RegExp(`\\b(1?)${port}\\b`, 'g'),
      '$1PORT',
    ),
  );
  expect(
    new Set(
      files.map((text) => text.replace('ports PORT to', 'ports 7000 to').replace('to PORT:', 'to 7005:')),
    ).size,
  ).toBe(1);
});
