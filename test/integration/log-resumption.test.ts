/** Real processes that start from their append-only logs and go on from there, without a full resynchronization. */
import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Member } from '../../src/apps/topologies/member.js';
import { needs } from '../support/programs.js';
import { digest, follow, RealServers, settle, syncCounts, until } from '../support/real-servers.js';
import { pauseWriter } from '../support/steady-writer.js';

/** On a busy machine a restart takes so long that the load exceeds the default. */
const BACKLOG_BYTES = 256 * 1024 * 1024;
const RESTART_LIMIT_MS = 60_000;
const LOGGED = ['appendonly yes', 'save ""', 'repl-diskless-sync-delay 0'];

let servers: RealServers;

beforeEach(() => {
  servers = new RealServers();
});

afterEach(async () => {
  await servers.close();
});

/** Clients that change the dataset all the time. A command that is executed twice or left out shows in the digest. */
class Load {
  private isOver = false;
  private readonly clients: Promise<void>[];

  constructor(master: Member) {
    this.clients = [0, 1, 2, 3].map((number) => this.run(master, number));
  }

  async end(): Promise<void> {
    this.isOver = true;
    await Promise.all(this.clients);
  }

  private async run(master: Member, number: number): Promise<void> {
    const connection = await master.openConnection();
    const call = (...args: string[]) => connection.call(...args);
    for (let round = 0; !this.isOver; round++) {
      await call('SELECT', String((round + number) % 3));
      await Promise.all([
        call('INCR', 'counter'),
        call('APPEND', 'text', String(round % 10)),
        call('SADD', `set:${round % 50}`, String(round)),
        call('SPOP', `set:${(round * 7) % 50}`),
        call('SET', `expiring:${number}`, String(round), 'PX', '5'),
        call('MULTI'),
        call('LPUSH', 'list', String(round)),
        call('LTRIM', 'list', '0', '99'),
        call('EXEC'),
      ]);
      await pauseWriter();
    }
    connection.close();
  }
}

/** A full resynchronization begins a new log, which a restart does not load before its base is on disk. */
async function followWithLog(replica: Member, master: Member): Promise<void> {
  await follow(replica, master);
  await until(async () => {
    const info = String(await replica.call('INFO', 'persistence'));
    return info.includes('aof_rewrite_in_progress:0') && info.includes('aof_rewrite_scheduled:0');
  }, replica);
}

/** Waits until the replica has executed more commands. */
async function advance(replica: Member): Promise<void> {
  const count = async () => Number(await replica.call('GET', 'counter'));
  const before = await count();
  await until(async () => (await count()) > before + 200, replica);
}

/** Ends the load, deletes what has expired, and waits until the replicas have everything. */
async function endLoad(load: Load, master: Member, ...replicas: Member[]): Promise<void> {
  await load.end();
  const connection = await master.openConnection();
  for (const database of ['0', '1', '2']) {
    await connection.call('SELECT', database);
    await connection.call('DEL', ...[0, 1, 2, 3].map((number) => `expiring:${number}`));
  }
  connection.close();
  await settle(master, ...replicas);
}

describe.each(['vedette', 'stock'] as const)('a replica of a %s master', (engine) => {
  it('resumes from its log when it was killed under load', async () => {
    const lines = ['save ""', 'repl-diskless-sync-delay 0', `repl-backlog-size ${BACKLOG_BYTES}`];
    const master = await servers.start(engine, lines);
    // The log is rewritten again and again, so it is short and the kills also hit rewrites.
    const replica = await servers.start('vedette', [...LOGGED, 'auto-aof-rewrite-min-size 1mb']);
    await followWithLog(replica, master);
    await replica.call('CONFIG', 'REWRITE');
    const load = new Load(master);
    try {
      for (let kill = 1; kill <= 3; kill++) {
        await advance(replica);
        await replica.kill();
        await replica.restart(RESTART_LIMIT_MS);
      }
    } finally {
      await load.end();
    }
    await endLoad(load, master, replica);
    expect(await syncCounts(master)).toEqual({ full: 1, partial: 3 });
    expect(await digest(replica)).toBe(await digest(master));
  });
});

describe('a master with a log', () => {
  it('returns as a replica without a snapshot when it was replaced while it was away', async () => {
    const master = await servers.start('vedette', LOGGED);
    const replica = await servers.start('vedette', LOGGED);
    await followWithLog(replica, master);
    const load = new Load(master);
    await advance(replica);
    await endLoad(load, master, replica);
    await master.kill();
    await replica.call('REPLICAOF', 'NO', 'ONE');
    await replica.call('INCR', 'counter');
    await master.restart();
    await follow(master, replica);
    await settle(replica, master);
    expect(await syncCounts(replica)).toEqual({ full: 0, partial: 1 });
    expect(await digest(master)).toBe(await digest(replica));
  });
});

describe('the log of a replica', () => {
  it('is loaded by a stock server and accepted by redis-check-aof', async () => {
    needs('redis');
    const master = await servers.start('vedette', ['save ""', 'repl-diskless-sync-delay 0']);
    const replica = await servers.start('vedette', LOGGED);
    await followWithLog(replica, master);
    const load = new Load(master);
    await advance(replica);
    await endLoad(load, master, replica);
    const expected = await digest(replica);
    await replica.kill();
    const files = join(replica.directory, 'appendonlydir');
    const increment = readdirSync(files).find((name) => name.endsWith('.incr.aof')) ?? '';
    const marks = readFileSync(join(files, increment), 'latin1').match(/^#REPL:.*\r$/gm) ?? [];
    expect(marks.length).toBeGreaterThan(10);
    const manifest = join(files, 'appendonly.aof.manifest');
    expect(execFileSync('redis-check-aof', [manifest], { encoding: 'latin1' })).toContain(
      'All AOF files and manifest are valid',
    );
    const directory = join(servers.directory, 'stock');
    cpSync(files, join(directory, 'appendonlydir'), { recursive: true });
    const stock = await servers.start('stock', LOGGED, { directory });
    expect(await digest(stock)).toBe(expected);
  });
});
