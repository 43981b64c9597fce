/**
 * The election of the sentinel that leads a failover, as one candidate sees it: when it asks for votes, which votes
 * it has, whether it won.
 *
 * Sentinels that see the same connection break agree on the failure in the same millisecond. If all asked for votes
 * then, each would vote for itself. So candidates start in the order of their ids, a few milliseconds apart. A
 * candidate announces itself first, because its vote request must wait until its own vote is on disk. A sentinel that
 * receives an announcement before its own turn waits for that request. If no candidate can reach a majority any more,
 * the last reply shows it, and the next attempt follows in a new epoch after a short random wait.
 *
 * election-backoff.ts has the rules for how long sentinels wait for each other after a vote or a failed attempt.
 *
 * Pure: inputs and the time go in, actions come out. The election asks for votes, counts its own vote and leads only
 * when its own vote is on disk.
 */
import { VoteCommitment } from '../voting/vote-commitment.js';
import type { Epoch } from '../epoch.js';
import type { ElectionAction, ElectionFacts, ElectionInput, ElectionMode } from './election-types.js';
import {
  backoffMs,
  DESYNC_MS,
  lagMs,
  maxHoldMs,
  mayRetrySoon,
  pauseAfterFailuresMs,
  retrySpreadMs,
} from './election-backoff.js';
import type { AbortReason, HoldReason } from '../events.js';
import type { NodeId } from '../node-ids.js';
import { countVotes, votesNeeded, type Ballot, type Count } from '../voting/vote-count.js';
import type { Vote, VoteLedger } from '../voting/vote-ledger.js';

/** The context of an election, fixed for its whole life. */
export interface ElectionContext {
  readonly self: NodeId;
  readonly subject: string;
  readonly ledger: VoteLedger;
  /** Returns a uniformly distributed integer in [0, bound). */
  readonly randomInteger: (bound: number) => number;
}

/** The delay between the candidacies of two sentinels that are adjacent in id order. It covers the delivery of an announcement. */
export const CANDIDACY_SPACING_MS = 10;
/** How long a sentinel waits for the vote request of an announced candidate, whose disk may be slow. */
export const RIVAL_REQUEST_TIMEOUT_MS = 300;
/** A busy candidate finishes the disk write in progress and then writes its vote. Each write takes three event loop turns. */
const RIVAL_REQUEST_LAGS = 6;

type Phase =
  | { readonly name: 'idle' }
  | { readonly name: 'waiting'; readonly startAtMs: number }
  | {
      readonly name: 'recording';
      readonly epoch: Epoch;
      readonly mode: ElectionMode;
      readonly deadlineMs: number;
    }
  | {
      readonly name: 'collecting';
      readonly epoch: Epoch;
      readonly mode: ElectionMode;
      readonly deadlineMs: number;
      readonly responses: Map<NodeId, Vote>;
    }
  | { readonly name: 'leading'; readonly epoch: Epoch; readonly mode: ElectionMode };

/** A time before which this sentinel does not ask for votes. */
interface Backoff {
  readonly untilMs: number;
  /** The candidate that this sentinel voted for; null after a failed attempt of this sentinel. */
  readonly leader: NodeId | null;
  readonly epoch: Epoch;
  announced: boolean;
}

const IDLE: Phase = { name: 'idle' };

export class Election {
  readonly #context: ElectionContext;
  #phase: Phase = IDLE;
  #backoff: Backoff | null = null;
  /** The candidate that announced itself, and how long its vote request is waited for. */
  #rival: { readonly id: NodeId; readonly untilMs: number } | null = null;
  readonly #commitment = new VoteCommitment();
  /** After an attempt that found no replica to promote, the next attempt waits for an eligible replica, at most until this time. */
  #awaitReplicaUntilMs = -Infinity;
  /** Failed attempts since the last success or recovery. */
  #failures = 0;
  /** The last reported reason for not starting an attempt. Repetitions are not reported. */
  #publishedHold = '';

  constructor(context: ElectionContext) {
    this.#context = context;
  }

  /** The epoch of the attempt, or of the failover that this sentinel leads; null without one. */
  get epoch(): Epoch | null {
    return this.#phase.name === 'idle' || this.#phase.name === 'waiting' ? null : this.#phase.epoch;
  }

  /** An attempt is under way or won. */
  get inProgress(): boolean {
    return this.epoch !== null;
  }

