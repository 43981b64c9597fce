/** `vedette status` lists the rescued files of real servers, and its commands bring their data back. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import type { Status } from '../../src/operations/monitoring/model/status.js';
import { addressOf, vedette } from '../support/monitoring.js';
import { needs } from '../support/programs.js';
import { follow, RealServers } from '../support/real-servers.js';

test('the commands of the status restore a tail and a dataset, and keep the new writes', async () => {
  needs('posix');
  const servers = new RealServers();
  onTestFinished(() => servers.close());
  const start = () =>
    servers.start('vedette', ['save 3600 1', 'data-loss-guards yes', 'repl-diskless-sync-delay 0']);
  const [former, successor, stranger] = await Promise.all([start(), start(), start()]);
  await follow(successor, former);
  await former.call('SET', 'shared', 'value');
  expect(await former.call('WAIT', '1', '9000')).toBe(1);
  await successor.call('REPLICAOF', 'NO', 'ONE');
  await former.call('RPUSH', 'tail', 'once');
  await follow(former, successor);

  // The name `taken` exists at the master only in database 0, and the value is large enough to be skipped there.
  const large = 'x'.repeat(100_000);
  const fill =
    "for db = 0, 1 do redis.call('SELECT', db) redis.call('MSET', 'taken', ARGV[1], 'missing', db) end";
  await stranger.call('EVAL', fill, '0', large);
  await successor.call('SET', 'taken', 'new');
  await follow(stranger, successor);

  const passwordFile = join(successor.directory, 'the password');
  writeFileSync(passwordFile, 'secret');
  for (const server of [former, successor, stranger])
    await server.call('ACL', 'SETUSER', 'operator', 'on', '>secret', '~*', '&*', '+@all');
  const login = ['--user', 'operator', '--password-file', passwordFile];
  const statusOf = async (...args: string[]) => (await vedette('status', ...args, ...login)).output;
  const all = [former, successor, stranger].map(({ address }) => addressOf(address)).join();
  const { rescuedFiles, findings } = JSON.parse(await statusOf(all, '--json')) as Status;
  expect(rescuedFiles.toSorted((a, b) => a.reason.localeCompare(b.reason))).toMatchObject([
    {
      server: addressOf(former.address),
      reason: 'diverged',
      path: expect.stringMatching(/rewound-writes-1-\d+\.aof$/) as string,
    },
    {
      server: addressOf(stranger.address),
      reason: 'unknown',
      path: expect.stringContaining('replaced-data-1-') as string,
    },
  ]);
  expect(findings.map(({ code }) => code)).toEqual(['no-sentinels']);

  // Each replica is named alone, and its command is pasted from the screen.
  for (const { address } of [former, stranger]) {
    const output = await statusOf(addressOf(address));
    const [, command] = /\$ (.*)/s.exec(output.slice(output.indexOf('Rescued files:'))) ?? [];
    await promisify(execFile)('sh', ['-c', command]);
  }
  expect(await successor.call('LRANGE', 'tail', '0', '-1')).toEqual(['once']);
  expect(await successor.call('MGET', 'taken', 'missing')).toEqual(['new', '0']);
  const read = "redis.call('SELECT', 1) return redis.call('MGET', 'taken', 'missing')";
  expect(await successor.call('EVAL', read, '0')).toEqual([large, '1']);
});
