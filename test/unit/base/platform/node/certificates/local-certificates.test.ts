/** Checks certificates for this machine with Node and OpenSSL. */
import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  makeLocalCertificates,
  type LocalCertificates,
} from '../../../../../../src/base/platform/node/certificates/local-certificates.js';
import { needs } from '../../../../../support/programs.js';

const DAY_MS = 24 * 3600 * 1000;
const nowMs = Math.floor(Date.now() / 1000) * 1000;

let made: LocalCertificates;
let directory: string;

beforeAll(() => {
  made = makeLocalCertificates({ validFromMs: nowMs - DAY_MS, validUntilMs: nowMs + DAY_MS });
  directory = mkdtempSync(join(tmpdir(), 'vedette-certificates-'));
  writeFileSync(join(directory, 'ca.crt'), made.ca);
  writeFileSync(join(directory, 'server.crt'), made.server.certificate);
  writeFileSync(join(directory, 'client.crt'), made.client.certificate);
});
afterAll(() => rmSync(directory, { recursive: true }));

function verify(purpose: string, file: string): string {
  const options = ['-x509_strict', '-CAfile', 'ca.crt', '-purpose', purpose, file];
  const { stdout, stderr } = spawnSync('openssl', ['verify', ...options], {
    cwd: directory,
    encoding: 'utf8',
  });
  return stdout + stderr;
}

describe('certificates for local servers and clients', () => {
  it('are accepted by OpenSSL under its strict rules', () => {
    needs('openssl');
    expect(verify('sslserver', 'server.crt')).toBe('server.crt: OK\n');
    expect(verify('sslclient', 'server.crt')).toBe('server.crt: OK\n');
    expect(verify('sslclient', 'client.crt')).toBe('client.crt: OK\n');
    // The LibreSSL of macOS has the older wording, and may print it to standard output.
    expect(verify('sslserver', 'client.crt')).toMatch(/(unsuitable|unsupported) certificate purpose/);
  });

  it('name this machine as it names itself', () => {
    const certificate = new X509Certificate(made.server.certificate);
    expect(certificate.checkHost('localhost')).toBe('localhost');
    expect(certificate.checkIP('127.0.0.1')).toBe('127.0.0.1');
    expect(certificate.checkIP('::1')).toBe('::1');
    expect(certificate.checkHost('example.org')).toBeUndefined();
    expect(certificate.checkIP('127.0.0.2')).toBeUndefined();
  });

  it('have the keys that belong to them, and an authority whose key is not there', () => {
    needs('openssl');
    const ca = new X509Certificate(made.ca);
    expect(ca.ca).toBe(true);
    for (const { certificate, key } of [made.server, made.client]) {
      const read = new X509Certificate(certificate);
      expect(read.verify(ca.publicKey)).toBe(true);
      expect(read.ca).toBe(false);
      const spki = execFileSync('openssl', ['pkey', '-pubout'], { input: key }).toString();
      expect(read.publicKey.export({ type: 'spki', format: 'pem' })).toBe(spki);
    }
  });

  it('are valid for the given time, also beyond the year 2049', () => {
    const times = ({ validFrom, validTo }: X509Certificate) => [Date.parse(validFrom), Date.parse(validTo)];
    expect(times(new X509Certificate(made.server.certificate))).toEqual([nowMs - DAY_MS, nowMs + DAY_MS]);
    const later = { validFromMs: Date.UTC(2049, 11, 31, 23, 59, 59), validUntilMs: Date.UTC(2050, 0, 1) };
    expect(times(new X509Certificate(makeLocalCertificates(later).ca))).toEqual(Object.values(later));
  });

  it('have other names on request', () => {
    const serverNames = ['redis.test', '10.1.2.3', 'fd00:1::ffff:5', '::ffff:1.2.3.4'];
    const range = { validFromMs: nowMs, validUntilMs: nowMs + DAY_MS };
    const { certificate } = makeLocalCertificates({ ...range, serverNames }).server;
    expect(new X509Certificate(certificate).subjectAltName).toBe(
      'DNS:redis.test, IP Address:10.1.2.3, IP Address:FD00:1:0:0:0:0:FFFF:5, IP Address:0:0:0:0:0:FFFF:102:304',
    );
  });
});
