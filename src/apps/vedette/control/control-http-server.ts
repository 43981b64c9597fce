/** Serves the control of a topology as HTTP and JSON. Every request needs the token. */
import { formatAddress } from '../../../client/address.js';
import { openSite, respond } from '../../../operations/monitoring/web/http-server.js';
import type { HttpRequest, HttpResponse } from '../../../base/platform/http.js';
import { isWildcard } from '../../../base/platform/ip-address.js';
import type { Platform } from '../../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { LabError, type LabErrorCode } from '../../topologies/errors.js';
import { hasListener } from '../../topologies/ports/port-availability.js';
import { ACTIONS, type Controlled } from './actions.js';
import { TOKEN_VARIABLE, URL_VARIABLE } from './environment-variables.js';

export interface ControlHttpServer {
  /** The base URL, without a trailing slash. */
  readonly url: string;
  readonly token: string;
  /** The URL and the token as environment variables. */
  readonly variables: Readonly<Record<string, string>>;
  close(): void;
}

const TOKEN_LENGTH = 32;
const MAX_BODY_BYTES = 64 * 1024;
const STATUS_BY_CODE: Readonly<Partial<Record<LabErrorCode, number>>> = {
  BAD_REQUEST: 400,
  UNKNOWN_MEMBER: 400,
  NOT_READY: 409,
  NOT_SUPPORTED: 409,
  WRONG_STATE: 409,
};

/** The token is that of the environment, or a random one. @throws LabError PORT_IN_USE */
export async function openControlHttpServer(
  platform: Platform,
  { host, port }: { readonly host: string; readonly port: number },
  controlled: Controlled,
): Promise<ControlHttpServer> {
  const token = platform.processes.environment[TOKEN_VARIABLE]?.trim() || platform.random.hex(TOKEN_LENGTH);
  const hashes = [platform.hash.sha256Hex(bytesFromText(token))];
  const inUse = (reason: string): LabError =>
    new LabError('PORT_IN_USE', `--control-port ${port}: ${reason}`);
  if (await hasListener(platform, host, port)) throw inUse('Address already in use');
  // Every Host header is accepted, because a web page that uses DNS rebinding still lacks the token.
  const options = { host, port, passwordHashes: () => hashes, hostNames: null, tls: null };
  const site = await openSite(platform.hash, options, ({ pathname }, _method, request) =>
    sendResponse(controlled, pathname.slice(1), request),
  ).catch((error: unknown) => {
    throw isSystemError(error) ? inUse(systemErrorText(error)) : error;
  });
  const shownHost = isWildcard(host) ? controlled.control.topology.host : host;
  const url = `http://${formatAddress({ host: shownHost, port: site.port })}`;
  return {
    url,
    token,
    variables: { [URL_VARIABLE]: url, [TOKEN_VARIABLE]: token },
    close: () => site.close(),
  };
}

async function sendResponse(
  controlled: Controlled,
  name: string,
  request: HttpRequest,
): Promise<HttpResponse> {
  // This path needs no token, because it is the health check of a container.
  if (name === 'ready') return json(200, {});
  if (!Object.hasOwn(ACTIONS, name))
    return failure(
      404,
      'BAD_REQUEST',
      `There is no such request. There are ${Object.keys(ACTIONS).join(', ')}`,
    );
  const action = ACTIONS[name];
  if (request.method !== action.method) return failure(405, 'BAD_REQUEST', `${name} needs ${action.method}`);
  try {
    const body = parseBody(await request.readBody(MAX_BODY_BYTES));
    // Waits for a running reset. Its failure is reported to the caller of the reset.
    await Promise.allSettled([controlled.control.runningReset]);
    return json(200, await action.run(controlled, body));
  } catch (error) {
    if (error instanceof LabError)
      return failure(STATUS_BY_CODE[error.code] ?? 500, error.code, error.message);
    return failure(500, 'FAILED', error instanceof Error ? error.message : String(error));
  }
}

function parseBody(text: string | null): unknown {
  if (text === null) throw new LabError('BAD_REQUEST', `The body has more than ${MAX_BODY_BYTES} bytes`);
  try {
    return text.trim() === '' ? {} : JSON.parse(text);
  } catch (error) {
    throw new LabError('BAD_REQUEST', `The body is not JSON: ${(error as Error).message}`);
  }
}

function failure(status: number, code: string, message: string): HttpResponse {
  return json(status, { error: { code, message } });
}

function json(status: number, value: object): HttpResponse {
  return respond(status, `${JSON.stringify(value)}\n`, 'application/json');
}
