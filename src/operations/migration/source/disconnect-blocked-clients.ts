/** Clients that wait for an element or a message have passed the fence before it was set, and would wait at the source for ever. */
import type { SourceConnections, Args } from '../../backup/taking/source-connections.js';
import type { SourceServer } from './source-server.js';
import { isOldRedis } from './legacy-redis-versions.js';
import { queryServer, sendToEach, type ServerProblem } from './one-off-commands.js';

/** Fails the waiting clients with an error. Resolves to the servers at which that is not possible. */
export async function dismissWaitingClients(
  connector: SourceConnections,
  servers: readonly SourceServer[],
): Promise<ServerProblem[]> {
  const problems = servers.map(async (server) => {
    const [list] = await queryServer(connector, server.address, [['CLIENT', 'LIST']]);
    if (typeof list !== 'string') return [{ address: server.address, reason: 'CLIENT LIST has failed' }];
    return await sendToEach(connector, [server], () =>
      list.split('\n').flatMap((line) => dismissal(server, line)),
    );
  });
  return (await Promise.all(problems)).flat();
}

function dismissal({ info }: SourceServer, line: string): Args[] {
  const [, id, flags = ''] = /^id=(\d+) .* flags=(\w*)/.exec(line) ?? [];
  if (flags.includes('b') && / cmd=(b|xread)/.test(line)) return [['CLIENT', 'UNBLOCK', id, 'ERROR']];
  // Later releases disconnect the subscribers that lose their channels.
  const isSubscriber = isOldRedis(info) && flags.includes('P') && !line.includes(' name=sentinel-');
  return isSubscriber ? [['CLIENT', 'KILL', 'ID', id]] : [];
}
