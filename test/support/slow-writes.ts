/** Gives writes a duration in virtual time, in which code takes none. */
import { onTestFinished } from 'vitest';
import { Dispatcher } from '../../src/engine/server/dispatch/dispatcher.js';
import type { Client } from '../../src/engine/server/clients/client.js';
import { patch } from '../simulation/mutations/patch.js';

/** Until the end of the test each INCRBY takes as many milliseconds as it adds, for the clients that are chosen. */
export function makeIncrementsSlow(isChosen: (client: Client) => boolean = () => true): void {
  const [applied] = patch(
    Dispatcher,
    'execute',
    (execute) =>
      function (this: Dispatcher, client, command, request) {
        const isSlow = command.name === 'incrby' && isChosen(client);
        if (isSlow) this.timing.endRun();
        if (isSlow) client.server.platform.processes.blockingSleep(request.safeInteger(2));
        execute.call(this, client, command, request);
        // As for ZUNIONSTORE, which is timed by itself.
        if (isSlow) this.timing.endRun();
      },
  );
  onTestFinished(() => applied.remove());
}
