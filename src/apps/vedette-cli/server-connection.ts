/** Opens and initializes a connection with the settings of the command line. */
import type { Credentials } from '../../client/credentials.js';
import type { Address } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { WireReply } from '../../base/resp/reply-reader.js';
import { WireConnection, type ConnectionPlatform } from '../../client/wire/wire-connection.js';
import { CliError } from './errors.js';
import type { CliOptions } from './options.js';

export type ServerAddress = Pick<CliOptions, 'host' | 'port' | 'socketPath' | 'timeoutMs'>;
export type ConnectionSettings = Pick<
  CliOptions,
  'credentials' | 'sentinelCredentials' | 'protocol' | 'database'
>;

/** @throws CliError when the connection fails */
export async function connectToServer(
  platform: ConnectionPlatform,
  target: ServerAddress,
): Promise<WireConnection> {
  const { host, port, socketPath, timeoutMs } = target;
  const address: Address = socketPath === null ? { host, port } : { path: socketPath };
  try {
    return await WireConnection.open(platform, address, timeoutMs);
  } catch (error) {
    const where = socketPath ?? `${host}:${port}`;
    throw new CliError(`Could not connect to Redis at ${where}: ${systemErrorText(error as Error)}`);
  }
}

export interface ConnectionState {
  readonly database: number;
  /** The error of a refused command, as bytes; null when there was none. */
  readonly error: string | null;
}

/** Authenticates and selects the database and protocol. Stops at the first error reply. */
export async function initializeConnection(
  connection: WireConnection,
  { credentials, sentinelCredentials, protocol, database }: ConnectionSettings,
): Promise<ConnectionState> {
  const refusal = await logIn(connection, credentials, sentinelCredentials);
  if (refusal !== null) return { database: 0, error: `AUTH failed: ${refusal}` };
  if (database !== 0) {
    const error = await select(connection, database);
    if (error !== null) return { database: 0, error };
  }
  if (protocol !== 3 && protocol !== 'auto') return { database, error: null };
  const reply = await connection.ask(['HELLO', '3']);
  const isRefused = reply.type === 'error' && protocol === 3;
  return { database, error: isRefused ? `HELLO 3 failed: ${reply.text}` : null };
}

/**
 * Logs in, and returns the refusal or null. A server does not reveal before the login whether it is a sentinel, so the sentinel login is
 * the second attempt.
 */
async function logIn(
  connection: WireConnection,
  server: Credentials,
  sentinel: Credentials,
): Promise<string | null> {
  const attempt = async ({ username, password }: Credentials): Promise<WireReply | null> =>
    password === undefined
      ? null
      : await connection.ask(['AUTH', ...(username === undefined ? [] : [username]), password]);
  const first = await attempt(server);
  if (first !== null && first.type !== 'error') return null;
  const second = await attempt(sentinel);
  if (second !== null && second.type !== 'error') return null;
  // A refused sentinel login is not reported here, because a server that requires it says so at the first command.
  return first?.text ?? null;
}

/** Returns the server's error, or null. */
export async function select(connection: WireConnection, database: number): Promise<string | null> {
  const reply: WireReply = await connection.ask(['SELECT', String(database)]);
  return reply.type === 'error' ? `SELECT ${database} failed: ${reply.text}` : null;
}
