/** Detects whether an address that was given instead of a member's belongs to a sentinel, a server or a cluster node. */
import { codeOf } from '../../base/platform/system-errors.js';
import { isError } from '../../base/platform/is-error.js';
import { isNameRefusal } from '../../base/platform/tls.js';
import type { HostAndPort } from '../../client/address.js';
import { ClientConnection, replyOrError, type ClientPlatform } from '../../client/connection.js';
import type { Credentials } from '../../client/credentials.js';
import { reasonOf } from '../../client/errors.js';
import { infoFields, serverModeIn } from '../../client/info.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { REVISION_SECTION } from '../../instance/administration/acl-and-config-origins.js';
import { SENTINEL_PORT } from './option-values.js';

export async function hasSentinel(
  platform: ClientPlatform,
  addresses: readonly HostAndPort[],
  timeoutMs: number,
): Promise<boolean> {
  return (await Promise.all(addresses.map((address) => isSentinel(platform, address, timeoutMs)))).includes(
    true,
  );
}

/** Probes with a command that only a sentinel knows. Most versions check its arguments before the login; for the others see {@link serverKind}. */
function isSentinel(platform: ClientPlatform, address: HostAndPort, timeoutMs: number): Promise<boolean> {
  const connection = new ClientConnection(platform, { address, callTimeoutMs: timeoutMs });
  return new Promise((resolve) =>
    connection.ask(['SENTINEL'], (_error, reply) => {
      connection.close();
      resolve(
        reply instanceof ReplyError &&
          (reply.message.includes('wrong number of arguments') ||
            (reply.code === 'NOAUTH' && address.port === SENTINEL_PORT)),
      );
    }),
  );
}

/** Error replies with which a server refuses this client without revealing its kind. */
const REFUSAL = /^(?:NOAUTH|WRONGPASS|NOPERM|DENIED|BUSY|ERR max number of clients|ERR unknown command)/;
/** A server that has reached maxclients resets the connection, which can discard its reply. */
const CLOSED_BY_SERVER = ['CLOSED', 'ECONNRESET', 'EPIPE'];

/**
 * Returns the server's mode, `managed` for a member's server, `proxy` for a member's proxy, or `foreign` for another protocol. Null if it
 * does not respond.
 */
export async function serverKind(
  platform: ClientPlatform,
  address: HostAndPort,
  credentials: Credentials,
  timeoutMs: number,
): Promise<
  'sentinel' | 'cluster' | 'standalone' | 'managed' | 'proxy' | 'refusing' | 'closing' | 'foreign' | null
> {
  const options = {
    ...credentials,
    isOptional: true as const,
    address,
    connectTimeoutMs: timeoutMs,
    callTimeoutMs: timeoutMs,
  };
  const connection = new ClientConnection(platform, options);
  const request = (...sections: string[]): Promise<Reply | Error> =>
    replyOrError(connection, ['INFO', ...sections]);
  const first = await request('server', 'cluster', REVISION_SECTION);
  // Before Redis 7, INFO accepts only one section.
  const reply = first instanceof ReplyError && first.code === 'ERR' ? await request() : first;
  connection.close();
  if (isError(reply)) {
    if (REFUSAL.test(reasonOf(reply)) || isNameRefusal(reply)) return 'refusing';
    if (codeOf(reply) === 'PROTOCOL') return 'foreign';
    return CLOSED_BY_SERVER.includes(codeOf(reply)) ? 'closing' : null;
  }
  const info = infoFields(reply);
  if (info.size === 0) return null;
  if (serverModeIn(info) === 'sentinel') return 'sentinel';
  if (info.has(REVISION_SECTION)) return info.get('tcp_port') === String(address.port) ? 'managed' : 'proxy';
  return info.get('cluster_enabled') === '1' ? 'cluster' : 'standalone';
}