  get leading(): boolean {
    return this.#phase.name === 'leading';
  }

  /** Whether an operator requested the failover in a mode that needs no votes. */
  get forced(): boolean {
    return this.#mode !== null && isWithoutVotes(this.#mode);
  }

  get requestedEpoch(): Epoch | null {
    return this.#phase.name === 'collecting' ? this.#phase.epoch : null;
  }

  /** Whether the reply of a voter is still missing. */
  awaits(voter: NodeId): boolean {
    return this.#phase.name === 'collecting' && !this.#phase.responses.has(voter);
  }

  /** Whether this sentinel refuses a candidate its vote for now, because it supports another one. */
  isCommittedAgainst(candidate: NodeId, nowMs: number, { peers }: ElectionFacts): boolean {
    return this.#commitment.excludes(candidate, nowMs, peers);
  }

  /** When to call {@link step} again; null if only an event can change the state. */
  get wakeAtMs(): number | null {
    switch (this.#phase.name) {
      case 'idle':
        return this.#backoff?.untilMs ?? this.#rival?.untilMs ?? this.#holdEndMs;
      case 'waiting':
        return this.#phase.startAtMs;
      case 'recording':
      case 'collecting':
        return this.#phase.deadlineMs;
      case 'leading':
        return null;
    }
  }

  /** Called after a switch or a reset of the master. */
  reset(): void {
    this.#phase = IDLE;
    this.#backoff = null;
    this.#rival = null;
    this.#commitment.end();
    this.#awaitReplicaUntilMs = -Infinity;
    this.#failures = 0;
    this.#publishedHold = '';
  }

