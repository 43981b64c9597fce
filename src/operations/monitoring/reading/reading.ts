/** The answers of the members of a topology. The model is made from these values alone. */
import type { NodeView } from '../../../client/cluster-nodes.js';
import type { Check, CheckResult } from '../../../failover/checks.js';
import type { ReportedGroup } from '../model/served/reported-group.js';
import type { Fields } from '../../../client/reply-text.js';

/** `standalone`: only the given servers are read. */
export type Mode = 'sentinel' | 'cluster' | 'standalone';

/** The questions that a member gets: those for a sentinel, for a server that sentinels monitor, or for a cluster node. */
export type MemberKind = 'sentinel' | 'server' | 'node';

export interface Problem {
  /**
   * `refused`: no connection. `silent`: no reply in time. `denied`: wrong credentials. `busy`: a command keeps it from answering.
   * `full`: it takes no more clients. `unexpected`: another reply than asked for.
   */
  readonly kind: 'refused' | 'silent' | 'denied' | 'busy' | 'full' | 'unexpected';
  /** It is silent although it has accepted a new connection. */
  readonly isReached?: boolean;
  /** It is silent because the look-up of its name does not end, so nothing is known of the member. */
  readonly isUnresolved?: boolean;
  /** It accepts connections, and closes them without a reply. */
  readonly isDropped?: boolean;
  /** It has answered a TLS handshake, after it dropped a plain connection. */
  readonly speaksTls?: boolean;
  /** It is `busy` by the report of its member, and not by its own reply. */
  readonly isReported?: boolean;
  /** Why it is `denied`: a missing or wrong password, a missing permission, protected mode, or a renamed command. */
  readonly denial?: 'password' | 'permission' | 'protected-mode' | 'unknown-command';
  readonly text: string;
  /** When the first question without an answer was asked, on the monotonic clock. */
  readonly sinceMs: number;
}

/** Whether the member has shown that it runs, although it has not answered the questions. */
export function isResponding(problem: Problem | null | undefined): boolean {
  return problem?.kind === 'denied' || problem?.kind === 'busy' || problem?.kind === 'full';
}

/** One master as one sentinel sees it. */
export interface SentinelView {
  readonly name: string;
  /** The address that clients get. During a failover it changes before the fields do. */
  readonly master: string;
  readonly fields: Fields;
  readonly replicas: readonly Fields[];
  readonly sentinels: readonly Fields[];
  /** The first word of the reply to SENTINEL CKQUORUM, such as OK or NOQUORUM. */
  readonly quorumCode: string;
}

/** A cluster as one node sees it. */
export interface ClusterView {
  /** When it was asked for, on the monotonic clock. An answer may contain an earlier view. */
  readonly atMs: number;
  /** When each node has last replied to a PING, on the same clock. */
  readonly heardMs: ReadonlyMap<string, number>;
  /** For how long each node has left a PING without a reply. */
  readonly unansweredMs: ReadonlyMap<string, number>;
  readonly myself: NodeView;
  readonly nodes: ReadonlyMap<string, NodeView>;
  /** Equal in two views that give all slots to the same owners. */
  readonly owners: string;
  /** The nodes that it holds to have failed, or suspects. */
  readonly suspects: readonly NodeView[];
}

/** The reply of a master to a write that was queued and then discarded. */
export interface WriteTrial {
  /** QUEUED, the code of the error, or TIMEOUT. */
  readonly code: string;
  readonly text: string;
}

/** An enabled user in ACL LIST. */
export interface User {
  readonly needsPassword: boolean;
  readonly passwordHashes: readonly string[];
}

/** The commands of a failover that a user may not run at a server, each with the reason. */
export type Refusals = ReadonlyMap<string, CheckResult>;

