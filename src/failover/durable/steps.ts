/** The inputs and outputs of the state machine of a durable group (group-machine.ts). */
import type { GroupAnswer } from './answer.js';
import type { Declaration } from './declaration.js';
import type { GroupRecord, MemberAddress } from './group-record.js';
import type { PersistentState } from './persistent-state.js';
import type { Policy } from './policy.js';
import type { MemberId, Term } from './term.js';

/**
 * Why a caller wants a server to campaign. Only the cluster has the last two reasons.
 *
 * - `ordered`: an operator or a sentinel has chosen it. It tries again if another candidate outbids it.
 * - `master-failed`: the cluster replaces its master. It yields to another candidate.
 * - `master-lost`: the same, but only this replica says that the master is gone. Enough other members must say so too.
 */
export type CampaignCause = 'ordered' | 'master-failed' | 'master-lost';

export interface CampaignRequest {
  readonly request: number;
  readonly cause: CampaignCause;
}

/** A server refuses while it loads its dataset, cannot save a promise, or is not in durable mode. */
export type AskResult = GroupAnswer | 'refused' | 'unreachable';

/** One connection of a replica to this server. */
export interface ReplicaLink {
  /** Identifies the connection. A replica can have two while the end of the older one is unnoticed. */
  readonly link: number;
  readonly introduction: GroupAnswer;
  /** False if durable mode was off here during the handshake, so that the replica has not checked this master. */
  readonly hasCheckedMaster: boolean;
  /** The address that this server sees, or that the replica has announced. */
  readonly address: MemberAddress;
  /** The replica gets the stream. */
  readonly isOnline: boolean;
  /** -1 before the first acknowledgement. */
  readonly ackOffset: number;
  /** The part of that on which the group may count. */
  readonly countedOffset: number;
  /** Beyond `ackOffset` while a large command or transaction arrives. */
  readonly receivedOffset: number;
  /** The records up to `ackOffset` are on the replica's disk. */
  readonly hasSavedRecords: boolean;
  /** The replica's offset at a partial resynchronisation; null after a snapshot. */
  readonly resumedOffset: number | null;
  readonly silentMs: number;
  /** The time since a slow command last explained its silence or its lack of progress. */
  readonly unexcusedMs?: number;
}

/** A replica, and the place of its dataset with the stored term. */
export interface CatchUpSource {
  readonly address: MemberAddress;
  readonly term: string;
  readonly offset: number;
}

/** The append-only log. */
export interface LogFacts {
  /** What a restart would find of each write that is acknowledged now. */
  readonly keeps: 'synced' | 'written' | 'nothing';
  /** The log is wanted, and its first base is not complete. */
  readonly isBeingBuilt: boolean;
  /** Writes are refused, because the log cannot be written. */
  readonly isFailing: boolean;
  /** The kernel has all of it. */
  readonly isWritten: boolean;
  /** The term of the last record is not in it yet. */
  readonly awaitsMark: boolean;
  /** The identities of its folder and of the kernel's cache; null if they are unknown. */
  readonly id: string | null;
  readonly cacheId: string | null;
  /** Its bytes since the start of the process, and how many of them are on disk. */
  readonly position: number;
  readonly syncedPosition: number;
}

/** The state of the server at the time of an event. */
export interface ServerFacts {
  /** `min-replicas-to-acknowledge`; 0: durable mode is off. */
  readonly acknowledgements: number;
  /** The master that this server follows; null for a master. */
  readonly master: MemberAddress | null;
  readonly isLinkUp: boolean;
  /** The link has worked, and now the master's port refuses connections. */
  readonly isMasterRefusing: boolean;
  /** This replica receives or loads a snapshot, or loads its log again. */
  readonly isSynchronising: boolean;
  /** The time since the last bytes of this master's stream or snapshot; Infinity if there were none. */
  readonly masterSilentMs: number;
  /** The time until the master's whole machine counts as silent, and negative afterwards. Only a member of `vedette serve` can tell. */
  readonly machineSilentInMs?: number;
  /** The offset of this server's dataset in the replication stream, and its stored term (history.ts). */
  readonly offset: number;
  readonly term: string | undefined;
  /** This master has acknowledged nothing beyond this offset. */
  readonly acknowledgedOffset: number;
  /** The dataset has no keys. */
  readonly isEmpty: boolean;
  /** The address at which replicas reach this server. The host is empty while none is connected. */
  readonly address: MemberAddress;
  /** The same without an announced address. */
  readonly localAddress: MemberAddress;
  /** The replicas in durable mode, in the order in which they have connected. */
  readonly replicas: readonly ReplicaLink[];
  /** The cluster tells its nodes which master to follow. */
  readonly isClusterNode: boolean;
  /** The node's shard needs no votes of other shards (`cluster-shard-elections`). */
  readonly electsInShard: boolean;
  /** The addresses of the other nodes of this shard, as the cluster knows them. */
  readonly shardAddresses: readonly MemberAddress[];
  readonly isOnlyClusterNode: boolean;
  /** `durable-election-timeout`, `durable-lease`, `durable-peers` and `durable-witness` */
  readonly electionTimeoutMs: number;
  readonly leaseMs: number;
  readonly peers: readonly MemberAddress[];
  readonly witness: MemberAddress | null;
  /** Only under `vedette serve`. */
  readonly declaration?: Declaration;
  /** How far the final work of a shutdown has got with the data files; null at other times. */
  readonly stop: 'saving' | 'saved' | null;
  /** False during a hand-over, in which the new master must reach the end of the stream. */
  readonly mayAppend: boolean;
  readonly log: LogFacts;
  /** Replies wait for an fsync of the log that does not end. */
  readonly isLogStalled: boolean;
  /** An fsync of the log has not ended for long, whether or not a reply waits for it. */
  readonly isFsyncOverdue: boolean;
  readonly usualFsyncMs?: number;
  /** As in {@link GroupAnswer}. */
  readonly priority: number;
  readonly isInPreferredZone?: boolean;
  readonly handicap?: number;
  readonly isOutvoted?: boolean;
  readonly boundForMs: number;
  readonly hasLostMaster: boolean;
}

