/**
 * The policy of servers that elect a master by themselves (`durable-election-timeout`), as under `vedette serve`. They replace a master
 * that is silent for that time, whose machine is silent, or whose port refuses connections, and all of them follow the leader with the
 * greatest term.
 */
import { nextProbeMs } from '../../detection/early-failure-detection.js';
import { bestAddress, isSameAddress } from '../addresses.js';
import type { ElectionLoss } from '../election-outcome.js';
import { follow } from '../master-acceptance-rules.js';
import { allMembers, type GroupRecord, type MemberAddress } from '../membership-record.js';
import type { Campaign, CampaignTrigger, PreVoteTally, Step } from '../election-policy.js';
import type { MemberPoll } from '../member-poll.js';
import type { TimedFacts, ReplicaLink, ServerFacts } from '../server-facts.js';
import { lacksResponses, type ElectionRefusal } from '../election-rule.js';
import { compareTerms, NO_TERM } from '../term.js';
import { QUICK_POLL_MS, SKEW_MS } from '../timeouts.js';
import { BasePolicy } from './base-policy.js';
import type { MachineView } from '../machine-view.js';
import { haveLostMaster, isMachineSilent } from './campaigns.js';
import { isMasterGone, AutonomousCampaign, type PollOutcome } from './autonomous-campaign.js';

export class SelfElectingPolicy extends BasePolicy {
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

  hasLostMaster(context: TimedFacts): boolean {
    const { machine } = this;
    return machine.leader?.isUnable ?? (!machine.isCampaigning && isWithoutMaster(machine, context));
  }

