/**
 * The policy of servers that elect a master by themselves (`durable-election-timeout`), as under `vedette serve`. They replace a master
 * that is silent for that time, whose machine is silent, or whose port refuses connections, and all of them follow the leader with the
 * greatest term.
 */
import { nextQuestionMs } from '../../early-suspicion.js';
import { isSameAddress } from '../addresses.js';
import type { Defeat } from '../candidacy.js';
import { follow } from '../following.js';
import { allMembers, type GroupRecord, type MemberAddress } from '../group-record.js';
import type { Campaign, Core, MasterOccasion, Tally } from '../policy.js';
import type { Poll } from '../poll.js';
import type { Moment, ReplicaLink, ServerFacts, Step } from '../steps.js';
import { lacksAnswers, type SuccessionRefusal } from '../succession.js';
import { compareTerms, NO_TERM } from '../term.js';
import { QUICK_POLL_MS, SKEW_MS } from '../times.js';
import { BasePolicy } from './base.js';
import { haveLostMaster, isMachineSilent } from './campaigns.js';
import { isMasterGone, UnorderedCampaign, type Answers } from './unordered-campaign.js';

export class ListedPolicy extends BasePolicy {
  override readonly pollIntervalMs = QUICK_POLL_MS;
  /** Since when the master's port has refused connections, or its machine has counted as silent. */
  #goneSinceMs: number | null = null;
  /** The earliest time for the next poll while the link is up and silent. */
  #repeatAtMs = -Infinity;

  override retryMs(): number {
    return QUICK_POLL_MS;
  }

  /** The master steps down after the election timeout, because replicas that still hear from it would not replace it. */
  override stepDownAtMs({ electionTimeoutMs }: ServerFacts, unableSinceMs: number): number {
    return unableSinceMs + electionTimeoutMs;
  }

  hasLostMaster(moment: Moment): boolean {
    const { core } = this;
    return core.leader?.isUnable ?? (!core.isCampaigning && isWithoutMaster(core, moment));
  }

