/** TLS connections of clients to servers of the Node platform, and what they say when one fails. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { HostAndPort } from '../../../src/client/address.js';
import { ClusterDiscovery } from '../../../src/client/cluster-discovery.js';
import { ClientConnection, type ClientPlatform } from '../../../src/client/connection.js';
import { DiscoveryError } from '../../../src/client/discovery.js';
import { withTlsFiles, type TlsFiles } from '../../../src/client/tls-files.js';
import { withTls, type TlsOptions } from '../../../src/client/tls-options.js';
import { makeLocalCertificates } from '../../../src/base/platform/node/certificates/local-certificates.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import type { Listener } from '../../../src/base/platform/platform.js';
import type { TlsServerSettings } from '../../../src/base/platform/tls.js';
import { certificates, identityOf, serverSettings } from '../../support/tls-settings.js';

const platform = createNodePlatform();
const DAY_MS = 24 * 60 * 60 * 1000;
const { ca, client } = certificates;
const IDENTITY = { cert: client.certificate, key: client.key };
const stranger = makeLocalCertificates({
  validFromMs: Date.now() - DAY_MS,
  validUntilMs: Date.now() + DAY_MS,
});

const DAMAGED_BUNDLE = stranger.ca + stranger.ca.split('\n').toSpliced(2, 1).join('\n') + ca;

const listeners: Listener[] = [];
afterEach(() => {
  for (const listener of listeners.splice(0)) listener.close();
});

type Behavior = 'answers' | 'answers only plain text' | 'closes';

/** A server that answers PONG to every command. @param tls null for a plain server */
async function serve(tls: TlsServerSettings | null, behavior: Behavior = 'answers'): Promise<HostAndPort> {
  const secured = tls === null ? {} : { tls: { settings: () => tls, onFailure: () => undefined } };
  const listener = await new Promise<Listener>((resolve, reject) => {
    platform.network.listen(
      { host: '127.0.0.1', port: 0 },
      secured,
      (connection) => {
        connection.handler = {
          onConnect: () => undefined,
          onData: (chunk) => {
            if (behavior === 'closes') connection.end();
            else if (behavior === 'answers' || chunk.toString() === 'PING\r\n') {
              connection.write(Buffer.from('+PONG\r\n'));
            }
          },
          onDrain: () => undefined,
          onEnd: () => connection.end(),
          onClose: () => undefined,
        };
      },
      (error, bound) => (bound === null ? reject(error ?? new Error('not bound')) : resolve(bound)),
    );
  });
  listeners.push(listener);
  return listener.address as HostAndPort;
}

/** The reply to PING, or the text of the error. */
async function ping(machine: ClientPlatform, address: HostAndPort): Promise<unknown> {
  try {
    const connection = await ClientConnection.connect(machine, { address, connectTimeoutMs: 3000 });
    onTestFinished(() => connection.close());
    return await connection.call('PING');
  } catch (error) {
    return (error as Error).message;
  }
}

function serverWith(made: ReturnType<typeof makeLocalCertificates>): TlsServerSettings {
  return { ...serverSettings, identity: identityOf(made.server), clientCertificates: 'ignored' };
}

describe('the option tls', () => {
  const pingWith = (options: TlsOptions | boolean, address: HostAndPort): Promise<unknown> =>
    ping(withTls(platform, options), address);

  test('connects to a server of a trusted authority, with a certificate of its own', async () => {
    const address = await serve(serverSettings);
    expect(await pingWith({ ca, ...IDENTITY }, address)).toBe('PONG');
    expect(await pingWith({ ca: [stranger.ca, Buffer.from(ca)], ...IDENTITY }, address)).toBe('PONG');
    expect(await pingWith({ rejectUnauthorized: false, ...IDENTITY }, address)).toBe('PONG');
  });

  test('an unknown authority is refused, with the option that trusts it', async () => {
    const address = await serve(serverSettings);
    const text = /was issued by CN=Vedette local CA, which is not among the trusted.*the option tls\.ca/;
    expect(await pingWith(true, address)).toMatch(text);
    expect(await pingWith({ ca: stranger.ca, ...IDENTITY }, address)).toMatch(text);
  });

  test('a damaged bundle of authorities is named as the reason', async () => {
    const address = await serve(serverSettings);
    expect(await pingWith({ ca: DAMAGED_BUNDLE, ...IDENTITY }, address)).toMatch(
      /certificate at line \d+ cannot be read/,
    );
  });

  test('ciphers is one list for all versions of TLS, as in Node', async () => {
    const address = await serve({ ...serverSettings, cipherSuites: 'TLS_AES_128_GCM_SHA256' });
    const pingBy = (ciphers: string): Promise<unknown> => pingWith({ ca, ...IDENTITY, ciphers }, address);
    expect(await pingBy('TLS_AES_128_GCM_SHA256')).toBe('PONG');
    expect(await pingBy('HIGH')).toBe('PONG');
    expect(await pingBy('TLS_AES_256_GCM_SHA384:HIGH')).not.toBe('PONG');
  });

  test('a certificate for another name is refused, unless the name does not matter', async () => {
    const named = makeLocalCertificates({
      validFromMs: Date.now() - DAY_MS,
      validUntilMs: Date.now() + DAY_MS,
      serverNames: ['redis.test'],
    });
    const address = await serve(serverWith(named));
    expect(await pingWith({ ca: named.ca }, address)).toMatch(
      /is not for 127\.0\.0\.1 but for DNS:redis\.test.*tls\.servername/,
    );
    expect(await pingWith({ ca: named.ca, servername: 'redis.test' }, address)).toBe('PONG');
    expect(await pingWith({ ca: named.ca, verifyName: false }, address)).toBe('PONG');
  });

  test('an expired certificate is refused, with the time of its end', async () => {
    const old = makeLocalCertificates({ validFromMs: Date.UTC(2020, 0), validUntilMs: Date.UTC(2021, 0) });
    const address = await serve(serverWith(old));
    expect(await pingWith({ ca: old.ca }, address)).toMatch(/expired on Jan {2}1 00:00:00 2021 GMT/);
  });

  test('a server that requires another certificate is understood', async () => {
    const address = await serve(serverSettings);
    expect(await pingWith({ ca }, address)).toMatch(/require.* a certificate.*tls\.cert and tls\.key/);
    const { certificate: cert, key } = stranger.client;
    expect(await pingWith({ ca, cert, key }, address)).toMatch(/certificate.*Check the options tls\.cert/);
  });

  test('a server that answers a handshake in plain text is understood', async () => {
    const address = await serve(null);
    expect(await pingWith({ ca }, address)).toMatch(/does not speak TLS. Omit the option tls/);
  });

  test.each<[string, object, RegExp]>([
    ['the path of a file', { ca: '/etc/ca.crt' }, /ca must be the content of a file in PEM form/],
    ['a certificate without its key', { cert: client.certificate }, /cert and key belong together/],
    ['an unknown name', { certificate: 'x' }, /tls has no option 'certificate'. Its options are ca, cert/],
  ])('refuses %s', (_what, tls, message) => {
    const nodes = [{ host: '127.0.0.1', port: 7000 }];
    expect(() => new ClusterDiscovery(platform, { nodes, tls })).toThrow(message);
  });
});

