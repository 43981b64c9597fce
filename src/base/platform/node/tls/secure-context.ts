/**
 * Makes Node's secure contexts from TLS settings. A context is the expensive part, because it parses certificates and
 * keys. So all connections with the same settings share one: accepted and opened ones, and those of all servers inside
 * this process.
 */
import { constants, createHash } from 'node:crypto';
import type { SecureContext, SecureContextOptions } from 'node:tls';
import type { TlsProtocol, TlsServerSettings, TlsSettings } from '../../tls.js';
import { cipherOption } from './ciphers.js';
import { tlsLibrary } from './lazy-tls-module.js';
import { readCertificates } from './pem.js';

const DEFAULT_PROTOCOLS: readonly TlsProtocol[] = ['TLSv1.2', 'TLSv1.3'];
const DEFAULT_SESSION_SECONDS = 300;

const EXCLUDING: Readonly<Record<TlsProtocol, number>> = {
  TLSv1: constants.SSL_OP_NO_TLSv1,
  'TLSv1.1': constants.SSL_OP_NO_TLSv1_1,
  'TLSv1.2': constants.SSL_OP_NO_TLSv1_2,
  'TLSv1.3': constants.SSL_OP_NO_TLSv1_3,
};

const contexts = new WeakMap<TlsSettings, SecureContext>();
/** The contexts in use, keyed by the digest of their settings. */
const sameContexts = new Map<string, WeakRef<SecureContext>>();

/** @throws TlsError or Node's error if the settings cannot be used */
export function secureContextOf(settings: TlsSettings): SecureContext {
  return contexts.getOrInsertComputed(settings, contextWith);
}

/** Whether connections with the same settings exist, which proves that the settings are usable. */
export function hasSecureContext(settings: TlsSettings): boolean {
  return sameContexts.get(digestOf(settings))?.deref() !== undefined;
}

function contextWith(settings: TlsSettings): SecureContext {
  const digest = digestOf(settings);
  const existing = sameContexts.get(digest)?.deref();
  if (existing !== undefined) return existing;
  for (const [key, reference] of sameContexts) if (reference.deref() === undefined) sameContexts.delete(key);
  // Validated here, because Node would use the intact part of a corrupt file without an error.
  for (const pem of settings.authorities ?? []) readCertificates('authorities', pem);
  if (settings.identity !== undefined) readCertificates('certificate', settings.identity.certificate);
  const context = tlsLibrary().createSecureContext({
    ...contextOptions(settings),
    ciphers: cipherOption(settings),
    // An intermediate CA in the file is trusted without its root.
    allowPartialTrustChain: settings.authorities !== undefined,
  });
  sameContexts.set(digest, new WeakRef(context));
  return context;
}

/** The options include keys and passwords, so only their digest is kept. */
function digestOf(settings: TlsSettings): string {
  const { ciphers = null, cipherSuites = null } = settings;
  const options = { ...contextOptions(settings), ciphers: JSON.stringify([ciphers, cipherSuites]) };
  const hash = createHash('sha256');
  for (const [name, value] of Object.entries(options)) {
    for (const part of [value].flat() as (string | number | Buffer)[]) {
      const bytes = Buffer.isBuffer(part) ? part : Buffer.from(String(part));
      hash.update(`${name} ${bytes.length} `).update(bytes);
    }
  }
  return hash.digest('base64');
}

/** All options but the ciphers, whose check takes time. */
function contextOptions(settings: TlsSettings | TlsServerSettings): SecureContextOptions {
  const { identity, authorities, protocols = DEFAULT_PROTOCOLS } = settings;
  const server = 'clientCertificates' in settings ? settings : null;
  const sessionSeconds = server?.sessionSeconds ?? DEFAULT_SESSION_SECONDS;
  const options: SecureContextOptions = {
    minVersion: 'TLSv1',
    maxVersion: 'TLSv1.3',
    sessionIdContext: sessionScope(server),
    secureOptions: secureOptions(protocols, server, sessionSeconds > 0),
  };
  if (identity !== undefined) {
    options.cert = identity.certificate;
    options.key = identity.privateKey;
    // Without a password OpenSSL would ask for one on the terminal.
    options.passphrase = identity.keyPassword ?? '';
  }
  if (authorities !== undefined) options.ca = [...authorities];
  if (sessionSeconds > 0) options.sessionTimeout = sessionSeconds;
  // Clients do not use DH parameters, but with identical options a server's incoming and outgoing connections share a context.
  options.dhparam = server?.dhParameters ?? 'auto';
  return options;
}

/**
 * A client that resumes a session shows no certificate again. So a session that began where certificates were optional must
 * not be resumed where they are required. The scope is part of the options, and such listeners get contexts of their own.
 */
function sessionScope(server: TlsServerSettings | null): string {
  return server === null || server.clientCertificates === 'required'
    ? 'redis'
    : `redis ${server.clientCertificates}`;
}

function secureOptions(
  protocols: readonly TlsProtocol[],
  server: TlsServerSettings | null,
  resumes: boolean,
): number {
  let options = constants.SSL_OP_NO_COMPRESSION | constants.SSL_OP_NO_RENEGOTIATION;
  for (const protocol of Object.keys(EXCLUDING) as TlsProtocol[]) {
    if (!protocols.includes(protocol)) options |= EXCLUDING[protocol];
  }
  if (server?.prefersOwnCiphers === true) options |= constants.SSL_OP_CIPHER_SERVER_PREFERENCE;
  // Node keeps sessions only in tickets, which the clients hold.
  if (!resumes) options |= constants.SSL_OP_NO_TICKET;
  return options;
}