/** The rights at a server. A value is null if the server does not tell it to this program. */
export interface Rights {
  readonly users: ReadonlyMap<string, User> | null;
  /** For the comparison with the users of other servers. */
  readonly masterauthHash: string;
  /** Some user may write. */
  readonly hasWriter: boolean | null;
  /** The user in its own `masteruser`, which is usually that of the whole group, may replicate from it. */
  readonly servesReplicas: boolean | null;
  /** For a replica, by the first characters of the id of a sentinel. The empty key stands for all other sentinels. */
  readonly ofSentinels: ReadonlyMap<string, Refusals>;
  /** For a master: the sentinels that have subscribed there, whether or not they know each other. */
  readonly subscribers: readonly Subscriber[] | null;
  /** What it has refused in the last seconds. */
  readonly rejections: readonly Rejection[];
}

export interface Subscriber {
  /** The first characters of the sentinel's id. */
  readonly id: string;
  readonly host: string;
}

/** An entry of ACL LOG. */
export interface Rejection {
  /** `auth`, `command`, `channel` or `key` */
  readonly reason: string;
  /** The command, channel or key. */
  readonly object: string;
  readonly user: string;
  readonly count: number;
  readonly host: string;
  readonly clientName: string;
}

/** The checks that cost too much for each reading. */
export interface Checks {
  /** The replies to SENTINEL CKFAILOVER by the name of the master, or that to CONFIG CKFAILOVER by the empty name. Stock members have none. */
  readonly own: ReadonlyMap<string, readonly Check[]>;
  /** Null for a sentinel. */
  readonly rights: Rights | null;
  /** For a sentinel: its `sentinel-user`, if that user may not ask it for a vote. */
  readonly userWithoutVote?: string;
}

export interface Answer {
  /** When the questions were asked, on the monotonic clock. */
  readonly atMs: number;
  /** The id by which other members know it. */
  readonly id: string;
  /** INFO. A cluster node adds the fields of CLUSTER INFO. */
  readonly info: Fields;
  /** From CONFIG GET; empty if the member refuses it. */
  readonly settings: Fields;
  /** How fast its replication stream has grown since an earlier answer; null without one. */
  readonly streamBytesPerSecond: number | null;
  /** The same for the commands of applications. Only the servers of `vedette serve` count them. */
  readonly applicationCommandsPerSecond: number | null;
  /** The replication commands that a master has rejected since its start; 0 if it has never asked for a password. */
  readonly rejectedSyncs: number;
  /** When that number was last seen to grow, on the monotonic clock. */
  readonly syncRejectedAtMs: number | null;
  /** Only sentinels have these. */
  readonly masters: readonly SentinelView[];
  readonly cluster: ClusterView | null;
  /** Null if it is no master, or if this program may not try a write. */
  readonly write: WriteTrial | null;
  readonly checks: Checks;
}

export interface Reading {
  readonly address: string;
  readonly kind: MemberKind;
  /** Null exactly if there is a problem. */
  readonly answer: Answer | null;
  readonly problem: Problem | null;
  /** The latest answer, also while there is a problem. */
  readonly lastAnswer: Answer | null;
  /** When it was last asked, on the wall clock. */
  readonly observedMs: number;
  /** When it stopped responding, on the wall clock; null if this program has not seen that. */
  readonly lostMs: number | null;
}

export interface Readings {
  readonly mode: Mode;
  /** Only for `vedette serve`: what its members report. */
  readonly group?: ReportedGroup;
  /** Wall-clock time. */
  readonly timeMs: number;
  /** The wall-clock time minus the monotonic one. */
  readonly clockShiftMs: number;
  readonly logins?: LoginWords;
  /** The addresses that the user has given. */
  readonly seeds: readonly string[];
  /** The names of the masters of interest. Empty for a cluster. */
  readonly names: readonly string[];
  readonly byAddress: ReadonlyMap<string, Reading>;
}

/** The options with which vedette-cli logs in as this program does. */
export interface LoginWords {
  readonly server: readonly string[];
  readonly sentinel: readonly string[];
}
