/** The TLS options of programs that use the package. */
import { types } from 'node:util';
import type { TlsClientSettings, TlsProtocol, TlsServerSettings } from '../base/platform/tls.js';
import type { ClientPlatform } from './connection.js';
import {
  readOptions,
  text,
  booleanValue,
  type OptionReader,
  type OptionReaders,
} from './option-validation.js';
import { tlsNetwork, type TlsAdvice } from './tls-network.js';

/** The content of a file in PEM form, not its path. */
export type PemText = string | Uint8Array;

/** Most names are those of Node's `tls.connect`, which Redis clients use as well. */
export interface TlsOptions {
  /** Certificates of the CAs to trust. Default: those that Node knows. */
  readonly ca?: PemText | readonly PemText[];
  /** The certificate of this program, if the servers require one. */
  readonly cert?: PemText;
  /** The private key of `cert`. */
  readonly key?: PemText;
  /** The password of an encrypted `key`. */
  readonly passphrase?: string;
  /** The name that the certificates of all servers have. Default: each server's host. */
  readonly servername?: string;
  /**
   * Whether to verify the host name. Default: true. If false, a certificate from a trusted CA is valid for every host, as for Redis's
   * programs.
   */
  readonly verifyName?: boolean;
  /** Whether to verify certificates. Default: true. If false, every certificate is accepted, so the servers may be anybody's. */
  readonly rejectUnauthorized?: boolean;
  /** Default: `TLSv1.2`. */
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3';
  /** One list for all versions of TLS, as in Node. With names of TLS 1.3 alone, no older version is used. */
  readonly ciphers?: string;
}

const pem: OptionReader<PemText> = {
  expected: 'the content of a file in PEM form (-----BEGIN ...), not its path',
  read: (given) => (isPem(given) ? given : undefined),
};

const READERS: OptionReaders<TlsOptions> = {
  ca: {
    expected: pem.expected,
    read: (given) => {
      const all: readonly unknown[] = Array.isArray(given) ? given : [given];
      return all.every(isPem) ? all : undefined;
    },
  },
  cert: pem,
  key: pem,
  passphrase: text,
  servername: text,
  verifyName: booleanValue,
  rejectUnauthorized: booleanValue,
  minVersion: {
    expected: 'TLSv1.2 or TLSv1.3',
    read: (given) => (given === 'TLSv1.2' || given === 'TLSv1.3' ? given : undefined),
  },
  ciphers: text,
};

/** An object, or a boolean for TLS without further options and for no TLS. */
export const tls: OptionReader<TlsOptions | boolean> = {
  expected: 'true, false or an object of TLS options',
  read: (given) => {
    if (typeof given === 'boolean') return given;
    return typeof given === 'object' && given !== null ? readOptions('tls', given, READERS) : undefined;
  },
};

/** The TLS options of a port that accepts clients. */
export interface ListenTlsOptions {
  /** The certificate that clients are shown, and its private key. */
  readonly cert: PemText;
  readonly key: PemText;
  readonly passphrase?: string;
  /** Clients must have a certificate from one of these CAs. Default: they need none. */
  readonly ca?: PemText | readonly PemText[];
}

export const listenTls: OptionReader<ListenTlsOptions> = {
  expected: 'an object with cert and key',
  read: (given) => {
    if (typeof given !== 'object' || given === null) return undefined;
    const readers = { cert: pem, key: pem, passphrase: text, ca: READERS.ca };
    return readOptions('listenTls', given as ListenTlsOptions, readers);
  },
};

export function serverSettingsOf(options: ListenTlsOptions): TlsServerSettings {
  const { identity, authorities } = settingsOf(options);
  if (identity === undefined) throw new TypeError('listenTls needs cert and key');
  return { identity, authorities, clientCertificates: authorities === undefined ? 'ignored' : 'required' };
}

const ADVICE: TlsAdvice = {
  'unknown authority': 'Pass the CA certificate in the option tls.ca',
  'other name':
    'Give a name that it has in the option tls.servername, or accept any name with tls.verifyName: false',
  expired: 'Renew it at the server',
  'no certificate': 'Give one in the options tls.cert and tls.key',
  refused: 'Check the options tls.cert and tls.key',
  'plain peer': 'Omit the option tls, or use the port on which the server speaks TLS',
};

/** Returns the same platform if TLS is not requested. */
export function withTls(platform: ClientPlatform, options: TlsOptions | boolean | undefined): ClientPlatform {
  if (options === undefined || options === false) return platform;
  const settings = settingsOf(options === true ? {} : options);
  return { timers: platform.timers, network: tlsNetwork(platform, { settings, advice: ADVICE }) };
}

function settingsOf(options: TlsOptions): TlsClientSettings {
  const { ca, cert, key, passphrase, servername, minVersion, ciphers } = options;
  if ((cert === undefined) !== (key === undefined)) {
    throw new TypeError('tls: cert and key belong together: give both or none');
  }
  const caCertificates = ca === undefined ? [] : isPem(ca) ? [ca] : ca;
  return {
    verification: verificationOf(options),
    ...(caCertificates.length === 0 ? {} : { authorities: caCertificates.map(bytesOf) }),
    ...(cert === undefined || key === undefined
      ? {}
      : {
          identity: {
            certificate: bytesOf(cert),
            privateKey: bytesOf(key),
            ...(passphrase === undefined ? {} : { keyPassword: passphrase }),
          },
        }),
    ...(servername === undefined ? {} : { serverName: servername }),
    ...(minVersion === 'TLSv1.3' ? { protocols: ['TLSv1.3'] satisfies TlsProtocol[] } : {}),
    ...(ciphers === undefined || ciphers === '' ? {} : cipherListsOf(ciphers)),
  };
}

function cipherListsOf(list: string): Pick<TlsClientSettings, 'ciphers' | 'cipherSuites' | 'protocols'> {
  const names = list.split(':');
  const cipherSuites = names.filter((name) => name.startsWith('TLS_')).join(':');
  const ciphers = names.filter((name) => !name.startsWith('TLS_')).join(':');
  return {
    ...(cipherSuites === '' ? {} : { cipherSuites }),
    ...(ciphers === '' ? { protocols: ['TLSv1.3'] } : { ciphers }),
  };
}

function verificationOf({
  rejectUnauthorized = true,
  verifyName = true,
}: TlsOptions): TlsClientSettings['verification'] {
  if (!rejectUnauthorized) return 'none';
  return verifyName ? 'authority and name' : 'authority';
}

function isPem(given: unknown): given is PemText {
  return (typeof given === 'string' || types.isUint8Array(given)) && bytesOf(given).includes('-----BEGIN ');
}

function bytesOf(given: PemText): Buffer {
  return Buffer.from(given as Uint8Array);
}
