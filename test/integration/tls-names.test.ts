/** One CA has signed the certificates of a group and of a stranger. Nobody sends the stranger a password. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../src/apps/topologies/member.js';
import { freeMemberPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { RealServers } from '../support/real-servers.js';
import { ServedMembers } from '../support/served-members.js';

needs('openssl');
needs('loopback-addresses');

const PASSWORD = 'group-secret';
const REFUSAL = /is not for localhost but for DNS:stranger\.example\.org\. .*tls-expected-peer-name/;
const PEER_PORT_DISTANCE = 3000;
const PATIENTLY = { timeout: 30_000 };
const run = promisify(execFile);

let servers: RealServers;
const path = (name: string): string => join(servers.directory, name);

beforeAll(async () => {
  servers = new RealServers();
  for (const [name, extension] of [
    ['ca', 'basicConstraints=CA:true'],
    ['group', 'subjectAltName=DNS:cache.example.com'],
    ['local', 'subjectAltName=DNS:localhost,DNS:cache.example.com'],
    ['stranger', 'subjectAltName=DNS:stranger.example.org'],
  ]) {
    const own = `req -config /dev/null -x509 -newkey ed25519 -nodes -keyout ${name}.key -out ${name}.crt -subj /CN=${name}`;
    const line = `${own} -addext ${extension}${name === 'ca' ? '' : ' -CA ca.crt -CAkey ca.key'}`;
    await run('openssl', line.split(' '), { cwd: servers.directory });
  }
});
afterAll(() => servers.close());

function identityOf(name: string): { cert: Buffer; key: Buffer } {
  return { cert: readFileSync(path(`${name}.crt`)), key: readFileSync(path(`${name}.key`)) };
}

/** A peer that records its input, and replies with errors. */
async function listen(certificate: string, port = 0): Promise<{ port: string; received: string }> {
  const peer = { port: '', received: '' };
  const listener = createServer(identityOf(certificate), (socket) => {
    socket.on('error', () => socket.destroy());
    socket.on('data', (chunk) => {
      peer.received += String(chunk);
      socket.end('-NOAUTH Authentication required.\r\n');
    });
  });
  await new Promise<void>((resolve) => listener.listen(port, '127.0.0.1', resolve));
  onTestFinished(() => void listener.close());
  peer.port = String((listener.address() as AddressInfo).port);
  return peer;
}

async function outputOf(program: string, ...args: string[]): Promise<string> {
  const file = fileURLToPath(new URL(`../../bin/${program}`, import.meta.url));
  const env = { ...process.env, REDISCLI_AUTH: PASSWORD, VEDETTE_CLIENT_CACERT: path('ca.crt') };
  const { stdout, stderr } = await run(process.execPath, [file, ...args], { env }).catch(
    (failure: unknown) => failure as { stdout: string; stderr: string },
  );
  return stdout + stderr;
}

function tlsLines(): string[] {
  return [
    `tls-cert-file ${path('group.crt')}`,
    `tls-key-file ${path('group.key')}`,
    `tls-ca-cert-file ${path('ca.crt')}`,
    'tls-replication yes',
    'tls-cluster yes',
  ];
}

function memberFlags(): string[] {
  return ['--cert', path('group.crt'), '--cert-key', path('group.key'), '--cacert', path('ca.crt')];
}

function killedAfterTest(member: Member): Member {
  onTestFinished(() => member.kill());
  return member;
}

describe('a command', () => {
  test.each([
    ['stranger', ['-h', 'localhost'], false],
    ['stranger', ['--sni', 'cache.example.com'], false],
    ['stranger', ['--tls-expected-peer-name', '.example.com'], false],
    ['local', ['-h', 'localhost', '--tls-expected-peer-name', 'other.example.com'], false],
    ['local', ['-h', 'localhost'], true],
    ['group', ['--sni', 'cache.example.com'], true],
    ['group', ['-h', 'localhost', '--tls-expected-peer-name', 'a.test .example.com'], true],
    ['stranger', ['-h', 'localhost', '--no-verify-hostname'], true],
    ['stranger', ['-h', '127.0.0.1'], true],
  ])('at the certificate %s with %j logs in: %s', async (certificate, args, logsIn) => {
    const peer = await listen(certificate);
    const output = await outputOf('vedette-cli', '-p', peer.port, ...args, 'PING');
    expect([peer.received.includes(PASSWORD), output.includes('is not for')]).toEqual([logsIn, !logsIn]);
  });

  test('names the expected name, the actual one and the option', async () => {
    const peer = await listen('stranger');
    const output = await outputOf('vedette', 'status', `localhost:${peer.port}`);
    expect(peer.received).toBe('');
    expect(output.replace(/\s+/g, ' ')).toMatch(REFUSAL);
  });

  test('refuses an expected name together with no check', async () => {
    const { port } = await listen('group');
    const output = await outputOf(
      'vedette-cli',
      '-p',
      port,
      '--tls-expected-peer-name',
      'a',
      '--insecure',
      'PING',
    );
    expect(output).toContain('cannot be combined');
  });
});

