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
  return () => rmSync(directory, { recursive: true, force: true });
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

test.each([
  ['snapshot', SAVING, 'dump.rdb'],
  ['AOF', LOGGING, 'appendonlydir'],
])('a second server with the same %s exits, until the first has ended', async (_, options, name) => {
  const first = await start(...options);
  await first.client.ping();
  expect(await logOfFailedStart(...options)).toContain(`${name} is in use by another server`);
  await first.server.stop();
  expect(await (await start(...options)).client.ping()).toBe('PONG');
});

test("a server that saves nothing shares the directory, but writes no other server's files", async () => {
  await (await start(...SAVING, ...LOGGING)).client.ping();
  const { client } = await start();
  await expect(client.save()).rejects.toThrow('ERR');
  await expect(client.config('SET', 'appendonly', 'yes')).rejects.toThrow('in use by another server');
  expect(readdirSync(directory)).not.toContain('appendonlydir.unused');
  const other = await start(...SAVING, '--dbfilename', 'other.rdb');
  expect(await other.client.save()).toBe('OK');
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
