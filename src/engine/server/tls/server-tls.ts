/**
 * The TLS side of a server: its settings for connections that it accepts and opens, kept up to date with the directives
 * and with the content of their files.
 *
 * New settings apply to the next connection. Established connections keep theirs. Settings that cannot be used change
 * nothing, and neither do files that would lock peers out (certificate-renewal.ts).
 */
import type { DirectiveName } from '../../../base/config/directives/index.js';
import type { ServerConfig } from '../../../base/config/server-config.js';
import type { Logger } from '../../../base/log/logger.js';
import type { Network, Platform, Timer } from '../../../base/platform/platform.js';
import type { TlsClientSettings, TlsServerSettings } from '../../../base/platform/tls.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { validityOf, validityText } from './certificate-expiry.js';
import {
  areEqual,
  findFiles,
  listAgain,
  readFiles,
  readFilesSync,
  versionsOf,
  type TlsFiles,
} from './files.js';
import { PeerNetwork } from './peer-network.js';
import { refusalToRenew, type RenewalRefusal } from './certificate-renewal.js';
import {
  settingsFrom,
  TlsConfigurationError,
  type CertificateUse,
  type FileContents,
  type ServerTlsSettings,
  type UsedCertificate,
} from './settings.js';

const DIRECTIVES: readonly DirectiveName[] = [
  'tls-port',
  'tls-cluster',
  'tls-replication',
  'tls-auth-clients',
  'tls-cert-file',
  'tls-key-file',
  'tls-key-file-pass',
  'tls-client-cert-file',
  'tls-client-key-file',
  'tls-client-key-file-pass',
  'tls-dh-params-file',
  'tls-ca-cert-file',
  'tls-ca-cert-dir',
  'tls-expected-peer-name',
  'tls-protocols',
  'tls-ciphers',
  'tls-ciphersuites',
  'tls-prefer-server-ciphers',
  'tls-session-caching',
  'tls-session-cache-size',
  'tls-session-cache-timeout',
];

/** CONFIG SET of one of these directives is an explicit request to use the certificates in its files. */
const FILE_DIRECTIVES: readonly (readonly [DirectiveName, CertificateUse])[] = [
  ['tls-cert-file', 'server'],
  ['tls-client-cert-file', 'client'],
  ['tls-ca-cert-file', 'ca'],
  ['tls-ca-cert-dir', 'ca'],
];

/** How often the files are checked for changes. A renewed certificate is in use within a second. */
const CHECK_MS = 500;
const WARNING_PERIOD_MS = 24 * 60 * 60 * 1000;

export interface ServerTlsDependencies {
  readonly platform: Platform;
  readonly config: ServerConfig;
  readonly log: Logger;
}

interface InUse {
  readonly settings: ServerTlsSettings;
  readonly contents: FileContents;
}

export class ServerTls {
  /** For connections to masters, replicas and sentinels: TLS with `tls-replication`. */
  readonly replicationNetwork: Network;
  /** For connections to cluster nodes and targets of MIGRATE: TLS with `tls-cluster`. */
  readonly clusterNetwork: Network;
  private inUse: InUse | null = null;
  private files: TlsFiles | null = null;
  private timer: Timer | null = null;
  /** The state of the files that was last read. */
  private versions = '';
  private isReading = false;
  /** When refused files are tried again, because a certificate becomes valid or expires then. */
  private retryMs = Infinity;
  /** Whether the last CONFIG SET has failed. The next call of the applier restores the former values, which is not an explicit request. */
  private isRestoring = false;
  /**
   * The error of the last check. It is logged only if it persists at the next check, because a key may be written after its certificate.
   */
  private problem: string | null = null;
  /** When the log last warned about each certificate. */
  private readonly warnedMs = new Map<string, number>();

  constructor(private readonly dependencies: ServerTlsDependencies) {
    const { platform, config } = dependencies;
    const connecting = (isWanted: boolean): TlsClientSettings | null =>
      isWanted ? this.settings.connecting : null;
    this.replicationNetwork = new PeerNetwork(platform.network, () =>
      connecting(config.values['tls-replication']),
    );
    this.clusterNetwork = new PeerNetwork(platform.network, () => connecting(config.values['tls-cluster']));
    config.applyWith(DIRECTIVES, (changed, done) => this.apply(changed, done), { isAsync: true });
  }

  /** The certificates in use; none without TLS. */
  get certificates(): readonly UsedCertificate[] {
    return this.inUse?.settings.certificates ?? [];
  }

  /** Why the files on disk are not those in use; null if they are. */
  get refusal(): string | null {
    return this.problem;
  }

  readonly forClients = (): TlsServerSettings => this.settings.accepting;

  /** For a connection of a cluster node; null: it is plain. */
  readonly forNodes = (): TlsServerSettings | null =>
    this.dependencies.config.values['tls-cluster'] ? this.settings.acceptingNodes : null;

  /** Reads the files at the start, if TLS is configured. Returns false if that fails; the reason is then in the log. */
  start(): boolean {
    if (!this.isWanted) return true;
    const { platform, config, log } = this.dependencies;
    const files = findFiles(config.values, platform.disk);
    const refusal = this.use(files, readFilesSync(files, platform.disk), []);
    if (refusal !== null) log.warning(bytesFromText(refusal.reason));
    return refusal === null;
  }

