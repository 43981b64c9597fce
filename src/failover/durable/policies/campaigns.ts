/** The campaigns that all policies use: that of a requested promotion, and that of a master. */
import { hasOrHadId, type VoterStatus } from '../voter-status.js';
import { defeat } from '../candidacy.js';
import type { ElectionLoss, Outcome } from '../election-outcome.js';
import { savingDelayMs } from '../disk-latency.js';
import { membershipsOf, type GroupRecord } from '../membership-record.js';
import type { Campaign, CampaignBlocker, PreVoteTally, Step } from '../election-policy.js';
import type { MachineView } from '../machine-view.js';
import { membersNeeded } from '../quorum.js';
import type { TimedFacts } from '../server-facts.js';
import { lacksWorkingDisks, type ElectionRefusal } from '../election-rule.js';
import { compareTerms, NO_TERM } from '../term.js';

const RETRIES = 5;

export const MASTER_IN_CONTACT: ElectionRefusal = { kind: 'master-in-contact' };

/** The default campaign: the candidate requests votes as soon as it can win. */
abstract class BaseCampaign implements Campaign {
  readonly retries: number = RETRIES;

  constructor(
    protected readonly machine: MachineView,
    readonly isTentative = false,
  ) {}

  /**
   * The candidate yields to a master that was just elected in a term of which it has no record. The exception is a master whose disk fails,
   * which may be unable to claim its slots or to step down.
   */
  yieldsTo(self: VoterStatus, master: VoterStatus): boolean {
    return (
      master.cannotSave !== true &&
      compareTerms(master.record?.term ?? NO_TERM, self.record?.term ?? NO_TERM) > 0
    );
  }

  haveRivalsFailed(_nowMs: number): boolean {
    return false;
  }

  concede(_step: Step, { poll }: PreVoteTally, why: ElectionRefusal): ElectionLoss {
    return defeat(why, poll);
  }

  blocker(_step: Step, _tally: PreVoteTally): CampaignBlocker {
    return null;
  }

  conclude(_step: Step, outcome: Outcome): void {
    this.machine.refusal = outcome.kind === 'won' ? null : outcome.why;
    this.machine.timer.behindAtMs = null;
  }
}

/** The campaign of a server that an operator or a sentinel has chosen. */
export class RequestedCampaign extends BaseCampaign {
  override conclude(step: Step, outcome: Outcome): void {
    super.conclude(step, outcome);
    this.machine.wasPromotedOnRequest = outcome.kind === 'won';
    if (outcome.kind === 'lost' && outcome.why.kind === 'behind') this.machine.timer.behindAtMs = step.nowMs;
  }
}

/** The campaign of a master that does not know whether it still leads. */
export class IncumbentCampaign extends BaseCampaign {
  override yieldsTo(self: VoterStatus, master: VoterStatus): boolean {
    return master.cannotSave !== true && compareTerms(master.promised, self.promised) >= 0;
  }
}

/** A campaign in which any successor will do, so the candidate yields to its rivals. */
export class YieldingCampaign extends BaseCampaign {
  override readonly retries = 0;

  override blocker({ nowMs }: Step, { poll, record, self, peers }: PreVoteTally): CampaignBlocker {
    // A vote that too few voters can persist elects nobody, and would stop a master that may still accept writes.
    if (lacksWorkingDisks(record, [self, ...peers])) {
      if (!poll.isComplete) return 'wait';
      if (peers.some(({ isMaster }) => isMaster)) return defeat({ kind: 'too-few-disks' }, poll);
    }
    // On slow disks the candidate that this server has voted for needs longer than the usual wait, so keep deferring to it.
    const delayMs = savingDelayMs([self, ...peers]);
    if (delayMs > 0 && this.machine.timer.awaitsCandidate(nowMs, delayMs))
      return defeat({ kind: 'outbid', by: self.promised, isMaster: false });
    return null;
  }
}

export function isMachineSilent({ facts }: TimedFacts): boolean {
  return (facts.machineSilentInMs ?? Infinity) <= 0;
}

/** Whether so many members have lost the master that it cannot acknowledge writes, and that they can go on without it. */
export function haveLostMaster(record: GroupRecord, responses: readonly VoterStatus[]): boolean {
  return membershipsOf(record).every((membership) => {
    const lost = membership.members.filter(({ id }) =>
      responses.some((status) => hasOrHadId(status, id) && status.hasLostMaster === true),
    );
    return lost.length >= membersNeeded(membership);
  });
}
