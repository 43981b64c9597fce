/**
 * The policy of the servers of a shard without `cluster-shard-elections`. The cluster decides when they campaign and whom they follow,
 * because a master needs the cluster's votes for its slots.
 */
import { defeat, type Defeat } from '../candidacy.js';
import type { GroupRecord } from '../group-record.js';
import type { Campaign, Objection, Tally } from '../policy.js';
import type { Poll } from '../poll.js';
import type { CampaignRequest, Moment, Step } from '../steps.js';
import type { SuccessionRefusal } from '../succession.js';
import { BasePolicy } from './base.js';
import {
  haveLostMaster,
  isMachineSilent,
  MASTER_IN_CONTACT,
  OrderedCampaign,
  YieldingCampaign,
} from './campaigns.js';

export class ShardPolicy extends BasePolicy {
  hasLostMaster({ facts }: Moment): boolean {
    return facts.hasLostMaster;
  }

  watchMaster(): null {
    // The timer may be left from a time with shard elections.
    this.core.timer.pollAtMs = Infinity;
    return null;
  }

  override campaignOnRequest({ cause }: CampaignRequest): Campaign {
    switch (cause) {
      case 'ordered':
        return new ManualCampaign(this.core);
      case 'master-failed':
        return new FailedMasterCampaign(this.core);
      case 'master-lost':
        return new LostMasterCampaign(this.core);
    }
  }

  override masterBehind(): null {
    return null;
  }

  followWinner(): boolean {
    return false;
  }

  override followLongerReplica(): void {}
}

/** CLUSTER FAILOVER has had its reply, so no caller waits for the pre-vote. */
class ManualCampaign extends OrderedCampaign {
  onPreVote(poll: Poll): void {
    poll.awaitFirstAnswer();
  }
}

class FailedMasterCampaign extends YieldingCampaign {
  onPreVote(poll: Poll): void {
    poll.awaitFirstAnswer();
  }
}

/** The campaign of a replica that alone says that the master is gone. Enough other members must say so too. */
class LostMasterCampaign extends FailedMasterCampaign {
  override concede(step: Step, tally: Tally, why: SuccessionRefusal): Defeat {
    if (why.kind === 'behind' && !isAgreed(step, tally, tally.search.record))
      return defeat(MASTER_IN_CONTACT);
    return super.concede(step, tally, why);
  }

  override objection(step: Step, tally: Tally): Objection {
    if (isAgreed(step, tally, tally.record)) return super.objection(step, tally);
    const { poll, search } = tally;
    const awaitsAnswers = isMachineSilent(step)
      ? search.awaitsPresentVoter(step, poll, this.core.follower.masterId)
      : !poll.isComplete;
    return awaitsAnswers ? 'wait' : defeat(MASTER_IN_CONTACT);
  }
}

function isAgreed({ facts }: Step, { own, peers }: Tally, record: GroupRecord): boolean {
  return haveLostMaster(record, [{ ...own, hasLostMaster: facts.hasLostMaster }, ...peers]);
}
