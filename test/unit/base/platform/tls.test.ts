/** TLS connections between listeners and clients with certificates of several authorities and times. */
import { connect as plainConnect, createServer, type AddressInfo } from 'node:net';
import { connect as tlsConnect, DEFAULT_CIPHERS, type TLSSocket } from 'node:tls';
import { afterEach, describe, expect, test } from 'vitest';
import { makeLocalCertificates } from '../../../../src/base/platform/node/certificates/local-certificates.js';
import { createNodePlatform } from '../../../../src/base/platform/node/index.js';
import { cipherOption } from '../../../../src/base/platform/node/tls/ciphers.js';
import { secureContextOf } from '../../../../src/base/platform/node/tls/secure-context.js';
import type { HostAndPort } from '../../../../src/client/address.js';
import type { Address, Listener, TlsListenOptions } from '../../../../src/base/platform/platform.js';
import type { TlsClientSettings, TlsError, TlsServerSettings } from '../../../../src/base/platform/tls.js';
import {
  authorities,
  certificates,
  clientSettings,
  identityOf,
  serverSettings,
} from '../../../support/tls-settings.js';
import { RecordingHandler, until } from './recording-handler.js';

const { network, tls } = createNodePlatform();
const HOUR_MS = 3_600_000;
const strangers = makeLocalCertificates({
  validFromMs: Date.now() - HOUR_MS,
  validUntilMs: Date.now() + HOUR_MS,
});
const outdated = makeLocalCertificates({
  validFromMs: Date.now() - 2 * HOUR_MS,
  validUntilMs: Date.now() - HOUR_MS,
});

const listeners: Listener[] = [];

afterEach(() => {
  for (const listener of listeners.splice(0)) listener.close();
});

interface Listening {
  readonly address: Address;
  readonly accepted: RecordingHandler[];
  readonly failures: TlsError[];
}

async function listen(
  settings: () => TlsServerSettings | null = () => serverSettings,
  options: Partial<TlsListenOptions> = {},
): Promise<Listening> {
  const accepted: RecordingHandler[] = [];
  const failures: TlsError[] = [];
  const listener = await new Promise<Listener>((resolve, reject) => {
    network.listen(
      { host: '127.0.0.1', port: 0 },
      { tls: { settings, onFailure: (error) => failures.push(error), ...options } },
      (connection) => {
        const handler = new RecordingHandler();
        handler.connection = connection;
        connection.handler = handler;
        accepted.push(handler);
      },
      (error, bound) => (bound === null ? reject(error!) : resolve(bound)),
    );
  });
  listeners.push(listener);
  return { address: listener.address, accepted, failures };
}

function open(address: Address, settings: TlsClientSettings = clientSettings): RecordingHandler {
  const handler = new RecordingHandler();
  handler.connection = network.connect(address, { tls: settings }, handler);
  return handler;
}

describe('a client refuses a server', () => {
  const cases: [string, Partial<TlsServerSettings>, Partial<TlsClientSettings>, object][] = [
    [
      'whose authority it does not know',
      { identity: identityOf(strangers.server) },
      {},
      { problem: 'unknown authority' },
    ],
    [
      'whose certificate has expired',
      { identity: identityOf(outdated.server) },
      { authorities: [Buffer.from(outdated.ca)] },
      { problem: 'expired', message: expect.stringContaining('Vedette local server expired on') },
    ],
    [
      'whose certificate is for another name',
      {},
      { serverName: 'redis.example' },
      {
        problem: 'other name',
        message: expect.stringContaining('not for redis.example but for DNS:localhost'),
      },
    ],
  ];

  test.each(cases)('%s', async (_name, server, client, problem) => {
    const settings = { ...serverSettings, ...server };
    const { address } = await listen(() => settings);
    const handler = open(address, { ...clientSettings, ...client });
    await until(() => handler.closed);
    expect(handler.connected).toBe(false);
    expect(handler.closeError).toMatchObject(problem);
  });

  test('that speaks no TLS', async () => {
    const server = createServer((socket) => socket.end('-ERR unknown command\r\n')).listen(0, '127.0.0.1');
    await until(() => server.listening);
    const handler = open({ host: '127.0.0.1', port: (server.address() as AddressInfo).port });
    await until(() => handler.closed);
    expect(handler.closeError).toMatchObject({ problem: 'plain peer' });
    server.close();
  });
});

