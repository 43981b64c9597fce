/**
 * The policy of a group whose failovers are directed by sentinels or operators. A replica takes over by itself only if they have chosen a
 * server that cannot win, or would do so after restarts.
 */
import { addressesOf, isSameAddress } from '../addresses.js';
import { answersFor, type GroupAnswer } from '../answer.js';
import { defeat, type Defeat } from '../candidacy.js';
import { follow, type FollowingRefusal } from '../following.js';
import { allMembers, formatAddress, type MemberAddress } from '../group-record.js';
import { compareHistories } from '../history.js';
import type { Campaign, Core, Tally } from '../policy.js';
import type { AddressedAnswer, Poll } from '../poll.js';
import type { Moment, Step } from '../steps.js';
import type { SuccessionRefusal } from '../succession.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from '../term.js';
import { BasePolicy } from './base.js';
import { MASTER_IN_CONTACT } from './campaigns.js';
import { hasFoundMaster, isMasterGone, UnorderedCampaign, type Answers } from './unordered-campaign.js';

export class DirectedPolicy extends BasePolicy {
  hasLostMaster(moment: Moment): boolean {
    const { core } = this;
    return core.leader === null && !core.isCampaigning && isWithoutMaster(core, moment);
  }

  watchMaster(step: Step): Campaign | null {
    const { timer, follower } = this.core;
    // If this server was sent to another group, a master of this one would be a second master.
    const staysReplica = step.facts.isLinkUp || follower.isSentToWorkingGroup;
    timer.pollAtMs = staysReplica ? Infinity : Math.min(timer.pollAtMs, step.nowMs + this.pollIntervalMs);
    return step.nowMs >= timer.pollAtMs ? new PassedOverCampaign(this.core) : null;
  }

  followWinner({ actions }: Step, lost: Defeat): boolean {
    if (!hasFoundMaster(lost) || lost.master === null) return false;
    const { address } = lost.master;
    const reason = `This server was replaced as master by ${formatAddress(address)}, and follows it.`;
    actions.push({ do: 'follow', master: address, reason });
    return true;
  }
}

export class PassedOverCampaign extends UnorderedCampaign {
  onPreVote(poll: Poll): void {
    poll.awaitFirstAnswer();
  }

  /** A replica that only polls must not start to catch up from another one. */
  override concede(step: Step, tally: Tally, why: SuccessionRefusal): Defeat {
    return defeat(why.kind === 'behind' && !this.isNeeded(step, tally) ? MASTER_IN_CONTACT : why, tally.poll);
  }

  protected isWithoutMaster(moment: Moment): boolean {
    return isWithoutMaster(this.core, moment);
  }

  protected needsMaster(_step: Step, answers: Answers): boolean {
    const { record, own, peers, wiped } = answers;
    // Sentinels that have pointed all others at this server consider it the master, so they never promote it.
    const isTakenForMaster =
      wiped.includes(record.master) && peers.length > 0 && peers.every(({ masterId }) => masterId === own.id);
    return (
      isTakenForMaster ||
      isPassedOver(own, peers, isMasterGone(answers) || (answersFor(own, record.master) && peers.length > 0))
    );
  }

  protected stayReplica(step: Step, lost: Defeat): void {
    if (hasFoundMaster(lost) && lost.master !== null)
      followMissedMaster(step, this.core.answer(step), lost.master, this.core.follower.refusal);
  }
}

/**
 * Sentinels or operators decide whether a silent master has failed, so a replica considers itself without a master only if it has had none
 * since its start.
 */
function isWithoutMaster({ timer }: Core, { nowMs, facts }: Moment): boolean {
  return !timer.awaitsCandidate(nowMs) && (facts.master === null || timer.contactAtMs === -Infinity);
}

/**
 * Whether a group that sentinels or operators direct would stay without a master: they have chosen a server that cannot win, or have none
 * to choose. They may not know this server, or mistake it for the old master. Stock sentinels cannot learn that, so the servers must.
 * @param isVacant the recorded master is gone, or is this replica
 */
function isPassedOver(own: GroupAnswer, peers: readonly GroupAnswer[], isVacant: boolean): boolean {
  const isEarlier = (term: Term): boolean => compareTerms(term, own.record?.term ?? NO_TERM) < 0;
  const isServed = peers.some((peer) => !isEarlier(peer.promised) && (peer.isMaster || peer.isFollowing));
  if (isServed && peers.some(({ isMaster }) => isMaster)) return false;
  // A master of an earlier term can never serve again, whether it has noticed that or not.
  const isReplaced = ({ isMaster, isIncumbent, record }: GroupAnswer): boolean =>
    isMaster || (isIncumbent === true && record !== null && isEarlier(record.term));
  const isWrongChoice = (peer: GroupAnswer): boolean =>
    (!isServed && isReplaced(peer)) ||
    (peer.wasBehind === true && compareHistories(peer.history, own.history) < 0);
  return peers.some(isWrongChoice) || (isVacant && lacksChoice(own, peers));
}

/** Sentinels choose no server that has just restarted, and none that has replaced a lost master. */
function lacksChoice(own: GroupAnswer, peers: readonly GroupAnswer[]): boolean {
  const isBack = ({ isRestored }: GroupAnswer): boolean => isRestored === true;
  return isBack(own) || (peers.some(isBack) && peers.every((peer) => isBack(peer) || peer.record === null));
}

/**
 * A replica keeps its configured master, unless it has missed a change of master. This is the only way for replicas that follow each other
 * in a cycle to find the master, and, without sentinels, for those that were down during a switchover.
 */
function followMissedMaster(
  step: Step,
  own: GroupAnswer,
  leading: AddressedAnswer,
  refusal: FollowingRefusal | null,
): void {
  const { master } = step.facts;
  const { address, answer } = leading;
  if (master === null || isSameAddress(address, master)) return;
  // The link is also down during a full synchronisation with the right master.
  const isLost = own.masterId !== answer.promised.owner && hasMissedNewMaster(own, master, leading);
  if (refusal === 'not-leading' || isLost) follow(step, address);
}

/**
 * Whether the leader is another member than the one that this replica considers its master. A former master that is gone cannot report
 * that. The configured address may be an alias, and then stands for the master of the record.
 */
function hasMissedNewMaster(own: GroupAnswer, configured: MemberAddress, leading: AddressedAnswer): boolean {
  const { record } = own;
  if (record === null) return false;
  const members = allMembers(record);
  if (!members.some(({ id }) => answersFor(own, id))) return false;
  const idAt = (address: MemberAddress): MemberId | undefined =>
    members.find((member) =>
      addressesOf(record, [member], configured.host).some((each) => isSameAddress(each, address)),
    )?.id;
  // The leader may have moved since the record.
  const leader = idAt(leading.address) ?? members.find(({ id }) => answersFor(leading.answer, id))?.id;
  return leader !== undefined && leader !== (idAt(configured) ?? record.master);
}
