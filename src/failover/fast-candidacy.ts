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
import { Ballot, type Candidacy, type CandidateFacts, type CandidateStep } from './candidacy.js';
import type { Epoch } from './epoch.js';
import type { NodeId } from './identity.js';

/** The time for a replica with more data to win its election. If it runs Redis, it asks after 1.1 s at the latest. */
const RANK_DELAY_MS = 1200;
/** Bounds of the time slot of one candidate in the queue: a round trip and two disk writes. */
const SHORTEST_TURN_MS = 50;
const LONGEST_TURN_MS = 250;
/** The number of vote requests in one epoch. The request is repeated because a vote may have been lost. */
const REQUESTS_PER_EPOCH = 3;

interface Attempt {
  readonly startedMs: number;
  /** The caller may not request votes before this time. */
  heldBackUntilMs: number;
  /** When the time slot of the candidate at the head of the queue began. */
  turnSinceMs: number;
  queue: number;
  /** The last epoch in which somebody asked for votes. */
  seenEpoch: Epoch;
  /** The time of the last request. */
  askedMs: number;
  /** Jitter that separates candidates that do not know of each other. */
  randomMs: number;
  requests: number;
  requestsInEpoch: number;
}

export class FastCandidacy implements Candidacy {
  #attempt: Attempt | null = null;
  readonly #ballot = new Ballot();
  readonly #draw: (bound: number) => number;

  /** @param randomInteger returns a uniformly distributed integer in [0, bound) */
  constructor(draw: (bound: number) => number) {
    this.#draw = draw;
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
    const permittedMs = Math.max(attempt.heldBackUntilMs, attempt.turnSinceMs + facts.queue * turnMs(facts));
    if (epoch === null) {
      const dueMs = Math.max(permittedMs, attempt.startedMs + placeDelayMs(facts));
      return nowMs < dueMs ? { kind: 'wait', untilMs: dueMs, why: 'delay' } : { kind: 'ask' };
    }
    if (voters.size >= facts.votesNeeded) return { kind: 'won', epoch, votes: voters.size };
    // After the victory of another candidate in this epoch no more votes can come.
    const votesMs = facts.wonEpoch === epoch ? 0 : attempt.askedMs + patienceMs(attempt, epoch, facts);
    const againMs = Math.max(permittedMs, votesMs);
    if (nowMs < againMs) return { kind: 'wait', untilMs: againMs, why: 'votes' };
    // The votes that are missing in this epoch may have gone to a rival.
    const isContested = facts.rivalEpoch === epoch || facts.wonEpoch === epoch;
    const isOpen = facts.currentEpoch === epoch && attempt.requestsInEpoch < REQUESTS_PER_EPOCH;
    return isOpen && !isContested ? { kind: 'repeat', epoch } : { kind: 'ask' };
  }

  asked(epoch: Epoch, nowMs: number): void {
    const attempt = this.#attempt;
    if (attempt === null) return;
    attempt.requests++;
    attempt.requestsInEpoch = epoch === this.#ballot.epoch ? attempt.requestsInEpoch + 1 : 1;
    attempt.askedMs = nowMs;
    attempt.randomMs = this.#draw(SHORTEST_TURN_MS);
    this.#ballot.open(epoch);
  }

  holdBack(untilMs: number): void {
    if (this.#attempt !== null) this.#attempt.heldBackUntilMs = untilMs;
  }

  voted(voter: NodeId, voterEpoch: Epoch): boolean {
    return this.#ballot.add(voter, voterEpoch);
  }

  reset(): void {
    this.#attempt = null;
    this.#ballot.clear();
  }

  #begin(nowMs: number, facts: CandidateFacts): CandidateStep {
    this.#attempt = {
      startedMs: nowMs,
      heldBackUntilMs: 0,
      turnSinceMs: nowMs,
      queue: facts.queue,
      seenEpoch: facts.currentEpoch,
      askedMs: 0,
      randomMs: 0,
      requests: 0,
      requestsInEpoch: 0,
    };
    this.#ballot.clear();
    const delayMs = Math.max(placeDelayMs(facts), facts.queue * turnMs(facts));
    return { kind: 'scheduled', delayMs, rank: facts.rank };
  }

  /** Restarts the wait in the queue when another candidate has won or has just requested votes. */
  #followQueue(attempt: Attempt, nowMs: number, { queue, currentEpoch }: CandidateFacts): void {
    if (queue === attempt.queue && currentEpoch === attempt.seenEpoch) return;
    attempt.queue = queue;
    attempt.seenEpoch = currentEpoch;
    attempt.turnSinceMs = nowMs;
  }
}

/** How long the last request waits for votes. */
function patienceMs({ requests, randomMs }: Attempt, epoch: Epoch, facts: CandidateFacts): number {
  const boundMs = 2 * facts.nodeTimeoutMs + 1;
  const doubledMs = turnMs(facts) * 2 ** (requests - 1);
  const longestMs = Math.min(doubledMs, boundMs);
  const hasRival = facts.currentEpoch !== epoch || facts.rivalEpoch === epoch;
  const spreadMs =
    hasRival && doubledMs >= boundMs ? Math.floor((boundMs * randomMs) / SHORTEST_TURN_MS) : randomMs;
  return (facts.betterRivalEpoch >= epoch ? 2 * boundMs : longestMs) + placeDelayMs(facts) + spreadMs;
}

/** The head start of replicas that have more data or have not reported their offset. */
function placeDelayMs(facts: CandidateFacts): number {
  return facts.rank * RANK_DELAY_MS + (facts.isRankCertain ? 0 : turnMs(facts));
}

function turnMs({ nodeTimeoutMs }: CandidateFacts): number {
  return Math.min(Math.max(Math.floor(nodeTimeoutMs / 10), SHORTEST_TURN_MS), LONGEST_TURN_MS);
}
