/** The TLS files of a server on a virtual disk: the start, CONFIG SET, and certificates that are replaced. */
import { X509Certificate } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import {
  makeLocalCertificates,
  type KeyedCertificate,
  type LocalCertificates,
} from '../../../../../src/base/platform/node/certificates/local-certificates.js';
import type { Clock } from '../../../../../src/base/platform/platform.js';
import { VirtualWorld, type FileSystem } from '../../../../../src/base/platform/virtual/index.js';
import { bytesFromText } from '../../../../../src/base/resp/ascii.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';

const DAY_MS = 24 * 3_600_000;
const FILES = {
  'tls-cert-file': '/tls/server.crt',
  'tls-key-file': '/tls/server.key',
  'tls-ca-cert-file': '/tls/ca.crt',
};

let world: VirtualWorld;
let disk: FileSystem;
let clock: Clock;

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
  ({ clock } = world.createProcess('installer', { host: 'server' }));
  ({ disk } = world.host('server'));
});

function make(days: number): LocalCertificates {
  const nowMs = clock.nowMs();
  return makeLocalCertificates({ validFromMs: nowMs - 100 * DAY_MS, validUntilMs: nowMs + days * DAY_MS });
}

function install({ ca, server }: LocalCertificates): void {
  disk.put('/tls/ca.crt', ca);
  disk.put('/tls/server.crt', server.certificate);
  disk.put('/tls/server.key', server.key);
}

function start(directives: Record<string, string> = {}): {
  server: TestServer;
  client: TestClient;
  isUp: boolean;
} {
  const server = new TestServer({ 'tls-port': '6380', ...FILES, ...directives }, { world });
  return { server, client: server.connect(), isUp: server.server.tls.start() };
}

function serialOf(server: TestServer): string | undefined {
  return server.server.tls.certificates.find(({ use }) => use === 'server')?.details.serialNumber;
}

describe('a server starts', () => {
  test('without reading TLS files if no directive asks for TLS', () => {
    const { server, isUp } = start({ 'tls-port': '0' });
    expect(isUp).toBe(true);
    expect(server.server.tls.certificates).toEqual([]);
    expect(server.server.info.render([])).not.toContain('# TLS');
  });

  test('and shows until when its certificates are valid', () => {
    install(make(100));
    const { server, isUp } = start();
    expect(isUp).toBe(true);
    const text = server.server.info.render(['tls']);
    expect(text).toMatch(
      /certificate0:use=ca,valid_until=\S+Z,days_left=100,serial=[0-9A-F]+,file=\/tls\/ca\.crt,/,
    );
    expect(text).toMatch(/certificate1:use=server,.*subject=CN=Vedette local server/);
    expect(server.logLines.filter((line) => line.includes('expire'))).toEqual([]);
  });

  test.each([
    [{ 'tls-cert-file': '""' }, 'No tls-cert-file configured!'],
    [{ 'tls-ca-cert-file': '""' }, /^Either tls-ca-cert-file or tls-ca-cert-dir must be specified/],
    [{ 'tls-key-file': '/tls/none' }, 'Failed to load private key: /tls/none: No such file or directory'],
    [{ 'tls-protocols': 'SSLv3' }, /^Invalid tls-protocols specified/],
    [
      { 'tls-key-file': '/tls/ca.crt' },
      'Failed to load private key: /tls/ca.crt: there is no private key in PEM form',
    ],
  ])('not with %o, and the log tells why', (directives, reason) => {
    install(make(100));
    const { server, isUp } = start(directives);
    expect(isUp).toBe(false);
    expect(server.logLines).toContainEqual(reason instanceof RegExp ? expect.stringMatching(reason) : reason);
  });
});

