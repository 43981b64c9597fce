/** Listens for HTTP, and lets only requests through that are meant for this program and have its password. */
import { formatAddress } from '../../../client/address.js';
import type { HttpListener, HttpOptions, HttpRequest, HttpResponse } from '../../../base/platform/http.js';
import { listenForHttp } from '../../../base/platform/node/http-server.js';
import { isLoopbackHost } from '../../../base/platform/ip-address.js';
import type { Hashing } from '../../../base/platform/platform.js';

export interface SiteOptions extends HttpOptions {
  /** The SHA-256 of each password that requests may have now. Empty: they need none. */
  readonly passwordHashes: () => readonly string[];
  /** The SHA-256 of each token that opens only the metrics. */
  readonly metricsTokenHashes?: () => readonly string[];
  /** Names by which clients may ask for this site, besides localhost and its own addresses. Null: any. */
  readonly hostNames: readonly string[] | null;
}

export type Route = (url: URL, method: string) => HttpResponse | Promise<HttpResponse>;

const HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'self'; img-src data:; frame-ancestors 'none'; base-uri 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

/**
 * The paths that need no login. They reveal no details, and the probes of load balancers and of Kubernetes have neither a password nor a
 * known host name.
 */
const PROBES: ReadonlySet<string> = new Set(['/live', '/ready']);

/** The limit of passwords in one request. It is enough for a rotation, and more would make guessing cheaper. */
const MAX_PASSWORD_LINES = 3;

export function respond(
  status: number,
  body: HttpResponse['body'],
  type = 'text/plain; charset=utf-8',
): HttpResponse {
  return { status, headers: { ...HEADERS, 'content-type': type }, body };
}

export async function openSite(
  hash: Hashing,
  options: SiteOptions,
  route: (url: URL, method: string, request: HttpRequest) => ReturnType<Route>,
): Promise<HttpListener & { url: string }> {
  const scheme = options.tls === null ? 'http' : 'https';
  const listener = await listenForHttp(options, async (request) => {
    const refusal = PROBES.has(request.target) ? null : refusalOf(request, options, hash);
    if (refusal !== null) return refusal;
    const url = `${scheme}://site${request.target}`;
    if (!URL.canParse(url)) return respond(400, 'Bad path\n');
    const response = await route(new URL(url), request.method, request);
    return endingAtRefusal(response, () => refusalOf(request, options, hash) !== null);
  });
  return { ...listener, url: `${scheme}://${formatAddress({ host: options.host, port: listener.port })}/` };
}

/** Ends a streaming response when its password is no longer accepted. */
function endingAtRefusal(response: HttpResponse, isRefused: () => boolean): HttpResponse {
  const { body } = response;
  if (typeof body !== 'function') return response;
  return { ...response, body: (write, end) => body((text) => (isRefused() ? end() : write(text)), end) };
}

/**
 * Whether a request comes from another site. A followed link is harmless: a GET changes nothing, and the other site cannot read the
 * response.
 */
function isForeign(request: HttpRequest, hostHeader: string | undefined): boolean {
  const site = request.header('sec-fetch-site');
  if (site === undefined) {
    // Browsers send `Sec-Fetch-Site` only over HTTPS and to localhost. It is preferred to `Origin`, because a reverse proxy may rewrite
    // `Host`.
    const origin = request.header('origin');
    return origin !== undefined && origin.replace(/^https?:\/\//, '') !== hostHeader;
  }
  const isLink = request.method === 'GET' && request.header('sec-fetch-dest') === 'document';
  return !isLink && site !== 'same-origin' && site !== 'none';
}

function refusalOf(
  request: HttpRequest,
  { passwordHashes, metricsTokenHashes, hostNames, host }: SiteOptions,
  hash: Hashing,
): HttpResponse | null {
  // Check `Host` against DNS rebinding. Browsers always send the name; some health checks do not.
  const hostHeader = request.header('host')?.toLowerCase();
  const name = hostHeader?.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1') ?? 'localhost';
  if (
    hostNames !== null &&
    !isLoopbackHost(name) &&
    ![request.localAddress, host, ...hostNames].some((known) => known.toLowerCase() === name)
  ) {
    return respond(403, 'This host name is not allowed. See --http-host.\n');
  }
  if (isForeign(request, hostHeader)) return respond(403, 'Cross-site requests are refused.\n');
  if (passwordHashes().length === 0) return null;
  const isForMetrics = /^\/metrics(?:\?|$)/.test(request.target);
  const accepted = [...passwordHashes(), ...((isForMetrics ? metricsTokenHashes?.() : null) ?? [])];
  const [, scheme = '', token = ''] = /^(\w+) (.*)$/.exec(request.header('authorization') ?? '') ?? [];
  const given = /^basic$/i.test(scheme)
    ? Buffer.from(token, 'base64')
        .toString('latin1')
        .replace(/^[^:]*:/, '')
    : token;
  // Prometheus sends a whole password file, which has the new and the old password during a change.
  const lines = given
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '')
    .slice(0, MAX_PASSWORD_LINES);
  // Comparing digests reveals nothing about the password through timing.
  if ([given, ...lines].some((password) => accepted.includes(hash.sha256Hex(password)))) return null;
  const refusal = respond(401, 'The password is missing or wrong.\n');
  // Send no challenge to the dashboard's own requests, because the browser would then hide the refusal, and the dashboard could not say
  // what has happened.
  if (token !== '' && request.header('x-requested-with') !== undefined) return refusal;
  return {
    ...refusal,
    headers: { ...refusal.headers, 'www-authenticate': 'Basic realm="Vedette", charset="UTF-8"' },
  };
}
