/** The stream that is kept for lagging replicas, as memory that a server under pressure can release (engine/server/memory/pressure.ts). */
import type { ReleasableMemory } from '../../engine/server/memory/pressure.js';
import type { Server } from '../../engine/server/server.js';
import type { OutgoingStream } from '../stream/outgoing-stream.js';
import type { ReplicaSession } from './replica-session.js';
import { lagSeconds, type Replicas } from './replicas.js';

/** Less memory than this beyond the backlog is the usual lag, and is not worth a resynchronization or a garbage collection. */
const MIN_LAG_BYTES = 8 * 1024 * 1024;

export class LaggingReplicas implements ReleasableMemory {
  constructor(
    private readonly server: Pick<Server, 'config' | 'log' | 'ports' | 'statistics' | 'steadyNowMs'>,
    private readonly stream: OutgoingStream,
    private readonly replicas: Replicas,
  ) {}

  countedBytes(): number {
    return 0;
  }

  release(): boolean {
    const { server, stream } = this;
    const dropped = this.replicas.receivers.filter((session) => this.isDispensable(session));
    // Check again for each replica, because each disconnection may make the others indispensable.
    for (const session of dropped.sort((a, b) => b.pendingBytes - a.pendingBytes)) {
      if (!this.isDispensable(session)) continue;
      server.statistics.outputLimitDisconnections++;
      server.log.warning(
        `Disconnecting replica ${session.name}, because memory is short and it is ${session.pendingBytes} bytes behind.`,
      );
      session.client.close();
    }
    const { backlog } = stream;
    if (backlog === null || (dropped.length === 0 && backlog.overflowBytes < MIN_LAG_BYTES)) return false;
    return backlog.releaseOverflow() || dropped.length > 0;
  }

  private isDispensable(session: ReplicaSession): boolean {
    const { config, steadyNowMs } = this.server;
    // The lag of a durable group's write quorum is exempt, so a replica that writes wait for has no lag left to count.
    const lagBytes = session.pendingBytes - this.server.ports.replication.exemptOutputBytes(session.client);
    if (lagBytes < config.values['repl-backlog-size'] + MIN_LAG_BYTES) return false;
    const maxLagSeconds = config.values['min-replicas-max-lag'];
    const isGood =
      session.isOnline && !session.options.isFollower && lagSeconds(session, steadyNowMs) <= maxLagSeconds;
    return (
      !isGood || this.replicas.countGood(maxLagSeconds, steadyNowMs) > config.values['min-replicas-to-write']
    );
  }
}
