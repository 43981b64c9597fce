/** TLS settings for tests, with certificates that are made once for each test process. */
import {
  makeLocalCertificates,
  type KeyedCertificate,
} from '../../src/base/platform/node/certificates/local-certificates.js';
import type { TlsClientSettings, TlsIdentity, TlsServerSettings } from '../../src/base/platform/tls.js';

const DAY_MS = 24 * 60 * 60 * 1000;

export const certificates = makeLocalCertificates({
  validFromMs: Date.now() - DAY_MS,
  validUntilMs: Date.now() + 30 * DAY_MS,
});

export function identityOf({ certificate, key }: KeyedCertificate): TlsIdentity {
  return { certificate: Buffer.from(certificate), privateKey: Buffer.from(key) };
}

export const authorities = [Buffer.from(certificates.ca)];

export const serverSettings: TlsServerSettings = {
  identity: identityOf(certificates.server),
  authorities,
  clientCertificates: 'required',
};

export const clientSettings: TlsClientSettings = {
  identity: identityOf(certificates.client),
  authorities,
  verification: 'authority and name',
};
