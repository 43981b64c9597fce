/** The options of the commands that listen for HTTP. */
import type { Command } from 'commander';
import { readSecrets, secretFile } from '../vedette-cli/logins.js';
import { PasswordFileError } from '../../base/config/password-file.js';
import { watchFiles } from '../../client/credential-file-watcher.js';
import { createLogger } from '../../base/log/logger.js';
import type { Route } from '../../operations/monitoring/web/http-server.js';
import type { HttpListener } from '../../base/platform/http.js';
import { isLoopbackHost } from '../../base/platform/ip-address.js';
import type { Platform } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { LabError } from '../topologies/errors.js';
import { hasListener } from '../topologies/ports/port-availability.js';
import { listenTlsFor, type ListenTlsFlags } from './listener-tls-flags.js';

export const DEFAULT_DASHBOARD_PORT = 8379;

export interface HttpFlags extends ListenTlsFlags {
  readonly httpBind?: string;
  readonly httpPassword?: string;
  readonly httpPasswordFile?: string;
  readonly httpHost?: readonly string[];
}

export function addHttpOptions(command: Command): Command {
  return command
    .option(
      '--http-bind <address>',
      'listen for HTTP on this address instead of 127.0.0.1; requires a password',
    )
    .option('--http-password <password>', 'the password for HTTP requests; prefer VEDETTE_HTTP_PASSWORD')
    .option('--http-password-file <file>', 'a file with that password, or VEDETTE_HTTP_PASSWORD_FILE')
    .option('--http-host <name...>', 'additional host names to accept in the Host header');
}

/** @throws PasswordFileError; TlsFileError; LabError PORT_IN_USE */
export async function listenForHttp(
  platform: Platform,
  flags: HttpFlags,
  port: number,
  route: Route,
): Promise<HttpListener & { url: string }> {
  const { openSite } = await import('../../operations/monitoring/web/http-server.js');
  const { httpBind: host = '127.0.0.1', httpPassword, httpHost: hostNames = [] } = flags;
  const httpPasswordFile = secretFile(
    platform,
    flags.httpPasswordFile,
    httpPassword,
    'VEDETTE_HTTP_PASSWORD_FILE',
  );
  const log = createLogger({ platform, level: 'notice', file: '', role: 'P', format: 'redis' });
  const read = (): string[] => {
    const passwords = readSecrets(platform, log, httpPasswordFile, httpPassword, ['VEDETTE_HTTP_PASSWORD']);
    if (passwords.length > 0)
      return passwords.map((password) => platform.hash.sha256Hex(bytesFromText(password)));
    if (isLoopbackHost(host)) return [];
    throw new PasswordFileError(`to listen on ${host}, give --http-password or VEDETTE_HTTP_PASSWORD`);
  };
  const paths = httpPasswordFile === undefined ? [] : [httpPasswordFile];
  const passwordHashes = watchFiles(platform.disk, log, {
    paths,
    name: 'password',
    read,
    unusable: PasswordFileError,
  });
  const tls = listenTlsFor(platform, flags, log) ?? null;
  if (await hasListener(platform, host, port))
    throw new LabError('PORT_IN_USE', `${host}, port ${port}: Address already in use`);
  return openSite(platform.hash, { host, port, passwordHashes, hostNames, tls }, route).catch(
    (error: unknown) => {
      throw isSystemError(error)
        ? new LabError('PORT_IN_USE', `${host}, port ${port}: ${systemErrorText(error)}`)
        : error;
    },
  );
}
