/**
 * Writes the role to the configuration file after the servers have changed it by themselves: in a durable group, and
 * before a shutdown. Otherwise a restarted master would follow its own replica,
 * or a former master would come back as a second one.
 */
import { ConfigWriter } from '../../config/config-writer.js';
import type { Server } from '../../server/server.js';

export function saveRole({ config, log, platform, mode, shutdown }: Server): void {
  // A cluster node has its role in nodes.conf.
  if (mode === 'cluster' || config.filePath === null) return;
  if (config.values['min-replicas-to-acknowledge'] === 0 && !shutdown.isInProgress) return;
  const problem = new ConfigWriter(config, platform.disk).rewriteSync(false);
  if (problem !== null) log.warning(`The new role is not in the configuration file: ${problem}`);
}
