/**
 * Shuts the server down at SIGTERM and SIGINT, with the options of `shutdown-on-sigterm` and `shutdown-on-sigint`.
 * SIGHUP is ignored, because the server continues when its terminal is closed.
 */

import type { ServerConfig } from '../../base/config/server-config.js';
import type { Logger } from '../../base/log/logger.js';
import type { Processes } from '../../base/platform/platform.js';
import { shutdownOptionsOf, type Shutdown } from '../../engine/server/shutdown.js';

/** A second SIGINT makes the process exit immediately. */
export function shutDownOnSignals(
  shutdown: Pick<Shutdown, 'schedule' | 'isInProgress'>,
  config: ServerConfig,
  processes: Pick<Processes, 'onSignal' | 'exit'>,
  log: Logger,
): void {
  processes.onSignal('SIGHUP', () => undefined);
  processes.onSignal('SIGTERM', () => {
    log.warning('Received SIGTERM scheduling shutdown...');
    shutdown.schedule(shutdownOptionsOf(config.values['shutdown-on-sigterm']));
  });
  processes.onSignal('SIGINT', () => {
    if (shutdown.isInProgress) {
      log.warning('You insist... exiting now.');
      processes.exit(1);
      return;
    }
    log.warning('Received SIGINT scheduling shutdown...');
    shutdown.schedule(shutdownOptionsOf(config.values['shutdown-on-sigint']));
  });
}
