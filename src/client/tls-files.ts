/** TLS connections of the command-line programs, whose options are those of redis-cli: files by their paths. */
import type { Disk, Platform } from '../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../base/platform/system-errors.js';
import {
  nameListError,
  splitNames,
  TlsError,
  type TlsClientSettings,
  type TlsIdentity,
  type TlsSettingsPart,
} from '../base/platform/tls.js';
import { plainNetwork } from './plain-network.js';
import { tlsNetwork, type TlsAdvice } from './tls-network.js';
import { watchFiles, type ChangeLog } from './credential-file-watcher.js';

export interface TlsFiles {
  readonly caFile?: string;
  readonly caDirectory?: string;
  readonly certificateFile?: string;
  readonly keyFile?: string;
  /** The server name for SNI. */
  readonly serverName?: string;
  /** Accept every certificate. */
  readonly isUnchecked?: boolean;
  /** Accept a certificate from a trusted CA whatever its names are. */
  readonly acceptsAnyName?: boolean;
  /** The names of which a certificate needs one, separated by spaces. */
  readonly expectedNames?: string;
  /** The certificate is that of a member or sidecar, which its peers may share. */
  readonly isServerCertificate?: boolean;
  readonly ciphers?: string;
  readonly cipherSuites?: string;
}

/** A file that cannot be used. The message names it. */
export class TlsFileError extends Error {
  override readonly name = 'TlsFileError';
}

/** Where systems keep their trusted CAs: Debian, Red Hat, Alpine and macOS. */
const SYSTEM_CA_PATHS = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/cert.pem',
];

/** The options that name the parts of the settings. */
const OPTIONS: Readonly<Record<Exclude<TlsSettingsPart, 'private key'>, string>> = {
  certificate: '--cert',
  authorities: '--cacert',
  ciphers: '--tls-ciphers',
  'cipher suites': '--tls-ciphersuites',
  'DH parameters': '',
};

const NO_LOG: ChangeLog = { notice: () => undefined, warning: () => undefined };

/** @param prefix the start of the options' names */
export function tlsAdvice(prefix = '--'): TlsAdvice {
  return {
    'unknown authority': `Pass the CA certificate with ${prefix}cacert`,
    'other name': `Connect to one of its names, or pass one with ${prefix}tls-expected-peer-name`,
    expired: 'Renew it at the server',
    'no certificate': `Give one with ${prefix}cert`,
    refused: `Check ${prefix}cert`,
    'plain peer': `Omit ${prefix}tls, or use the port on which the server speaks TLS`,
  };
}

/**
 * The platform for an interactive tool, with or without TLS. Renewed files apply from the next connection on.
 * @param files null without TLS
 * @param keyOption the option for the file of the private key
 * @throws TlsFileError
 */
export function withTlsFiles(
  platform: Platform,
  files: TlsFiles | null,
  keyOption = '--key',
  log: ChangeLog = NO_LOG,
  advice = tlsAdvice(),
): Platform {
  if (files === null) return { ...platform, network: plainNetwork(platform) };
  const paths = [files.certificateFile, files.keyFile, files.caFile, files.caDirectory].filter(
    (path) => path !== undefined,
  );
  // A public CA issues certificates to anybody, so there each host needs its own name.
  const learned = hasPrivateCa(files) ? { acceptedNames: new Set<string>() } : {};
  const read = (): TlsClientSettings => ({ ...readChecked(platform, files, keyOption), ...learned });
  const present = watchFiles(platform.disk, log, {
    paths,
    name: 'certificate',
    read,
    unusable: TlsFileError,
  });
  const options = {
    get settings() {
      return present();
    },
    advice,
    diagnosesSlowHandshakes: true,
  };
  return { ...platform, network: tlsNetwork(platform, options) };
}

function readChecked(platform: Platform, files: TlsFiles, keyOption: string): TlsClientSettings {
  const settings = readFiles(platform, files);
  try {
    platform.tls.check(settings);
    if (files.isServerCertificate !== true || settings.identity === undefined) return settings;
    return { ...settings, ownNames: platform.tls.certificate(settings.identity.certificate).sharedNames };
  } catch (error) {
    if (!(error instanceof TlsError) || error.part === null) throw error;
    const option = error.part === 'private key' ? keyOption : OPTIONS[error.part];
    throw new TlsFileError(`${option}: ${error.message}`);
  }
}

