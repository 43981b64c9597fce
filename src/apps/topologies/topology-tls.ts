/**
 * TLS for a topology of local processes: its generated certificates, the directives for its members, and the options for its clients. All
 * members share one certificate. The files are in the subdirectory `tls` of the topology's directory.
 */
import { DAY_MS } from '../../base/platform/units.js';
import type { ClientPlatform } from '../../client/connection.js';
import { tlsNetwork } from '../../client/tls-network.js';
import { makeLocalCertificates } from '../../base/platform/node/certificates/local-certificates.js';
import type { Disk, Platform } from '../../base/platform/platform.js';
import type { TlsClientSettings, TlsServerSettings } from '../../base/platform/tls.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import { quote } from './configuration.js';

/** The TLS options for clients of a topology. The names are those of Node's `tls.connect`. */
export interface TlsCertificates {
  /** The certificate of the CA that issued the members' certificates. */
  ca: string;
  /** A certificate for the client. The members accept clients without one as well. */
  cert: string;
  /** The private key of `cert`. */
  key: string;
}

const VALID_DAYS = 365;
/** Certificates of an earlier run are used again if they are valid for at least this time. */
const MIN_REMAINING_DAYS = 30;
/** Certificates are backdated, because the clock of a container may be behind. */
const BACKDATE_DAYS = 1;
const PUBLIC_MODE = 0o644;

export class TopologyTls {
  /** The paths of the certificates. */
  readonly files: Readonly<TlsCertificates>;
  /** In PEM form. */
  readonly certificates: Readonly<TlsCertificates>;
  /** For a listener in this process, with the certificate of the members. */
  readonly serverSettings: TlsServerSettings;
  private readonly serverFiles: Readonly<TlsCertificates>;
  private readonly settings: TlsClientSettings;

  /** Uses the certificates that an earlier run left in the directory, or makes new ones. */
  constructor(platform: Pick<Platform, 'disk' | 'clock' | 'tls'>, topologyDirectory: string) {
    const { disk } = platform;
    const directory = `${topologyDirectory}/tls`;
    this.files = filesOf(directory, 'client');
    this.serverFiles = filesOf(directory, 'server');
    if (!hasValidFiles(platform, [this.serverFiles, this.files])) {
      const made = makeCertificates(platform.clock.nowMs());
      writeCertificates(disk, directory, made.server, 'server');
      writeCertificates(disk, directory, made.client);
    }
    const read = (path: string): string => disk.readFileSync(path).toString('latin1');
    const { ca, cert, key } = this.files;
    this.certificates = { ca: read(ca), cert: read(cert), key: read(key) };
    this.settings = settingsOf(this.certificates);
    this.serverSettings = {
      identity: {
        certificate: disk.readFileSync(this.serverFiles.cert),
        privateKey: disk.readFileSync(this.serverFiles.key),
      },
      clientCertificates: 'ignored',
    };
  }

  /** The TLS settings of a member, keyed by directive. The member accepts only TLS. */
  directives(port: number): Readonly<Record<string, string>> {
    const { ca, cert, key } = this.serverFiles;
    return {
      port: '0',
      'tls-port': String(port),
      'tls-ca-cert-file': quote(ca),
      'tls-cert-file': quote(cert),
      'tls-key-file': quote(key),
      'tls-auth-clients': 'optional',
      'tls-replication': 'yes',
      'tls-cluster': 'yes',
    };
  }

  /** The platform for connections to the members. */
  forClients(machine: ClientPlatform): ClientPlatform {
    return { timers: machine.timers, network: tlsNetwork(machine, { settings: this.settings }) };
  }
}

/** Returns the paths of the files. */
export function writeCertificates(
  disk: Disk,
  directory: string,
  { ca, cert, key }: Readonly<TlsCertificates>,
  side: Side = 'client',
): Readonly<TlsCertificates> {
  const files = filesOf(directory, side);
  disk.makeDirectorySync(directory);
  disk.replaceFileSync(files.key, Buffer.from(key), PRIVATE_FILE_MODE);
  disk.replaceFileSync(files.cert, Buffer.from(cert), PUBLIC_MODE);
  disk.replaceFileSync(files.ca, Buffer.from(ca), PUBLIC_MODE);
  return files;
}

type Side = 'client' | 'server';

function filesOf(directory: string, side: Side): TlsCertificates {
  return {
    ca: `${directory}/ca.crt`,
    cert: `${directory}/${side}.crt`,
    key: `${directory}/${side}.key`,
  };
}

function makeCertificates(nowMs: number): Readonly<Record<Side, TlsCertificates>> {
  const { ca, server, client } = makeLocalCertificates({
    validFromMs: nowMs - BACKDATE_DAYS * DAY_MS,
    validUntilMs: nowMs + VALID_DAYS * DAY_MS,
  });
  return {
    server: { ca, cert: server.certificate, key: server.key },
    client: { ca, cert: client.certificate, key: client.key },
  };
}

function hasValidFiles(
  { disk, clock, tls }: Pick<Platform, 'disk' | 'clock' | 'tls'>,
  sides: readonly Readonly<TlsCertificates>[],
): boolean {
  const endMs = clock.nowMs() + MIN_REMAINING_DAYS * DAY_MS;
  return sides.every(({ ca, cert, key }) => {
    if ([ca, cert, key].some((path) => disk.statusSync(path) === null)) return false;
    return tls.certificate(disk.readFileSync(cert)).validUntilMs > endMs;
  });
}

function settingsOf({ ca, cert, key }: Readonly<TlsCertificates>): TlsClientSettings {
  return {
    // Only the CA is verified, because the fault network gives members addresses that the certificate does not name.
    verification: 'authority',
    authorities: [Buffer.from(ca)],
    identity: { certificate: Buffer.from(cert), privateKey: Buffer.from(key) },
  };
}
