/** What the state machine of a durable group knows about its server at each step. */
import type { VoterStatus } from './voter-status.js';
import type { MemberDeclaration } from './member-declaration.js';
import type { MemberAddress } from './membership-record.js';

/** One connection of a replica to this server. */
export interface ReplicaLink {
  /** Identifies the connection. A replica can have two while the end of the older one is unnoticed. */
  readonly link: number;
  readonly introduction: VoterStatus;
  /** False if durable mode was off here during the handshake, so that the replica has not checked this master. */
  readonly hasCheckedMaster: boolean;
  /** The address that this server sees, or that the replica has announced. */
  readonly address: MemberAddress;
  /** The replica receives the replication stream. */
  readonly isOnline: boolean;
  /** The offset that the replica has acknowledged; -1 before its first acknowledgement. */
  readonly ackOffset: number;
  /** The part of `ackOffset` that counts toward the write quorum. */
  readonly countedOffset: number;
  /** The offset that the replica has received. It is beyond `ackOffset` while a large command or transaction arrives. */
  readonly receivedOffset: number;
  /** The records up to `ackOffset` are on the replica's disk. */
  readonly hasSavedRecords: boolean;
  /** The replica's offset at a partial resynchronization; null after a snapshot. */
  readonly resumedOffset: number | null;
  readonly silentMs: number;
  /** The time since a slow command last explained the replica's silence or lack of progress. */
  readonly sinceSlowCommandMs?: number;
}

/** The state of the AOF. */
export interface LogFacts {
  /** How durable a write is when it is acknowledged now: fsynced, written to the kernel, or neither. */
  readonly durability: 'synced' | 'written' | 'nothing';
  /** The AOF is enabled, but its first base file is not complete. */
  readonly isBeingBuilt: boolean;
  /** Writes are rejected, because the AOF cannot be written. */
  readonly isFailing: boolean;
  /** All of the AOF has been written to the kernel. */
  readonly isWritten: boolean;
  /** The AOF has no position mark with the term of the last membership record yet. */
  readonly awaitsMark: boolean;
  /** The identities of the AOF's directory and of the kernel's page cache; null if they are unknown. */
  readonly id: string | null;
  readonly cacheId: string | null;
  /** The bytes appended to the AOF since the process started, and how many of them are synced. */
  readonly position: number;
  readonly syncedPosition: number;
}

export interface ServerFacts {
  /** `min-replicas-to-acknowledge`; 0: durable mode is off. */
  readonly acknowledgements: number;
  /** The master that this server follows; null for a master. */
  readonly master: MemberAddress | null;
  readonly isLinkUp: boolean;
  /** The link has worked, and now the master's port refuses connections. */
  readonly isMasterRefusing: boolean;
  /** This replica is receiving or loading a snapshot, or reloading its AOF. */
  readonly isSynchronizing: boolean;
  /** The time since the last bytes of this master's stream or snapshot; Infinity if there were none. */
  readonly masterSilentMs: number;
  /** The time until the master's machine is considered silent, and negative afterwards. Known only under `vedette serve`. */
  readonly machineSilentInMs?: number;
  /** The offset of this server's dataset in the replication stream, and its stored term (history-position.ts). */
  readonly offset: number;
  readonly term: string | undefined;
  /** This master has acknowledged nothing beyond this offset. */
  readonly acknowledgedOffset: number;
  readonly isEmpty: boolean;
  /** Counts the changes of the dataset in this process. Absent under `vedette serve`, whose members decide about an empty group. */
  readonly changeCount?: number;
  /** The address at which replicas reach this server. The host is empty while none is connected. */
  readonly address: MemberAddress;
  /** The address at which replicas reach this server, ignoring any announced address. */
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
  /** The member name and desired membership; only under `vedette serve`. */
  readonly declaration?: MemberDeclaration;
  /** The progress of a shutdown in saving the data files; null if no shutdown is in progress. */
  readonly stop: 'saving' | 'saved' | null;
  /** Whether records may be appended to the stream. False during a switchover, in which the new master must reach the end of the stream. */
  readonly mayAppend: boolean;
  readonly log: LogFacts;
  /** Replies are waiting for an fsync of the AOF that hangs. */
  readonly isLogStalled: boolean;
  /** An fsync of the AOF has been running for long, whether or not a reply waits for it. */
  readonly isFsyncOverdue: boolean;
  readonly usualFsyncMs?: number;
  /** These fields have the meanings of their counterparts in {@link VoterStatus}. */
  readonly priority: number;
  readonly isInPreferredZone?: boolean;
  readonly electionPenalty?: number;
  readonly isOutvoted?: boolean;
  readonly boundForMs: number;
  readonly hasLostMaster: boolean;
}

/** The last known position of a dataset that was loaded at startup. */
export interface LoadedDataset {
  readonly replicationId: string;
  readonly offset: number;
  readonly term: string | undefined;
  /** What the AOF has after that position: nothing (`mark`), a part of one write (`cut`), or complete writes (`unplaced`). */
  readonly ending: 'mark' | 'cut' | 'unplaced';
  /** The dataset includes commands from after that position. */
  readonly isAhead: boolean;
}

export interface TimedFacts {
  readonly nowMs: number;
  readonly facts: ServerFacts;
}