describe('a server refuses a client', () => {
  test('without a certificate, and both sides learn the reason', async () => {
    const { address, accepted, failures } = await listen();
    const client = open(address, { authorities, verification: 'authority' });
    await until(() => client.closed && failures.length === 1);
    expect(failures[0]).toMatchObject({ problem: 'no certificate' });
    expect(client.closeError).toMatchObject({ problem: 'no certificate' });
    expect(accepted).toEqual([]);
  });

  test('whose authority it does not know, also if certificates are optional', async () => {
    const settings = { ...serverSettings, clientCertificates: 'optional' as const };
    const { address, accepted, failures } = await listen(() => settings);
    const client = open(address, { ...clientSettings, identity: identityOf(strangers.client) });
    await until(() => failures.length === 1);
    expect(failures[0]).toMatchObject({ problem: 'unknown authority' });
    expect(accepted).toEqual([]);
    client.connection.destroy();
  });

  test('that speaks no TLS', async () => {
    const { address, failures } = await listen();
    const socket = plainConnect((address as { port: number }).port, '127.0.0.1').on('error', () => undefined);
    socket.write('*1\r\n$4\r\nPING\r\n');
    await until(() => failures.length === 1);
    expect(failures[0]).toMatchObject({ problem: 'plain peer' });
    socket.destroy();
  });
});

test('a client without a certificate is accepted if certificates are optional or ignored', async () => {
  for (const clientCertificates of ['optional', 'ignored'] as const) {
    const settings = { ...serverSettings, clientCertificates };
    const { address, accepted } = await listen(() => settings);
    const client = open(address, { authorities, verification: 'authority' });
    await until(() => client.connected && accepted.length === 1);
    expect(accepted[0]!.connection.isTls).toBe(true);
    client.connection.destroy();
    accepted[0]!.connection.destroy();
  }
});

test('the next connection gets a renewed certificate, and established ones stay', async () => {
  let settings = serverSettings;
  const { address, accepted } = await listen(() => settings);
  const first = open(address);
  await until(() => first.connected && accepted.length === 1);
  settings = { ...serverSettings, identity: identityOf(strangers.server) };
  const second = open(address);
  const third = open(address, { ...clientSettings, authorities: [Buffer.from(strangers.ca)] });
  await until(() => second.closed && third.connected);
  expect(second.closeError).toMatchObject({ problem: 'unknown authority' });
  first.connection.write(Buffer.from('still here'));
  await until(() => accepted[0]!.received === 'still here');
  for (const { connection } of [first, third, ...accepted]) connection.destroy();
});

test('a listener accepts plain connections while it has no settings', async () => {
  const { address, accepted } = await listen(() => null);
  const handler = new RecordingHandler();
  handler.connection = network.connect(address, {}, handler);
  await until(() => handler.connected && accepted.length === 1);
  expect(accepted[0]!.connection.isTls).toBe(false);
  handler.connection.destroy();
  accepted[0]!.connection.destroy();
});

test('equal settings share a secure context, and others do not', () => {
  const copy = { ...serverSettings, identity: identityOf(certificates.server) };
  expect(secureContextOf(copy)).toBe(secureContextOf(serverSettings));
  const renewed = { ...serverSettings, identity: identityOf(strangers.server) };
  expect(secureContextOf(renewed)).not.toBe(secureContextOf(serverSettings));
  const isLimited = { ...serverSettings, protocols: ['TLSv1.3'] as const };
  expect(secureContextOf(isLimited)).not.toBe(secureContextOf(serverSettings));
});

test('a session that began without a certificate is not resumed where one is required', async () => {
  const optional = { ...serverSettings, clientCertificates: 'optional' as const };
  const connectTo = (address: Address, session?: Buffer): TLSSocket =>
    tlsConnect({ ...(address as HostAndPort), ca: certificates.ca, session }).on('error', () => undefined);
  const first = await listen(() => optional);
  const sessions: Buffer[] = [];
  const client = connectTo(first.address).on('session', (session) => sessions.push(session));
  client.resume();
  await until(() => sessions.length > 0);
  const resuming = connectTo(first.address, sessions[0]);
  await until(() => first.accepted.length === 2);
  expect(resuming.isSessionReused()).toBe(true);

  const second = await listen();
  const refused = connectTo(second.address, sessions[0]);
  await until(() => second.failures.length + second.accepted.length === 1);
  expect(second.failures).toMatchObject([{ problem: 'no certificate' }]);
  for (const socket of [client, resuming, refused]) socket.destroy();
  for (const { connection } of first.accepted) connection.destroy();
});

