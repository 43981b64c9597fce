/**
 * A master that is told to shut down switches over to a replica first, so that clients find a new master instead of an error. Any master
 * does so with the option FAILOVER, and that of a durable group also with `shutdown-hand-over`.
 */
import type { Server } from '../../engine/server/server.js';
import type { ShutdownOptions, ShutdownParticipant } from '../../engine/server/shutdown.js';

/** How a master switches over: a cluster has another strategy than a group with sentinels. */
export interface SwitchoverStrategy {
  readonly isInProgress: boolean;
  /** The switchover is only probing other processes so far, so clients need not be paused. */
  readonly isProbing?: boolean;
  /** @param done gets null after a switchover, or the reason why this server is still the master */
  begin(done: (error: string | null) => void): void;
}

export interface SwitchoverFacts {
  readonly strategy: () => SwitchoverStrategy;
  readonly isMaster: () => boolean;
  readonly isDurable: () => boolean;
  /** This server is a master with a replica that may be able to take over. */
  readonly isPossible: () => boolean;
  /** Lets the shutdown go on at the end of this turn. */
  readonly onEnd: () => void;
}

export function shutdownSwitchover(
  server: Pick<Server, 'config' | 'log' | 'shutdown'>,
  facts: SwitchoverFacts,
): ShutdownParticipant {
  const { config, log } = server;
  let hasBegun = false;
  // In the middle of a FAILOVER this server is a replica already, and its successor is no master yet.
  const isDue = ({ failover = false }: ShutdownOptions): boolean =>
    (failover || (facts.isDurable() && config.values['shutdown-hand-over'])) &&
    (facts.isPossible() || facts.strategy().isInProgress);
  const beginIfDue = (options: ShutdownOptions): void => {
    if (!isDue(options)) return;
    log.notice('Switching over to a replica before the shutdown.');
    hasBegun = true;
    if (facts.strategy().isInProgress) return;
    facts.strategy().begin((error) => {
      if (error !== null) log.warning(`This server shuts down as a master: ${error}.`);
      facts.onEnd();
    });
  };
  return {
    isReady(options) {
      // An earlier shutdown may have been aborted, or may have failed.
      if (server.shutdown.remainingMs === null) hasBegun = false;
      return hasBegun ? !facts.strategy().isInProgress : !isDue(options);
    },
    waitingStarted: beginIfDue,
    // A replica that was still connecting may be able to take over by now.
    waitingContinues(options) {
      if (!hasBegun) beginIfDue(options);
    },
    isPreparing: () => facts.strategy().isProbing === true,
    report({ failover = false }) {
      if (!failover || hasBegun || !facts.isMaster()) return;
      const reason = facts.isPossible() ? 'the shutdown may not wait' : 'no replica can take over';
      log.warning(`This server shuts down as a master: ${reason}.`);
    },
  };
}
