/**
 * A master of a durable group that is told to shut down hands over to a replica first (`shutdown-hand-over`), so that
 * clients find a new master instead of an error.
 */
import type { Server } from '../../server/server.js';
import type { ShutdownParticipant } from '../../server/shutdown.js';

export interface HandOverActions {
  /** This server leads its group, and a member could take over. */
  readonly isPossible: () => boolean;
  readonly isUnderWay: () => boolean;
  readonly begin: () => void;
}

export function shutdownHandOver(server: Server, actions: HandOverActions): ShutdownParticipant {
  let hasBegun = false;
  return {
    isReady() {
      // An earlier shutdown may have been aborted, or may have failed.
      if (!server.shutdown.isInProgress) hasBegun = false;
      if (hasBegun) return !actions.isUnderWay();
      return !server.config.values['shutdown-hand-over'] || !actions.isPossible();
    },
    waitingStarted() {
      if (hasBegun || this.isReady?.() === true) return;
      server.log.notice('Handing over to a replica before the shutdown.');
      hasBegun = true;
      if (!actions.isUnderWay()) actions.begin();
    },
  };
}