describe('files that change', () => {
  test('are in use within a second', () => {
    install(make(100));
    const { server } = start();
    const renewed = make(200);
    install(renewed);
    const before = serialOf(server);
    server.advance(1000);
    expect(serialOf(server)).not.toBe(before);
    expect(server.server.tls.forClients().identity.certificate.toString()).toBe(renewed.server.certificate);
    expect(server.logLines).toContainEqual(
      expect.stringContaining('The TLS files have changed and are in use.'),
    );
  });

  test('do not replace a working pair if they do not fit, and the log says so once', () => {
    install(make(100));
    const { server } = start();
    const before = serialOf(server);
    const renewed = make(200);
    disk.put('/tls/server.crt', renewed.server.certificate);
    server.advance(10_000);
    expect(serialOf(server)).toBe(before);
    const warnings = server.logLines.filter((line) => line.includes('the old ones stay in use'));
    expect(warnings).toEqual([expect.stringContaining('the private key does not belong to the certificate')]);
    expect(server.server.tls.refusal).toContain('the private key does not belong');
    disk.put('/tls/server.key', renewed.server.key);
    server.advance(1000);
    expect(server.server.tls.refusal).toBeNull();
    expect(serialOf(server)).not.toBe(before);
  });

  test('cause no warning if the key follows its certificate at once', () => {
    install(make(100));
    const { server } = start();
    const renewed = make(200);
    disk.put('/tls/server.crt', renewed.server.certificate);
    server.advance(500);
    disk.put('/tls/server.key', renewed.server.key);
    server.advance(1000);
    expect(server.logLines.filter((line) => line.includes('stay in use'))).toEqual([]);
    expect(server.server.tls.forClients().identity.certificate.toString()).toBe(renewed.server.certificate);
  });

  test('are taken up by CONFIG SET of the same value', () => {
    install(make(100));
    const { server, client } = start();
    const before = serialOf(server);
    install(make(200));
    expect(client.call('CONFIG', 'SET', 'tls-cert-file', FILES['tls-cert-file'])).toBe('OK');
    expect(serialOf(server)).not.toBe(before);
  });
});

test('CONFIG SET refuses a pair that does not fit with the reason, and keeps the old one', () => {
  const certificates = make(100);
  install(certificates);
  disk.put('/tls/client.key', certificates.client.key);
  const { server, client } = start();
  const before = server.server.tls.forClients();
  const reply = client.call('CONFIG', 'SET', 'tls-key-file', '/tls/client.key');
  expect(reply).toMatchObject({
    text: expect.stringContaining(
      'Check server logs. Failed to load private key: /tls/client.key: the private key does not belong',
    ),
  });
  expect(server.server.config.values['tls-key-file']).toBe(FILES['tls-key-file']);
  expect(server.server.tls.forClients().identity).toEqual(before.identity);
});

test('the log warns once at the start if a certificate expires soon', () => {
  install(make(3));
  const { server } = start();
  const warnings = (): string[] => server.logLines.filter((line) => line.includes('server.crt'));
  expect(warnings()).toEqual([
    expect.stringMatching(/^The certificate in \/tls\/server\.crt \(CN=.*\) expires in /),
  ]);
  server.advance(10_000);
  expect(warnings()).toHaveLength(1);
});

const REFUSED = 'the old ones stay in use';

function refusalsOf(server: TestServer): string[] {
  return server.logLines.filter((line) => line.includes(REFUSED));
}

function authoritiesOf(server: TestServer): string {
  return Buffer.concat(server.server.tls.forClients().authorities ?? []).toString();
}

describe.each<[string, (pem: string) => string, RegExp]>([
  [
    'has lost a line',
    (pem) => pem.split('\n').toSpliced(2, 1).join('\n'),
    /certificate at line \d+ cannot be read/,
  ],
  ['has lost its first line', (pem) => pem.slice(pem.indexOf('\n') + 1), /line \d+ belongs to a corrupt/],
  ['has lost its last line', (pem) => pem.slice(0, pem.indexOf('-----END')), /line \d+ does not fit/],
  ['has lost its line end', (pem) => pem.trimEnd(), /line \d+ does not fit/],
  ['is indented', (pem) => pem.replaceAll(/^(?=.)/gm, '  '), /line \d+ belongs to a corrupt/],
  ['has zeros in it', (pem) => `${pem.slice(0, 100)}\0\0\0\0${pem.slice(104)}`, /line \d+ does not fit/],
])('a file whose second certificate %s', (_damage, damage, reason) => {
  test.each(['tls-ca-cert-file', 'tls-cert-file'] as const)('is refused as %s, at any time', (directive) => {
    const used = make(100);
    install(used);
    const { server, client } = start();
    const before = server.server.tls.forClients();
    const first = directive === 'tls-cert-file' ? used.server.certificate : make(100).ca;
    disk.put(FILES[directive], first + damage(make(100).ca) + used.ca);
    server.advance(5000);
    expect(refusalsOf(server)).toEqual([expect.stringMatching(reason)]);
    expect(refusalsOf(server)[0]).toContain(FILES[directive]);
    expect(client.call('CONFIG', 'SET', directive, FILES[directive])).toMatchObject({
      text: expect.stringMatching(reason),
    });
    expect(server.server.tls.forClients()).toBe(before);
    expect(server.server.tls.start()).toBe(false);
  });
});

