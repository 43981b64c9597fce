/** Sends commands to servers of the source that may be down. Each call has connections of its own. */
import type { HostAndPort } from '../../../client/address.js';
import { ClientConnection } from '../../../client/connection.js';
import { reasonOf } from '../../../client/errors.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import type { SourceConnections, Args } from '../../backup/taking/source-connections.js';
import { printable } from '../../../client/printable-text.js';

export interface ServerProblem {
  readonly address: HostAndPort;
  readonly reason: string;
}

/** Resolves to the first error of each server. */
export type SendToEach = <Server extends { readonly address: HostAndPort }>(
  servers: readonly Server[],
  commandsFor: (server: Server) => readonly Args[],
) => Promise<ServerProblem[]>;

/** A failed connection gives error replies. */
export async function queryServer(
  connector: SourceConnections,
  address: HostAndPort,
  commands: readonly Args[],
): Promise<Reply[]> {
  const connection = connect(connector, address);
  return await query(connection, commands).finally(() => connection.close());
}

/** Resolves to the first error of each server. */
export function sendToEach<Server extends { readonly address: HostAndPort }>(
  connector: SourceConnections,
  servers: readonly Server[],
  commandsFor: (server: Server) => readonly Args[],
): Promise<ServerProblem[]> {
  return inSequence(connector, (send) => send(servers, commandsFor));
}

/**
 * Runs steps that rely on each other. They share one connection to each server, so that the later ones fail if a restart has undone the
 * earlier ones.
 */
export async function inSequence<Result>(
  connector: SourceConnections,
  steps: (send: SendToEach) => Promise<Result>,
): Promise<Result> {
  const connections = new Map<HostAndPort, ClientConnection>();
  const send: SendToEach = async (servers, commandsFor) => {
    const problems = servers.map(async (server) => {
      const { address } = server;
      const commands = commandsFor(server);
      if (commands.length === 0) return [];
      const connection = connections.getOrInsertComputed(address, () => connect(connector, address));
      const error = (await query(connection, commands)).find((reply) => reply instanceof ReplyError);
      return error === undefined ? [] : [{ address, reason: printable(error.message) }];
    });
    return (await Promise.all(problems)).flat();
  };
  try {
    return await steps(send);
  } finally {
    for (const connection of connections.values()) connection.close();
  }
}

/** Whether the server has refused the command, so that another attempt would fail too. */
export function isRefusal({ reason }: ServerProblem): boolean {
  return /^(ERR|NOPERM) /.test(reason);
}

function connect(
  { platform, credentials, timeoutMs }: SourceConnections,
  address: HostAndPort,
): ClientConnection {
  const timeouts = { connectTimeoutMs: timeoutMs, callTimeoutMs: timeoutMs };
  return new ClientConnection(platform, { address, isOptional: true, ...credentials, ...timeouts });
}

function query(connection: ClientConnection, commands: readonly Args[]): Promise<Reply[]> {
  const request = (args: Args): Promise<Reply> =>
    new Promise((resolve) =>
      connection.ask(args, (error, reply) =>
        resolve(error === null ? reply : new ReplyError(reasonOf(error))),
      ),
    );
  return Promise.all(commands.map(request));
}
