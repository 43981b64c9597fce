/** Recognizes a sentinel whose address was given in place of a member. */
import type { HostAndPort } from '../../client/address.js';
import { ClientConnection, type ClientPlatform } from '../../client/connection.js';
import { ReplyError } from '../../client/reply.js';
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