test('a connection that is not admitted is closed without a handshake', async () => {
  let isFull = true;
  const { address, accepted, failures } = await listen(undefined, { admits: () => !isFull });
  const refused = open(address);
  await until(() => refused.closed);
  expect(refused.connected).toBe(false);
  isFull = false;
  const admitted = open(address);
  await until(() => admitted.connected && accepted.length === 1);
  expect(failures).toEqual([]);
  admitted.connection.destroy();
  accepted[0]!.connection.destroy();
});

test('clients that say nothing do not keep others from connecting', async () => {
  const { address, accepted } = await listen();
  const { port } = address as { port: number };
  const silent = Array.from({ length: 50 }, () => plainConnect(port, '127.0.0.1'));
  await until(() => silent.every((socket) => !socket.connecting));
  const client = open(address);
  await until(() => client.connected && accepted.length === 1);
  for (const socket of silent) socket.destroy();
  client.connection.destroy();
  accepted[0]!.connection.destroy();
});

describe('settings that cannot be used are refused with the part', () => {
  const { identity } = serverSettings;
  test.each<[string, TlsServerSettings, object]>([
    [
      'a certificate that is none',
      { ...serverSettings, identity: { ...identity, certificate: Buffer.from('text') } },
      { part: 'certificate' },
    ],
    [
      'the key of another certificate',
      { ...serverSettings, identity: { ...identity, privateKey: Buffer.from(certificates.client.key) } },
      { part: 'private key', message: 'the private key does not belong to the certificate' },
    ],
    ['an unknown cipher', { ...serverSettings, ciphers: 'NONSENSE' }, { part: 'ciphers' }],
    [
      'an unknown cipher of TLS 1.3',
      { ...serverSettings, cipherSuites: 'TLS_NONSENSE' },
      { part: 'cipher suites' },
    ],
    [
      'a misspelled cipher beside a known one',
      { ...serverSettings, ciphers: 'HIGH:AES128-GCM-SHA265' },
      { part: 'ciphers', message: "OpenSSL knows no cipher 'AES128-GCM-SHA265'" },
    ],
    ['a misspelled alias', { ...serverSettings, ciphers: 'HIGH,ECDHE+AESGMC' }, { part: 'ciphers' }],
    [
      'only ciphers of TLS 1.3 in the older list',
      { ...serverSettings, ciphers: 'TLS_AES_128_GCM_SHA256' },
      { part: 'ciphers' },
    ],
    ['only retired ciphers', { ...serverSettings, ciphers: 'EXP-RC4-MD5' }, { part: 'ciphers' }],
    [
      'an older cipher in the list of TLS 1.3',
      { ...serverSettings, cipherSuites: 'HIGH' },
      { part: 'cipher suites' },
    ],
    [
      'a misspelled cipher of TLS 1.3 beside a known one',
      { ...serverSettings, cipherSuites: 'TLS_AES_128_GCM_SHA256:TLS_AES_256' },
      { part: 'cipher suites' },
    ],
    [
      'DH parameters that are none',
      { ...serverSettings, dhParameters: Buffer.from('x') },
      { part: 'DH parameters' },
    ],
  ])('%s', (_name, settings, problem) => {
    expect(() => tls.check(settings)).toThrow(expect.objectContaining({ problem: 'settings', ...problem }));
  });
});

test.each([
  'DEFAULT:!MEDIUM',
  'ECDHE+AESGCM:DES-CBC3-SHA:RC4-SHA:!aNULL:!EXPORT:@STRENGTH',
  'HIGH, MEDIUM',
  DEFAULT_CIPHERS,
])('the usual list of ciphers %s is accepted', (ciphers) => {
  expect(() => tls.check({ ...serverSettings, ciphers })).not.toThrow();
});

test('a cipher of TLS 1.3 in the older list has no effect on TLS 1.3', () => {
  const settings = { ciphers: 'TLS_AES_256_GCM_SHA384:ECDHE+AESGCM', cipherSuites: 'TLS_AES_128_GCM_SHA256' };
  expect(cipherOption(settings)).toBe('TLS_AES_128_GCM_SHA256:ECDHE+AESGCM');
});

test('in a burst the clients that have gone are reported, and all others are served', async () => {
  const { address, accepted, failures } = await listen();
  const clients = Array.from({ length: 40 }, () => {
    plainConnect(address as HostAndPort)
      .end()
      .resume();
    return open(address);
  });
  await until(() => accepted.length === 40 && failures.length === 40);
  for (const { connection } of [...accepted, ...clients]) connection.destroy();
  expect(clients.every(({ connected }) => connected)).toBe(true);
  expect(new Set(failures.map(({ message }) => message))).toEqual(
    new Set(['the client closed the connection during the TLS handshake']),
  );
});
