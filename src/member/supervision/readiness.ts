/**
 * Decides whether one server and its components are ready. It becomes ready only when it is fully healthy, and stays ready through a
 * failover.
 */
import type { LocalView } from '../decisions/local-view.js';
import type { Condition } from '../controllers/controller.js';
import { ConditionTimer } from '../model/condition-timer.js';
import type { Deadlines } from '../model/schedule.js';
import type { MemberSettings } from '../model/settings.js';
import { ELECTION_MS, FAILOVER_MARGIN_MS, PEER_TIMEOUT_MS } from '../times.js';

interface OwnState {
  readonly hasAllParts: boolean;
  /** The server may lack a change of users or settings. */
  readonly isGateClosed: boolean;
}

export class Readiness {
  isReady = false;
  private readonly conditions: ConditionTimer<'unready' | 'cut off' | 'apart'>;

  constructor(
    deadlines: Deadlines,
    private readonly settings: MemberSettings,
  ) {
    this.conditions = new ConditionTimer(deadlines);
  }

  judge(
    local: LocalView,
    { works, isAcknowledged }: Condition,
    { hasAllParts, isGateClosed }: OwnState,
  ): void {
    const { groupView, own } = local;
    const { downAfterMs, list } = this.settings;
    const isLate = this.conditions.hasHeld('unready', !works, downAfterMs + FAILOVER_MARGIN_MS);
    // A member without a majority becomes unready sooner, because no failover would help it. A group of two is exempt, because it loses its
    // majority whenever one member restarts.
    const isInMinority = !works && !groupView.hasMajority && list.names.length > 2;
    const isCutOff = this.conditions.hasHeld(
      'cut off',
      isInMinority,
      Math.max(0, downAfterMs - PEER_TIMEOUT_MS),
    );
    const isApart = this.conditions.hasHeld('apart', !works && groupView.isApartFromMaster(own), ELECTION_MS);
    const isWell = this.isReady ? !isLate && !isCutOff && !isApart : works && isAcknowledged && !isGateClosed;
    this.isReady = hasAllParts && isWell && !local.isLeftOut;
  }
}
