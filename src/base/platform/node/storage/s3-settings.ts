/** Makes the SDK's clients for a bucket from the variables and the profile, as AWS's own tools read them. */
import type { S3Client, S3ClientConfig } from '@aws-sdk/client-s3';
import type { NodeHttpHandler } from '@smithy/node-http-handler';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import type { Processes } from '../../platform.js';
import { StorageError } from '../../backup-storage.js';
import { systemErrorText } from '../../system-errors.js';
import type * as sdkModule from './aws-sdk.js';

export type Sdk = typeof sdkModule;
type Variable = (...names: string[]) => string | undefined;

/** A timeout for the SDK's own requests for credentials, which have no other. Requests for objects time out earlier. */
const IDLE_LIMIT_MS = 10 * 60_000;

/**
 * One client for each bucket addressing style that the storage may require, the likeliest first.
 * @param onWarning gets the lines that the SDK would print
 * @throws StorageError
 */
export async function clientsFor(
  sdk: Sdk,
  environment: Processes['environment'],
  bucket: string,
  onWarning: (text: string) => void,
): Promise<S3Client[]> {
  const variable: Variable = (...names) => names.map((name) => environment[name]?.trim()).find(Boolean);
  // The version of the SDK is pinned, so its warning about later versions is of no use to users.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  // This also renews the SDK's own copy of the files, from which it takes the keys of a profile.
  const profile: Partial<Record<string, string>> =
    (await sdk.parseKnownFiles({ ignoreCache: true }))[variable('AWS_PROFILE') ?? 'default'] ?? {};
  const [accessKeyId, secretAccessKey] = [variable('AWS_ACCESS_KEY_ID'), variable('AWS_SECRET_ACCESS_KEY')];
  const hasKeys = accessKeyId !== undefined && secretAccessKey !== undefined;
  const skip = (): void => undefined;
  const common: S3ClientConfig = {
    // The errors that the SDK logs are those that it throws.
    logger: { debug: skip, info: skip, error: skip, warn: (text) => onWarning(String(text)) },
    region: variable('AWS_REGION', 'AWS_DEFAULT_REGION') ?? profile.region ?? 'us-east-1',
    followRegionRedirects: true,
    // Without keys the SDK looks for a profile or a role, and renews its credentials.
    credentials: hasKeys
      ? { accessKeyId, secretAccessKey, sessionToken: variable('AWS_SESSION_TOKEN') }
      : undefined,
    requestHandler: await handlerOf(sdk, variable, variable('AWS_CA_BUNDLE') ?? profile.ca_bundle),
    // The SDK's retries are off, because it does not retry a request whose body breaks off, and gives up within a second.
    maxAttempts: 1,
    // Many providers refuse the SDK's own checksums. All accept Content-MD5, which also satisfies Object Lock.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
  };
  const endpoint = variable('AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL') ?? profile.endpoint_url;
  // The section `services` of a profile may name an endpoint too. The SDK reads it.
  const unnamed = profile.services === undefined ? [{}] : [{ forcePathStyle: true }, {}];
  return (endpoint === undefined ? unnamed : addressingsOf(endpoint, bucket)).map(
    (way) => new sdk.S3Client({ ...common, ...way }),
  );
}

/**
 * The addressing styles to try. Few servers have a host name for each bucket, but some accept nothing else. The endpoint may be the
 * bucket's own.
 */
export function addressingsOf(
  endpoint: string,
  bucket: string,
): { endpoint: string; forcePathStyle: boolean }[] {
  const url = URL.canParse(endpoint) ? new URL(endpoint) : null;
  if (url === null || !/^https?:$/.test(url.protocol) || url.username !== '' || url.password !== '')
    throw new StorageError('failed', 'AWS_ENDPOINT_URL must be http://HOST:PORT or https://HOST:PORT.');
  const inPath = { endpoint, forcePathStyle: true };
  if (isIP(url.hostname.replace(/[[\]]/g, '')) !== 0) return [inPath];
  const service = url.hostname.startsWith(`${bucket}.`) ? endpoint.replace(`//${bucket}.`, '//') : endpoint;
  return [inPath, { endpoint: service, forcePathStyle: false }];
}

/** The SDK requests the credentials of a role through this handler too. */
async function handlerOf(
  sdk: Sdk,
  variable: Variable,
  caPath: string | undefined,
): Promise<Pick<NodeHttpHandler, 'handle'>> {
  const ca =
    caPath === undefined
      ? undefined
      : await readFile(caPath).catch((error: unknown) => {
          throw new StorageError('failed', `AWS_CA_BUNDLE: ${caPath}: ${systemErrorText(error)}`);
        });
  const direct = new sdk.NodeHttpHandler({ socketTimeout: IDLE_LIMIT_MS, httpsAgent: { ca } });
  const text = variable('https_proxy', 'HTTPS_PROXY');
  if (text === undefined) return direct;
  const proxy = text.includes('://') ? text : `http://${text}`;
  if (!URL.canParse(proxy)) throw new StorageError('failed', 'HTTPS_PROXY must be http://HOST:PORT.');
  // Node gets no NO_PROXY, because it would not let a name stand for its subdomains.
  const httpsAgent = { ca, proxyEnv: { HTTPS_PROXY: proxy } };
  const proxied = new sdk.NodeHttpHandler({ socketTimeout: IDLE_LIMIT_MS, httpsAgent });
  const exceptions = variable('no_proxy', 'NO_PROXY') ?? '';
  return {
    handle: (request, options) =>
      (isExcepted(exceptions, request.hostname, request.port ?? 443) ? direct : proxied).handle(
        request,
        options,
      ),
  };
}

/** @param exceptions the value of NO_PROXY: names with their subdomains, or addresses, each with or without a port */
export function isExcepted(exceptions: string, host: string, port: number): boolean {
  return exceptions
    .toLowerCase()
    .split(/[\s,]+/)
    .some((entry) => {
      const name = entry.replace(/^\*?\./, '').replace(new RegExp(`:${port}$`), '');
      return entry === '*' || host === name || (name !== '' && host.endsWith(`.${name}`));
    });
}
