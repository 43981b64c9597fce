/** The options for TLS between clients and `vedette proxy` or `watch`. Files that are replaced are used from the next connection on. */
import type { Command } from 'commander';
import { TlsFileError } from '../../client/tls-files.js';
import { watchFiles } from '../../client/credential-file-watcher.js';
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { TlsError, type TlsServerSettings } from '../../base/platform/tls.js';

export interface ListenTlsFlags {
  readonly listenCert?: string;
  readonly listenKey?: string;
  readonly listenCacert?: string;
}

export function addListenTlsOptions(command: Command): Command {
  return command
    .option('--listen-cert <file>', 'require TLS from clients, and present this certificate')
    .option('--listen-key <file>', 'its private key')
    .option('--listen-cacert <file>', 'require a client certificate signed by one of these CAs');
}

/** Undefined without TLS. @throws TlsFileError */
export function listenTlsFor(
  platform: Platform,
  flags: ListenTlsFlags,
  log: Logger,
): (() => TlsServerSettings) | undefined {
  const { listenCert, listenKey, listenCacert } = flags;
  if (listenCert === undefined) {
    if (listenKey === undefined && listenCacert === undefined) return undefined;
    throw new TlsFileError('--listen-key and --listen-cacert need --listen-cert');
  }
  // One file may have the certificate and the key.
  const paths = [listenCert, listenKey ?? listenCert, ...(listenCacert === undefined ? [] : [listenCacert])];
  const read = (): TlsServerSettings => readSettings(platform, paths);
  return watchFiles(platform.disk, log, { paths, name: 'certificate', read, unusable: TlsFileError });
}

function readSettings({ disk, tls }: Platform, paths: readonly string[]): TlsServerSettings {
  const [certificate, privateKey, ...authorities] = paths.map((path) => {
    try {
      return disk.readFileSync(path);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      throw new TlsFileError(`${path}: ${systemErrorText(error)}`);
    }
  });
  const settings: TlsServerSettings = {
    identity: { certificate, privateKey },
    ...(authorities.length === 0
      ? { clientCertificates: 'ignored' }
      : { clientCertificates: 'required', authorities }),
  };
  try {
    tls.check(settings);
  } catch (error) {
    if (!(error instanceof TlsError)) throw error;
    const path = paths[error.part === 'authorities' ? 2 : error.part === 'private key' ? 1 : 0];
    throw new TlsFileError(`${path}: ${error.message}`);
  }
  return settings;
}
