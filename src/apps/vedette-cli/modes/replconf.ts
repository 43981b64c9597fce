/** Sends an option of the client to the master before SYNC and reports it on the standard error. */
import type { ModeContext } from './mode.js';
import type { ModeConnection } from './mode-connection.js';

/** Returns whether the master accepts the option; old masters lack some options. @throws CliError when the connection is lost */
export async function announce(
  { terminal }: ModeContext,
  server: ModeConnection,
  option: string,
  value: string,
): Promise<boolean> {
  terminal.writeError(`sending REPLCONF ${option} ${value}\n`);
  const reply = await server.request('REPLCONF', option, value);
  if (reply.type !== 'error') return true;
  terminal.writeError(`REPLCONF ${option} error: ${reply.text}\n`);
  return false;
}
