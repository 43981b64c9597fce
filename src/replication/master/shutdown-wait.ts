/** Delays a shutdown until the replicas have all writes, and logs the replicas that still lag after the timeout. */
import type { Server } from '../../engine/server/server.js';
import type { ShutdownParticipant } from '../../engine/server/shutdown.js';
import type { History } from '../stream/history.js';
import { lagSeconds, type Replicas } from './replicas.js';

/** @param isMaster a replica does not wait, because its own replicas can get the writes from its master */
export function replicationShutdownWait(
  server: Server,
  history: History,
  replicas: Replicas,
  isMaster: () => boolean,
): ShutdownParticipant {
  return {
    isReady() {
      if (!isMaster()) return true;
      for (const session of replicas.all()) {
        if (session.isOnline && session.ackOffset < history.stream.lastWriteOffset) return false;
      }
      return true;
    },
    // Acknowledgements that are requested at the end of a turn are not sent while writes are paused, as in a shutdown.
    // A replica must add nothing to the stream of its master.
    waitingStarted() {
      if (isMaster()) history.stream.appendAckRequest();
    },
    report() {
      if (isMaster() && replicas.count > 0) describeReplicas(server, history, replicas);
    },
  };
}

function describeReplicas(server: Server, history: History, replicas: Replicas): void {
  let inSync = 0;
  for (const session of replicas.all()) {
    if (session.ackOffset >= history.stream.lastWriteOffset) {
      inSync++;
      continue;
    }
    const lag = session.isOnline ? lagSeconds(session, server.steadyNowMs) : 0;
    server.log.notice(
      `Lagging replica ${session.name} reported offset ${history.offset - session.ackOffset} behind master, ` +
        `lag=${lag}, state=${session.stateName}.`,
    );
  }
  server.log.notice(`${inSync} of ${replicas.count} replicas are in sync when shutting down.`);
}
