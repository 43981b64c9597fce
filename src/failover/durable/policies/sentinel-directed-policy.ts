/**
 * The policy of a group whose failovers are directed by sentinels or operators. A replica takes over by itself only if they have chosen a
 * server that cannot win, or would do so after restarts.
 */
import { addressesOf, isSameAddress } from '../addresses.js';
import { hasOrHadId, type VoterStatus } from '../voter-status.js';
import { defeat } from '../candidacy.js';
import type { ElectionLoss } from '../election-outcome.js';
import { follow, type FollowingRefusal } from '../master-acceptance-rules.js';
import { allMembers, formatAddress, type MemberAddress } from '../membership-record.js';
import { compareHistories } from '../history-position.js';
import type { Campaign, PreVoteTally, Step } from '../election-policy.js';
import type { PollResponse, MemberPoll } from '../member-poll.js';
import type { TimedFacts } from '../server-facts.js';
import type { ElectionRefusal } from '../election-rule.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from '../term.js';
import { BasePolicy } from './base-policy.js';
import type { MachineView } from '../machine-view.js';
import { MASTER_IN_CONTACT } from './campaigns.js';
import { hasFoundMaster, isMasterGone, AutonomousCampaign, type PollOutcome } from './autonomous-campaign.js';

export class SentinelDirectedPolicy extends BasePolicy {
  hasLostMaster(context: TimedFacts): boolean {
    const { machine } = this;
    return machine.leader === null && !machine.isCampaigning && isWithoutMaster(machine, context);
  }

  watchMaster(step: Step): Campaign | null {
    const { timer, follower } = this.machine;
    // If this server was sent to another group, a master of this one would be a second master.
    const staysReplica = step.facts.isLinkUp || follower.isSentToWorkingGroup;
    timer.pollAtMs = staysReplica ? Infinity : Math.min(timer.pollAtMs, step.nowMs + this.pollIntervalMs);
    return step.nowMs >= timer.pollAtMs ? new PassedOverCampaign(this.machine) : null;
  }

  followWinner({ actions }: Step, lost: ElectionLoss): boolean {
    if (!hasFoundMaster(lost) || lost.master === null) return false;
    const { address } = lost.master;
    const reason = `This server was replaced as master by ${formatAddress(address)}, and follows it.`;
    actions.push({ do: 'follow', master: address, reason });
    return true;
  }
}

export class PassedOverCampaign extends AutonomousCampaign {
  onPreVote(poll: MemberPoll): void {
    poll.awaitFirstResponse();
  }

  /** A replica that only polls must not start to catch up from another one. */
  override concede(step: Step, tally: PreVoteTally, why: ElectionRefusal): ElectionLoss {
    return defeat(why.kind === 'behind' && !this.isNeeded(step, tally) ? MASTER_IN_CONTACT : why, tally.poll);
  }

  protected isWithoutMaster(context: TimedFacts): boolean {
    return isWithoutMaster(this.machine, context);
  }

  protected needsMaster(_step: Step, responses: PollOutcome): boolean {
    const { record, self, peers, wiped } = responses;
    // If the sentinels have pointed all other servers at this one, they consider it the master and never promote it.
    const isMistakenForMaster =
      wiped.includes(record.master) &&
      peers.length > 0 &&
      peers.every(({ masterId }) => masterId === self.id);
    return (
      isMistakenForMaster ||
      isPassedOver(
        self,
        peers,
        isMasterGone(responses) || (hasOrHadId(self, record.master) && peers.length > 0),
      )
    );
  }

  protected stayReplica(step: Step, lost: ElectionLoss): void {
    if (hasFoundMaster(lost) && lost.master !== null)
      followMissedMaster(step, this.machine.status(step), lost.master, this.machine.follower.refusal);
  }
}

/**
 * Sentinels or operators decide whether a silent master has failed, so a replica considers itself without a master only if it has had none
 * since its start.
 */
function isWithoutMaster({ timer }: MachineView, { nowMs, facts }: TimedFacts): boolean {
  return !timer.awaitsCandidate(nowMs) && (facts.master === null || timer.contactAtMs === -Infinity);
}

/**
 * Whether a group that sentinels or operators direct would stay without a master: they have chosen a server that cannot win, or have none
 * to choose. They may not know this server, or mistake it for the old master. Stock sentinels cannot learn that, so the servers must.
 * @param isVacant the recorded master is gone, or is this replica
 */
function isPassedOver(self: VoterStatus, peers: readonly VoterStatus[], isVacant: boolean): boolean {
  const isEarlier = (term: Term): boolean => compareTerms(term, self.record?.term ?? NO_TERM) < 0;
  const hasCurrentMaster = peers.some(
    (peer) => !isEarlier(peer.promised) && (peer.isMaster || peer.isFollowing),
  );
  if (hasCurrentMaster && peers.some(({ isMaster }) => isMaster)) return false;
  // A master of an earlier term can never serve again, whether it has noticed that or not.
  const isReplaced = ({ isMaster, isIncumbent, record }: VoterStatus): boolean =>
    isMaster || (isIncumbent === true && record !== null && isEarlier(record.term));
  const isWrongChoice = (peer: VoterStatus): boolean =>
    (!hasCurrentMaster && isReplaced(peer)) ||
    (peer.wasBehind === true && compareHistories(peer.history, self.history) < 0);
  return peers.some(isWrongChoice) || (isVacant && sentinelsLackCandidate(self, peers));
}

/** Sentinels choose no server that has just restarted, and none that has replaced a lost master. */
function sentinelsLackCandidate(self: VoterStatus, peers: readonly VoterStatus[]): boolean {
  const hasRestarted = ({ isRestored }: VoterStatus): boolean => isRestored === true;
  return (
    hasRestarted(self) ||
    (peers.some(hasRestarted) && peers.every((peer) => hasRestarted(peer) || peer.record === null))
  );
}

/**
 * A replica keeps its configured master, unless it has missed a change of master. This is the only way for replicas that follow each other
 * in a cycle to find the master, and, without sentinels, for those that were down during a switchover.
 */
function followMissedMaster(
  step: Step,
  self: VoterStatus,
  leading: PollResponse,
  refusal: FollowingRefusal | null,
): void {
  const { master } = step.facts;
  const { address, status } = leading;
  if (master === null || isSameAddress(address, master)) return;
  // The link is also down during a full synchronization with the right master.
  const isLost = self.masterId !== status.promised.owner && hasMissedNewMaster(self, master, leading);
  if (refusal === 'not-leading' || isLost) follow(step, address);
}

/**
 * Whether the leader is another member than the one that this replica considers its master. A former master that is gone cannot report
 * that. The configured address may be an alias, and then stands for the master of the record.
 */
function hasMissedNewMaster(self: VoterStatus, configured: MemberAddress, leading: PollResponse): boolean {
  const { record } = self;
  if (record === null) return false;
  const members = allMembers(record);
  if (!members.some(({ id }) => hasOrHadId(self, id))) return false;
  const idAt = (address: MemberAddress): MemberId | undefined =>
    members.find((member) =>
      addressesOf(record, [member], configured.host).some((each) => isSameAddress(each, address)),
    )?.id;
  // The leader may have moved since the record.
  const leader = idAt(leading.address) ?? members.find(({ id }) => hasOrHadId(leading.status, id))?.id;
  return leader !== undefined && leader !== (idAt(configured) ?? record.master);
}
