/**
 * Runs this replica's side of a failover election: checks that it is eligible, and executes the steps of the election. The state machines
 * in failover/ decide when to request votes and whether the replica has won.
 */
import type { CandidateFacts, CandidateStep } from '../../failover/cluster/cluster-candidacy.js';
import { nextProbeMs } from '../../failover/detection/early-failure-detection.js';
import type { Epoch } from '../../failover/epoch.js';
import type { HoldReason } from '../../failover/events.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { MessageHeader } from '../bus/message.js';
import type { ElectionAttempt } from './election-attempt.js';
import type { FailoverEligibility } from './failover-eligibility.js';
import {
  peerAndMaster,
  peerReference,
  type FailoverEventPublisher,
} from '../events/failover-event-publisher.js';
import type { LosslessFailoverCheck } from './lossless-failover-check.js';
import type { DatasetLineage } from './dataset-lineage.js';
import type { ManualFailover } from './manual-failover.js';
import type { MasterHealth } from '../failure-detection/master-health.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { LocalRole } from '../membership/local-role.js';
import type { SlotOwnership } from '../slots/slot-ownership.js';
import type { ElectionRanking } from './election-ranking.js';
import { maxConfigEpoch } from '../rules/slot-claims.js';
import { isResponding } from '../rules/voting.js';
import { VOTE_SUBJECT } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';
import type { ShardRole } from '../shard-elections/shard-role.js';

/** The retry delay after the durable group has refused its consent. A replica with more data can win its election meanwhile. */
const CONSENT_RETRY_MS = 500;
/**
 * The time that a candidate gets to win its election once it has the durable group's consent. If a second candidate asked the group
 * meanwhile, the first would become a master that does not lead its group.
 */
const RIVAL_GRACE_MS = 400;

export interface CandidateDependencies {
  readonly context: NodeContext;
  readonly election: ElectionAttempt;
  readonly manualFailover: ManualFailover;
  readonly lineage: DatasetLineage;
  readonly messenger: BusMessageSender;
  readonly events: FailoverEventPublisher;
  readonly role: LocalRole;
  readonly shardRole: ShardRole;
  readonly ownership: SlotOwnership;
  readonly group: DurableGroup;
  readonly masterHealth: MasterHealth;
  readonly losslessCheck: LosslessFailoverCheck;
  readonly eligibility: FailoverEligibility;
  readonly ranking: ElectionRanking;
}

export class FailoverCandidate {
  private awaitsConsent = false;

  constructor(private readonly dependencies: CandidateDependencies) {}

  handleRival(rival: KnownNode, { currentEpoch }: MessageHeader): void {
    this.dependencies.ranking.onRivalRequest(rival, currentEpoch);
  }

