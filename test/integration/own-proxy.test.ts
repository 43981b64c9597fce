/** The proxy beside an application, as a process and inside a program, before a real member. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { startProxy } from '../../src/index.js';
import { makeLocalCertificates } from '../../src/base/platform/node/certificates/local-certificates.js';
import { freeMemberPort, freePort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.ts';

const SLOW = { timeout: 600_000 };
const PATIENTLY = { timeout: 120_000, interval: 100 };
const DAY_MS = 86_400_000;
const PASSWORD = 'p@ss/word';

async function newMembers(): Promise<ServedMembers> {
  const members = new ServedMembers(await freeMemberPort());
  members.environment = { VEDETTE_PASSWORD: PASSWORD };
  members.hostOf = () => 'localhost';
  onTestFinished(() => members.close(), 60_000);
  return members;
}

function closing(client: Redis): Redis {
  onTestFinished(() => client.disconnect());
  return client;
}

test(
  '--proxy-only starts before its group, and leads a socket and plain ports to members with TLS',
  SLOW,
  async () => {
    const members = await newMembers();
    const path = (name: string): string => join(members.directory, name);
    const { ca, server } = makeLocalCertificates({
      validFromMs: Date.now() - DAY_MS,
      validUntilMs: Date.now() + DAY_MS,
    });
    for (const [name, content] of Object.entries({ ca, cert: server.certificate, key: server.key }))
      writeFileSync(path(name), content);
    const [port, replicaPort] = [await freeMemberPort(), await freePort()];
    const socket = path('socket');
    const flags = ['--proxy-only', '--cacert', path('ca'), '--socket', socket, '--max-wait', '2s'];
    const proxy = members.start(
      2,
      [1],
      ...flags,
      '--port',
      String(port),
      '--replica-port',
      String(replicaPort),
    );
    await expect.poll(() => proxy.log, PATIENTLY).toContain('for its replicas');
    const early = closing(new Redis({ path: socket, enableReadyCheck: false, disableClientInfo: true }));
    await expect(early.get('n')).rejects.toThrow(/^MASTERDOWN .*2000 ms.*Waiting for localhost/);

    members.start(1, [1], '--cacert', path('ca'), '--cert', path('cert'), '--cert-key', path('key'));
    await expect.poll(() => proxy.log, PATIENTLY).toContain('The master is');
    const client = closing(new Redis({ path: socket, password: PASSWORD }));
    await expect.poll(() => client.set('n', 1), PATIENTLY).toBe('OK');
    expect(await client.client('INFO')).toMatch(/ addr=\[unix\]:\d+ /);
    expect(await text(createConnection(socket).end(`AUTH ${PASSWORD}\r\nINCR n\r\n`))).toBe('+OK\r\n:2\r\n');
    const reader = closing(new Redis(replicaPort, '127.0.0.1', { password: PASSWORD }));
    expect(await reader.get('n')).toBe('2');
    await expect(reader.incr('n')).rejects.toThrow(/^READONLY/);
    expect(statSync(socket).mode & 0o777).toBe(0o666);
    expect(readFileSync(join(members.folderOf(2), 'proxy', 'addresses.txt'), 'latin1')).toMatch(
      /^name localhost /,
    );

    const second = [
      'serve',
      '--members',
      members.nameOf(1),
      '--port',
      String(await freeMemberPort()),
      '--proxy-only',
      '--socket',
    ];
    expect((await members.run(...second, socket)).output).toContain('is in use by another process');
    expect((await members.run(...second, path('ca'))).output).toContain('exists, and is not a socket');
    for (const each of [early, client, reader]) each.disconnect();
    expect([await members.stop(2), existsSync(socket)]).toEqual([0, false]);
  },
);

test('startProxy takes a list of members, and gives a URL', SLOW, async () => {
  const members = await newMembers();
  const options = { members: [members.nameOf(1)], password: PASSWORD };
  const proxy = await startProxy(options);
  onTestFinished(() => proxy.stop());
  const waiting = closing(new Redis(proxy.url)).incr('n');
  members.start(1, [1]);
  expect(await waiting).toBe(1);
  expect(JSON.stringify(proxy)).not.toContain('word');

  await expect(startProxy({ ...options, password: 'wrong' })).rejects.toMatchObject({ code: 'REFUSED' });
  await expect(startProxy({ ...options, port: proxy.port })).rejects.toMatchObject({ code: 'CANNOT_LISTEN' });
  for (const names of [[], ['a b'], ['a', 'a'], ['redis://a']])
    await expect(startProxy({ members: names })).rejects.toThrow(TypeError);

  // A timer or connection that outlasts the stop would keep this program running.
  const program = `require('vedette').startProxy(${JSON.stringify(options)}).then((proxy) => proxy.stop())`;
  expect(spawnSync(process.execPath, ['-e', program], { timeout: 60_000, encoding: 'utf8' })).toMatchObject({
    status: 0,
    stderr: '',
  });
});
