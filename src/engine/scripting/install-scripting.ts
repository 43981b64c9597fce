/** Gives a server EVAL, SCRIPT, FCALL and FUNCTION. */
import type { Server } from '../server/server.js';
import { evalCommands } from './eval-commands.js';
import { functionCommands } from './functions/commands.js';
import { scriptCommand } from './script-commands.js';
import { Scripting } from './scripting.js';

export function installScripting(server: Server): Scripting {
  const scripting = new Scripting(server);
  server.commands.register([
    ...evalCommands(scripting),
    scriptCommand(scripting),
    ...functionCommands(scripting),
  ]);
  return scripting;
}