describe('a bundle of authorities', () => {
  test.each([3, 20, 200])('that is cut off %i bytes into its second certificate is refused', (length) => {
    const used = make(100);
    install(used);
    disk.put('/tls/ca.crt', make(100).ca + used.ca.slice(0, length));
    expect(start().isUp).toBe(false);
  });

  test('may have comments, keys, line ends of Windows, and expired authorities beside a valid one', () => {
    const used = make(100);
    install(used);
    const { server } = start();
    const retired = make(100).ca.replaceAll(/^(?=.)/gm, '# ');
    const bundle = `\ufeff${make(-1).ca}Our CA\n------\n${retired}${used.client.key}${used.ca}`.replaceAll(
      '\n',
      '\r\n',
    );
    disk.put('/tls/ca.crt', bytesFromText(bundle));
    server.advance(1000);
    expect(authoritiesOf(server)).toBe(bundle);
  });

  test('with a changed character in a signature does not replace the one in use', () => {
    const used = make(100);
    install(used);
    const { server } = start();
    const bytes = new X509Certificate(used.ca).raw;
    bytes[bytes.length - 5]! ^= 1;
    disk.put('/tls/ca.crt', new X509Certificate(bytes).toString());
    server.advance(5000);
    expect(refusalsOf(server)).toEqual([
      expect.stringContaining('does not have the signature of its issuer'),
    ]);
    expect(authoritiesOf(server)).toBe(used.ca);
  });
});

describe('an expired certificate', () => {
  function installPair(name: string, { certificate, key }: KeyedCertificate): void {
    disk.put(`/tls/${name}.crt`, certificate);
    disk.put(`/tls/${name}.key`, key);
  }

  test.each<[string, (expired: LocalCertificates, used: LocalCertificates) => void]>([
    ['server.crt', (expired) => installPair('server', expired.server)],
    ['server.crt', (expired, used) => disk.put('/tls/server.crt', used.server.certificate + expired.ca)],
    ['client.crt', (expired) => installPair('client', expired.client)],
    ['ca.crt', (expired) => disk.put('/tls/ca.crt', expired.ca)],
    ['ca.crt', (expired, used) => disk.put('/tls/ca.crt', used.client.certificate + expired.ca)],
  ])('in %s does not replace a valid one by itself (%#)', (name, replace) => {
    const used = make(100);
    install(used);
    installPair('client', used.client);
    const { server } = start({
      'tls-client-cert-file': '/tls/client.crt',
      'tls-client-key-file': '/tls/client.key',
    });
    const before = server.server.tls.forClients();
    replace(make(-1), used);
    server.advance(5000);
    expect(server.server.tls.forClients()).toBe(before);
    expect(refusalsOf(server)).toEqual([expect.stringMatching(new RegExp(`/tls/${name} .* expired on`))]);
  });

  test('is taken only by a CONFIG SET that names its file', () => {
    install(make(100));
    const { server, client } = start();
    const before = serialOf(server);
    installPair('server', make(-1).server);
    expect(client.call('CONFIG', 'SET', 'tls-auth-clients', 'no')).toMatchObject({
      text: expect.stringContaining('expired on'),
    });
    expect(client.call('CONFIG', 'SET', 'tls-cert-file', '/tls/none')).not.toBe('OK');
    expect(serialOf(server)).toBe(before);
    expect(client.call('CONFIG', 'SET', 'tls-cert-file', FILES['tls-cert-file'])).toBe('OK');
    expect(serialOf(server)).not.toBe(before);
  });

  test('allows the start with a warning, and is replaced by a valid one', () => {
    install(make(-1));
    const { server, isUp } = start();
    const before = serialOf(server);
    expect(isUp).toBe(true);
    expect(server.logLines).toContainEqual(expect.stringMatching(/server\.crt .* expired on/));
    install(make(100));
    server.advance(1000);
    expect(serialOf(server)).not.toBe(before);
  });
});

test('a certificate that is not valid yet is taken when its time has come', () => {
  install(make(100));
  const { server } = start();
  const before = serialOf(server);
  install(
    makeLocalCertificates({
      validFromMs: clock.nowMs() + 10_000,
      validUntilMs: clock.nowMs() + 100 * DAY_MS,
    }),
  );
  server.advance(8000);
  expect(serialOf(server)).toBe(before);
  expect(refusalsOf(server)).toEqual([expect.stringContaining('is not valid before')]);
  server.advance(3000);
  expect(serialOf(server)).not.toBe(before);
});
