/** Recognizes a sentinel, a server or a cluster node whose address was given in place of a member. */
import type { HostAndPort } from '../../client/address.js';
import { ClientConnection, type ClientPlatform } from '../../client/connection.js';
import type { Credentials } from '../../client/credentials.js';
import { infoFields } from '../../client/info.js';
import { ReplyError } from '../../client/reply.js';
import { REVISION_SECTION } from '../../instance/administration/access-origins.js';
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

/** Only a sentinel knows the command, and most versions check its arguments before the login. */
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

/**
 * The kind of a server: the mode of one that `vedette serve` does not run, or `managed` for a member's server itself. Null for a
 * member's proxy, and without an answer.
 */
export function serverKind(
  platform: ClientPlatform,
  address: HostAndPort,
  credentials: Credentials,
  timeoutMs: number,
): Promise<'cluster' | 'standalone' | 'managed' | null> {
  const connection = new ClientConnection(platform, { ...credentials, address, callTimeoutMs: timeoutMs });
  return new Promise((resolve) =>
    connection.ask(['INFO', 'server', 'cluster', REVISION_SECTION], (_error, reply) => {
      connection.close();
      const info = infoFields(reply);
      const clusterEnabled = info.get('cluster_enabled');
      if (clusterEnabled === undefined) resolve(null);
      else if (!info.has(REVISION_SECTION)) resolve(clusterEnabled === '1' ? 'cluster' : 'standalone');
      else resolve(info.get('tcp_port') === String(address.port) ? 'managed' : null);
    }),
  );
}
