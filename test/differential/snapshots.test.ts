/**
 * Snapshots of Vedette and of each oracle. Each loads the files of the other, and DEBUG DIGEST shows that no data
 * is lost on the way.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Keyspace } from '../../src/data/keyspace/keyspace.js';
import { typeOf } from '../../src/data/value-types/index.js';
import { DEFAULT_ENCODING_LIMITS } from '../../src/data/keyspace/encoding-limits.js';
import type { Logger } from '../../src/base/log/logger.js';
import { SnapshotFrame } from '../../src/engine/persistence/snapshot/snapshot-frame.js';
import { SnapshotWalk } from '../../src/engine/persistence/snapshot/snapshot-walk.js';
import { KeyspaceLoader } from '../../src/engine/persistence/loading/keyspace-loader.js';
import { decodeDumpPayload, DumpEncoder } from '../../src/engine/persistence/rdb/dump-payload.js';
import { fill } from '../support/every-type.js';
import { ORACLES, oracleProgram, type Oracle } from '../support/oracles.js';
import { needs } from '../support/programs.js';
import { RunningServer } from '../support/running-server.js';
import { ManualTimers } from '../unit/engine/persistence/snapshot/manual-timers.js';
import { isDeliberate } from './differences.js';

const DATABASES = 16;
/** Of each type. Every tenth key is large. */
const KEYS = 24;
const SILENT: Logger = {
  debug: () => undefined,
  verbose: () => undefined,
  notice: () => undefined,
  warning: () => undefined,
  isEnabled: () => false,
};

class StockServer {
  readonly client: Redis;

  private constructor(
    private readonly server: RunningServer,
    private readonly directory: string,
  ) {
    this.client = server.connectRedis();
  }

  /** Starts a server, with a snapshot to load if one is given. */
  static async start(oracle: Oracle, snapshot: Buffer | null, ...options: string[]): Promise<StockServer> {
    const directory = mkdtempSync(join(tmpdir(), 'vedette-snapshots-'));
    if (snapshot !== null) writeFileSync(join(directory, 'dump.rdb'), snapshot);
    const checks = ['--enable-debug-command', 'yes', '--sanitize-dump-payload', 'yes'];
    const server = await RunningServer.startIn(directory, oracleProgram(oracle), ...checks, ...options);
    return new StockServer(server, directory);
  }

  async digest(): Promise<string> {
    return String(await this.client.call('DEBUG', 'DIGEST'));
  }

  async save(): Promise<Buffer> {
    await this.client.save();
    return readFileSync(join(this.directory, 'dump.rdb'));
  }