/** The last known place of a dataset that was loaded at the start. */
export interface LoadedDataset {
  readonly replicationId: string;
  readonly offset: number;
  readonly term: string | undefined;
  /** What the log has after that place: nothing, a part of one write, or complete writes. */
  readonly ending: 'mark' | 'cut' | 'unplaced';
  /** The dataset has commands from after that place. */
  readonly isAhead: boolean;
}

/** What the process has found on its disk. */
export interface Start {
  readonly saved: PersistentState | null;
  readonly dataset: LoadedDataset | null;
  /** Another program has put the content of the group file there. */
  readonly isFileCopied: boolean;
}

export type GroupEvent =
  /** The process has loaded its dataset. */
  | ({ readonly kind: 'started' } & Start)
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
  /** A master has asked for this server's answer, and has sent its record along. Its connection comes from `peerHost`. */
  | { readonly kind: 'leader-announced'; readonly record: GroupRecord; readonly peerHost: string }
  /** Another server has asked from there. It may have moved just before the master was lost. */
  | { readonly kind: 'candidate-seen'; readonly address: MemberAddress }
  /** The result of the action `ask`. */
  | {
      readonly kind: 'answered';
      readonly poll: number;
      readonly address: MemberAddress;
      readonly result: AskResult;
      /** The IP address to which the connection has led. */
      readonly peerHost?: string;
    }
  /** The result of the action `append`: the offset after the record. */
  | { readonly kind: 'appended'; readonly offset: number }
  /** REPLCONF GROUP in the master's stream. */
  | { readonly kind: 'record-received'; readonly record: GroupRecord }
  /** This replica begins a handshake with its master. */
  | { readonly kind: 'handshake-begun' }
  /** The master's reply in the handshake; null if it is not in durable mode. */
  | { readonly kind: 'master-introduced'; readonly master: GroupAnswer | null }
  /** The same reply of the replica to which this server hands over. That one is elected after it, and before its stream. */
  | { readonly kind: 'successor-introduced'; readonly successor: GroupAnswer }
  | { readonly kind: 'replica-introduced'; readonly replica: GroupAnswer }
  /** This replica has discarded its dataset for a snapshot, or has got the dataset of its master. */
  | { readonly kind: 'dataset-discarded' | 'synchronised' }
  /** After `dataset-discarded` the replica has the dataset of its own log. `isIntact`: that has all that the copy had to keep. */
  | { readonly kind: 'reloaded'; readonly dataset: LoadedDataset | null; readonly isIntact: boolean }
  /** As `synchronised`, but with another replica, after the action `catch-up`. */
  | { readonly kind: 'caught-up' };

export type GroupAction =
  /** Sends REPLCONF PREPARE. With the term `NO_TERM` the server answers without a promise. A master adds its record. */
  | {
      readonly do: 'ask';
      readonly poll: number;
      readonly address: MemberAddress;
      readonly term: Term;
      readonly leading: GroupRecord | null;
    }
  /** Closes the connections of `ask`. */
  | { readonly do: 'hang-up' }
  /** Replies to REPLCONF PREPARE. `answer` is null if the promise cannot be saved. */
  | { readonly do: 'vote'; readonly request: number; readonly answer: GroupAnswer | null }
  /** `refusal` is null if the caller may promote this server. */
  | { readonly do: 'campaign-ended'; readonly request: number; readonly refusal: string | null }
  /** Appends a record to the replication stream. */
  | { readonly do: 'append'; readonly record: GroupRecord }
  /** The acknowledgements on a link count for this id from now on; null: they do not count. */
  | { readonly do: 'count'; readonly link: number; readonly id: MemberId | null }
  /** Closes a replica's link, so that it repeats the handshake. */
  | { readonly do: 'disconnect'; readonly link: number }
  /** Closes the link to the master at once, so that no further write of that master is acknowledged. */
  | { readonly do: 'fence' }
  /** Repeats the handshake with the master after this turn. */
  | { readonly do: 'reconnect' }
  /** Ends the pause between two attempts to connect to the master, and an attempt that has gone silent. */
  | { readonly do: 'hurry' }
  /** Copies the later writes of another replica after this turn. */
  | { readonly do: 'catch-up'; readonly source: CatchUpSource }
  /** Makes this server a replica of another one after this turn. */
  | { readonly do: 'follow'; readonly master: MemberAddress; readonly reason: string }
  /** Makes this replica a master after this turn. It has won an election that it was not ordered to. */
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

export interface Moment {
  readonly nowMs: number;
  readonly facts: ServerFacts;
}

/** One step of the machine, as its parts see it. They add their actions. */
export interface Step extends Moment {
  readonly policy: Policy;
  readonly actions: GroupAction[];
}

export interface GroupRandom {
  /** A whole number from 0 up to, but without, `bound`. */
  integer(bound: number): number;
  hex(length: number): string;
}