describe('a server', () => {
  test('replicates from a master that shares its certificate, and from a stranger only if it expects that name', async () => {
    const [stranger, sibling] = [await listen('stranger'), await listen('group')];
    const replica = killedAfterTest(
      await servers.start('vedette', [...tlsLines(), `masterauth ${PASSWORD}`]),
    );
    await replica.call('REPLICAOF', 'localhost', sibling.port);
    await expect.poll(() => sibling.received, PATIENTLY).not.toBe('');
    await replica.call('REPLICAOF', 'localhost', stranger.port);
    await expect.poll(() => replica.readLog(), PATIENTLY).toMatch(REFUSAL);
    expect(stranger.received).toBe('');
    await replica.call('CONFIG', 'SET', 'tls-expected-peer-name', 'stranger.example.org');
    await expect.poll(() => stranger.received, PATIENTLY).not.toBe('');
  });

  test('migrates no key to a stranger', async () => {
    const stranger = await listen('stranger');
    const server = killedAfterTest(await servers.start('vedette', tlsLines()));
    await server.call('SET', 'key', 'value');
    const migration = server.call(
      'MIGRATE',
      'localhost',
      stranger.port,
      'key',
      '0',
      '10000',
      'AUTH',
      PASSWORD,
    );
    const reply = await migration.catch((error: unknown) => error);
    expect(stranger.received).toBe('');
    expect(`${String(reply)} ${server.readLog()}`).toMatch(REFUSAL);
  });

  test('with an expected name refuses a stranger at its cluster bus, but not as a client', async () => {
    const port = await servers.freePort();
    const lines = [
      ...tlsLines(),
      `tls-port ${port}`,
      'cluster-enabled yes',
      'tls-expected-peer-name cache.example.com',
    ];
    const node = killedAfterTest(await servers.start('vedette', lines));
    const connectTo = (target: number) => {
      const socket = connect({
        host: '127.0.0.1',
        port: target,
        ...identityOf('stranger'),
        rejectUnauthorized: false,
      });
      onTestFinished(() => void socket.destroy());
      return socket.on('error', () => socket.destroy());
    };
    connectTo(port + 10_000);
    await expect
      .poll(() => node.readLog(), PATIENTLY)
      .toMatch(/cluster node connection: .* is not for cache\.example\.com/);
    const stranger = await listen('stranger');
    await node.call('CLUSTER', 'MEET', '127.0.0.1', '1', stranger.port);
    await expect
      .poll(() => node.readLog(), PATIENTLY)
      .toMatch(/Refused the cluster node .* is not for cache/);
    expect(stranger.received).toBe('');
    const client = connectTo(port);
    client.write('PING\r\n');
    expect(String(await new Promise((resolve) => client.once('data', resolve)))).toBe('+PONG\r\n');
  });
});

test.each([
  ['stranger', 'localhost', [], false],
  ['stranger', '127.0.0.1', ['sentinel tls-verify-hostnames yes'], false],
  [
    'stranger',
    '127.0.0.1',
    ['sentinel tls-verify-hostnames no', 'tls-expected-peer-name cache.example.com'],
    false,
  ],
  ['stranger', 'localhost', ['sentinel tls-verify-hostnames no'], true],
  ['stranger', '127.0.0.1', [], true],
  ['group', 'localhost', [], true],
])('a sentinel at the certificate %s of %s with %j logs in: %s', async (certificate, host, lines, logsIn) => {
  const master = await listen(certificate);
  const address = { host: '127.0.0.1', port: await servers.freePort() };
  const configuration = [
    ...[
      `port ${address.port}`,
      'bind 127.0.0.1',
      'logfile member.log',
      'sentinel resolve-hostnames yes',
      ...tlsLines(),
    ],
    ...[`sentinel monitor group ${host} ${master.port} 1`, `sentinel auth-pass group ${PASSWORD}`, ...lines],
  ];
  const sentinel = killedAfterTest(
    await servers.start('vedette', [], { role: 'sentinel', address, configuration }),
  );
  await expect
    .poll(() => [master.received.includes(PASSWORD), sentinel.readLog().includes('is not for')], PATIENTLY)
    .toEqual([logsIn, !logsIn]);
});

test('a member sends nothing to a stranger at the address of a peer, and logs why', async () => {
  const members = new ServedMembers(await freeMemberPort(2));
  onTestFinished(() => members.close());
  members.nameOf = (number) => `localhost:${members.port + number - 1}`;
  const stranger = await listen('stranger', members.port + 1 + PEER_PORT_DISTANCE);
  const member = members.start(1, [1, 2], ...memberFlags());
  await expect.poll(() => member.log, PATIENTLY).toMatch(REFUSAL);
  expect(stranger.received).toBe('');
});

test(
  'members that share a certificate without their host name form a group, and a command follows it from its address',
  { timeout: 120_000 },
  async () => {
    const members = new ServedMembers(await freeMemberPort(2));
    onTestFinished(() => members.close());
    members.environment = { VEDETTE_PASSWORD: PASSWORD };
    members.nameOf = (number) => `localhost:${members.port + number - 1}`;
    for (const number of [1, 2]) members.start(number, [1, 2], ...memberFlags(), '--backup', path('backups'));
    const verify = () => outputOf('vedette', 'verify', `127.0.0.1:${members.port}`);
    const logs = () => [...members.members.values()].map(({ log }) => log).join();
    await expect
      .poll(async () => (await verify()) + logs(), { timeout: 45_000, interval: 2000 })
      .toMatch(/^CONSISTENT/);
    const backups = () => outputOf('vedette', 'backups', path('backups'));
    await expect.poll(backups, { ...PATIENTLY, interval: 2000 }).toMatch(/\d\d:\d\d/);
    expect(logs()).not.toContain('is not for');
  },
);