  /** Only masters with slots may vote. */
  handleVote(voter: KnownNode, header: MessageHeader): void {
    const { context, election, events } = this.dependencies;
    const { view } = context;
    const { candidacy } = election;
    if (!voter.isMaster || voter.slots.size === 0) return;
    if (!candidacy.onVote(voter.id, header.currentEpoch)) return;
    const { master } = peerAndMaster(view.myself);
    const votedEpoch = candidacy.epoch ?? view.currentEpoch;
    events.publish({ kind: 'vote-received', master, voter: voter.id, candidate: view.myself.id, votedEpoch });
  }

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    const { context, election, manualFailover, ranking } = this.dependencies;
    const { master, isMaster } = context.view.myself;
    if (context.view.usesShardElections) return this.runWithoutVotes(master);
    this.dependencies.masterHealth.observe(master);
    if (isMaster || master === null || !this.isNeeded(master)) {
      this.stayIdle(isMaster ? null : master);
      return Infinity;
    }
    const isManual = manualFailover.isReady;
    const blocker = this.dependencies.eligibility.blocker(master, isManual);
    if (blocker !== null) {
      this.publishBlocker(master, blocker);
      return Infinity;
    }
    const isFast = this.isFast(master);
    election.useDelays(isFast ? 'fast' : 'standard');
    if (isFast) ranking.requestOffsets(master);
    // The election timeout is meant for collecting votes, so the wait for the durable group's consent does not count against it.
    if (this.awaitsConsent && election.candidacy.epoch === null) election.candidacy.deferUntil(nowMs);
    this.awaitsConsent = false;
    for (;;) {
      const step = election.candidacy.step(nowMs, this.electionFacts(master, isManual, isFast));
      const untilMs = this.executeStep(step, master, isManual);
      if (untilMs !== null) return untilMs;
    }
  }

  /**
   * With shard elections the durable group replaces a failed master by itself. Only manual failovers run here, and they need the group's
   * consent but no votes.
   */
  private runWithoutVotes(master: KnownNode | null): number {
    const { manualFailover, losslessCheck } = this.dependencies;
    if (master === null || !manualFailover.isReady) {
      losslessCheck.reset();
      this.stayIdle(null);
      return Infinity;
    }
    const consentState = manualFailover.acceptsLoss ? 'given' : losslessCheck.get('ordered');
    if (consentState === 'given') this.takeOver(manualFailover.acceptsLoss);
    else if (consentState === 'refused') {
      this.publishBlocker(master, {
        cause: 'own-candidacy',
        why: 'not-safe',
        refusal: losslessCheck.refusal ?? '',
      });
      manualFailover.refuse();
      losslessCheck.reset();
    }
    return Infinity;
  }

  /** Resets the election state while no election is needed. */
  private stayIdle(master: KnownNode | null): void {
    const { context, election, manualFailover, group, ranking } = this.dependencies;
    const isFast = context.values['cluster-election-delay'] === 'fast';
    this.awaitsConsent = false;
    // Discard the attempt: a master that acknowledges writes again has obtained its group's consent after this replica did.
    if (group.isEnabled || isFast) election.candidacy.reset();
    if (!manualFailover.isRefused) election.clearReason();
    if (isFast && master?.health === 'suspected') ranking.requestOffsets(master);
    else ranking.forget();
  }

  private electionFacts(master: KnownNode, isManual: boolean, isFast: boolean): CandidateFacts {
    const { context, ranking } = this.dependencies;
    const { view, nodeTimeoutMs } = context;
    const rank = isFast
      ? ranking.exactRank(master)
      : { rank: isManual ? 0 : ranking.rank(master), isRankCertain: false, queuePosition: 0 };
    return {
      nodeTimeoutMs,
      votesNeeded: majorityOf(view.size),
      isManual,
      currentEpoch: view.currentEpoch,
      rivalEpoch: ranking.rivalEpoch,
      betterRivalEpoch: ranking.betterRivalEpoch,
      wonEpoch: maxConfigEpoch(view),
      ...rank,
    };
  }

  private isNeeded(master: KnownNode): boolean {
    return this.dependencies.masterHealth.hasFailed(master) || this.isForced(master);
  }

  /** Whether the masters are asked to vote although this replica's master is not marked as FAIL. */
  private isForced(master: KnownNode): boolean {
    return this.dependencies.manualFailover.isReady || this.dependencies.masterHealth.isUnableToServe(master);
  }

  /**
   * Whether the election starts without a delay. The delay stays if the master is merely unfit and may recover, and for a replica without
   * data, so that better replicas have time to announce themselves.
   */
  private isFast(master: KnownNode): boolean {
    const { context, lineage, masterHealth } = this.dependencies;
    if (context.values['cluster-election-delay'] !== 'fast' || this.dependencies.manualFailover.isReady)
      return false;
    return (masterHealth.hasFailed(master) || masterHealth.isUnreachable) && lineage.offset > 0;
  }

  /** Returns the next deadline, or null if another step is due now. */
  private executeStep(step: CandidateStep, master: KnownNode, isManual: boolean): number | null {
    const { context, messenger, lineage, events } = this.dependencies;
    const { log } = context;
    switch (step.kind) {
      case 'wait':
        this.wait(step, master);
        return step.untilMs;
      case 'scheduled':
        log.notice(
          `Start of election delayed for ${step.delayMs} milliseconds ` +
            `(rank #${step.rank}, offset ${lineage.offset}).`,
        );
        events.publish({ kind: 'delayed', master: peerReference(master), forMs: step.delayMs });
        messenger.broadcastPongToReplicas();
        this.dependencies.losslessCheck.reset();
        // Request consent early only if that disturbs neither a master that is still asking its group, nor a known replica with more data.
        // Otherwise wait for the end of the delay.
        if (!isManual && !this.dependencies.masterHealth.isUnableToServe(master) && !this.isFast(master))
          this.dependencies.losslessCheck.request('master-failed');
        return null;
      case 'postponed':
        log.notice(`Replica rank updated to #${step.rank}, added ${step.addedMs} milliseconds of delay.`);
        return null;
      case 'ask':
        return this.seekVotes(master, isManual, null);
      case 'repeat':
        return this.seekVotes(master, isManual, step.epoch);
      case 'won':
        this.win(step, master);
        return Infinity;
    }
  }

  private wait({ why }: CandidateStep & { kind: 'wait' }, master: KnownNode): void {
    const { context, election } = this.dependencies;
    switch (why) {
      case 'delay':
        // Every election starts with a delay, which has already been logged.
        if (this.dependencies.losslessCheck.refusal === null)
          election.setReason({ cause: 'own-candidacy', why });
        return;
      case 'expired':
        this.publishBlocker(master, { cause: 'own-candidacy', why });
        return;
      case 'votes': {
        const votes = election.candidacy.voters.size;
        election.setReason({ cause: 'own-candidacy', why, votes, needed: majorityOf(context.view.size) });
      }
    }
  }

  /**
   * Requests votes if the durable group consents. Returns the next deadline, or null if another step is due now.
   * @param openEpoch the epoch of an earlier request to repeat; null starts a new epoch
   */
  private seekVotes(master: KnownNode, isManual: boolean, openEpoch: Epoch | null): number | null {
    const { context, election, manualFailover, losslessCheck, group } = this.dependencies;
    const heldUntilMs = this.repetitionHeldUntilMs(master);
    if (context.nowMs < heldUntilMs) {
      this.publishBlocker(master, { cause: 'own-candidacy', why: 'master-responds' });
      return heldUntilMs;
    }
    const { promisedOtherForMs } = group.status();
    if (!isManual && promisedOtherForMs < RIVAL_GRACE_MS) {
      const retryAtMs = context.nowMs + Math.ceil(RIVAL_GRACE_MS - promisedOtherForMs);
      election.candidacy.deferUntil(retryAtMs);
      return retryAtMs;
    }
    switch (
      manualFailover.acceptsLoss
        ? 'given'
        : losslessCheck.get(isManual ? 'ordered' : this.dependencies.masterHealth.campaignCause(master))
    ) {
      case 'given':
        if (!manualFailover.isTakeover) return this.requestVotes(master, openEpoch) ? null : Infinity;
        this.takeOver();
        return Infinity;
      case 'awaited':
        this.awaitsConsent = true;
        return Infinity;
      case 'refused': {
        this.publishBlocker(master, {
          cause: 'own-candidacy',
          why: 'not-safe',
          refusal: losslessCheck.refusal ?? '',
        });
        if (isManual) {
          manualFailover.refuse();
          return Infinity;
        }
        const retryAtMs = this.nextConsentRequestMs();
        losslessCheck.expire();
        election.candidacy.deferUntil(retryAtMs);
        return retryAtMs;
      }
    }
  }

  /**
   * Whether the voters must keep a master that responds to them, because it may have taken writes since it was marked as FAIL. A durable
   * group loses none, and a master that has lost its data has to be replaced although it responds.
   */
  private isConditional(master: KnownNode): boolean {
    const { context, group, masterHealth, manualFailover } = this.dependencies;
    const isNeededAnyway = manualFailover.isReady || group.record !== null || masterHealth.isUnfit(master);
    return context.values['cluster-election-delay'] === 'fast' && !isNeededAnyway;
  }

  /**
   * A request is not repeated while the master responds, because stock voters ignore its condition. That ends when Redis would ask again:
   * a voter that still has the FAIL mark then does not reach the master.
   */
  private repetitionHeldUntilMs(master: KnownNode): number {
    const { election, context } = this.dependencies;
    const { nowMs, nodeTimeoutMs } = context;
    const isRepetition = election.candidacy.epoch !== null && this.isConditional(master);
    if (!isRepetition || !isResponding(master, nowMs, nodeTimeoutMs)) return nowMs;
    return Math.min(master.pongReceivedMs + nodeTimeoutMs, master.failedAtMs + 4 * nodeTimeoutMs);
  }

  /** Retry soon if the master's machine is silent, because the other members may notice that slightly later than this one. */
  private nextConsentRequestMs(): number {
    const {
      context: { nowMs },
      group: { masterLoss },
    } = this.dependencies;
    const soonMs = masterLoss.isMachineSilent ? nextProbeMs(masterLoss.machineSilentAtMs, nowMs) : Infinity;
    return Math.min(Math.ceil(soonMs), nowMs + CONSENT_RETRY_MS);
  }

  private requestVotes(master: KnownNode, openEpoch: Epoch | null): boolean {
    const { context, election, messenger, events } = this.dependencies;
    const { view, store, log, nowMs } = context;
    const { candidacy } = election;
    const isFast = this.isFast(master);
    const flags = { isForced: this.isForced(master), isConditional: this.isConditional(master) };
    if (openEpoch !== null) {
      candidacy.onVotesRequested(openEpoch, nowMs);
      messenger.requestVotes(flags, candidacy.voters);
      return true;
    }
    // The replica spends its own vote for this epoch, although replicas cannot vote. Otherwise it could vote in the same epoch after its
    // promotion, and a rival would get two votes from this shard: this node's and its former master's.
    const epoch = view.ledger.startCandidacy(VOTE_SUBJECT, view.myself.id);
    if (epoch === null) {
      this.publishBlocker(master, { cause: 'epochs-exhausted' });
      return false;
    }
    candidacy.onVotesRequested(epoch, nowMs);
    log.notice(`Starting a failover election for epoch ${epoch}.`);
    // The request may be sent before the epoch is on disk. After a crash this node is a replica, which has no vote, and the masters that
    // voted for it vote for nobody else in this epoch.
    if (isFast) messenger.requestVotes(flags);
    store.saveBeforeSending();
    if (!isFast) messenger.requestVotes(flags);
    const others = [...master.replicas].filter((replica) => replica !== view.myself);
    const offsets = others.map(({ id, replicationOffset }) => `; ${id} has ${replicationOffset}`);
    const reasons = `its offset is ${this.dependencies.lineage.offset}${offsets.join('')}`;
    events.publish({ kind: 'attempt-started', master: peerReference(master), reasons });
    return true;
  }

  private win(step: CandidateStep & { kind: 'won' }, master: KnownNode): void {
    const { context, election, manualFailover, masterHealth, events } = this.dependencies;
    const { view, log } = context;
    events.publish({
      kind: 'elected',
      master: peerReference(master),
      electedEpoch: step.epoch,
      forced: manualFailover.isReady,
      ...(masterHealth.isUnableToServe(master) && { masterIsUnable: true }),
    });
    if (view.myself.configEpoch < step.epoch) {
      view.myself.configEpoch = step.epoch;
      log.notice(`configEpoch set to ${step.epoch} after successful failover`);
    }
    election.reset();
    this.replaceMaster(manualFailover.acceptsLoss);
  }

  /** Takes over from the master without an election. */
  takeOver(acceptsLoss = false): void {
    const { context, ownership, election } = this.dependencies;
    if (!context.view.usesShardElections) ownership.bumpEpoch();
    election.reset();
    this.replaceMaster(acceptsLoss);
  }

  private replaceMaster(acceptsLoss: boolean): void {
    const { role, group, context } = this.dependencies;
    if (acceptsLoss && group.isEnabled) {
      context.log.warning('This node takes over although acknowledged writes may be lost (user request).');
      group.acceptLoss();
    }
    if (context.view.usesShardElections) this.dependencies.shardRole.promote(acceptsLoss);
    else role.replaceMaster();
  }

  private publishBlocker(master: KnownNode, reason: HoldReason): void {
    const { election, events } = this.dependencies;
    if (!election.setPublishedReason(reason)) return;
    events.publish({ kind: 'held-back', master: peerReference(master), reason });
  }
}
