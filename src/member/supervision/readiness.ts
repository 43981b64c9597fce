/**
 * Decides whether one server and its components are ready. It becomes ready only when it is fully healthy, and stays ready through a
 * failover.
 */
import type { LocalGroupView } from '../decisions/local-group-view.js';
import type { ReconcileResult } from '../controllers/controller.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import type { Deadlines } from '../model/reconcile-scheduler.js';
import type { MemberSettings } from '../model/settings.js';
import { ELECTION_MS, FAILOVER_MARGIN_MS, PEER_TIMEOUT_MS } from '../timeouts.js';

interface LocalState {
  readonly hasAllComponents: boolean;
  /** The server may lack a change of users or settings. */
  readonly isGateClosed: boolean;
}

export class Readiness {
  isReady = false;
  private readonly conditionTimer: StatusConditionTimer<'unready' | 'cut off' | 'apart'>;

  constructor(
    deadlines: Deadlines,
    private readonly settings: MemberSettings,
  ) {
    this.conditionTimer = new StatusConditionTimer(deadlines);
  }

  update(
    local: LocalGroupView,
    { isServing, isAcknowledged }: ReconcileResult,
    { hasAllComponents, isGateClosed }: LocalState,
  ): void {
    const { groupView, localServer } = local;
    const { downAfterMs, list } = this.settings;
    const isLate = this.conditionTimer.hasHeld('unready', !isServing, downAfterMs + FAILOVER_MARGIN_MS);
    // A member without a majority becomes unready sooner, because no failover would help it. A group of two is exempt, because it loses its
    // majority whenever one member restarts.
    const isInMinority = !isServing && !groupView.hasMajority && list.names.length > 2;
    const isCutOff = this.conditionTimer.hasHeld(
      'cut off',
      isInMinority,
      Math.max(0, downAfterMs - PEER_TIMEOUT_MS),
    );
    const isCutOffFromMaster = this.conditionTimer.hasHeld(
      'apart',
      !isServing && groupView.isCutOffFromMaster(localServer),
      ELECTION_MS,
    );
    const isHealthy = this.isReady
      ? !isLate && !isCutOff && !isCutOffFromMaster
      : isServing && isAcknowledged && !isGateClosed;
    this.isReady = hasAllComponents && isHealthy && !local.isStale;
  }
}
