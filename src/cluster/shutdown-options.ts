/** Valkey's SHUTDOWN SAFE, which refuses the shutdown of a master that still owns slots. */
import type { Logger } from '../base/log/logger.js';
import type { ShutdownParticipant } from '../engine/server/shutdown.js';
import type { ClusterView } from './view/cluster-view.js';

export function slotOwnerAtShutdown(view: ClusterView, log: Logger): ShutdownParticipant {
  return {
    finish({ safe = false }, done) {
      const ownsSlots = view.myself.isMaster && view.myself.slots.size > 0;
      if (ownsSlots && safe) log.warning('The shutdown is not safe, because this master has slots.');
      done(!(ownsSlots && safe));
    },
  };
}
