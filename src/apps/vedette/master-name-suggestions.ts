/** Lists the master names that the sentinels know, when they do not know the name that the user requested. */
import type { HostAndPort } from '../../client/address.js';
import { ClientConnection, replyOrError, type ClientPlatform } from '../../client/connection.js';
import type { Credentials } from '../../client/credentials.js';
import { fieldsOf, type Reply } from '../../client/reply.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { printable } from '../../client/printable-text.js';

/** Empty if a sentinel knows the name, or if none lists its masters. The discovery that follows reports their errors. */
export async function alternativeMasterNames(
  platform: ClientPlatform,
  name: string,
  sentinels: readonly HostAndPort[],
  credentials: Credentials,
  timeoutMs: number,
): Promise<string[]> {
  const connections = sentinels.map(
    (address) =>
      new ClientConnection(platform, {
        ...credentials,
        address,
        connectTimeoutMs: timeoutMs,
        callTimeoutMs: timeoutMs,
      }),
  );
  const closeAll = (): void => connections.forEach((connection) => connection.close());
  let isKnown = false;
  const namesAt = async (connection: ClientConnection): Promise<string[]> => {
    const address = await request(connection, 'GET-MASTER-ADDR-BY-NAME', bytesFromText(name));
    if (Array.isArray(address)) {
      isKnown = true;
      closeAll();
    }
    // The documented ACL permissions for discovery lack SENTINEL MASTERS, so it is sent only when needed.
    const masters = address === null ? await request(connection, 'MASTERS') : null;
    return Array.isArray(masters) ? masters.flatMap((master) => fieldsOf(master)?.get('name') ?? []) : [];
  };
  const names = (await Promise.all(connections.map(namesAt))).flat();
  closeAll();
  return isKnown ? [] : [...new Set(names.map(printable))].sort();
}

function request(connection: ClientConnection, ...args: readonly string[]): Promise<Reply | Error> {
  return replyOrError(connection, ['SENTINEL', ...args]);
}
