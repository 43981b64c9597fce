/**
 * `cluster-election-delay fast`: a replica requests votes as soon as it knows that no other replica goes first, without a fixed delay.
 *
 * - The other replicas report their offsets. The one with the most data requests votes immediately, and the others give it time to win. A
 *   replica that does not report is awaited only briefly.
 * - Candidates that would use the same epoch, and split the votes, form a queue. The next one requests votes when the first has won, or
 *   after a short time.
 *
 * A request without enough votes is repeated soon. Masters that have not voted yet can still do so in the same epoch. If another candidate
 * has started a newer epoch they cannot, so the replica starts a new one too. A Redis master votes for the replicas of one master only once
 * in twice the node timeout, so the backoff doubles until it exceeds that time.
 *
 * A master that has voted for a replica rejects the other replicas of that shard for the same period, and each repeated request restarts
 * the period. Two replicas could thus hold half of the voters each for ever. So the worse-ranked one pauses until its voters are free. If
 * the two cannot hear each other, random backoffs separate them.
 */
import { Ballot, type Candidacy, type CandidateFacts, type CandidateStep } from './cluster-candidacy.js';
import type { Epoch } from '../epoch.js';
import type { NodeId } from '../node-ids.js';

/** The time for a replica with more data to win its election. If it runs Redis, it asks after 1.1 s at the latest. */
const RANK_DELAY_MS = 1200;
/** Bounds of the time slot of one candidate in the queue: a round trip and two disk writes. */
const MIN_QUEUE_SLOT_MS = 50;
const MAX_QUEUE_SLOT_MS = 250;
/** The number of vote requests in one epoch. The request is repeated because a vote may have been lost. */
const REQUESTS_PER_EPOCH = 3;

interface Attempt {
  readonly startedMs: number;
  /** The caller may not request votes before this time. */
  deferredUntilMs: number;
  /** When the time slot of the candidate at the head of the queue began. */
  slotStartMs: number;
  queuePosition: number;
  /** The last epoch in which somebody asked for votes. */
  seenEpoch: Epoch;
  requestedAtMs: number;
  /** Jitter that separates candidates that do not know of each other. */
  randomMs: number;
  requests: number;
  requestsInEpoch: number;
}

export class FastClusterCandidacy implements Candidacy {
  #attempt: Attempt | null = null;
  readonly #ballot = new Ballot();
  readonly #randomInteger: (bound: number) => number;

  /** @param randomInteger returns a uniformly distributed integer in [0, bound) */
  constructor(randomInteger: (bound: number) => number) {
    this.#randomInteger = randomInteger;
  }

  get voters(): ReadonlySet<NodeId> {
    return this.#ballot.voters;
  }

  get epoch(): Epoch | null {
    return this.#ballot.epoch;
  }

  step(nowMs: number, facts: CandidateFacts): CandidateStep {
    const attempt = this.#attempt;
    if (attempt === null) return this.#begin(nowMs, facts);
    this.#followQueue(attempt, nowMs, facts);
    const { epoch, voters } = this.#ballot;
    const permittedMs = Math.max(
      attempt.deferredUntilMs,
      attempt.slotStartMs + facts.queuePosition * queueSlotMs(facts),
    );
    if (epoch === null) {
      const dueMs = Math.max(permittedMs, attempt.startedMs + rankDelayMs(facts));
      return nowMs < dueMs ? { kind: 'wait', untilMs: dueMs, why: 'delay' } : { kind: 'ask' };
    }
    if (voters.size >= facts.votesNeeded) return { kind: 'won', epoch, votes: voters.size };
    // After the victory of another candidate in this epoch no more votes can come.
    const votesMs =
      facts.wonEpoch === epoch ? 0 : attempt.requestedAtMs + voteTimeoutMs(attempt, epoch, facts);
    const retryAtMs = Math.max(permittedMs, votesMs);
    if (nowMs < retryAtMs) return { kind: 'wait', untilMs: retryAtMs, why: 'votes' };
    // The votes that are missing in this epoch may have gone to a rival.
    const isContested = facts.rivalEpoch === epoch || facts.wonEpoch === epoch;
    const isOpen = facts.currentEpoch === epoch && attempt.requestsInEpoch < REQUESTS_PER_EPOCH;
    return isOpen && !isContested ? { kind: 'repeat', epoch } : { kind: 'ask' };
  }

  onVotesRequested(epoch: Epoch, nowMs: number): void {
    const attempt = this.#attempt;
    if (attempt === null) return;
    attempt.requests++;
    attempt.requestsInEpoch = epoch === this.#ballot.epoch ? attempt.requestsInEpoch + 1 : 1;
    attempt.requestedAtMs = nowMs;
    attempt.randomMs = this.#randomInteger(MIN_QUEUE_SLOT_MS);
    this.#ballot.open(epoch);
  }

  deferUntil(untilMs: number): void {
    if (this.#attempt !== null) this.#attempt.deferredUntilMs = untilMs;
  }

  onVote(voter: NodeId, voterEpoch: Epoch): boolean {
    return this.#ballot.add(voter, voterEpoch);
  }

  reset(): void {
    this.#attempt = null;
    this.#ballot.clear();
  }

  #begin(nowMs: number, facts: CandidateFacts): CandidateStep {
    this.#attempt = {
      startedMs: nowMs,
      deferredUntilMs: 0,
      slotStartMs: nowMs,
      queuePosition: facts.queuePosition,
      seenEpoch: facts.currentEpoch,
      requestedAtMs: 0,
      randomMs: 0,
      requests: 0,
      requestsInEpoch: 0,
    };
    this.#ballot.clear();
    const delayMs = Math.max(rankDelayMs(facts), facts.queuePosition * queueSlotMs(facts));
    return { kind: 'scheduled', delayMs, rank: facts.rank };
  }

  /** Restarts the wait in the queue when another candidate has won or has just requested votes. */
  #followQueue(attempt: Attempt, nowMs: number, { queuePosition, currentEpoch }: CandidateFacts): void {
    if (queuePosition === attempt.queuePosition && currentEpoch === attempt.seenEpoch) return;
    attempt.queuePosition = queuePosition;
    attempt.seenEpoch = currentEpoch;
    attempt.slotStartMs = nowMs;
  }
}

function voteTimeoutMs({ requests, randomMs }: Attempt, epoch: Epoch, facts: CandidateFacts): number {
  const boundMs = 2 * facts.nodeTimeoutMs + 1;
  const doubledMs = queueSlotMs(facts) * 2 ** (requests - 1);
  const cappedMs = Math.min(doubledMs, boundMs);
  const hasRival = facts.currentEpoch !== epoch || facts.rivalEpoch === epoch;
  const spreadMs =
    hasRival && doubledMs >= boundMs ? Math.floor((boundMs * randomMs) / MIN_QUEUE_SLOT_MS) : randomMs;
  return (facts.betterRivalEpoch >= epoch ? 2 * boundMs : cappedMs) + rankDelayMs(facts) + spreadMs;
}

/** The head start of replicas that have more data or have not reported their offset. */
function rankDelayMs(facts: CandidateFacts): number {
  return facts.rank * RANK_DELAY_MS + (facts.isRankCertain ? 0 : queueSlotMs(facts));
}

function queueSlotMs({ nodeTimeoutMs }: CandidateFacts): number {
  return Math.min(Math.max(Math.floor(nodeTimeoutMs / 10), MIN_QUEUE_SLOT_MS), MAX_QUEUE_SLOT_MS);
}
