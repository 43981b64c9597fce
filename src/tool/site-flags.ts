/** The options of the commands that listen for HTTP. */
import { Option, type Command } from 'commander';
import { readSecret } from '../cli/logins.js';
import { createLogger } from '../log/logger.js';
import type { Route } from '../monitoring/web/site.js';
import type { HttpListener } from '../platform/http.js';
import type { Platform } from '../platform/platform.js';
import { isSystemError, systemErrorText } from '../platform/system-errors.js';
import { LabError } from '../topologies/errors.js';
import { listenTlsFor, type ListenTlsFlags } from './listen-tls.js';

export const DEFAULT_PAGE_PORT = 8379;

export interface SiteFlags extends ListenTlsFlags {
  readonly httpBind?: string;
  readonly httpPassword?: string;
  readonly httpPasswordFile?: string;
  readonly httpHost?: readonly string[];
}

export function addSiteOptions(command: Command): Command {
  return command
    .option('--http-bind <address>', 'listen for HTTP there and not on 127.0.0.1; needs a password')
    .addOption(
      new Option('--http-password <password>', 'the password that requests need').env(
        'VEDETTE_HTTP_PASSWORD',
      ),
    )
    .option('--http-password-file <file>', 'a file with that password')
    .option('--http-host <name...>', 'further host names that requests may have');
}

/** @throws RangeError for a missing password; PasswordFileError; TlsFileError; LabError PORT_IN_USE */
export async function listenAs(
  platform: Platform,
  flags: SiteFlags,
  port: number,
  route: Route,
): Promise<HttpListener & { url: string }> {
  const { isLoopback, openSite } = await import('../monitoring/web/site.js');
  const { httpBind: host = '127.0.0.1', httpPassword, httpPasswordFile, httpHost: hostNames = [] } = flags;
  const password = readSecret(platform, httpPasswordFile, httpPassword) || null;
  if (password === null && !isLoopback(host))
    throw new RangeError(`to listen on ${host}, give --http-password or VEDETTE_HTTP_PASSWORD`);
  const log = createLogger({ platform, level: 'notice', file: '', role: 'P', format: 'redis' });
  const tls = listenTlsFor(platform, flags, log) ?? null;
  return openSite(platform.hash, { host, port, password, hostNames, tls }, route).catch((error: unknown) => {
    throw isSystemError(error)
      ? new LabError('PORT_IN_USE', `${host}, port ${port}: ${systemErrorText(error)}`)
      : error;
  });
}
