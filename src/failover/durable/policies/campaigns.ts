/** The campaigns that all policies use: that of a requested promotion, and that of a master. */
import { answersFor, type GroupAnswer } from '../answer.js';
import { defeat, type Defeat, type Outcome } from '../candidacy.js';
import { savingDelayMs } from '../disk-pace.js';
import { membershipsOf, type GroupRecord } from '../group-record.js';
import type { Campaign, Core, Objection, Tally } from '../policy.js';
import { membersNeeded } from '../quorum.js';
import type { Moment, Step } from '../steps.js';
import { lacksWorkingDisks, type SuccessionRefusal } from '../succession.js';
import { compareTerms, NO_TERM } from '../term.js';

const RETRIES = 5;

export const MASTER_IN_CONTACT: SuccessionRefusal = { kind: 'master-in-contact' };

/** The default campaign: the candidate requests votes as soon as it can win. */
abstract class BaseCampaign implements Campaign {
  readonly retries: number = RETRIES;

  constructor(
    protected readonly core: Core,
    readonly isTentative = false,
  ) {}

  /**
   * The candidate yields to a master that was just elected in a term of which it has no record. The exception is a master whose disk fails,
   * which may be unable to claim its slots or to step down.
   */
  yieldsTo(own: GroupAnswer, master: GroupAnswer): boolean {
    return (
      master.cannotSave !== true &&
      compareTerms(master.record?.term ?? NO_TERM, own.record?.term ?? NO_TERM) > 0
    );
  }

  haveRivalsFailed(_nowMs: number): boolean {
    return false;
  }

  concede(_step: Step, { poll }: Tally, why: SuccessionRefusal): Defeat {
    return defeat(why, poll);
  }

  objection(_step: Step, _tally: Tally): Objection {
    return null;
  }

  conclude(_step: Step, outcome: Outcome): void {
    this.core.refusal = outcome.kind === 'won' ? null : outcome.why;
    this.core.timer.behindAtMs = null;
  }
}

/** The campaign of a server that an operator or a sentinel has chosen. */
export class OrderedCampaign extends BaseCampaign {
  override conclude(step: Step, outcome: Outcome): void {
    super.conclude(step, outcome);
    this.core.wasOrdered = outcome.kind === 'won';
    if (outcome.kind === 'lost' && outcome.why.kind === 'behind') this.core.timer.behindAtMs = step.nowMs;
  }
}

/** The campaign of a master that does not know whether it still leads. */
export class IncumbentCampaign extends BaseCampaign {
  override yieldsTo(own: GroupAnswer, master: GroupAnswer): boolean {
    return master.cannotSave !== true && compareTerms(master.promised, own.promised) >= 0;
  }
}

/** A campaign in which any successor will do, so the candidate yields to its rivals. */
export class YieldingCampaign extends BaseCampaign {
  override readonly retries = 0;

  override objection({ nowMs }: Step, { poll, record, own, peers }: Tally): Objection {
    // A vote that too few voters can persist elects nobody, and would stop a master that may still accept writes.
    if (lacksWorkingDisks(record, [own, ...peers])) {
      if (!poll.isComplete) return 'wait';
      if (peers.some(({ isMaster }) => isMaster)) return defeat({ kind: 'too-few-disks' }, poll);
    }
    // On slow disks the candidate that this server has voted for needs longer than the usual wait, so keep deferring to it.
    const delayMs = savingDelayMs([own, ...peers]);
    if (delayMs > 0 && this.core.timer.awaitsCandidate(nowMs, delayMs))
      return defeat({ kind: 'outbid', by: own.promised, isMaster: false });
    return null;
  }
}

export function isMachineSilent({ facts }: Moment): boolean {
  return (facts.machineSilentInMs ?? Infinity) <= 0;
}

/** Whether so many members have lost the master that it cannot acknowledge writes, and that they can go on without it. */
export function haveLostMaster(record: GroupRecord, answers: readonly GroupAnswer[]): boolean {
  return membershipsOf(record).every((membership) => {
    const lost = membership.members.filter(({ id }) =>
      answers.some((answer) => answersFor(answer, id) && answer.hasLostMaster === true),
    );
    return lost.length >= membersNeeded(membership);
  });
}
