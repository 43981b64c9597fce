/**
 * Writes the role to the configuration file after the servers have changed it by themselves: in a durable group, and
 * before a shutdown. Otherwise a restarted master would follow its own replica, or a former master would come back as a
 * second one. Clients do not wait for the file, because a durable group settles its roles without it. A shutdown does.
 */
import type { Server } from '../../engine/server/server.js';

export function saveRole({
  config,
  configWriter,
  log,
  mode,
  shutdown,
}: Pick<Server, 'config' | 'configWriter' | 'log' | 'mode' | 'shutdown'>): void {
  // A cluster node has its role in nodes.conf.
  if (mode === 'cluster' || config.filePath === null) return;
  if (!config.isDurable && !shutdown.isInProgress) return;
  configWriter.rewrite((error) => {
    if (error !== null) log.warning(`The new role is not in the configuration file: ${error}`);
  });
}
