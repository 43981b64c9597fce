/**
 * Whether this master votes for a replica that asks for its vote, by the rules of Redis Cluster 7.2.
 *
 * A granted vote is recorded in the view. The caller must save the view before it sends the vote.
 */
import type { Epoch } from '../../failover/epoch.js';
import type { KnownNode } from '../view/node.js';
import { VOTE_SUBJECT, type ClusterView } from '../view/cluster-view.js';
import { SlotSet, type Slot } from '../view/slots.js';

/** A manual failover ends after this time, won or not. (Redis: CLUSTER_MF_TIMEOUT) */
export const MANUAL_FAILOVER_MS = 5000;

export interface VoteRequest {
  readonly candidate: KnownNode;
  readonly epoch: Epoch;
  /** The config epoch of the candidate's master, as reported by the candidate. */
  readonly configEpoch: Epoch;
  /** The slots that the candidate wants to take over. */
  readonly slots: Uint8Array;
  /** A manual failover: the candidate's master need not have failed. */
  readonly isForced: boolean;
  /** The request is void if the candidate's master responds, because that master may have writes that the candidate lacks. */
  readonly isConditional: boolean;
  /**
   * With `cluster-election-delay fast` the candidate may repeat its request immediately, and gets the same vote again or, in a newer epoch,
   * a new one. Redis makes it wait so that the winner of an election can announce itself, but a replica that asks again has not won.
   */
  readonly mayRepeatRequest: boolean;
}

export type VoteDenial =
  | { readonly why: 'no-voter' }
  | { readonly why: 'old-epoch'; readonly currentEpoch: Epoch }
  | { readonly why: 'already-voted'; readonly epoch: Epoch }
  | { readonly why: 'candidate-is-master' }
  | { readonly why: 'unknown-master' }
  | { readonly why: 'master-is-up' }
  | { readonly why: 'voted-lately'; readonly forMs: number }
  | { readonly why: 'newer-owner'; readonly slot: Slot; readonly ownerEpoch: Epoch };

/** Records the vote and returns null, or returns why this master does not vote. */
export function decideVote(
  view: ClusterView,
  request: VoteRequest,
  nowMs: number,
  nodeTimeoutMs: number,
): VoteDenial | null {
  const { candidate, epoch } = request;
  const { myself, currentEpoch, lastVoteEpoch } = view;
  if (!myself.isMaster || myself.slots.size === 0) return { why: 'no-voter' };
  if (epoch < currentEpoch) return { why: 'old-epoch', currentEpoch };
  if (lastVoteEpoch >= currentEpoch) {
    // Grant the same vote again, because the first reply may have been lost.
    if (
      request.mayRepeatRequest &&
      epoch === lastVoteEpoch &&
      view.ledger.voteOn(VOTE_SUBJECT).candidate === candidate.id
    ) {
      return null;
    }
    return { why: 'already-voted', epoch: lastVoteEpoch };
  }
  const { master } = candidate;
  if (candidate.isMaster) return { why: 'candidate-is-master' };
  if (master === null) return { why: 'unknown-master' };
  if (master.health !== 'failed' && !request.isForced) return { why: 'master-is-up' };
  if (request.isConditional && isResponding(master, nowMs, nodeTimeoutMs)) return { why: 'master-is-up' };
  const waitMs = waitAfterVoteMs(master, request, nowMs, nodeTimeoutMs);
  if (waitMs > 0) return { why: 'voted-lately', forMs: waitMs };
  const claimed = new SlotSet(request.slots).difference(view.unclaimed);
  for (const [owner, { first: slot }] of view.byOwner(claimed)) {
    if (owner !== null && slot !== null && owner.configEpoch > request.configEpoch) {
      return { why: 'newer-owner', slot, ownerEpoch: owner.configEpoch };
    }
  }
  if (!view.ledger.request(VOTE_SUBJECT, epoch, candidate.id).granted) {
    return { why: 'already-voted', epoch: view.lastVoteEpoch };
  }
  master.lastVote = { candidate, epoch, atMs: nowMs };
  return null;
}

/** Whether a master answers this node, although its FAIL mark may last for twice the node timeout. */
export function isResponding(
  { pingSentMs, pongReceivedMs, failedAtMs }: KnownNode,
  nowMs: number,
  nodeTimeoutMs: number,
): boolean {
  return nowMs - pongReceivedMs < nodeTimeoutMs && (pingSentMs === 0 || pongReceivedMs > failedAtMs);
}

/** How long to wait before voting for another replica of the same master, so that the last winner can announce itself. */
function waitAfterVoteMs(
  master: KnownNode,
  request: VoteRequest,
  nowMs: number,
  nodeTimeoutMs: number,
): number {
  const { lastVote } = master;
  // A master with a later epoch has won its slots back, so that election is over.
  if (lastVote === null || master.configEpoch > lastVote.epoch) return 0;
  const { candidate, isForced, mayRepeatRequest } = request;
  if (lastVote.candidate === candidate && (mayRepeatRequest || isForced)) return 0;
  return lastVote.atMs + Math.min(2 * nodeTimeoutMs, isForced ? MANUAL_FAILOVER_MS : Infinity) - nowMs;
}

/** The text of Redis's log line; null: Redis logs nothing. */
export function describeDenial(denial: VoteDenial, request: VoteRequest): string | null {
  switch (denial.why) {
    case 'no-voter':
      return null;
    case 'old-epoch':
      return `reqEpoch (${request.epoch}) < curEpoch(${denial.currentEpoch})`;
    case 'already-voted':
      return `already voted for epoch ${denial.epoch}`;
    case 'candidate-is-master':
      return 'it is a master node';
    case 'unknown-master':
      return "I don't know its master";
    case 'master-is-up':
      return 'its master is up';
    case 'voted-lately':
      return `can't vote about this master before ${denial.forMs} milliseconds`;
    case 'newer-owner':
      return `slot ${denial.slot} epoch (${denial.ownerEpoch}) > reqEpoch (${request.configEpoch})`;
  }
}
