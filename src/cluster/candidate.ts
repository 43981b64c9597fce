/**
 * This replica as a candidate in an election: whether it may stand, and the steps of the election.
 * The candidacies in failover/ decide when to ask for votes and whether the replica has won.
 */
import type { CandidateFacts, CandidateStep } from '../failover/candidacy.js';
import { nextQuestionMs } from '../failover/early-suspicion.js';
import type { Epoch } from '../failover/epoch.js';
import type { HoldReason } from '../failover/events.js';
import type { DurableGroup } from '../replication/group/durable-group.js';
import { majorityOf } from '../failover/vote-count.js';
import type { MessageHeader } from './bus/message.js';
import type { ElectionAttempt } from './election-attempt.js';
import type { Eligibility } from './eligibility.js';
import { peerAndMaster, peerReference, type FailoverEventPublisher } from './events.js';
import type { GroupConsent } from './group-consent.js';
import type { Lineage } from './lineage.js';
import type { ManualFailover } from './manual-failover.js';
import type { MasterFitness } from './master-fitness.js';
import type { Messenger } from './messenger.js';
import type { NodeContext } from './node-context.js';
import type { OwnRole } from './own-role.js';
import type { SlotOwnership } from './ownership.js';
import type { Placement } from './placement.js';
import { greatestConfigEpoch } from './rules/slot-claims.js';
import { VOTE_SUBJECT } from './view/cluster-view.js';
import type { KnownNode } from './view/node.js';
import type { ShardRole } from './shard-elections/shard-role.js';

/** After a refusal by the durable group: the replica with more data can win its election meanwhile. */
const ASK_GROUP_AGAIN_MS = 500;
/**
 * A candidate that has the group's consent has this time to win its election. If another one asked the group meanwhile, the
 * first one would become a master that does not lead.
 */
const RIVAL_MS = 400;

export interface CandidateParts {
  readonly context: NodeContext;
  readonly election: ElectionAttempt;
  readonly manualFailover: ManualFailover;
  readonly lineage: Lineage;
  readonly messenger: Messenger;
  readonly events: FailoverEventPublisher;
  readonly role: OwnRole;
  readonly shardRole: ShardRole;
  readonly ownership: SlotOwnership;
  readonly group: DurableGroup;
  readonly fitness: MasterFitness;
  readonly consent: GroupConsent;
  readonly eligibility: Eligibility;
  readonly placement: Placement;
}

export class Candidate {
  private awaitsConsent = false;

  constructor(private readonly parts: CandidateParts) {}

  /** Another replica asks for votes. */
  handleRival(rival: KnownNode, { currentEpoch }: MessageHeader): void {
    this.parts.placement.noteRival(rival, currentEpoch);
  }

  /** A vote for this replica. Only masters with slots may vote. */
  handleVote(voter: KnownNode, header: MessageHeader): void {
    const { context, election, events } = this.parts;
    const { view } = context;
    const { candidacy } = election;
    if (!voter.isMaster || voter.slots.size === 0) return;
    if (!candidacy.voted(voter.id, header.currentEpoch)) return;
    const { master } = peerAndMaster(view.myself);
    const votedEpoch = candidacy.epoch ?? view.currentEpoch;
    events.publish({ kind: 'vote-received', master, voter: voter.id, candidate: view.myself.id, votedEpoch });
  }

  /** Takes all steps that are due. Returns the next deadline. */
  runDue(nowMs: number): number {
    const { context, election, manualFailover, placement } = this.parts;
    const { master, isMaster } = context.view.myself;
    if (context.view.electsInShard) return this.runWithoutVotes(master);
    this.parts.fitness.observe(master);
    if (isMaster || master === null || !this.isNeeded(master)) {
      this.rest(isMaster ? null : master);
      return Infinity;
    }
    const isManual = manualFailover.isReady;
    const obstacle = this.parts.eligibility.obstacle(master, isManual);
    if (obstacle !== null) {
      this.publishHold(master, obstacle);
      return Infinity;
    }
    const isFast = this.isFast(master);
    election.useDelays(isFast ? 'fast' : 'standard');
    if (isFast) placement.compare(master);
    // The time of an attempt is for the votes. A slow group must not use it up.
    if (this.awaitsConsent && election.candidacy.epoch === null) election.candidacy.holdBack(nowMs);
    this.awaitsConsent = false;
    for (;;) {
      const step = election.candidacy.step(nowMs, this.facts(master, isManual, isFast));
      const untilMs = this.take(step, master, isManual);
      if (untilMs !== null) return untilMs;
    }
  }

