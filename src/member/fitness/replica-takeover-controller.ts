/**
 * Makes this member's replica replace a master with bad links. The replica takes the initiative, because the master may not receive the
 * reports, and so cannot be asked to switch over.
 */
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import type { Takeover } from '../../instance/administration/replica-takeover-command.js';
import type { ServerProcess } from '../components/server-process.js';
import { rankSuccessors, type ServerFitness } from '../decisions/master-fitness.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import type { MemberName } from '../model/member-list.js';
import { hasReached, type Deadlines } from '../model/reconcile-scheduler.js';
import { ELECTION_MS, MAX_RETRY_DELAY_MS, TAKEOVER_STAGGER_MS, UNRELIABLE_MASTER_MS } from '../timeouts.js';
import type { LinkLatencyMonitor } from './link-latency-monitor.js';

export class ReplicaTakeoverController {
  /** The term of the last master that this replica has tried to replace. */
  attemptedTerm: number | null = null;
  private readonly conditionTimer: StatusConditionTimer<'unreliable' | 'turn'>;
  private attemptedAtMs = -Infinity;
  private backoffMs = 0;

  constructor(
    private readonly deadlines: Deadlines,
    private readonly meter: Pick<LinkLatencyMonitor, 'isMasterHeard'>,
  ) {
    this.conditionTimer = new StatusConditionTimer(deadlines);
  }

  reconcile(
    local: LocalGroupView,
    server: ServerProcess,
    master: MemberName | null,
    servers: readonly ServerFitness[],
  ): void {
    const { conditionTimer, deadlines } = this;
    const { localServer, links, shard } = local;
    const rank = master === null ? -1 : rankSuccessors(master, servers, links).indexOf(localServer.name);
    const isUnreachable = master !== null && links.isUnreachable(master);
    const hasLasted = conditionTimer.hasHeld('unreliable', rank >= 0, UNRELIABLE_MASTER_MS);
    const isDue =
      rank >= 0 && (isUnreachable || hasLasted) && hasReached(deadlines, this.attemptedAtMs + this.backoffMs);
    // Replicas try in the order of their rank, because the best one may lack the last writes, and lose.
    if (
      !conditionTimer.isDue('turn', isDue, rank * TAKEOVER_STAGGER_MS) ||
      master === null ||
      localServer.view === null
    )
      return;

    const nowMs = deadlines.monotonicMs();
    const isRepetition = nowMs - this.attemptedAtMs < 2 * MAX_RETRY_DELAY_MS;
    this.backoffMs = isRepetition ? Math.min(MAX_RETRY_DELAY_MS, 2 * this.backoffMs) : ELECTION_MS / 2;
    this.attemptedAtMs = nowMs;
    this.attemptedTerm = localServer.view.term;
    // The master is known to be alive if it is reachable, or if it reports that it has lost its replicas, which only a running server can
    // notice.
    const isMasterAlive =
      !isUnreachable ||
      this.meter.isMasterHeard ||
      (shard.viewOf(master) !== null && !shard.isInSync(master));
    const takeover: Takeover = { term: localServer.view.term, isMasterAlive };
    server.sendCommand([MEMBER_COMMAND, 'TAKEOVER', JSON.stringify(takeover)]);
    deadlines.wakeAt?.(nowMs + this.backoffMs);
  }
}
