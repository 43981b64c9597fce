/** Whether a member is ready. It becomes ready only when all is well, and stays ready through a failover. */
import type { Logger } from '../log/logger.js';
import type { Clock } from '../platform/platform.js';
import { APART_MS, type Outlook } from './decisions/outlook.js';
import type { Condition } from './keepers/keeper.js';
import { Lasting } from './keepers/lasting.js';
import { PEER_TIMEOUT_MS } from './peers/peers.js';
import type { MemberSettings } from './settings.js';

/** A member stays ready for the timeout and this time, so that a failover makes no member unready. */
const GRACE_MS = 5000;

interface OwnState {
  readonly hasAllParts: boolean;
  /** The server may lack a change of users or settings. */
  readonly isInDoubt: boolean;
}

export class Readiness {
  isReady = false;
  private readonly lasting: Lasting<'unready' | 'cut off' | 'apart'>;

  constructor(
    clock: Clock,
    private readonly settings: MemberSettings,
    private readonly log: Logger,
  ) {
    this.lasting = new Lasting(clock);
  }

  judge(outlook: Outlook, { works, isAcknowledged }: Condition, { hasAllParts, isInDoubt }: OwnState): void {
    const { downAfterMs, list } = this.settings;
    const isLate = this.lasting.hasHeld('unready', !works, downAfterMs + GRACE_MS);
    // No failover helps a member without a majority. One of two members has none whenever the other restarts.
    const isInMinority = !works && !outlook.hasMajority && list.names.length > 2;
    const isCutOff = this.lasting.hasHeld(
      'cut off',
      isInMinority,
      Math.max(0, downAfterMs - PEER_TIMEOUT_MS),
    );
    const isApart = this.lasting.hasHeld('apart', !works && outlook.isApartFromMaster, APART_MS);
    const isWell = this.isReady ? !isLate && !isCutOff && !isApart : works && isAcknowledged && !isInDoubt;
    this.set(hasAllParts && isWell && !outlook.isLeftOut);
  }

  set(isReady: boolean): void {
    if (isReady !== this.isReady)
      this.log.notice(isReady ? 'This member is ready.' : 'This member is not ready.');
    this.isReady = isReady;
  }
}
