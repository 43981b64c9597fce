/** Makes a command of a simulated server as harmful as it would be on a huge dataset, or with a bug. */
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { requestOf } from '../../../src/base/resp/command-writer.js';
import type { CommandHandler } from '../../../src/engine/server/dispatch/command.js';
import type { Server } from '../../../src/engine/server/server.js';

/**
 * A call whose first argument is `slow:MS` blocks the server for that time.
 * @param crash is called for the first argument `fatal`
 * @param onHarm is called before either
 * @returns a function that makes the command harmless again
 */
export function makeHarmful(
  server: Server,
  name: string,
  crash: (process: VirtualProcess) => void,
  onHarm?: () => void,
): () => void {
  const command = server.commands.findRequested(requestOf([name]))!;
  const original = command.handler!;
  const handler: CommandHandler = (client, request) => {
    const [word, ms] = request.text(1).split(':');
    if (word === 'slow' || word === 'fatal') onHarm?.();
    if (word === 'slow') server.platform.processes.blockingSleep(Number(ms));
    if (word === 'fatal') crash(server.platform as VirtualProcess);
    original(client, request);
  };
  Object.assign(command, { handler });
  return () => void Object.assign(command, { handler: original });
}
