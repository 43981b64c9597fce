/** The inputs and outputs of the state machine of a durable group (group-machine.ts). */
import type { VoterStatus } from './voter-status.js';
import type { GroupRecord, MemberAddress } from './membership-record.js';
import type { PersistentState } from './persistent-state.js';
import type { MemberId, Term } from './term.js';
import type { LoadedDataset, TimedFacts } from './server-facts.js';

/** The result of polling one server. A server refuses while it loads its dataset, cannot persist a promise, or is not in durable mode. */
export type PollResult = VoterStatus | 'refused' | 'unreachable';

/**
 * Why a caller wants a server to campaign. Only the cluster has the last two reasons.
 *
 * - `ordered`: an operator or a sentinel has chosen the server. It retries if another candidate has a later term.
 * - `master-failed`: the cluster replaces the server's master. The server yields to another candidate.
 * - `master-lost`: the same, but only this replica says that the master is gone. Enough other members must say so too.
 */
export type CampaignCause = 'ordered' | 'master-failed' | 'master-lost';

export interface CampaignRequest {
  readonly request: number;
  readonly cause: CampaignCause;
}

/** The replica to catch up from, and the position of its dataset, with the term in its stored form. */
export interface CatchUpSource {
  readonly address: MemberAddress;
  readonly term: string;
  readonly offset: number;
}

/** What the process found on its disk at startup. */
export interface StartupState {
  readonly saved: PersistentState | null;
  readonly dataset: LoadedDataset | null;
  /** The group file was copied or restored by another program. */
  readonly isFileCopied: boolean;
}

export type GroupEvent =
  /** The process has loaded its dataset. */
  | ({ readonly kind: 'started' } & StartupState)
  /** Time has passed, a setting has changed, or replicas have connected, acknowledged or disconnected. */
  | { readonly kind: 'look' }
  /** The write of {@link GroupOutput.persist} has ended. `error` is null after a success. */
  | { readonly kind: 'persisted'; readonly error: string | null }
  /** A caller wants to promote this server. The action `campaign-ended` replies. */
  | ({ readonly kind: 'campaign' } & CampaignRequest)
  /** The operator forces the promotion that follows. */
  | { readonly kind: 'loss-accepted' }
  /** The server has become a master, or is about to follow another master. */
  | { readonly kind: 'promoted' | 'demoted' }
  /** The cluster node moves to another shard. */
  | { readonly kind: 'left' }
  /** REPLCONF PREPARE. The action `vote` replies. */
  | { readonly kind: 'vote-requested'; readonly request: number; readonly term: Term }
  /** A leading master has polled this server, and has sent its record along. Its connection comes from `peerHost`. */
  | { readonly kind: 'leader-announced'; readonly record: GroupRecord; readonly peerHost: string }
  /** Another server has polled this one from `address`. It may have moved there just before the master was lost. */
  | { readonly kind: 'candidate-seen'; readonly address: MemberAddress }
  /** The result of the action `ask`. */
  | {
      readonly kind: 'answered';
      readonly poll: number;
      readonly address: MemberAddress;
      readonly result: PollResult;
      /** The IP address to which the connection has led. */
      readonly peerHost?: string;
    }
  /** The result of the action `append`: the offset after the record. */
  | { readonly kind: 'appended'; readonly offset: number }
  /** REPLCONF GROUP in the master's stream. */
  | { readonly kind: 'record-received'; readonly record: GroupRecord }
  | { readonly kind: 'handshake-begun' }
  /** The master's reply in the handshake; null if it is not in durable mode. */
  | { readonly kind: 'master-introduced'; readonly master: VoterStatus | null }
  /**
   * The handshake reply of the replica to which this server is switching over. That replica is elected after this reply, and before it
   * sends its stream.
   */
  | { readonly kind: 'successor-introduced'; readonly successor: VoterStatus }
  | { readonly kind: 'replica-introduced'; readonly replica: VoterStatus }
  /** This replica has discarded its dataset for a snapshot, or has got the dataset of its master. */
  | { readonly kind: 'dataset-discarded' | 'synchronized' }
  /**
   * After `dataset-discarded` the replica has reloaded the dataset from its local AOF. `isIntact`: the AOF has every write that the replica
   * had to keep.
   */
  | { readonly kind: 'reloaded'; readonly dataset: LoadedDataset | null; readonly isIntact: boolean }
  /** As `synchronized`, but with another replica, after the action `catch-up`. */
  | { readonly kind: 'caught-up' };

export type GroupAction =
  /** Sends REPLCONF PREPARE. With the term `NO_TERM` the peer responds without a promise. A master adds its record. */
  | {
      readonly do: 'ask';
      readonly poll: number;
      readonly address: MemberAddress;
      readonly term: Term;
      readonly leading: GroupRecord | null;
    }
  /** Closes the connections that the action `ask` has opened. */
  | { readonly do: 'hang-up' }
  /** Replies to REPLCONF PREPARE. `status` is null if the promise cannot be persisted. */
  | { readonly do: 'vote'; readonly request: number; readonly status: VoterStatus | null }
  /** `refusal` is null if the caller may promote this server. */
  | { readonly do: 'campaign-ended'; readonly request: number; readonly refusal: string | null }
  /** Appends a record to the replication stream. */
  | { readonly do: 'append'; readonly record: GroupRecord }
  /** The acknowledgements on a link count for this id from now on; null: they do not count. */
  | { readonly do: 'count'; readonly link: number; readonly id: MemberId | null }
  /** Closes a replica's link, so that it repeats the handshake. */
  | { readonly do: 'disconnect'; readonly link: number }
  /** Closes the link to the master immediately, so that no further write of that master is acknowledged. */
  | { readonly do: 'fence' }
  /** Repeats the handshake with the master after this turn. */
  | { readonly do: 'reconnect' }
  /** Ends the pause between two attempts to connect to the master, and an attempt that has gone silent. */
  | { readonly do: 'hurry' }
  /** Fetches the later writes from another replica after this event loop turn. */
  | { readonly do: 'catch-up'; readonly source: CatchUpSource }
  /** Makes this server a replica of another one after this turn. */
  | { readonly do: 'follow'; readonly master: MemberAddress; readonly reason: string }
  /** Makes this replica a master after this event loop turn. It has won an election that it started by itself. */
  | { readonly do: 'promote' }
  /** Tells sentinels that a role has changed. */
  | { readonly do: 'announce' }
  | { readonly do: 'log'; readonly level: 'notice' | 'warning'; readonly text: string };

/**
 * The driver begins to write `persist`, then performs the actions in order. An action that depends on the written state
 * comes only in the output of the event `persisted`.
 */
export interface GroupOutput {
  readonly persist: PersistentState | null;
  readonly actions: readonly GroupAction[];
}

/** The context of one step of the state machine, to which its components add their actions. */
export interface StepContext extends TimedFacts {
  readonly actions: GroupAction[];
}

export interface GroupRandom {
  /** A random integer in [0, bound). */
  integer(bound: number): number;
  hex(length: number): string;
}