  async stop(): Promise<void> {
    await this.server.stop();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

function load(snapshot: Buffer): { keyspace: Keyspace; loader: KeyspaceLoader } {
  const keyspace = new Keyspace(DATABASES, DEFAULT_ENCODING_LIMITS);
  const options = {
    verifyChecksum: true,
    dropsExpired: false,
    nowMs: Date.now(),
    replacesExisting: false,
    evictionPolicy: 'noeviction',
    keyDelayMicroseconds: 0,
  };
  const loader = new KeyspaceLoader(keyspace, options, SILENT);
  for (let at = 0; at < snapshot.length; at += 10_007) loader.reader.push(snapshot.subarray(at, at + 10_007));
  loader.reader.end();
  return { keyspace, loader };
}

function write(keyspace: Keyspace, functions: readonly string[], compression: boolean): Buffer {
  const frame = new SnapshotFrame({ version: 10, aux: [], functions, checksum: true });
  const pieces = [frame.header()];
  const timers = new ManualTimers();
  const accessOf = (): { idleSeconds: number; frequency: number } => ({ idleSeconds: -1, frequency: -1 });
  new SnapshotWalk(
    keyspace,
    timers,
    { version: 10, compression, keyDelayMicroseconds: 0, accessOf },
    {
      onBytes: (bytes) => {
        frame.body(bytes);
        pieces.push(bytes);
      },
      onComplete: () => pieces.push(frame.trailer()),
      onAborted: (reason) => {
        throw new Error(reason);
      },
    },
    () => undefined,
  );
  while (timers.turn());
  return Buffer.concat(pieces);
}

describe.each(ORACLES)('snapshots and %s', (oracle) => {
  needs(oracle);
  let stock: StockServer;
  let digest = '';
  let snapshot: Buffer;

  beforeAll(async () => {
    stock = await StockServer.start(oracle, null);
    await fill(stock.client, 'dataset', KEYS);
    await stock.client.call(
      'FUNCTION',
      'LOAD',
      "#!lua name=lib\nredis.register_function('one', function() return 1 end)",
    );
    digest = await stock.digest();
    snapshot = await stock.save();
  });

  afterAll(async () => stock.stop());

  it('a snapshot of Redis is read, written again, and loaded by Redis', async () => {
    const { keyspace, loader } = load(snapshot);
    expect(keyspace.size).toBeGreaterThan(20 * KEYS);
    for (const compression of [true, false]) {
      const second = await StockServer.start(oracle, write(keyspace, loader.facts.functions, compression));
      expect(await second.digest()).toBe(digest);
      await second.client.select(1);
      await stock.client.select(1);
      for (let i = 0; i < KEYS; i += 4) {
        expect(await second.client.pexpiretime(`list ${i}`)).toBe(
          await stock.client.pexpiretime(`list ${i}`),
        );
      }
      expect(await second.client.xinfo('STREAM', 'stream 3', 'FULL')).toEqual(
        await stock.client.xinfo('STREAM', 'stream 3', 'FULL'),
      );
      expect(await second.client.call('FUNCTION', 'LIST')).toEqual(
        await stock.client.call('FUNCTION', 'LIST'),
      );
      await second.stop();
    }
  });

  it('keys have the encodings that Redis reports for them after loading', async () => {
    const { keyspace } = load(snapshot);
    await stock.client.call('DEBUG', 'RELOAD');
    await stock.client.select(0);
    const differences: string[] = [];
    const checks: Promise<void>[] = [];
    keyspace.databases[0].forEach((entry) => {
      const { key } = entry;
      const { name, encoding } = typeOf(entry);
      if (isDeliberate(oracle, `encoding of a loaded ${name}`)) return;
      const ours = encoding(entry);
      const check = async (): Promise<void> => {
        const theirs = String(await stock.client.object('ENCODING', Buffer.from(key, 'latin1')));
        // 7.0 has no listpack for sets, and it does not convert a quicklist that it already holds.
        const known = name === 'set' && ours === 'listpack' && theirs === 'hashtable';
        if (ours !== theirs && !known && !(name === 'list' && theirs === 'quicklist')) {
          differences.push(`${key}: ${ours}, stock has ${theirs}`);
        }
      };
      checks.push(check());
    });
    await Promise.all(checks);
    expect(checks.length).toBeGreaterThan(5 * KEYS);
    expect(differences).toEqual([]);
  });

  it('Vedette reads the DUMP payloads of Redis, and Redis restores those of Vedette to the same value', async () => {
    await stock.client.select(0);
    for (const kind of ['string', 'list', 'set', 'integers', 'hash', 'zset', 'stream']) {
      // Keys with an expiry are left out, because DIGEST-VALUE includes it. 10 is large.
      for (const i of [1, 2, 3, 5, 6, 7, 10]) {
        const key = `${kind} ${i}`;
        const theirs = await stock.client.dumpBuffer(key);
        const decoded = decodeDumpPayload(theirs, DEFAULT_ENCODING_LIMITS, true);
        if (!decoded.ok) throw new Error(`${key}: ${decoded.problem}`);
        const ours = new DumpEncoder({ compression: i % 2 === 0 }).complete(decoded.content);
        await stock.client.call('RESTORE', 'restored', '0', ours, 'REPLACE');
        const [before, after] = (await stock.client.call(
          'DEBUG',
          'DIGEST-VALUE',
          key,
          'restored',
        )) as string[];
        expect(`${key} ${after}`).toBe(`${key} ${before}`);
      }
    }
    await stock.client.del('restored');
  });

  it('the forms that older servers and other settings write are read', async () => {
    const options = ['--hash-max-listpack-entries', '0', '--zset-max-listpack-entries', '0'];
    options.push('--set-max-intset-entries', '0', '--list-max-listpack-size', '3', '--rdbcompression', 'no');
    options.push(
      '--stream-node-max-entries',
      '5',
      '--maxmemory-policy',
      'allkeys-lfu',
      '--rdbchecksum',
      'no',
    );
    const other = await StockServer.start(oracle, null, ...options);
    await fill(other.client, 'other', 10);
    const saved = await other.save();
    const second = await StockServer.start(oracle, write(load(saved).keyspace, [], true));
    expect(await second.digest()).toBe(await other.digest());
    await Promise.all([other.stop(), second.stop()]);
  });
});
