/** The types of an election: its facts, inputs, reports and actions. */
import type { Epoch } from '../epoch.js';
import type { AbortReason, HoldReason, NamedRefusal } from '../events.js';
import type { NodeId } from '../node-ids.js';
import type { Vote } from '../voting/vote-ledger.js';

/** A peer as a voter. */
export interface Elector {
  readonly id: NodeId;
  /** The link is up and the peer is not suspected. */
  readonly reachable: boolean;
  readonly suspected: boolean;
  /** `extended`: the peer starts its candidacy in id order and reports when it gives up. `stock`: Redis Sentinel's protocol. */
  readonly protocol: 'extended' | 'stock' | 'unknown';
}

export interface ElectionFacts {
  /** The failure of the master is agreed upon (ODOWN), or proved by its loss of data. */
  readonly confirmed: boolean;
  /** False in TILT mode: the election starts nothing and decides nothing. */
  readonly acting: boolean;
  readonly peers: readonly Elector[];
  readonly quorum: number;
  readonly failoverTimeoutMs: number;
  readonly electionTimeoutMs: number;
  /**
   * An epoch that this sentinel has just started for another master; null without one. An automatic attempt reuses it, because a later
   * epoch would make stock voters reject the vote requests in flight.
   */
  readonly sharedEpoch: Epoch | null;
  /** How many other masters of this sentinel are down as well. Their failovers keep all sentinels busy. */
  readonly otherFailures: number;
  /** The servers themselves refuse a promotion that would lose an acknowledged write. */
  readonly isDurable: boolean;
  /** A replica has already become master. The new configuration needs an epoch, whatever the state of the old master. */
  readonly hasSuccessor: boolean;
  /** The number of replicas that could be promoted now, and the reasons against the others. */
  readonly eligibleReplicas: number;
  readonly refusals: readonly NamedRefusal[];
}

/**
 * `automatic`: after ODOWN. The others are requested by an operator. `forced`: without votes. `accepting-loss`: without votes, and
 * acknowledged writes may be lost. `planned`: without votes, as a switchover if the master responds. `coordinated`: with votes.
 */
export type ElectionMode = 'automatic' | ManualMode;
export type ManualMode = 'forced' | 'accepting-loss' | 'planned' | 'coordinated';

export type ElectionInput =
  /** The facts changed, or `Election.wakeAtMs` has come. */
  | { readonly kind: 'look' }
  | { readonly kind: 'order'; readonly mode: ManualMode }
  | { readonly kind: 'own-vote-recorded'; readonly epoch: Epoch }
  | { readonly kind: 'own-vote-not-recorded'; readonly epoch: Epoch }
  /** A peer replied to the vote request of `requestedEpoch`. */
  | { readonly kind: 'answer'; readonly voter: NodeId; readonly requestedEpoch: Epoch; readonly vote: Vote }
  | { readonly kind: 'voted'; readonly candidate: NodeId; readonly epoch: Epoch }
  /** A peer announced its candidacy. Its vote request follows when its own vote is on disk. */
  | { readonly kind: 'rival-stands'; readonly rival: NodeId }
  /** The candidate or leader of `epoch` gave up. */
  | { readonly kind: 'stood-down'; readonly leader: NodeId; readonly epoch: Epoch }
  /** The failover that this sentinel led ended without a new master. */
  | { readonly kind: 'leadership-failed'; readonly noGoodReplica: boolean };

export type ElectionReport =
  | { readonly kind: 'epoch-advanced' }
  | { readonly kind: 'attempt-started'; readonly acceptsLoss?: true }
  | { readonly kind: 'vote-cast'; readonly candidate: NodeId; readonly votedEpoch: Epoch }
  | { readonly kind: 'elected'; readonly electedEpoch: Epoch; readonly forced: boolean }
  | { readonly kind: 'aborted'; readonly reason: AbortReason }
  | { readonly kind: 'held-back'; readonly reason: HoldReason }
  | { readonly kind: 'delayed'; readonly forMs: number };

export type ElectionAction =
  | { readonly do: 'report'; readonly occurrence: ElectionReport }
  /** Write the vote to disk, then feed the input `then` to the election. If the write fails, withhold the vote and feed `otherwise`. */
  | {
      readonly do: 'persist';
      readonly epoch: Epoch;
      readonly then: ElectionInput;
      readonly otherwise: ElectionInput;
    }
  /** Announce the candidacy to peers that use the extended protocol. The vote and epoch are left out, because they are not on disk yet. */
  | { readonly do: 'announce' }
  | { readonly do: 'request-votes'; readonly epoch: Epoch }
  /** Tell the peers that this attempt is over, so that they do not wait for it. */
  | { readonly do: 'stand-down'; readonly epoch: Epoch }
  | { readonly do: 'lead'; readonly epoch: Epoch; readonly mode: ElectionMode };
