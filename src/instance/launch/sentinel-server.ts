/** Composes a sentinel: the server core with the commands of a sentinel, and the monitoring of masters. */

import { aclCommand } from '../../engine/commands/acl.js';
import { sentinelClientCommand } from '../../engine/commands/client/index.js';
import { commandCommand } from '../../engine/commands/command-introspection.js';
import { authCommand, helloCommand, pingCommand } from '../../engine/commands/connection.js';
import { addProcessSections, infoCommand } from '../../engine/commands/info/index.js';
import { pubsubCommands } from '../../engine/commands/pubsub.js';
import { shutdownCommand } from '../../engine/commands/server-control.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import { DATASET_PROVIDERS } from '../../engine/server/ports.js';
import { Server, type ServerDependencies } from '../../engine/server/server.js';
import { createSentinel } from '../../sentinel/create-sentinel.js';
import type { Sentinel } from '../../sentinel/sentinel.js';
import { renameCommands } from './data-server.js';
import { removeTemporaryFilesAtStart } from './temporary-files.js';
import { READY, type ServiceDependencies, type Service } from './server-lifecycle.js';

const SUBSCRIBE_COMMANDS = ['subscribe', 'unsubscribe', 'psubscribe', 'punsubscribe'];

/** The commands that sentinels share with data servers. SENTINEL, PUBLISH and ROLE are the sentinel's own. */
const sharedCommands: readonly CommandSpec[] = [
  aclCommand,
  authCommand,
  sentinelClientCommand,
  commandCommand,
  helloCommand,
  infoCommand,
  pingCommand,
  shutdownCommand,
  ...pubsubCommands.filter(({ name }) => SUBSCRIBE_COMMANDS.includes(name)),
];

/** A server with the connections, users and subscriptions of a sentinel, which monitors nothing. */
export function createSentinelCore({
  platform,
  config,
  log,
  exit,
}: Omit<ServerDependencies, 'mode'>): Server {
  const server = new Server({ platform, config, log, mode: 'sentinel', exit });
  server.commands.register(sharedCommands);
  addProcessSections(server);
  return server;
}

export interface SentinelService extends Service {
  readonly sentinel: Sentinel;
}

export function composeSentinelServer({
  platform,
  config,
  log,
  lines,
  exit,
}: ServiceDependencies): SentinelService {
  const server = createSentinelCore({ platform, config, log, exit });
  const sentinel = createSentinel({ server, lines: lines.sentinel, annotations: lines.annotations });
  server.acl.loadAtStart(lines.users);
  renameCommands(server, lines.renamedCommands);
  return {
    server,
    sentinel,
    runningMode: 'sentinel',
    status: () => READY,
    start(done) {
      removeTemporaryFilesAtStart(server, []);
      server.start([...DATASET_PROVIDERS, 'administration']);
      sentinel.start();
      done(null);
    },
  };
}
