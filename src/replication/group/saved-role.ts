/**
 * Writes the role to the configuration file after the servers of a durable group have changed it by themselves. Otherwise a
 * restarted master would follow its own replica, and the group would have no master.
 */
import { ConfigWriter } from '../../config/config-writer.js';
import type { Server } from '../../server/server.js';

export function saveRole({ config, log, platform, mode }: Server): void {
  // A cluster node has its role in nodes.conf.
  if (mode === 'cluster' || config.filePath === null || config.values['min-replicas-to-acknowledge'] === 0)
    return;
  const problem = new ConfigWriter(config, platform.disk).rewriteSync(false);
  if (problem !== null) log.warning(`The new role is not in the configuration file: ${problem}`);
}
