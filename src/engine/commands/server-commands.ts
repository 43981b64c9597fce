/** The commands about the server and its connections. A data server registers them. */
import type { CommandSpec } from '../server/dispatch/command.js';
import { aclCommand } from './acl.js';
import { clientCommand } from './client/index.js';
import { commandCommand } from './command-introspection.js';
import { commandLogCommands } from './command-logs.js';
import { configCommand } from './config.js';
import { connectionCommands } from './connection.js';
import { debugCommand } from './debug/index.js';
import { infoCommand } from './info/index.js';
import { latencyCommand } from './latency.js';
import { memoryCommand } from './memory.js';
import { moduleCommand } from './modules.js';
import { serverControlCommands } from './server-control.js';

export const serverCommands: readonly CommandSpec[] = [
  ...connectionCommands,
  ...serverControlCommands,
  aclCommand,
  clientCommand,
  commandCommand,
  configCommand,
  debugCommand,
  infoCommand,
  latencyCommand,
  memoryCommand,
  moduleCommand,
  ...commandLogCommands,
];
