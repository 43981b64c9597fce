/**
 * The policy of the servers of a shard without `cluster-shard-elections`. The cluster decides when they campaign and whom they follow,
 * because a master needs the cluster's votes for its slots.
 */
import { defeat } from '../candidacy.js';
import type { ElectionLoss } from '../election-outcome.js';
import type { GroupRecord } from '../membership-record.js';
import type { Campaign, CampaignBlocker, PreVoteTally, Step } from '../election-policy.js';
import type { MemberPoll } from '../member-poll.js';
import type { CampaignRequest } from '../state-machine-types.js';
import type { TimedFacts } from '../server-facts.js';
import type { ElectionRefusal } from '../election-rule.js';
import { BasePolicy } from './base-policy.js';
import {
  haveLostMaster,
  isMachineSilent,
  MASTER_IN_CONTACT,
  RequestedCampaign,
  YieldingCampaign,
} from './campaigns.js';

export class ShardPolicy extends BasePolicy {
  hasLostMaster({ facts }: TimedFacts): boolean {
    return facts.hasLostMaster;
  }

  watchMaster(): null {
    // The timer may be left from a time with shard elections.
    this.machine.timer.pollAtMs = Infinity;
    return null;
  }

  override campaignOnRequest({ cause }: CampaignRequest): Campaign {
    switch (cause) {
      case 'ordered':
        return new ManualCampaign(this.machine);
      case 'master-failed':
        return new FailedMasterCampaign(this.machine);
      case 'master-lost':
        return new LostMasterCampaign(this.machine);
    }
  }

  override masterBeyondUpstream(): null {
    return null;
  }

  followWinner(): boolean {
    return false;
  }

  override followLongerReplica(): void {}
}

/** CLUSTER FAILOVER has had its reply, so no caller waits for the pre-vote. */
class ManualCampaign extends RequestedCampaign {
  onPreVote(poll: MemberPoll): void {
    poll.awaitFirstResponse();
  }
}

class FailedMasterCampaign extends YieldingCampaign {
  onPreVote(poll: MemberPoll): void {
    poll.awaitFirstResponse();
  }
}

/** The campaign of a replica that alone says that the master is gone. Enough other members must say so too. */
class LostMasterCampaign extends FailedMasterCampaign {
  override concede(step: Step, tally: PreVoteTally, why: ElectionRefusal): ElectionLoss {
    if (why.kind === 'behind' && !isAgreed(step, tally, tally.search.record))
      return defeat(MASTER_IN_CONTACT);
    return super.concede(step, tally, why);
  }

  override blocker(step: Step, tally: PreVoteTally): CampaignBlocker {
    if (isAgreed(step, tally, tally.record)) return super.blocker(step, tally);
    const { poll, search } = tally;
    const awaitsResponses = isMachineSilent(step)
      ? search.awaitsPresentVoter(step, poll, this.machine.follower.masterId)
      : !poll.isComplete;
    return awaitsResponses ? 'wait' : defeat(MASTER_IN_CONTACT);
  }
}

function isAgreed({ facts }: Step, { self, peers }: PreVoteTally, record: GroupRecord): boolean {
  return haveLostMaster(record, [{ ...self, hasLostMaster: facts.hasLostMaster }, ...peers]);
}
