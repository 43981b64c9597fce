/**
 * The events of a failover, as one union.
 *
 * Log lines, pub/sub messages, counters, the comparator's phases and the simulator's checks are made from these events;
 * only the logs of stock nodes are parsed. An event about a vote, an epoch or a configuration is emitted when that
 * is on disk.
 */
import type { Epoch } from './epoch.js';
import { addressOf, type NodeId, type PeerReference } from './node-ids.js';
import type { ReplicaRefusal } from './replica-ranking.js';

/** Where and when the event was seen. */
export interface EventOrigin {
  /** Wall-clock time in milliseconds. */
  readonly timeMs: number;
  /** The node that reports the event. */
  readonly node: NodeId;
  /** The current epoch of that node. */
  readonly epoch: Epoch;
}

/** The stages of the leader, in their order. */
export type LeaderStage = 'selecting' | 'sending-promotion' | 'awaiting-promotion' | 'reconfiguring';

/** A replica's progress in switching to the new master. */
export type ReconfigurationStage = 'sent' | 'in-progress' | 'done' | 'timed-out' | 'sent-best-effort';

/** Why a failover attempt ended without a new master. */
export type AbortReason =
  | {
      readonly cause: 'not-elected';
      readonly votes: number;
      readonly needed: number;
      /** `split`: no candidate can win this epoch any more. `rival`: another candidate has won or can win. */
      readonly why: 'split' | 'rival' | 'timeout' | 'superseded' | 'not-recorded';
    }
  | { readonly cause: 'no-good-replica'; readonly refusals: readonly NamedRefusal[] }
  | {
      readonly cause: 'promotion-failed';
      readonly why: 'timeout' | 'down' | 'refused';
      readonly text: string;
    };

/** Why a sentinel that suspects the master does not begin a failover. */
export type HoldReason =
  | {
      readonly cause: 'no-quorum';
      readonly agreeing: number;
      readonly quorum: number;
      readonly unreachable: number;
    }
  | {
      readonly cause: 'no-majority';
      readonly reachable: number;
      readonly needed: number;
      readonly known: number;
    }
  | { readonly cause: 'no-good-replica'; readonly refusals: readonly NamedRefusal[] }
  | { readonly cause: 'epochs-exhausted' }
  /** A Cluster replica: `delay` before it may ask for votes, `votes` while it waits for them. */
  | {
      readonly cause: 'own-candidacy';
      readonly why:
        'disabled' | 'stopping' | 'non-durable' | 'master-without-slots' | 'cut-off' | 'delay' | 'expired';
    }
  | {
      readonly cause: 'own-candidacy';
      readonly why: 'votes';
      readonly votes: number;
      readonly needed: number;
    }
  | {
      readonly cause: 'own-candidacy';
      /** The replica's durable group does not confirm that the replica has all acknowledged writes. */
      readonly why: 'not-safe';
      readonly refusal: string;
    };

export interface NamedRefusal {
  readonly replica: string;
  readonly refusal: ReplicaRefusal;
}