  /** With shard elections the group replaces a failed master by itself, and its consent is all that a manual failover needs. */
  private runWithoutVotes(master: KnownNode | null): number {
    const { manualFailover, consent } = this.parts;
    if (master === null || !manualFailover.isReady) {
      consent.reset();
      this.rest(null);
      return Infinity;
    }
    const answer = manualFailover.acceptsLoss ? 'given' : consent.get('ordered');
    if (answer === 'given') this.takeOver(manualFailover.acceptsLoss);
    else if (answer === 'refused') {
      this.publishHold(master, { cause: 'own-candidacy', why: 'not-safe', refusal: consent.refusal ?? '' });
      manualFailover.refuse();
      consent.reset();
    }
    return Infinity;
  }

  /** There is no election to win. */
  private rest(master: KnownNode | null): void {
    const { context, election, manualFailover, group, placement } = this.parts;
    const isFast = context.values['cluster-election-delay'] === 'fast';
    this.awaitsConsent = false;
    // A master that acknowledges writes again has asked its group after this replica, so the attempt is worthless.
    if (group.isEnabled || isFast) election.candidacy.reset();
    if (!manualFailover.isRefused) election.clearReason();
    if (isFast && master?.health === 'suspected') placement.compare(master);
    else placement.forget();
  }

  private facts(master: KnownNode, isManual: boolean, isFast: boolean): CandidateFacts {
    const { context, placement } = this.parts;
    const { view, nodeTimeoutMs } = context;
    const standing = isFast
      ? placement.standing(master)
      : { rank: isManual ? 0 : placement.rank(master), isRankCertain: false, queue: 0 };
    return {
      nodeTimeoutMs,
      votesNeeded: majorityOf(view.size),
      isManual,
      currentEpoch: view.currentEpoch,
      rivalEpoch: placement.rivalEpoch,
      betterRivalEpoch: placement.betterRivalEpoch,
      wonEpoch: greatestConfigEpoch(view),
      ...standing,
    };
  }

  private isNeeded(master: KnownNode): boolean {
    return this.parts.fitness.hasFailed(master) || this.isForced(master);
  }

  /** The masters are asked to vote although they do not hold this replica's master to have failed. */
  private isForced(master: KnownNode): boolean {
    return this.parts.manualFailover.isReady || this.parts.fitness.isUnable(master);
  }

  /**
   * The election begins without a delay, unless the master answers and may be about to recover. A replica without data gives
   * the others time to make themselves known.
   */
  private isFast(master: KnownNode): boolean {
    const { context, lineage, fitness } = this.parts;
    if (context.values['cluster-election-delay'] !== 'fast' || this.parts.manualFailover.isReady)
      return false;
    return (fitness.hasFailed(master) || fitness.isOutOfReach) && lineage.offset > 0;
  }

