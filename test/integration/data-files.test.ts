/** The modes and the locks of a server's files, on a real disk. */
import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';

needs('posix');

const SAVING = ['--save', '3600 1'];
const LOGGING = ['--appendonly', 'yes'];
const INCREMENT = 'appendonlydir/appendonly.aof.1.incr.aof';
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-files-'));
  // This runs after the servers have stopped, which write files until then.
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
});

async function start(...options: string[]) {
  const server = await RunningServer.startIn(directory, OUR_SERVER, ...options);
  onTestFinished(() => server.stop());
  return { server, client: server.connectRedis() };
}

async function logOfFailedStart(...options: string[]): Promise<string> {
  const args = ['--port', String(await freePort()), '--bind', '127.0.0.1', '--save', '', ...options];
  const { status, stdout } = spawnSync(OUR_SERVER, args, {
    cwd: directory,
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect(status).toBe(1);
  return stdout;
}

const dataFiles = (): string[] => readdirSync(directory).sort();
const modeOf = (name: string): number => statSync(join(directory, name)).mode & 0o777;
const logModes = (): Set<number> =>
  new Set(
    readdirSync(join(directory, 'appendonlydir'))
      .filter((name) => /\.(rdb|aof|manifest)$/.test(name))
      .map((name) => modeOf(`appendonlydir/${name}`)),
  );

test('new files are private, and a replaced one keeps its mode', async () => {
  writeFileSync(join(directory, 'users.acl'), '', { mode: 0o640 });
  const { client } = await start(...LOGGING, '--aclfile', 'users.acl');
  await client.multi().set('key', 1).exec();
  await client.save();
  await client.acl('SAVE');
  expect([modeOf('dump.rdb'), modeOf('users.acl'), ...logModes()]).toEqual([0o600, 0o640, 0o600]);
  for (const name of ['dump.rdb', 'appendonlydir/appendonly.aof.manifest'])
    chmodSync(join(directory, name), 0o660);
  await client.save();
  await client.bgrewriteaof();
  await expect.poll(() => [modeOf('dump.rdb'), ...logModes()], { timeout: 30_000 }).toEqual([0o660, 0o660]);
});

test('a second server with the same AOF exits, until the first has ended', async () => {
  const first = await start(...LOGGING);
  await first.client.ping();
  expect(await logOfFailedStart(...LOGGING)).toContain('appendonlydir is in use by another server');
  await first.server.stop();
  expect(await (await start(...LOGGING)).client.ping()).toBe('PONG');
});

test("a server shares the directory and the snapshot, but writes no other server's AOF", async () => {
  await (await start(...SAVING, ...LOGGING)).client.ping();
  const { server, client } = await start(...SAVING);
  await client.set('key', 1);
  expect(await client.save()).toBe('OK');
  await expect(client.config('SET', 'appendonly', 'yes')).rejects.toThrow('in use by another server');
  await server.shutDown();
  expect(readdirSync(join(directory, 'appendonlydir'))).not.toContain('appendonly.aof.order');
  expect(await logOfFailedStart(...LOGGING)).toContain('in use by another server');
});

test.each([
  ['snapshots', SAVING],
  ['an AOF', LOGGING],
])("a replica with %s synchronizes in its master's directory, and leaves a snapshot", async (_, options) => {
  const master = await start(...SAVING, '--repl-diskless-sync-delay', '0');
  await master.client.set('key', 1);
  await master.client.save();
  const replica = await start(...options, '--replicaof', '127.0.0.1', String(master.server.port));
  await expect.poll(() => replica.client.info(), { timeout: 30_000 }).toContain('master_link_status:up');
  await replica.server.stop();
  await master.server.stop();
  expect(await (await start(...SAVING)).client.get('key')).toBe('1');
});

test('an orderly stop leaves only the snapshot and the AOF, also after a kill and after 0.7.0', async () => {
  const killed = await start(...LOGGING);
  await killed.client.set('key', 1);
  await killed.server.stop();
  for (const name of ['dump.rdb.lock', 'appendonlydir.unused']) writeFileSync(join(directory, name), '');
  await (await start(...SAVING)).server.shutDown();
  expect(dataFiles()).toEqual(['appendonlydir', 'dump.rdb']);
  const { server, client } = await start(...SAVING, '--appendfilename', 'other.aof');
  await client.config('SET', 'appendonly', 'yes');
  await client.config('SET', 'appendonly', 'no');
  await server.shutDown();
  expect(dataFiles()).toEqual(['appendonlydir', 'dump.rdb']);
});

/** Kills a server whose AOF was switched on after its snapshot. */
async function leaveNewerAof(): Promise<void> {
  const { server, client } = await start(...SAVING, '--appendfsync', 'always');
  await client.set('key', 'saved');
  await client.save();
  await client.config('SET', 'appendonly', 'yes');
  await expect.poll(() => client.info(), { timeout: 30_000 }).toContain('aof_rewrite_in_progress:0');
  await client.set('key', 'logged');
  await server.stop();
}

test('after CONFIG SET appendonly in either direction a restart loads the newer file', async () => {
  await leaveNewerAof();
  const second = await start(...SAVING);
  expect(await second.client.get('key')).toBe('logged');
  expect(await second.client.config('GET', 'appendonly')).toEqual(['appendonly', 'no']);
  await second.client.set('key', 'saved again');
  await second.server.shutDown();
  const third = await start(...SAVING, ...LOGGING);
  expect(await third.client.getset('key', 'logged again')).toBe('saved again');
  await third.client.config('SET', 'appendonly', 'no');
  await third.client.set('key', 'last');
  await third.server.shutDown();
  expect(await (await start(...LOGGING)).client.get('key')).toBe('last');
});

test('a server exits if its older snapshot was copied into place again, and says how to load each file', async () => {
  await leaveNewerAof();
  const later = new Date(Date.now() + 60_000);
  utimesSync(join(directory, 'dump.rdb'), later, later);
  expect(await logOfFailedStart()).toMatch(
    /dump\.rdb and the AOF in .*appendonlydir .*To load the snapshot, move/,
  );
  renameSync(join(directory, 'appendonlydir'), join(directory, 'away'));
  expect(await (await start()).client.get('key')).toBe('saved');
});

test('the incomplete end of an AOF is saved before it is removed', async () => {
  const first = await start(...LOGGING);
  await first.client.set('key', 1);
  await first.server.shutDown();
  const { size } = statSync(join(directory, INCREMENT));
  appendFileSync(join(directory, INCREMENT), '*3\r\n$3\r\nSET');
  expect(await (await start(...LOGGING)).client.get('key')).toBe('1');
  expect(readFileSync(join(directory, `${INCREMENT}.truncated-${size}`), 'latin1')).toBe('*3\r\n$3\r\nSET');
});

test('with hide-user-data-from-log the error of a load names no key', async () => {
  const first = await start('--rdbchecksum', 'no');
  await first.client.mset('card-1', 'a', 'card-2', 'b');
  await first.client.save();
  await first.server.stop();
  const path = join(directory, 'dump.rdb');
  writeFileSync(path, readFileSync(path, 'latin1').replace('card-2', 'card-1'), 'latin1');
  const log = await logOfFailedStart('--hide-user-data-from-log', 'yes');
  expect(log).toContain('duplicated key *redacted*');
  expect(log).not.toContain('card');
});

test('an AOF without its manifest is neither served as empty nor replaced', async () => {
  const first = await start(...LOGGING);
  await first.client.set('key', 1);
  await first.server.shutDown();
  const manifest = join(directory, 'appendonlydir/appendonly.aof.manifest');
  renameSync(manifest, join(directory, 'manifest'));
  expect(await logOfFailedStart(...LOGGING)).toContain('appendonly.aof.manifest is missing');
  rmSync(join(directory, 'appendonlydir/appendonly.aof.watermark'));
  expect(await logOfFailedStart(...LOGGING)).toContain('appendonly.aof.manifest is missing');
  renameSync(join(directory, 'manifest'), manifest);
  expect(await (await start(...LOGGING)).client.get('key')).toBe('1');
});