  step(input: ElectionInput, nowMs: number, facts: ElectionFacts): ElectionAction[] {
    const actions: ElectionAction[] = [];
    this.#handleInput(input, nowMs, facts, actions);
    if (!facts.acting) return actions;
    let before: Phase;
    do {
      before = this.#phase;
      this.#advance(nowMs, facts, actions);
    } while (before !== this.#phase);
    return actions;
  }

  #handleInput(input: ElectionInput, nowMs: number, facts: ElectionFacts, actions: ElectionAction[]): void {
    const phase = this.#phase;
    switch (input.kind) {
      case 'look':
        return;
      case 'order':
        if (!this.inProgress) this.#startCandidacy(input.mode, nowMs, facts, actions);
        return;
      case 'own-vote-recorded':
        if (phase.name === 'recording' && phase.epoch === input.epoch) this.#collect(phase, actions);
        return;
      case 'own-vote-not-recorded':
        if (phase.name === 'recording' && phase.epoch === input.epoch) {
          this.#abort('not-recorded', null, nowMs, facts, actions);
        }
        return;
      case 'answer':
        if (phase.name === 'collecting' && phase.epoch === input.requestedEpoch) {
          // A received vote is final: a later reply cannot take it back.
          if (phase.responses.get(input.voter)?.epoch !== phase.epoch)
            phase.responses.set(input.voter, input.vote);
        }
        return;
      case 'voted':
        this.#onVotedForRival(input.candidate, input.epoch, nowMs, facts, actions);
        return;
      case 'rival-stands':
        this.#onAnnouncement(input.rival, nowMs, facts, actions);
        return;
      case 'stood-down':
        this.#commitment.release(input.leader, input.epoch);
        if (this.#rival?.id === input.leader) this.#rival = null;
        if (this.#backoff?.leader === input.leader && input.epoch >= this.#backoff.epoch) {
          this.#awaitReplica(nowMs, facts);
          if (facts.isDurable) this.#failures++;
          this.#retryAfterFailure(CANDIDACY_SPACING_MS, input.epoch, nowMs, facts);
        }
        return;
      case 'leadership-failed':
        if (phase.name !== 'leading') return;
        this.#phase = IDLE;
        this.#commitment.end();
        this.#failures++;
        actions.push({ do: 'stand-down', epoch: phase.epoch });
        if (mayRetrySoon(facts) || phase.mode === 'coordinated') {
          if (input.noGoodReplica || facts.isDurable) this.#awaitReplica(nowMs, facts);
          this.#retryAfterFailure(retrySpreadMs(this.#failures), phase.epoch, nowMs, facts);
        }
        return;
    }
  }

  #advance(nowMs: number, facts: ElectionFacts, actions: ElectionAction[]): void {
    switch (this.#phase.name) {
      case 'idle':
        if (this.#backoff !== null && nowMs >= this.#backoff.untilMs) this.#backoff = null;
        if (nowMs >= this.#awaitReplicaUntilMs) this.#awaitReplicaUntilMs = -Infinity;
        if (this.#rival !== null && !this.#mayRivalRequestVotes(this.#rival, nowMs, facts))
          this.#rival = null;
        if (isMasterMissing(facts)) this.#considerCandidacy(nowMs, facts, actions);
        else this.#recover();
        return;
      case 'waiting':
        if (!isMasterMissing(facts)) this.#phase = IDLE;
        else if (nowMs >= this.#phase.startAtMs) this.#startCandidacy('automatic', nowMs, facts, actions);
        return;
      case 'recording':
        if (nowMs >= this.#phase.deadlineMs) this.#abort('timeout', null, nowMs, facts, actions);
        return;
      case 'collecting':
        this.#count(nowMs, facts, actions);
        return;
      case 'leading':
        return;
    }
  }

  #considerCandidacy(nowMs: number, facts: ElectionFacts, actions: ElectionAction[]): void {
    if (this.#backoff !== null) {
      this.#considerBackoff(this.#backoff, nowMs, facts, actions);
      return;
    }
    if (this.#rival !== null) return;
    if (nowMs < this.#awaitReplicaUntilMs && !facts.hasSuccessor && facts.eligibleReplicas === 0) {
      this.#hold({ cause: 'no-good-replica', refusals: facts.refusals }, actions);
      return;
    }
    const needed = votesNeeded(facts.peers.length + 1, facts.quorum);
    const reachable = 1 + facts.peers.filter((peer) => peer.reachable).length;
    if (reachable < needed) {
      this.#hold({ cause: 'no-majority', reachable, needed, known: facts.peers.length + 1 }, actions);
      return;
    }
    const before = facts.peers.filter(
      (peer) => peer.reachable && peer.protocol === 'extended' && peer.id < this.#context.self,
    );
    if (before.length === 0) this.#startCandidacy('automatic', nowMs, facts, actions);
    else
      this.#phase = {
        name: 'waiting',
        startAtMs: nowMs + before.length * (CANDIDACY_SPACING_MS + lagMs(facts)),
      };
  }

  #considerBackoff(backoff: Backoff, nowMs: number, facts: ElectionFacts, actions: ElectionAction[]): void {
    if (backoff.leader !== null && mayRetrySoon(facts)) {
      const leader = facts.peers.find((peer) => peer.id === backoff.leader);
      if (leader === undefined || leader.suspected) {
        this.#retryWithin(CANDIDACY_SPACING_MS, backoff.epoch, nowMs);
        return;
      }
    }
    if (backoff.announced) return;
    backoff.announced = true;
    actions.push({ do: 'report', occurrence: { kind: 'delayed', forMs: backoff.untilMs - nowMs } });
  }

  /** The master is up again, so the results of failed attempts no longer matter. */
  #recover(): void {
    this.#awaitReplicaUntilMs = -Infinity;
    this.#failures = 0;
    this.#publishedHold = '';
  }

  #hold(reason: HoldReason, actions: ElectionAction[]): void {
    const key = holdKey(reason);
    if (key === this.#publishedHold) return;
    this.#publishedHold = key;
    actions.push({ do: 'report', occurrence: { kind: 'held-back', reason } });
  }

  #startCandidacy(mode: ElectionMode, nowMs: number, facts: ElectionFacts, actions: ElectionAction[]): void {
    const { ledger, self, subject } = this.#context;
    const epochBefore = ledger.currentEpoch;
    const epoch = ledger.startCandidacy(subject, self, mode === 'automatic' ? facts.sharedEpoch : null);
    if (epoch === null) {
      this.#phase = IDLE;
      this.#hold({ cause: 'epochs-exhausted' }, actions);
      return;
    }
    this.#publishedHold = '';
    this.#awaitReplicaUntilMs = -Infinity;
    const startMs = nowMs + this.#context.randomInteger(DESYNC_MS);
    this.#backoff = {
      untilMs: startMs + backoffMs(facts),
      leader: null,
      epoch,
      announced: false,
    };
    const deadlineMs = startMs + Math.min(facts.electionTimeoutMs, facts.failoverTimeoutMs);
    this.#phase = { name: 'recording', epoch, mode, deadlineMs };
    actions.push({ do: 'announce' });
    if (epoch > epochBefore) actions.push({ do: 'report', occurrence: { kind: 'epoch-advanced' } });
    actions.push(
      {
        do: 'report',
        occurrence: { kind: 'attempt-started', ...(mode === 'accepting-loss' ? { acceptsLoss: true } : {}) },
      },
      {
        do: 'persist',
        epoch,
        then: { kind: 'own-vote-recorded', epoch },
        otherwise: { kind: 'own-vote-not-recorded', epoch },
      },
    );
  }

