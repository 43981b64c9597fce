/** Sends commands to servers of the source that may be down. Each call has a connection of its own. */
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

/** A failed connection gives error replies. */
export async function queryServer(
  { platform, credentials, timeoutMs }: SourceConnections,
  address: HostAndPort,
  commands: readonly Args[],
): Promise<Reply[]> {
  if (commands.length === 0) return [];
  const timeouts = { connectTimeoutMs: timeoutMs, callTimeoutMs: timeoutMs };
  const connection = new ClientConnection(platform, {
    address,
    isOptional: true,
    ...credentials,
    ...timeouts,
  });
  const request = (args: Args): Promise<Reply> =>
    new Promise((resolve) =>
      connection.ask(args, (error, reply) =>
        resolve(error === null ? reply : new ReplyError(reasonOf(error))),
      ),
    );
  return await Promise.all(commands.map(request)).finally(() => connection.close());
}

/** Resolves to the first error of each server. */
export async function sendToEach<Server extends { readonly address: HostAndPort }>(
  connector: SourceConnections,
  servers: readonly Server[],
  commandsFor: (server: Server) => readonly Args[],
): Promise<ServerProblem[]> {
  const problems = servers.map(async (server) => {
    const { address } = server;
    const replies = await queryServer(connector, address, commandsFor(server));
    const error = replies.find((reply) => reply instanceof ReplyError);
    return error === undefined ? [] : [{ address, reason: printable(error.message) }];
  });
  return (await Promise.all(problems)).flat();
}

/** Whether the server has refused the command, so that another attempt would fail too. */
export function isRefusal({ reason }: ServerProblem): boolean {
  return /^(ERR|NOPERM) /.test(reason);
}
