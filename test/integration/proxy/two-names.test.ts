/** `vedette proxy` and `vedette serve --proxy-only` are one command. Each test runs under both names, in front of real servers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../../src/index.js';
import { freeMemberPort, freePort } from '../../support/ports.js';
import { RawClient } from '../../support/raw-client.js';
import { ServedMembers } from '../../support/served-members.ts';

const POLL = { timeout: 60_000, interval: 50 };
const SENTINEL_PORT_OFFSET = 20_000;

let members: ServedMembers;

beforeAll(async () => {
  members = new ServedMembers(await freeMemberPort());
  members.hostOf = () => '127.0.0.1';
  members.start(1, [1]);
  await members.untilReady(1);
}, 120_000);
afterAll(() => members.close(), 60_000);

describe.each(['proxy', 'serve --proxy-only'])('vedette %s', { timeout: 120_000 }, (name) => {
  async function start(flags: string, environment: Record<string, string> = {}) {
    const port = await freeMemberPort();
    const args = [members.program, ...`${name} --port ${port} ${flags}`.split(' ')];
    const child = spawn(process.execPath, args, {
      cwd: members.directory,
      env: { ...process.env, ...environment },
    });
    const proxy = { child, port, log: '', exit: once(child, 'close') };
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (proxy.log += chunk));
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await proxy.exit;
    });
    await expect.poll(() => proxy.log, POLL).toContain('Ready to accept connections');
    return proxy;
  }

  test.each([
    ['members', () => `--members redis://:secret@${members.nameOf(1)}`],
    ['a sentinel', () => `--sentinel redis://:secret@127.0.0.1:${members.port + SENTINEL_PORT_OFFSET}`],
  ])('has a socket, limits and probes in front of %s, and a second signal ends it', async (_, target) => {
    const [socket, httpPort] = [join(members.directory, 'socket'), await freePort()];
    const proxy = await start(
      `${target()} --socket ${socket} --metrics-port ${httpPort} --max-clients 2 --shutdown-timeout 1h`,
    );
    await expect.poll(async () => (await fetch(`http://127.0.0.1:${httpPort}/ready`)).status, POLL).toBe(200);
    expect(await text(createConnection(socket).end('AUTH secret\r\nSET k v\r\n'))).toBe('+OK\r\n+OK\r\n');

    const clients = [new RawClient(proxy.port), new RawClient(proxy.port)];
    for (const client of clients)
      expect(await client.pipeline('AUTH secret', 'GET k', 'MULTI')).toEqual(['OK', 'v', 'OK']);
    expect(await text(createConnection(proxy.port, '127.0.0.1'))).toContain('max number of clients');

    proxy.child.kill('SIGTERM');
    await expect.poll(() => proxy.log, POLL).toContain('letting the commands in flight finish');
    expect(await clients[0].pipeline('GET k')).toEqual(['QUEUED']);
    proxy.child.kill('SIGTERM');
    expect([await proxy.exit, existsSync(socket)]).toEqual([[0, null], false]);
  });

  test('logs in at the members as VEDETTE_USER', async () => {
    const user = 'ACL SETUSER sidecar on >word +ping +role +info +script|load +client|unblock +client|list';
    expect(await new RawClient(members.port).pipeline('AUTH secret', user)).toEqual(['OK', 'OK']);
    const { port } = await start(`--members ${members.nameOf(1)}`, {
      VEDETTE_USER: 'sidecar',
      VEDETTE_PASSWORD: 'word',
    });
    expect(await new RawClient(port).pipeline('AUTH secret', 'SET k v')).toEqual(['OK', 'OK']);
  });

  test('routes to a cluster', async () => {
    const cluster = await startCluster({ masters: 3, replicas: 0 });
    onTestFinished(() => cluster.stop());
    const { port } = await start(`--cluster 127.0.0.1:${cluster.nodes[0].port} --split-commands yes`);
    expect(await new RawClient(port).pipeline('MSET a 1 b 2', 'MGET a b')).toEqual(['OK', ['1', '2']]);
  });

  test.each([
    ['--cluster', '--members, --sentinel or --cluster HOST:PORT must be given'],
    ['--members localhost --sentinel localhost', '--sentinel cannot be used with --members'],
    ['--members localhost --http-bind 127.0.0.1', '--http-bind cannot be used with --members'],
    ['--members localhost --cluster localhost', 'with --members, --cluster takes no address'],
    ['--sentinel localhost --ephemeral', '--ephemeral needs --members'],
  ])('refuses %s', async (flags, message) => {
    expect(await members.run(...`${name} ${flags}`.split(' '))).toEqual({
      status: 1,
      output: `error: ${message}\n`,
    });
  });
});

test.each([
  ['--max-clients 5', '--max-clients needs --proxy-only'],
  ['--socket path', '--socket needs --proxy-only'],
  ['--cluster localhost', '--cluster takes an address only with --proxy-only'],
])('a member refuses %s', async (flags, message) => {
  expect(await members.run('serve', ...flags.split(' '))).toEqual({
    status: 1,
    output: `error: ${message}\n`,
  });
});
