/**
 * Vedette and each oracle use the same files. Each server starts from the directory of the other, and has
 * the same dataset. The files are snapshots in both versions that Vedette writes, and append-only
 * directories with both kinds of base and commands after it.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { comparableDataset } from '../support/dataset.js';
import { fill } from '../support/every-type.js';
import { ORACLES, oracleProgram, type Oracle } from '../support/oracles.js';
import { needs } from '../support/programs.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';
import { expectSame } from './differences.js';

const KEYS = 6;
const PATIENCE_MS = 60_000;

let directory: string;

beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'vedette-files-'))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

/** A server that works in the test's directory. */
class FileServer {
  private constructor(
    private readonly server: RunningServer,
    readonly client: Redis,
  ) {}

  static async start(program: string, ...options: string[]): Promise<FileServer> {
    const debug = ['--enable-debug-command', 'yes'];
    const server = await RunningServer.startIn(directory, program, ...debug, ...options);
    return new FileServer(server, server.connectRedis());
  }

  dataset(): Promise<unknown> {
    return comparableDataset((name, ...args) => this.client.callBuffer(name, ...args));
  }

  async until(field: string): Promise<void> {
    const deadline = Date.now() + PATIENCE_MS;
    while (!(await this.client.info('persistence')).includes(`${field}\r\n`)) {
      if (Date.now() > deadline) throw new Error(`${field}: waited in vain`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  shutDown(): Promise<void> {
    return this.server.shutDown();
  }
}

/** The commands after the base. The log has a different form of some of them. */
async function change(client: Redis): Promise<void> {
  const pipeline = client.pipeline();
  pipeline.select(1);
  pipeline.set('later', 'value', 'EX', 100_000);
  pipeline.incrbyfloat('sum', 0.1);
  pipeline.spop('set 1', 2);
  pipeline.call('MULTI');
  pipeline.select(2);
  pipeline.lpush('list 2', 'more');
  pipeline.hincrbyfloat('hash new', 'field', 1.5);
  pipeline.call('EXEC');
  pipeline.xadd('stream 3', '*', 'name', 'value');
  pipeline.xreadgroup('GROUP', 'readers', 'carol', 'COUNT', 2, 'STREAMS', 'stream 3', '>');
  pipeline.restore('copy', 0, Buffer.from('000568656c6c6f0a006372df766534200a', 'hex'));
  pipeline.del('zset 4', 'string 5');
  for (const [error] of (await pipeline.exec()) ?? []) if (error !== null) throw error;
}

function programsOf(oracle: Oracle): Record<'ours' | 'stock', string> {
  return { ours: OUR_SERVER, stock: oracleProgram(oracle) };
}

const DIRECTIONS = [
  ['ours', 'stock'],
  ['stock', 'ours'],
] as const;

describe.each(ORACLES)('an append-only directory and %s', (oracle) => {
  needs(oracle);
  const programs = programsOf(oracle);
  it.each(
    DIRECTIONS.flatMap((direction) => ['yes', 'no'].map((preamble) => [...direction, preamble] as const)),
  )('a log of %s is loaded by %s (aof-use-rdb-preamble %s)', async (writer, reader, preamble) => {
    const options = ['--appendonly', 'yes', '--aof-use-rdb-preamble', preamble];
    const first = await FileServer.start(programs[writer], ...options, '--aof-timestamp-enabled', 'yes');
    await fill(first.client, `files ${preamble}`, KEYS);
    await first.client.bgrewriteaof();
    await first.until('aof_rewrite_in_progress:0');
    await change(first.client);
    const dataset = await first.dataset();
    await first.shutDown();
    const second = await FileServer.start(programs[reader], ...options);
    expect(await second.dataset()).toEqual(dataset);
    // The reader continues the writer's log, and the writer can read it again.
    await second.client.set('of the other', 1);
    const together = await second.dataset();
    await second.shutDown();
    const third = await FileServer.start(programs[writer], ...options);
    expect(await third.dataset()).toEqual(together);
    await third.shutDown();
    expect(readdirSync(join(directory, 'appendonlydir')).sort()).toEqual([
      `appendonly.aof.2.base.${preamble === 'yes' ? 'rdb' : 'aof'}`,
      'appendonly.aof.2.incr.aof',
      'appendonly.aof.manifest',
      'appendonly.aof.watermark',
    ]);
  });

  it('each checker accepts an append-only directory of the other server', async () => {
    for (const writer of [OUR_SERVER, oracleProgram(oracle)]) {
      const server = await FileServer.start(writer, '--appendonly', 'yes');
      await fill(server.client, 'checked', 3);
      await server.shutDown();
      const manifest = join(directory, 'appendonlydir', 'appendonly.aof.manifest');
      const ours = spawnSync(OUR_SERVER.replace('vedette-server', 'vedette-check-aof'), [manifest]);
      const stock = spawnSync(oracleProgram(oracle, 'check-aof'), [manifest]);
      const lines = (output: Buffer): string[] =>
        output
          .toString()
          .split('\n')
          .filter((line) => !line.includes('AUX FIELD'));
      expect([ours.status, ours.stderr.toString()]).toEqual([0, '']);
      const subject = `check-aof of ${writer === OUR_SERVER ? 'our' : 'its own'} log`;
      expectSame(oracle, subject, [ours.status, lines(ours.stdout)], [stock.status, lines(stock.stdout)]);
      rmSync(join(directory, 'appendonlydir'), { recursive: true });
    }
  });
});

describe.each(ORACLES)('a snapshot file and %s', (oracle) => {
  needs(oracle);
  const programs = programsOf(oracle);
  it.each(DIRECTIONS)('a snapshot file of %s is loaded by %s', async (writer, reader) => {
    const first = await FileServer.start(programs[writer]);
    await fill(first.client, 'snapshot', KEYS);
    const dataset = await first.dataset();
    await first.client.save();
    await first.shutDown();
    const second = await FileServer.start(programs[reader]);
    expect(await second.dataset()).toEqual(dataset);
    await second.shutDown();
  });
});

describe('a snapshot file', () => {
  it('a file of version 11 is loaded by Vedette and has more data about consumers', async () => {
    const first = await FileServer.start(OUR_SERVER, '--rdb-version', '11');
    await fill(first.client, 'newer', 6);
    const dataset = await first.dataset();
    await first.client.save();
    await first.shutDown();
    const second = await FileServer.start(OUR_SERVER);
    expect(await second.dataset()).toEqual(dataset);
    await second.shutDown();
  });
});