describe('the files of a command line', () => {
  let directory: string;
  let files: { caFile: string; certificateFile: string; keyFile: string };

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'vedette-tls-files-'));
    mkdirSync(join(directory, 'authorities'));
    const write = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text);
      return join(directory, name);
    };
    write('authorities/first.pem', stranger.ca);
    write('authorities/second.pem', ca);
    write('authorities/README', 'no certificate');
    symlinkSync('gone.pem', join(directory, 'authorities/dangling.pem'));
    symlinkSync('loop.pem', join(directory, 'authorities/loop.pem'));
    mkdirSync(join(directory, 'damaged'));
    write('damaged/bundle.pem', DAMAGED_BUNDLE);
    write('both.pem', client.certificate + client.key);
    files = {
      caFile: write('ca.crt', ca),
      certificateFile: write('client.crt', client.certificate),
      keyFile: write('client.key', client.key),
    };
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  const pingWith = (given: TlsFiles | null, address: HostAndPort): Promise<unknown> =>
    ping(withTlsFiles(platform, given), address);

  test('authorities come from a file or a directory, and a certificate may be in one file with its key', async () => {
    const address = await serve(serverSettings);
    expect(await pingWith(files, address)).toBe('PONG');
    const caDirectory = join(directory, 'authorities');
    expect(await pingWith({ caDirectory, certificateFile: join(directory, 'both.pem') }, address)).toBe(
      'PONG',
    );
  });

  test("a certificate of the user's own authority is accepted for every host, as by redis-cli", async () => {
    const named = makeLocalCertificates({
      validFromMs: Date.now() - DAY_MS,
      validUntilMs: Date.now() + DAY_MS,
      serverNames: ['redis.test'],
    });
    const caFile = join(directory, 'named.crt');
    writeFileSync(caFile, named.ca);
    expect(await pingWith({ caFile }, await serve(serverWith(named)))).toBe('PONG');
  });

  test('files that cannot be used are refused by name or option', () => {
    const refusal = (given: TlsFiles) => () => withTlsFiles(platform, given);
    expect(refusal({ caFile: join(directory, 'none') })).toThrow(/none: No such file or directory/);
    expect(refusal({ caFile: files.keyFile })).toThrow(/^--cacert: /);
    expect(refusal({ caDirectory: files.caFile })).toThrow(/there is no directory/);
    expect(refusal({ certificateFile: files.certificateFile })).toThrow(/^--key: there is no private key/);
    expect(refusal({ keyFile: files.keyFile })).toThrow(/--cert/);
    expect(refusal({ ...files, ciphers: 'nonsense' })).toThrow(/^--tls-ciphers: /);
    expect(refusal({ ...files, cipherSuites: 'HIGH' })).toThrow(
      /^--tls-ciphersuites: 'HIGH' is no cipher of TLS 1.3/,
    );
    expect(refusal({ caFile: join(directory, 'damaged/bundle.pem') })).toThrow(
      /^--cacert: the certificate at line/,
    );
    expect(refusal({ caDirectory: join(directory, 'damaged') })).toThrow(
      /bundle.pem: the certificate at line/,
    );
  });

  test('a plain server that never answers a handshake, as Redis, is found out', async () => {
    const address = await serve(null, 'answers only plain text');
    expect(await pingWith(files, address)).toMatch(/does not speak TLS. Omit --tls/);
  });

  test('a plain client is told that the server speaks TLS', async () => {
    expect(await pingWith(null, await serve(serverSettings))).toBe(
      'the server speaks TLS. Connect with --tls',
    );
  });

  test('a plain server that closes a connection is not taken for one with TLS', async () => {
    const address = await serve(null, 'closes');
    expect(await pingWith(null, address)).toBe(`Connection to 127.0.0.1:${address.port} closed`);
  });
});

test('a discovery does not suggest TLS for a connection that was reset', () => {
  const error = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
  expect(
    new DiscoveryError('mymaster', [{ source: { host: '127.0.0.1', port: 26379 }, error }]).message,
  ).toBe('No verified master for mymaster (127.0.0.1:26379: read ECONNRESET)');
});