  /** Takes a step. Returns the next deadline; null: another step is due now. */
  private take(step: CandidateStep, master: KnownNode, isManual: boolean): number | null {
    const { context, messenger, lineage, events } = this.parts;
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
        this.parts.consent.reset();
        // A master that is still asking its group is not disturbed before the end of the delay. Nor are other replicas
        // that have more data, if this one knows of them.
        if (!isManual && !this.parts.fitness.isUnable(master) && !this.isFast(master))
          this.parts.consent.ask('master-failed');
        return null;
      case 'postponed':
        log.notice(`Replica rank updated to #${step.rank}, added ${step.addedMs} milliseconds of delay.`);
        return null;
      case 'ask':
        return this.ask(master, isManual, null);
      case 'repeat':
        return this.ask(master, isManual, step.epoch);
      case 'won':
        this.win(step, master);
        return Infinity;
    }
  }

  private wait({ why }: CandidateStep & { kind: 'wait' }, master: KnownNode): void {
    const { context, election } = this.parts;
    switch (why) {
      case 'delay':
        // Every election begins with a delay, which is in the log already.
        if (this.parts.consent.refusal === null) election.setReason({ cause: 'own-candidacy', why });
        return;
      case 'expired':
        this.publishHold(master, { cause: 'own-candidacy', why });
        return;
      case 'votes': {
        const votes = election.candidacy.voters.size;
        election.setReason({ cause: 'own-candidacy', why, votes, needed: majorityOf(context.view.size) });
      }
    }
  }

  /**
   * Asks for votes if the durable group agrees. Returns the next deadline; null: another step is due now.
   * @param openEpoch the epoch of an earlier request, to repeat it; null: a new epoch
   */
  private ask(master: KnownNode, isManual: boolean, openEpoch: Epoch | null): number | null {
    const { context, election, manualFailover, consent, group } = this.parts;
    if (!isManual && group.promisedOtherForMs < RIVAL_MS) {
      const againMs = context.nowMs + Math.ceil(RIVAL_MS - group.promisedOtherForMs);
      election.candidacy.holdBack(againMs);
      return againMs;
    }
    switch (
      manualFailover.acceptsLoss
        ? 'given'
        : consent.get(isManual ? 'ordered' : this.parts.fitness.campaignCause(master))
    ) {
      case 'given':
        if (!manualFailover.isTakeover) return this.requestVotes(master, openEpoch) ? null : Infinity;
        this.takeOver();
        return Infinity;
      case 'awaited':
        this.awaitsConsent = true;
        return Infinity;
      case 'refused': {
        this.publishHold(master, { cause: 'own-candidacy', why: 'not-safe', refusal: consent.refusal ?? '' });
        if (isManual) {
          manualFailover.refuse();
          return Infinity;
        }
        const againMs = this.nextQuestionToGroupMs();
        consent.expire();
        election.candidacy.holdBack(againMs);
        return againMs;
      }
    }
  }

  /** The other members notice a silent machine a moment sooner or later than this one. */
  private nextQuestionToGroupMs(): number {
    const {
      context: { nowMs },
      group: { silence },
    } = this.parts;
    const soonMs = silence.isMachineSilent ? nextQuestionMs(silence.machineSilentAtMs, nowMs) : Infinity;
    return Math.min(Math.ceil(soonMs), nowMs + ASK_GROUP_AGAIN_MS);
  }

  private requestVotes(master: KnownNode, openEpoch: Epoch | null): boolean {
    const { context, election, messenger, events } = this.parts;
    const { view, store, log, nowMs } = context;
    const { candidacy } = election;
    // The news of the failure may still be on its way to some voters. On the same connection it arrives before the
    // request. An old failure is not repeated, because the voters may know better.
    const isFast = this.isFast(master);
    const isForced = this.isForced(master);
    if (isFast && !isForced && nowMs - master.failedAtMs < context.nodeTimeoutMs)
      messenger.broadcastFail(master);
    if (openEpoch !== null) {
      candidacy.asked(openEpoch, nowMs);
      messenger.requestVotes(isForced, candidacy.voters);
      return true;
    }
    // The replica uses up its own vote of that epoch, although replicas cannot vote. Otherwise it could vote as a
    // master in the same epoch after its promotion, and for the other candidate both this node and its former master
    // would have counted.
    const epoch = view.ledger.stand(VOTE_SUBJECT, view.myself.id);
    if (epoch === null) {
      this.publishHold(master, { cause: 'epochs-exhausted' });
      return false;
    }
    candidacy.asked(epoch, nowMs);
    log.notice(`Starting a failover election for epoch ${epoch}.`);
    // The request may leave before the epoch is on disk: after a crash this node is a replica, which has no vote, and the
    // masters that have voted for it vote for nobody else in this epoch.
    if (isFast) messenger.requestVotes(isForced);
    store.saveBinding();
    if (!isFast) messenger.requestVotes(isForced);
    const others = [...master.replicas].filter((replica) => replica !== view.myself);
    const offsets = others.map(({ id, replicationOffset }) => `; ${id} has ${replicationOffset}`);
    const reasons = `its offset is ${this.parts.lineage.offset}${offsets.join('')}`;
    events.publish({ kind: 'attempt-started', master: peerReference(master), reasons });
    return true;
  }

  private win(step: CandidateStep & { kind: 'won' }, master: KnownNode): void {
    const { context, election, manualFailover, fitness, events } = this.parts;
    const { view, log } = context;
    events.publish({
      kind: 'elected',
      master: peerReference(master),
      electedEpoch: step.epoch,
      forced: manualFailover.isReady,
      ...(fitness.isUnable(master) && { masterIsUnable: true }),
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
    const { context, ownership, election } = this.parts;
    if (!context.view.electsInShard) ownership.bumpEpoch();
    election.reset();
    this.replaceMaster(acceptsLoss);
  }

  private replaceMaster(acceptsLoss: boolean): void {
    const { role, group, context } = this.parts;
    if (acceptsLoss && group.isEnabled) {
      context.log.warning('This node takes over although acknowledged writes may be lost (user request).');
      group.acceptLoss();
    }
    if (context.view.electsInShard) this.parts.shardRole.promote(acceptsLoss);
    else role.replaceMaster();
  }

  private publishHold(master: KnownNode, reason: HoldReason): void {
    const { election, events } = this.parts;
    if (!election.setPublishedReason(reason)) return;
    events.publish({ kind: 'held-back', master: peerReference(master), reason });
  }
}