/** An event without its origin. `master` is the group's master as the reporting node knows it. */
export type FailoverOccurrence =
  | {
      readonly kind: 'suspected';
      readonly master: PeerReference;
      readonly peer: PeerReference;
      /** How long the peer has not answered. */
      readonly silentMs?: number;
    }
  | { readonly kind: 'cleared'; readonly master: PeerReference; readonly peer: PeerReference }
  | {
      readonly kind: 'confirmed';
      readonly master: PeerReference;
      readonly agreeing: number;
      readonly quorum: number;
    }
  | { readonly kind: 'lapsed'; readonly master: PeerReference }
  /** The master's port refuses connections and its replicas have lost it, so it is suspected before its timeout. */
  | { readonly kind: 'found-dead'; readonly master: PeerReference }
  /** The master is found dead, but the full timeout applies, because too many early failovers came just before. */
  | { readonly kind: 'chain-stopped'; readonly master: PeerReference; readonly failovers: number }
  /** The master has come back with less data than this replica has. */
  | { readonly kind: 'master-refused'; readonly master: PeerReference; readonly peer: PeerReference }
  /** A cluster node that has been down for a long time was removed from the cluster. */
  | { readonly kind: 'node-forgotten'; readonly master: PeerReference; readonly peer: PeerReference }
  | { readonly kind: 'epoch-advanced' }
  | { readonly kind: 'held-back'; readonly master: PeerReference; readonly reason: HoldReason }
  | { readonly kind: 'delayed'; readonly master: PeerReference; readonly forMs: number }
  | {
      readonly kind: 'attempt-started';
      readonly master: PeerReference;
      /** An operator permits the loss of acknowledged writes (durable groups). */
      readonly acceptsLoss?: true;
      /** A human-readable explanation of why this replica is the best candidate. */
      readonly reasons?: string;
    }
  | {
      readonly kind: 'vote-cast';
      readonly master: PeerReference;
      readonly candidate: NodeId;
      readonly votedEpoch: Epoch;
    }
  | {
      readonly kind: 'vote-received';
      readonly master: PeerReference;
      readonly voter: NodeId;
      readonly candidate: NodeId;
      readonly votedEpoch: Epoch;
    }
  | {
      readonly kind: 'elected';
      readonly master: PeerReference;
      readonly electedEpoch: Epoch;
      /** An operator requested the failover. */
      readonly forced: boolean;
      /** The shard's master is running but cannot serve. The voters did not consider it failed. */
      readonly masterIsUnable?: true;
    }
  | {
      readonly kind: 'stage-entered';
      readonly master: PeerReference;
      readonly stage: LeaderStage;
      /** The replica being promoted; null before the choice. */
      readonly peer: PeerReference | null;
    }
  | {
      readonly kind: 'replica-chosen';
      readonly master: PeerReference;
      readonly peer: PeerReference;
      /** A human-readable explanation of why this replica was chosen. */
      readonly reasons?: string;
    }
  /** The chosen replica lacks acknowledged writes, so the leader chooses again. */
  | {
      readonly kind: 'choice-refused';
      readonly master: PeerReference;
      readonly peer: PeerReference;
      readonly text: string;
    }
  | { readonly kind: 'promoted'; readonly master: PeerReference; readonly peer: PeerReference }
  | {
      readonly kind: 'reconfiguration';
      readonly master: PeerReference;
      readonly peer: PeerReference;
      readonly stage: ReconfigurationStage;
    }
  | { readonly kind: 'ended'; readonly master: PeerReference; readonly timedOut: boolean }
  | { readonly kind: 'aborted'; readonly master: PeerReference; readonly reason: AbortReason }
  | {
      readonly kind: 'switched';
      readonly master: PeerReference;
      readonly to: { readonly host: string; readonly port: number };
      readonly configEpoch: Epoch;
    }
  | { readonly kind: 'configuration-adopted'; readonly master: PeerReference; readonly peer: PeerReference };

/** An event with its origin. */
export type FailoverEvent = EventOrigin & FailoverOccurrence;

/** The fields of an event in the JSON log. Peers become addresses, and a reason is flattened into top-level fields. */
export function logFieldsOf(
  { kind, ...parts }: FailoverOccurrence,
  epoch: Epoch,
): Record<string, string | number | boolean> {
  const fields: ReturnType<typeof logFieldsOf> = { event: kind };
  const master = 'master' in parts ? { name: parts.master.name } : {};
  const all: object = { epoch, ...master, ...parts, ...('reason' in parts ? parts.reason : {}) };
  for (const [name, value] of Object.entries(all) as [
    string,
    string | number | boolean | bigint | object | null,
  ][]) {
    // As in replies, an integer above 2^53 is text, so that it is never rounded.
    if (typeof value === 'bigint')
      fields[name] = Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
    else if (typeof value !== 'object') fields[name] = value;
    else if (value !== null && 'port' in value) fields[name] = addressOf(value as PeerReference);
  }
  return fields;
}