function readFiles(platform: Platform, files: TlsFiles): TlsClientSettings {
  const { disk } = platform;
  const { caFile, caDirectory, isUnchecked = false, serverName, ciphers, cipherSuites } = files;
  const caCertificates = [
    ...(caFile === undefined ? [] : [readFile(disk, caFile)]),
    ...(caDirectory === undefined ? [] : readDirectory(platform, caDirectory)),
    ...(hasPrivateCa(files) || isUnchecked ? [] : systemCaCertificates(platform)),
  ];
  const identity = readIdentity(disk, files);
  return {
    verification: verificationOf(files),
    ...expectedNamesOf(files),
    ...(caCertificates.length === 0 ? {} : { authorities: caCertificates }),
    ...(identity === null ? {} : { identity }),
    ...(serverName === undefined ? {} : { serverName }),
    ...(ciphers === undefined ? {} : { ciphers }),
    ...(cipherSuites === undefined ? {} : { cipherSuites }),
  };
}

function hasPrivateCa({ caFile, caDirectory }: TlsFiles): boolean {
  return caFile !== undefined || caDirectory !== undefined;
}

function verificationOf(files: TlsFiles): TlsClientSettings['verification'] {
  if (files.isUnchecked === true) return 'none';
  if (files.acceptsAnyName === true) return 'authority';
  return hasPrivateCa(files) && files.serverName === undefined
    ? 'authority and DNS name'
    : 'authority and name';
}

function expectedNamesOf({
  expectedNames,
  isUnchecked,
  acceptsAnyName,
}: TlsFiles): Pick<TlsClientSettings, 'expectedNames'> {
  if (expectedNames === undefined) return {};
  const isContradicted = isUnchecked === true || acceptsAnyName === true;
  const error = isContradicted
    ? 'cannot be combined with --insecure or --no-verify-hostname'
    : nameListError(expectedNames);
  if (error !== null) throw new TlsFileError(`--tls-expected-peer-name ${error}`);
  return { expectedNames: splitNames(expectedNames) };
}

function readIdentity(disk: Disk, { certificateFile, keyFile }: TlsFiles): TlsIdentity | null {
  if (certificateFile === undefined && keyFile === undefined) return null;
  if (certificateFile === undefined) throw new TlsFileError('A private key needs its certificate: --cert');
  const certificate = readFile(disk, certificateFile);
  // One file may contain both the certificate and the key.
  return { certificate, privateKey: keyFile === undefined ? certificate : readFile(disk, keyFile) };
}

/** Files that are not certificates, and entries that cannot be read, are left out. */
function readDirectory({ disk, tls }: Platform, directory: string): Buffer[] {
  let names: readonly string[];
  try {
    names = disk.listDirectorySync(directory);
  } catch (error) {
    throw new TlsFileError(
      `--cacertdir: there is no directory ${directory} that can be read: ${systemErrorText(error)}`,
    );
  }
  const found = names.flatMap((name) => {
    const path = `${directory}/${name}`;
    try {
      const bytes = disk.statusSync(path)?.isFile === true ? disk.readFileSync(path) : null;
      if (bytes?.includes('-----BEGIN CERTIFICATE-----') !== true) return [];
      tls.certificates(bytes);
      return [bytes];
    } catch (error) {
      if (error instanceof TlsError) throw new TlsFileError(`--cacertdir: ${path}: ${error.message}`);
      if (isSystemError(error)) return [];
      throw error;
    }
  });
  if (found.length > 0) return found;
  throw new TlsFileError(`--cacertdir: no file in ${directory} has a certificate in PEM form`);
}

/** Empty if the certificates are in none of the usual locations; the platform then uses its built-in ones. */
function systemCaCertificates({ disk, processes }: Platform): Buffer[] {
  // OpenSSL, and so redis-cli, reads this variable.
  const paths = [processes.environment.SSL_CERT_FILE ?? [], SYSTEM_CA_PATHS].flat();
  const path = paths.find((candidate) => disk.statusSync(candidate)?.isFile === true);
  return path === undefined ? [] : [readFile(disk, path)];
}

function readFile(disk: Disk, path: string): Buffer {
  try {
    return disk.readFileSync(path);
  } catch (error) {
    throw new TlsFileError(`${path}: ${systemErrorText(error)}`);
  }
}