  close(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  private get settings(): ServerTlsSettings {
    if (this.inUse === null) throw new Error('TLS connections need settings, and none were read');
    return this.inUse.settings;
  }

  private get isWanted(): boolean {
    const { values } = this.dependencies.config;
    return values['tls-port'] !== 0 || values['tls-replication'] || values['tls-cluster'];
  }

  private apply(changed: ReadonlySet<DirectiveName>, done: (problem: string | null) => void): void {
    const { platform, config, log } = this.dependencies;
    const { isRestoring } = this;
    const requested = isRestoring
      ? []
      : FILE_DIRECTIVES.flatMap(([name, use]) => (changed.has(name) ? [use] : []));
    this.isRestoring = false;
    const isPortOnly = changed.size === 1 && changed.has('tls-port');
    if (!this.isWanted || (isPortOnly && this.inUse !== null)) {
      done(null);
      return;
    }
    const files = findFiles(config.values, platform.disk);
    const finish = (contents: FileContents): void => {
      const problem = this.use(files, contents, requested)?.reason ?? null;
      this.isRestoring = problem !== null && !isRestoring;
      if (problem !== null) log.warning(bytesFromText(problem));
      done(
        problem === null
          ? null
          : bytesFromText(`Unable to update TLS configuration. Check server logs. ${problem}`),
      );
    };
    if (files.paths.size === 0) finish(new Map());
    else readFiles(files, platform.disk, finish);
  }

  /**
   * Returns the error if the new settings cannot be used.
   * @param requested the certificates that an operator has explicitly requested
   */
  private use(
    files: TlsFiles,
    contents: FileContents,
    requested: readonly CertificateUse[],
  ): RenewalRefusal | null {
    const { platform, config } = this.dependencies;
    let next: ServerTlsSettings;
    try {
      next = settingsFrom(config.values, contents, files.caFiles, platform.tls);
    } catch (error) {
      if (error instanceof TlsConfigurationError) return { reason: error.message, retryMs: Infinity };
      throw error;
    }
    const current = this.inUse?.settings;
    const renewal = { next, requested, nowMs: platform.clock.nowMs(), files };
    const refusal = current === undefined ? null : refusalToRenew({ ...renewal, current }, platform.tls);
    if (refusal !== null) return refusal;
    this.inUse = { settings: next, contents };
    this.files = files;
    this.versions = '';
    this.problem = null;
    this.warnOfUnusedFiles(files, next);
    this.warnBeforeExpiry();
    this.timer ??= platform.timers.every(CHECK_MS, () => this.check());
    return null;
  }

  private check(): void {
    this.warnBeforeExpiry();
    const { files } = this;
    if (this.isReading || files === null) return;
    const { disk, clock } = this.dependencies.platform;
    const versions = versionsOf(files, disk);
    if (versions === this.versions && clock.nowMs() < this.retryMs) return;
    this.isReading = true;
    const current = listAgain(files, disk);
    readFiles(current, disk, (contents) => {
      this.isReading = false;
      // CONFIG SET may have taken other files into use meanwhile.
      if (files === this.files) this.renew(current, contents, versions);
    });
  }

  private renew(files: TlsFiles, contents: FileContents, versions: string): void {
    this.files = files;
    this.retryMs = Infinity;
    if (this.inUse !== null && areEqual(contents, this.inUse.contents)) {
      this.versions = versions;
      this.problem = null;
      return;
    }
    const { log } = this.dependencies;
    const refusal = this.use(files, contents, []);
    if (refusal === null) {
      const names = this.certificates.map(({ use, details }) => `${use} ${details.serialNumber}`);
      log.notice(
        bytesFromText(`The TLS files have changed and are in use. Certificates: ${names.join(', ')}`),
      );
    } else if (refusal.reason === this.problem) {
      this.versions = versions;
      this.retryMs = refusal.retryMs;
      log.warning(
        bytesFromText(`The TLS files have changed, but the old ones stay in use. ${refusal.reason}`),
      );
    } else {
      this.versions = '';
      this.problem = refusal.reason;
    }
  }

  private warnOfUnusedFiles({ directoryProblem }: TlsFiles, { leftOut }: ServerTlsSettings): void {
    const problems = [directoryProblem ?? [], leftOut.map(({ file, reason }) => `${file}: ${reason}`)].flat();
    for (const problem of problems) {
      this.dependencies.log.warning(bytesFromText(`Left out of tls-ca-cert-dir: ${problem}`));
    }
  }

  private warnBeforeExpiry(): void {
    const nowMs = this.dependencies.platform.clock.nowMs();
    for (const { file, details } of this.certificates) {
      const validity = validityOf(details, nowMs);
      const key = `${details.serialNumber} ${validity}`;
      const isSilent = nowMs - (this.warnedMs.get(key) ?? -Infinity) < WARNING_PERIOD_MS;
      if (validity === 'valid' || isSilent) continue;
      this.warnedMs.set(key, nowMs);
      this.dependencies.log.warning(bytesFromText(validityText(file, details, nowMs)));
    }
  }
}
