/** The options of the commands that listen for HTTP. */
import { Option, type Command } from 'commander';
import { TlsFileError } from '../client/tls-files.js';
import type { Route } from '../monitoring/web/site.js';
import type { HttpListener } from '../platform/http.js';
import type { Platform } from '../platform/platform.js';
import { isSystemError, systemErrorText } from '../platform/system-errors.js';
import { TlsError, type TlsServerSettings } from '../platform/tls.js';
import { LabError } from '../topologies/errors.js';

export const DEFAULT_PAGE_PORT = 8379;

export interface SiteFlags {
  readonly httpBind?: string;
  readonly httpPassword?: string;
  readonly httpHost?: readonly string[];
  readonly httpCert?: string;
  readonly httpKey?: string;
  readonly httpCacert?: string;
}

export function addSiteOptions(command: Command): Command {
  return command
    .option('--http-bind <address>', 'listen for HTTP there and not on 127.0.0.1; needs a password')
    .addOption(
      new Option('--http-password <password>', 'the password that requests need').env(
        'VEDETTE_HTTP_PASSWORD',
      ),
    )
    .option('--http-host <name...>', 'further host names that requests may have')
    .option('--http-cert <file>', 'serve HTTPS with this certificate')
    .option('--http-key <file>', 'its private key')
    .option('--http-cacert <file>', 'require client certificates of these authorities');
}

/** @throws RangeError for a missing password; TlsFileError; LabError PORT_IN_USE */
export async function listenAs(
  platform: Platform,
  flags: SiteFlags,
  port: number,
  route: Route,
): Promise<HttpListener & { url: string }> {
  const { isLoopback, openSite } = await import('../monitoring/web/site.js');
  const { httpBind: host = '127.0.0.1', httpPassword, httpHost: hostNames = [] } = flags;
  const password = httpPassword || null;
  if (password === null && !isLoopback(host))
    throw new RangeError(`to listen on ${host}, give --http-password or VEDETTE_HTTP_PASSWORD`);
  const tls = renewedSettings(platform, flags);
  return openSite(platform.hash, { host, port, password, hostNames, tls }, route).catch((error: unknown) => {
    throw isSystemError(error)
      ? new LabError('PORT_IN_USE', `${host}, port ${port}: ${systemErrorText(error)}`)
      : error;
  });
}

/** Changed files are read again. While they cannot be used, the former ones stay. */
function renewedSettings(
  { disk, tls, logs }: Platform,
  { httpCert, httpKey = httpCert, httpCacert }: SiteFlags,
): (() => TlsServerSettings) | null {
  if (httpKey === undefined && httpCacert === undefined) return null;
  if (httpCert === undefined || httpKey === undefined) throw new TlsFileError('HTTPS needs --http-cert');
  const paths = [httpCert, httpKey, httpCacert ?? []].flat();
  let versions = '';
  let inUse: TlsServerSettings | null = null;
  return () => {
    const latest = paths.map((path) => disk.versionSync(path)).join();
    if (inUse !== null && latest === versions) return inUse;
    versions = latest;
    try {
      const [certificate, privateKey, ...authorities] = paths.map((path) => disk.readFileSync(path));
      const next: TlsServerSettings = {
        identity: { certificate, privateKey },
        authorities,
        clientCertificates: httpCacert === undefined ? 'ignored' : 'required',
      };
      tls.check(next);
      return (inUse = next);
    } catch (error) {
      if (!(error instanceof TlsError) && !isSystemError(error)) throw error;
      if (inUse === null) throw new TlsFileError(`HTTPS: ${error.message}`);
      logs
        .standardError()
        .write(`The files for HTTPS have changed, but the old ones stay in use: ${error.message}\n`);
      return inUse;
    }
  };
}
