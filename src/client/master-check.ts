/** Verifies with ROLE that a server is a master, as Redis's guidelines for Sentinel clients require before its use. */
import { formatAddress, type HostAndPort } from './address.js';
import { ClientConnection, type ClientPlatform } from './connection.js';
import type { Credentials } from './credentials.js';
import { ClientError } from './errors.js';
import { ReplyError, type Reply } from './reply.js';

export function roleError(address: HostAndPort, reply: Reply): Error | null {
  if (reply instanceof ReplyError) return reply;
  const role = Array.isArray(reply) ? reply[0] : null;
  if (role === 'master') return null;
  const found = typeof role === 'string' ? `says its role is ${role}` : 'does not say its role';
  return new ClientError('NOT_MASTER', `${formatAddress(address)} ${found}`);
}

/**
 * Connects and sends ROLE.
 * @param timeoutMs covers the connection and the reply together
 * @param callback called exactly once, with the error or with the open connection to a master
 * @returns the connection; closing it cancels the check
 */
export function checkMaster(
  platform: ClientPlatform,
  address: HostAndPort,
  credentials: Credentials,
  timeoutMs: number,
  callback: (error: Error | null, connection: ClientConnection) => void,
  onRole: (reply: Reply) => void = () => undefined,
): ClientConnection {
  const connection = new ClientConnection(platform, { address, ...credentials, connectTimeoutMs: timeoutMs });
  connection.ask(
    ['ROLE'],
    (error, reply) => {
      if (error === null) onRole(reply);
      const problem = error ?? roleError(address, reply);
      if (problem !== null) connection.close(problem);
      callback(problem, connection);
    },
    timeoutMs,
  );
  return connection;
}
