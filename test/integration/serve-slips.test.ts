/** An operator's slips and a bad sector, with real members of `vedette serve`. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freeMemberPort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.ts';

const SERVER = join(import.meta.dirname, '../../bin/vedette-server');
const PATIENTLY = { timeout: 120_000, interval: 500 };

async function formed(list: readonly number[], ...flags: string[]): Promise<ServedMembers> {
  const members = new ServedMembers(await freeMemberPort());
  onTestFinished(() => members.close(), 120_000);
  for (const number of list) members.start(number, list, ...flags);
  await members.untilReady(...list);
  return members;
}

async function call(host: string, port: number, name: string, ...args: string[]): Promise<unknown> {
  const client = new Redis({ host, port, password: 'secret', retryStrategy: null });
  return client.call(name, ...args).finally(() => client.disconnect());
}

// Other systems have only one loopback address.
describe.skipIf(process.platform !== 'linux')('vedette serve', { timeout: 600_000 }, () => {
  test('a folder has one user, and is free again after a kill', async () => {
    const members = await formed([1]);
    const second = await members.run('serve', '--members', members.nameOf(2), '--dir', members.folderOf(1));
    expect(second).toEqual({ status: 1, output: expect.stringContaining('is in use by another process') });
    const flags = ['--dir', members.folderOf(1), '--bind', members.hostOf(2), '--port', String(members.port)];
    const plain = spawnSync(process.execPath, [SERVER, ...flags], {
      encoding: 'utf8',
      timeout: PATIENTLY.timeout,
    });
    expect([plain.status, plain.stdout]).toEqual([
      1,
      expect.stringContaining('data directory of a running member'),
    ]);
    await members.stop(1, 'SIGKILL');
    members.start(1, [1]);
    await members.untilReady(1);
  });

  test('a member of several does not start without --dir', async () => {
    const members = await formed([]);
    const names = [1, 2, 3].map((number) => members.nameOf(number));
    const { status, output } = await members.run('serve', '--members', names.join(), '--self', names[0]);
    expect([status, output]).toEqual([1, expect.stringContaining('--dir /var/lib/vedette')]);
  });

  test('invalid user lines are refused before anything starts, without their passwords', async () => {
    const members = await formed([]);
    const [main, included] = ['main.conf', 'users.conf'].map((name) => join(members.directory, name));
    const valid = 'user app on >hidden ~* +@read +cluster|slots -member\n';
    writeFileSync(main, `${valid}user typo on >hidden +gte\ninclude ${included}\n`);
    writeFileSync(included, 'user other on #hidden\n');
    const flags = ['--members', members.nameOf(1), '--dir', members.folderOf(1), '--config', main];
    const { status, output } = await members.run('serve', ...flags);
    expect(output).toContain(`${main}, line 2: Error in user declaration '+gte': Unknown command`);
    expect(output).toContain(`${included}, line 1: Error in user declaration '***'`);
    expect(output).not.toMatch(/hidden|Listening/);
    expect([status, existsSync(members.folderOf(1))]).toEqual([1, false]);
    writeFileSync(main, valid);
    members.start(1, [1], '--config', main);
    await members.untilReady(1);
  });

  test('a member listens on each address of --bind', async () => {
    const members = await formed([1], '--bind', '127.0.7.9,127.0.7.1');
    expect(await call('127.0.7.9', members.port, 'INCR', 'n')).toBe(1);
    expect(await call('127.0.7.1', members.port, 'INCR', 'n')).toBe(2);
    expect(await members.statusOf(9, '/ready')).toBe(200);
  });

  test('a copy waits for the command of the manual, and is then a separate group', async () => {
    const members = await formed([1]);
    await call(members.hostOf(1), members.port, 'SET', 'key', 'original');
    cpSync(members.folderOf(1), members.folderOf(4), {
      recursive: true,
      filter: (path) => !path.includes('.tmp-'),
    });
    members.start(4, [4]);
    const command = `vedette group separate ${members.nameOf(4)}`;
    await expect
      .poll(() => members.run('status', members.nameOf(4)), PATIENTLY)
      .toEqual({ status: 2, output: expect.stringContaining(command) });
    const { status, output } = await members.run(...command.split(' ').slice(1));
    expect([status, output]).toEqual([0, expect.stringContaining('is a separate group now.')]);
    await members.untilReady(4);
    expect(await call(members.hostOf(4), members.port, 'GETDEL', 'key')).toBe('original');
    expect(await call(members.hostOf(1), members.port, 'GET', 'key')).toBe('original');
  });

  test('a member with a damaged log keeps it aside, and copies the data again', async () => {
    const members = await formed([1, 2]);
    await call(members.hostOf(1), members.port, 'SET', 'key', 'kept');
    await members.stop(2);
    const directory = join(members.folderOf(2), 'appendonlydir');
    const base = readdirSync(directory).find((name) => name.endsWith('.base.rdb'))!;
    const damaged = readFileSync(join(directory, base)).fill(0xf0, 20, 60);
    writeFileSync(join(directory, base), damaged);
    members.start(2, [1, 2]);
    await members.untilReady(2);
    expect(await call(members.hostOf(2), members.port + 10_000, 'GET', 'key')).toBe('kept');
    const aside = readdirSync(members.folderOf(2)).find((name) => name.startsWith('damaged-'))!;
    expect(readFileSync(join(members.folderOf(2), aside, base))).toEqual(damaged);
  });
});
