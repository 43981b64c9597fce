/** Gives commands a duration in virtual time, in which code takes none. */
import { onTestFinished } from 'vitest';
import type { Client } from '../../src/engine/server/clients/client.js';
import { Dispatcher } from '../../src/engine/server/dispatch/dispatcher.js';
import { patch } from '../simulation/mutations/patch.js';

/** Until the end of the test each call of this command takes that time. Returns the clients of the calls, in their order. */
export function makeSlow(name: string, durationMs: number | ((client: Client) => number)): Client[] {
  const callers: Client[] = [];
  const [applied] = patch(
    Dispatcher,
    'execute',
    (execute) =>
      function (this: Dispatcher, client, command, request) {
        if (command.fullName === name) {
          callers.push(client);
          this.timing.endRun();
          client.server.platform.processes.blockingSleep(
            typeof durationMs === 'number' ? durationMs : durationMs(client),
          );
        }
        execute.call(this, client, command, request);
      },
  );
  onTestFinished(() => applied.remove());
  return callers;
}
