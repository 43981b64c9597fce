/** Real servers on ext4 lose power, or one of their fsyncs fails. The file systems are on loop devices, which need root. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, type TestContext } from 'vitest';
import { LabError } from '../../src/apps/topologies/errors.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { VolatileDisk } from '../../src/apps/topologies/volatile-disk.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { ROOT } from '../support/documentation.js';
import { freeMemberPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { RawClient } from '../support/raw-client.js';
import { RealServers, until } from '../support/real-servers.js';
import { ServedMembers } from '../support/served-members.ts';
import { ThinVolume } from '../support/thin-volume.js';

needs('posix');

const ALWAYS = ['appendonly yes', 'appendfsync always'];
const TIMEOUT_MS = 180_000;
const WRITES = 200;
/** A power failure right after a checkpoint leaves nothing for the journal to add, so a test may need several. */
const MAX_ROUNDS = 10;

async function openDisk({ skip }: TestContext): Promise<VolatileDisk> {
  const disk = await VolatileDisk.open(createNodePlatform()).catch((error: unknown) => {
    if (!(error instanceof LabError)) throw error;
    return skip(error.message);
  });
  onTestFinished(() => disk.close());
  return disk;
}

function newServers(): RealServers {
  const servers = new RealServers();
  onTestFinished(() => servers.close());
  return servers;
}

function numbersUpTo(count: number): string[] {
  return Array.from({ length: count }, (_, index) => String(index + 1));
}

/** Appends to the list `numbers`, and resolves to its acknowledged length. One more write is on its way then. */
async function write(client: RawClient, from: number): Promise<number> {
  for (let number = from + 1; number <= from + WRITES; number++)
    expect(await client.call('RPUSH', 'numbers', number)).toBe(number);
  client.send(['RPUSH', 'numbers', from + WRITES + 1]);
  onTestFinished(() => client.close());
  return from + WRITES;
}

/** Returns the length of the list. */
function expectNumbers(numbers: unknown, acknowledged: number): number {
  expect([numbersUpTo(acknowledged), numbersUpTo(acknowledged + 1)]).toContainEqual(numbers);
  return (numbers as string[]).length;
}

function readNumbers(server: Member): Promise<unknown> {
  return server.call('LRANGE', 'numbers', '0', '-1');
}

function journalFiles(directory: string): string[] {
  return readdirSync(join(directory, 'appendonlydir')).filter((name) => name.includes('journal'));
}

it(
  'a server keeps every acknowledged write over power failures, also between rewrites',
  { timeout: TIMEOUT_MS },
  async (context) => {
    const disk = await openDisk(context);
    const directives = [...ALWAYS, 'auto-aof-rewrite-min-size 20kb'];
    const server = await newServers().start('vedette', directives, { directory: disk.directory });
    // The configuration file is written without an fsync.
    spawnSync('sync', ['-f', disk.directory]);
    let [count, hasUsedJournal] = [0, false];
    for (let round = 0; round < 3 || !hasUsedJournal; round++) {
      expect(round).toBeLessThan(MAX_ROUNDS);
      const acknowledged = await write(new RawClient(server.address.port), count);
      await server.kill();
      await disk.cutPower();
      await server.restart();
      count = expectNumbers(await readNumbers(server), acknowledged);
      hasUsedJournal ||= server.readLog().includes('from the AOF journal');
    }
  },
);

it(
  'after a power failure Redis refuses the AOF, and loads every acknowledged write after vedette-check-aof',
  { timeout: TIMEOUT_MS },
  async (context) => {
    needs('redis');
    const disk = await openDisk(context);
    const servers = newServers();
    for (let round = 0, hasUsedJournal = false; !hasUsedJournal; round++) {
      expect(round).toBeLessThan(MAX_ROUNDS);
      const directory = join(disk.directory, String(round));
      const server = await servers.start('vedette', ALWAYS, { directory });
      const acknowledged = await write(new RawClient(server.address.port), 0);
      await server.kill();
      await disk.cutPower();
      const manifest = join(directory, 'appendonlydir', 'appendonly.aof.manifest');
      const flags = [
        '--port',
        '0',
        '--unixsocket',
        'refused.sock',
        '--appendonly',
        'yes',
        '--dir',
        directory,
      ];
      const refused = spawnSync('redis-server', flags, { encoding: 'utf8', timeout: TIMEOUT_MS / 10 });
      expect([refused.status, refused.stdout]).toEqual([1, expect.stringContaining('run vedette-check-aof')]);
      const check = spawnSync(process.execPath, [join(ROOT, 'bin', 'vedette-check-aof'), manifest], {
        encoding: 'utf8',
      });
      expect(check.status, check.stdout).toBe(0);
      hasUsedJournal = check.stdout.includes('from the AOF journal');
      const redis = await servers.start('stock', ALWAYS, { directory });
      expectNumbers(await readNumbers(redis), acknowledged);
      await redis.kill();
    }
  },
);

