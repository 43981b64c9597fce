/** The hooks of a client whose commands are numbered and whose replies are kept for a proxy (src/instance/sessions/). */
import type { Request } from '../../../base/resp/request.js';
import type { Command } from '../dispatch/command.js';

export interface ClientSession {
  /** Called before the checks of a command. Returns false if the session has handled the request itself. */
  beginCommand(request: Request, named: Command | undefined): boolean;
  /**
   * Called, possibly more than once, when the command has replied or has begun to wait. The session ends the execution unit, immediately or
   * after further commands.
   */
  endCommand(): void;
  /** Called when no further command is executed now. */
  endInput(): void;
  /** Called before the client's output is written. */
  beforeFlush(): void;
}