  watchMaster(step: Step): Campaign | null {
    const { nowMs, facts } = step;
    const { timer } = this.core;
    const machineSilentAtMs = nowMs + (facts.machineSilentInMs ?? Infinity);
    const lostAtMs = Math.min(timer.contactAtMs + facts.electionTimeoutMs, machineSilentAtMs);
    timer.pollAtMs = facts.isLinkUp
      ? Math.max(lostAtMs, this.#repeatAtMs)
      : Math.min(timer.pollAtMs, nowMs + QUICK_POLL_MS);
    if (!isGone(step)) this.#goneSinceMs = null;
    else if (this.#goneSinceMs === null) timer.pollAtMs = this.#goneSinceMs = nowMs;
    return nowMs >= timer.pollAtMs ? new TimerCampaign(this.core, this) : null;
  }

  /** Whether the master was found dead only just now, so that the other voters are about to notice it too. */
  isUrgent(nowMs: number): boolean {
    return nowMs - (this.#goneSinceMs ?? -Infinity) < QUICK_POLL_MS;
  }

  /** A poll of this replica has ended without an election win. */
  notePoll({ nowMs, facts }: Step, why: SuccessionRefusal): void {
    const { timer } = this.core;
    if (facts.isLinkUp) this.#repeatAtMs = nowMs + SKEW_MS;
    // Poll again soon, because a voter may have responded just before it lost the master too.
    if (why.kind === 'master-in-contact' && this.isUrgent(nowMs) && !timer.awaitsCandidate(nowMs))
      timer.pollAtMs = this.#repeatAtMs = nextQuestionMs(this.#goneSinceMs ?? nowMs, nowMs);
  }

  /** A restarted master, or one that has lost an election, polls like any other server, and its clients do not wait for that. */
  override campaignOfMaster(occasion: MasterOccasion): Campaign {
    return occasion === 'doubt' ? super.campaignOfMaster(occasion) : new TimerCampaign(this.core, this);
  }

  override announcementAddresses(
    { peers }: ServerFacts,
    missing: readonly MemberAddress[],
    responsive: readonly ReplicaLink[],
  ): readonly MemberAddress[] {
    return [
      ...missing,
      ...peers.filter((peer) => !responsive.some(({ address }) => isSameAddress(address, peer))),
    ];
  }

  followWinner(step: Step, { master }: Defeat): boolean {
    if (master === null) return false;
    if (master.answer.record !== null) this.#followLeader(step, master.answer.record, master.address.host);
    return true;
  }

  override onLeaderAnnounced(step: Step, record: GroupRecord, peerHost: string): void {
    super.onLeaderAnnounced(step, record, peerHost);
    this.#followLeader(step, record, peerHost);
  }

  onStarted({ nowMs }: Step): void {
    this.core.timer.pollAtMs = nowMs;
  }

  /** Clears the last refusal, which nothing else would do because the timer polls no more. */
  onSynchronised(): void {
    this.core.refusal = null;
  }

  /** Disconnects the replicas, so that they do not mistake a deposed master for a working one. */
  onLeaderDeposed({ facts, actions }: Step): void {
    if (facts.mayAppend) for (const { link } of facts.replicas) actions.push({ do: 'disconnect', link });
  }

  /**
   * @param seenHost the host from which the master has responded or polled. A master does not know its own host before a replica has
   * connected.
   */
  #followLeader(step: Step, record: GroupRecord, seenHost: string): void {
    const { core } = this;
    const own = core.answer(step);
    const awaitsWinner = core.isElected || core.isCampaigning || core.timer.awaitsCandidate(step.nowMs);
    const { electionTimeoutMs, mayAppend, isLinkUp, masterSilentMs, master: followed } = step.facts;
    if (!mayAppend || record.master === own.id) return;
    const isOwnGroup = own.record === null ? followed !== null : own.record.group === record.group;
    const recorded = allMembers(record).find(({ id }) => id === record.master);
    const master = recorded?.host === '' ? { ...recorded, host: seenHost } : recorded;
    if (!isOwnGroup || master === undefined || master.host === '') return;
    // If this server has voted for a candidate that failed, its connection makes the master start a later term.
    if (compareTerms(record.term, awaitsWinner ? own.promised : (own.record?.term ?? NO_TERM)) < 0) return;
    if (isLinkUp && own.masterId === master.id && masterSilentMs < electionTimeoutMs) return;
    if (followed === null || !isSameAddress(master, followed)) follow(step, master);
    // The master's machine may have restarted, and the connection to its former process may look open.
    else step.actions.push({ do: isLinkUp ? 'reconnect' : 'hurry' });
  }
}

class TimerCampaign extends UnorderedCampaign {
  constructor(
    core: Core,
    private readonly policy: ListedPolicy,
  ) {
    super(core);
  }

  onPreVote(poll: Poll): void {
    poll.awaitFirstAnswer(QUICK_POLL_MS);
  }

  override haveRivalsFailed(nowMs: number): boolean {
    return this.core.timer.haveRivalsFailed(nowMs);
  }

  override concede(step: Step, tally: Tally, why: SuccessionRefusal): Defeat {
    this.core.timer.noteRefusal(step.nowMs, why);
    return super.concede(step, tally, why);
  }

  protected override awaitsAnswers(step: Step, { poll, search }: Tally): boolean {
    if (isMachineSilent(step)) return search.awaitsPresentVoter(step, poll, this.core.follower.masterId);
    return this.policy.isUrgent(step.nowMs) ? search.awaitsPresentVoter(step, poll) : !poll.isComplete;
  }

  protected isWithoutMaster(moment: Moment): boolean {
    return isWithoutMaster(this.core, moment);
  }

  /** A firewall can refuse one replica. So before the timeout a witness agrees only if it has lost the master too. */
  protected needsMaster(step: Step, answers: Answers): boolean {
    const { record, own, peers } = answers;
    const agreeing = hasTimedOut(this.core, step)
      ? peers
      : peers.filter((peer) => peer.isMasterConnected !== true);
    return isMasterGone(answers) || haveLostMaster(record, [own, ...agreeing]);
  }

  protected stayReplica(step: Step, lost: Defeat): void {
    const { why, master } = lost;
    this.policy.notePoll(step, why);
    this.core.refusal = lacksAnswers(why) ? why : null;
    // The link to a machine without power would stay up for a minute, and hide from others that the group waits.
    const isLinkDead = step.facts.isLinkUp && (!isMachineSilent(step) || hasTimedOut(this.core, step));
    if (master === null && lacksAnswers(why) && isLinkDead) step.actions.push({ do: 'reconnect' });
    this.policy.followWinner(step, lost);
  }
}

/** Whether the master is known to be dead before the timeout: its port refuses connections, or its machine is silent. */
function isGone(moment: Moment): boolean {
  return moment.facts.isMasterRefusing || isMachineSilent(moment);
}

function isWithoutMaster(core: Core, moment: Moment): boolean {
  return !core.timer.awaitsCandidate(moment.nowMs) && (isGone(moment) || hasTimedOut(core, moment));
}

/** A master that does not lead has no master to wait for, nor has a replica that has had none since its start. */
function hasTimedOut({ timer }: Core, { nowMs, facts }: Moment): boolean {
  if (facts.master === null || timer.contactAtMs === -Infinity) return true;
  return Math.min(facts.masterSilentMs, nowMs - timer.contactAtMs) >= facts.electionTimeoutMs - SKEW_MS;
}