  #collect(phase: Extract<Phase, { name: 'recording' }>, actions: ElectionAction[]): void {
    const { epoch, mode, deadlineMs } = phase;
    actions.push({
      do: 'report',
      occurrence: { kind: 'vote-cast', candidate: this.#context.self, votedEpoch: epoch },
    });
    if (isWithoutVotes(mode)) {
      this.#lead(epoch, mode, actions);
      return;
    }
    this.#phase = { name: 'collecting', epoch, mode, deadlineMs, responses: new Map() };
    actions.push({ do: 'request-votes', epoch });
  }

  #count(nowMs: number, facts: ElectionFacts, actions: ElectionAction[]): void {
    const phase = this.#phase;
    if (phase.name !== 'collecting') return;
    const { outcome, rival } = this.#tally(facts);
    switch (outcome) {
      case 'won':
        this.#commitment.toSelf(nowMs);
        this.#lead(phase.epoch, phase.mode, actions);
        return;
      case 'open':
        if (nowMs >= phase.deadlineMs) this.#abort('timeout', null, nowMs, facts, actions);
        return;
      case 'lost':
        this.#abort('rival', rival, nowMs, facts, actions);
        return;
      case 'split':
        this.#abort('split', null, nowMs, facts, actions);
        return;
    }
  }

  #tally(facts: ElectionFacts): Count {
    const { self } = this.#context;
    const ballots: Ballot[] = [];
    if (this.#phase.name === 'collecting') {
      ballots.push({ cast: self });
      // If a retry is far away, the current attempt also waits for unreachable voters.
      const waitForAll = !mayRetrySoon(facts);
      for (const peer of facts.peers) {
        const vote = this.#phase.responses.get(peer.id);
        if (vote === undefined) ballots.push(peer.reachable || waitForAll ? 'open' : 'spent');
        else if (vote.epoch === this.#phase.epoch && vote.candidate !== null)
          ballots.push({ cast: vote.candidate });
        else ballots.push('spent');
      }
    }
    return countVotes(self, ballots, votesNeeded(facts.peers.length + 1, facts.quorum));
  }

  #lead(epoch: Epoch, mode: ElectionMode, actions: ElectionAction[]): void {
    this.#phase = { name: 'leading', epoch, mode };
    actions.push(
      { do: 'report', occurrence: { kind: 'elected', electedEpoch: epoch, forced: isWithoutVotes(mode) } },
      { do: 'lead', epoch, mode },
    );
  }

  /** Of two candidates that have just started, the one with the greater id gives up. */
  #onAnnouncement(rival: NodeId, nowMs: number, facts: ElectionFacts, actions: ElectionAction[]): void {
    const phase = this.#phase;
    if (phase.name === 'leading' || phase.name === 'collecting') return;
    if (phase.name === 'recording') {
      if (phase.mode === 'automatic' && rival < this.#context.self) {
        this.#abort('rival', rival, nowMs, facts, actions);
        // Retract the vote for this sentinel, because the rival may be in the same epoch and need it.
        this.#context.ledger.retract(this.#context.subject, phase.epoch);
      }
      return;
    }
    this.#phase = IDLE;
    this.#rival = {
      id: rival,
      untilMs: nowMs + RIVAL_REQUEST_TIMEOUT_MS + RIVAL_REQUEST_LAGS * lagMs(facts),
    };
  }

  /** Whether the vote request of an announced candidate can still arrive. */
  #mayRivalRequestVotes(
    rival: { readonly id: NodeId; readonly untilMs: number },
    nowMs: number,
    facts: ElectionFacts,
  ): boolean {
    const peer = facts.peers.find(({ id }) => id === rival.id);
    return nowMs < rival.untilMs && peer !== undefined && peer.reachable;
  }

  /** This sentinel voted for another candidate, so it ends its own attempt unless it leads already. */
  #onVotedForRival(
    candidate: NodeId,
    epoch: Epoch,
    nowMs: number,
    facts: ElectionFacts,
    actions: ElectionAction[],
  ): void {
    const phase = this.#phase;
    if (phase.name === 'leading') return;
    if (phase.name === 'recording' || phase.name === 'collecting') {
      this.#abort('superseded', null, nowMs, facts, actions);
    }
    this.#phase = IDLE;
    this.#rival = null;
    this.#commitment.toPeer(candidate, epoch, nowMs);
    this.#backOffFor(candidate, epoch, nowMs, facts);
  }

  #backOffFor(leader: NodeId, epoch: Epoch, nowMs: number, facts: ElectionFacts): void {
    this.#backoff = {
      untilMs: nowMs + this.#context.randomInteger(DESYNC_MS) + backoffMs(facts),
      leader,
      epoch,
      announced: false,
    };
  }

  #abort(
    why: Extract<AbortReason, { cause: 'not-elected' }>['why'],
    rival: NodeId | null,
    nowMs: number,
    facts: ElectionFacts,
    actions: ElectionAction[],
  ): void {
    const epoch = this.epoch;
    if (epoch === null) return;
    const { votes } = this.#tally(facts);
    const needed = votesNeeded(facts.peers.length + 1, facts.quorum);
    const collecting = this.#phase.name === 'collecting';
    this.#phase = IDLE;
    this.#failures++;
    actions.push({
      do: 'report',
      occurrence: { kind: 'aborted', reason: { cause: 'not-elected', votes, needed, why } },
    });
    if (collecting) actions.push({ do: 'stand-down', epoch });
    if (!mayRetrySoon(facts)) return;
    if (rival !== null) this.#backOffFor(rival, epoch, nowMs, facts);
    else this.#retryWithin(retrySpreadMs(this.#failures), epoch, nowMs);
  }

  #awaitReplica(nowMs: number, facts: ElectionFacts): void {
    this.#awaitReplicaUntilMs = nowMs + maxHoldMs(facts);
  }

  /** When this sentinel stops waiting for a replica that can be promoted; null if the wait has no deadline. */
  get #holdEndMs(): number | null {
    return Number.isFinite(this.#awaitReplicaUntilMs) ? this.#awaitReplicaUntilMs : null;
  }

  #retryAfterFailure(spreadMs: number, epoch: Epoch, nowMs: number, facts: ElectionFacts): void {
    const pauseMs = pauseAfterFailuresMs(this.#failures, facts);
    if (pauseMs === 0) this.#retryWithin(spreadMs, epoch, nowMs);
    else this.#retryWithin(pauseMs, epoch, nowMs + pauseMs / 2);
  }

  #retryWithin(spreadMs: number, epoch: Epoch, nowMs: number): void {
    const untilMs = nowMs + this.#context.randomInteger(spreadMs) + 1;
    // A wait this short is not reported.
    this.#backoff = { untilMs, leader: null, epoch, announced: true };
  }

  get #mode(): ElectionMode | null {
    return this.#phase.name === 'idle' || this.#phase.name === 'waiting' ? null : this.#phase.mode;
  }
}

function isWithoutVotes(mode: ElectionMode): boolean {
  return mode !== 'automatic' && mode !== 'coordinated';
}

/** Whether the group needs a new configuration: the master has failed, or a replica has already replaced it. */
function isMasterMissing(facts: ElectionFacts): boolean {
  return facts.confirmed || facts.hasSuccessor;
}

/** The key by which a hold reason is reported only once. Ages are left out, because they change all the time. */
function holdKey(reason: HoldReason): string {
  switch (reason.cause) {
    case 'no-quorum':
      return `${reason.cause} ${reason.agreeing}/${reason.quorum}`;
    case 'no-majority':
      return `${reason.cause} ${reason.reachable}/${reason.needed}`;
    case 'no-good-replica':
      return `${reason.cause} ${reason.refusals.map(({ replica, refusal }) => `${replica} ${refusal.kind}`).join(',')}`;
    case 'epochs-exhausted':
    case 'own-candidacy':
      return reason.cause;
  }
}