it('a clean stop leaves no journal, and an AOF that Redis loads', { timeout: TIMEOUT_MS }, async () => {
  needs('redis');
  const servers = newServers();
  const directory = join(servers.directory, 'data');
  const server = await servers.start('vedette', ALWAYS, { directory });
  const acknowledged = await write(new RawClient(server.address.port), 0);
  const manifest = join(directory, 'appendonlydir', 'appendonly.aof.manifest');
  const check = spawnSync(process.execPath, [join(ROOT, 'bin', 'vedette-check-aof'), manifest], {
    encoding: 'utf8',
  });
  expect(check.stdout).toContain('a server uses this directory');
  expect(journalFiles(directory)).toHaveLength(2);
  process.kill(server.pid!, 'SIGTERM');
  await until(() => Promise.resolve(server.pid === null), server);
  expect(journalFiles(directory)).toEqual([]);
  expectNumbers(await readNumbers(await servers.start('stock', ALWAYS, { directory })), acknowledged);
});

it(
  'after a blackout two of three members serve every acknowledged write',
  { timeout: TIMEOUT_MS },
  async (context) => {
    needs('loopback-addresses');
    const disk = await openDisk(context);
    const members = new ServedMembers(await freeMemberPort());
    onTestFinished(() => members.close());
    members.folderOf = (number) => join(disk.directory, String(number));
    const connect = async (number: number): Promise<RawClient> => {
      const client = new RawClient(members.port, members.hostOf(number));
      expect(await client.call('AUTH', members.environment.VEDETTE_PASSWORD!)).toBe('OK');
      return client;
    };
    const all = [1, 2, 3];
    for (const number of all) members.start(number, all);
    await members.untilReady(...all);
    const acknowledged = await write(await connect(1), 0);

    // No process may react to the end of another one.
    const pids = all.flatMap((number) => members.pidsOf(number));
    for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) process.kill(pid, signal);
    await Promise.all(all.map((number) => members.members.get(number)!.exit));
    await disk.cutPower();

    // The first member was the master.
    for (const number of [2, 3]) members.start(number, all);
    await members.untilReady(2, 3);
    const client = await connect(2);
    await write(client, expectNumbers(await client.call('LRANGE', 'numbers', 0, -1), acknowledged));
  },
);

it.for(['always', 'everysec'])(
  'a failed fsync leaves no hole that a reboot would show (%s)',
  { timeout: TIMEOUT_MS },
  async (policy, { skip }) => {
    const volume = new ThinVolume();
    onTestFinished(() => volume.close());
    const problem = await volume.ready();
    if (problem !== null) skip(`needs Linux, root and mkfs.ext4 (${problem.trim()})`);
    const servers = newServers();
    // The server's log is not on the volume.
    const logPath = join(servers.directory, 'server.log');
    const directives = [
      'appendonly yes',
      `appendfsync ${policy}`,
      `dir ${volume.directory}`,
      `logfile ${logPath}`,
    ];
    const server = await servers.start('vedette', directives);
    const value = 'v'.repeat(20_000);
    const keys = numbersUpTo(6);
    // The journal gets its blocks, so that under `always` the next write is acknowledged, and the checkpoint fails.
    for (const key of keys.slice(0, -1)) expect(await server.call('SET', key, value)).toBe('OK');

    await volume.perform('exhaust');
    const reply = await new RawClient(server.address.port).call('SET', keys.at(-1)!, value);
    if (reply !== 'OK') keys.pop();
    await until(
      () => Promise.resolve(/fsync.*: (No space|Input\/output)/.test(readFileSync(logPath, 'utf8'))),
      server,
    );
    await volume.perform('extend');
    if (policy === 'always') await server.restart();
    const takesWrite = async (): Promise<boolean> =>
      (await server.call('SET', 'after', value).catch(String)) === 'OK';
    await until(takesWrite, server);

    await server.kill();
    await volume.perform('remount');
    await server.restart();
    expect(await server.call('MGET', ...keys, 'after')).toEqual([...keys, 'after'].map(() => value));
  },
);