  watchMaster(step: Step): Campaign | null {
    const { nowMs, facts } = step;
    const { timer } = this.machine;
    const machineSilentAtMs = nowMs + (facts.machineSilentInMs ?? Infinity);
    const lostAtMs = Math.min(timer.contactAtMs + facts.electionTimeoutMs, machineSilentAtMs);
    timer.pollAtMs = facts.isLinkUp
      ? Math.max(lostAtMs, this.#repeatAtMs)
      : Math.min(timer.pollAtMs, nowMs + QUICK_POLL_MS);
    if (!isGone(step)) this.#goneSinceMs = null;
    else if (this.#goneSinceMs === null) timer.pollAtMs = this.#goneSinceMs = nowMs;
    return nowMs >= timer.pollAtMs ? new TimerCampaign(this.machine, this) : null;
  }

  /** Whether the master was found dead only just now, so that the other voters are about to notice it too. */
  isUrgent(nowMs: number): boolean {
    return nowMs - (this.#goneSinceMs ?? -Infinity) < QUICK_POLL_MS;
  }

  onPollLost({ nowMs, facts }: Step, why: ElectionRefusal): void {
    const { timer } = this.machine;
    if (facts.isLinkUp) this.#repeatAtMs = nowMs + SKEW_MS;
    // Poll again soon, because a voter may have responded just before it lost the master too.
    if (why.kind === 'master-in-contact' && this.isUrgent(nowMs) && !timer.awaitsCandidate(nowMs))
      timer.pollAtMs = this.#repeatAtMs = nextProbeMs(this.#goneSinceMs ?? nowMs, nowMs);
  }

  /** A restarted master, or one that has lost an election, polls like any other server, and its clients do not wait for that. */
  override campaignOfMaster(trigger: CampaignTrigger): Campaign {
    return trigger === 'doubt' ? super.campaignOfMaster(trigger) : new TimerCampaign(this.machine, this);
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

  followWinner(step: Step, { master }: ElectionLoss): boolean {
    if (master === null) return false;
    if (master.status.record !== null) this.#followLeader(step, master.status.record, master.address.host);
    return true;
  }

  override onLeaderAnnounced(step: Step, record: GroupRecord, peerHost: string): void {
    super.onLeaderAnnounced(step, record, peerHost);
    this.#followLeader(step, record, peerHost);
  }

  onStarted({ nowMs }: Step): void {
    this.machine.timer.pollAtMs = nowMs;
  }

  /** Clears the last refusal, which nothing else would do because the timer polls no more. */
  onSynchronized(): void {
    this.machine.refusal = null;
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
    const { machine } = this;
    const self = machine.status(step);
    const awaitsWinner =
      machine.isElected || machine.isCampaigning || machine.timer.awaitsCandidate(step.nowMs);
    const { electionTimeoutMs, mayAppend, isLinkUp, masterSilentMs, master: followed } = step.facts;
    if (!mayAppend || record.master === self.id) return;
    const isSameGroup = self.record === null ? followed !== null : self.record.group === record.group;
    const recorded = allMembers(record).find(({ id }) => id === record.master);
    const master = recorded?.host === '' ? { ...recorded, host: seenHost } : recorded;
    if (!isSameGroup || master === undefined || master.host === '') return;
    // If this server has voted for a candidate that failed, its connection makes the master start a later term.
    if (compareTerms(record.term, awaitsWinner ? self.promised : (self.record?.term ?? NO_TERM)) < 0) return;
    if (isLinkUp && self.masterId === master.id && masterSilentMs < electionTimeoutMs) return;
    const address = bestAddress(record, master);
    if (followed === null || !isSameAddress(address, followed)) follow(step, address);
    // The master's machine may have restarted, and the connection to its former process may look open.
    else step.actions.push({ do: isLinkUp ? 'reconnect' : 'hurry' });
  }
}

class TimerCampaign extends AutonomousCampaign {
  constructor(
    machine: MachineView,
    private readonly policy: SelfElectingPolicy,
  ) {
    super(machine);
  }

  onPreVote(poll: MemberPoll): void {
    poll.awaitFirstResponse(QUICK_POLL_MS);
  }

  override haveRivalsFailed(nowMs: number): boolean {
    return this.machine.timer.haveRivalsFailed(nowMs);
  }

  override concede(step: Step, tally: PreVoteTally, why: ElectionRefusal): ElectionLoss {
    this.machine.timer.onRefusal(step.nowMs, why);
    return super.concede(step, tally, why);
  }

  protected override awaitsResponses(step: Step, { poll, search }: PreVoteTally): boolean {
    if (isMachineSilent(step)) return search.awaitsPresentVoter(step, poll, this.machine.follower.masterId);
    return this.policy.isUrgent(step.nowMs) ? search.awaitsPresentVoter(step, poll) : !poll.isComplete;
  }

  protected isWithoutMaster(context: TimedFacts): boolean {
    return isWithoutMaster(this.machine, context);
  }

  /** A firewall can refuse one replica. So before the timeout a witness agrees only if it has lost the master too. */
  protected needsMaster(step: Step, responses: PollOutcome): boolean {
    const { record, self, peers } = responses;
    const agreeing = hasTimedOut(this.machine, step)
      ? peers
      : peers.filter((peer) => peer.isMasterConnected !== true);
    return isMasterGone(responses) || haveLostMaster(record, [self, ...agreeing]);
  }

  protected stayReplica(step: Step, lost: ElectionLoss): void {
    const { why, master } = lost;
    this.policy.onPollLost(step, why);
    this.machine.refusal = lacksResponses(why) ? why : null;
    // The link to a machine without power would stay up for a minute, and hide from others that the group waits.
    const isLinkDead = step.facts.isLinkUp && (!isMachineSilent(step) || hasTimedOut(this.machine, step));
    if (master === null && lacksResponses(why) && isLinkDead) step.actions.push({ do: 'reconnect' });
    this.policy.followWinner(step, lost);
  }
}

/** Whether the master is known to be dead before the timeout: its port refuses connections, or its machine is silent. */
function isGone(context: TimedFacts): boolean {
  return context.facts.isMasterRefusing || isMachineSilent(context);
}

function isWithoutMaster(machine: MachineView, context: TimedFacts): boolean {
  return !machine.timer.awaitsCandidate(context.nowMs) && (isGone(context) || hasTimedOut(machine, context));
}

/** A master that does not lead has no master to wait for, nor has a replica that has had none since its start. */
function hasTimedOut({ timer }: MachineView, { nowMs, facts }: TimedFacts): boolean {
  if (facts.master === null || timer.contactAtMs === -Infinity) return true;
  return Math.min(facts.masterSilentMs, nowMs - timer.contactAtMs) >= facts.electionTimeoutMs - SKEW_MS;
}
