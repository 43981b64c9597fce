/** The responses of the instances of a topology. The model is built from these values alone. */
import type { NodeView } from '../../../client/cluster-nodes.js';
import type { Check, CheckResult } from '../../../failover/failover-checks.js';
import type { ReportedGroup } from '../model/managed/reported-group.js';
import type { Fields } from '../../../client/printable-text.js';
import type { InstanceKind } from './probe-options.js';

/** `standalone`: only the given servers are read. */
export type Mode = 'sentinel' | 'cluster' | 'standalone';

export interface Problem {
  /**
   * `refused`: no connection. `silent`: no reply in time. `denied`: wrong credentials. `busy`: a command keeps the instance from
   * responding. `full`: it accepts no more clients. `unexpected`: a reply of the wrong kind.
   */
  readonly kind: 'refused' | 'silent' | 'denied' | 'busy' | 'full' | 'unexpected';
  /** The instance is silent although it has accepted a new connection. */
  readonly isReached?: boolean;
  /** The lookup of the instance's name does not finish, so nothing is known about it. */
  readonly isUnresolved?: boolean;
  /** The instance accepts connections, and closes them without a reply. */
  readonly isDropped?: boolean;
  /** The instance has responded to a TLS handshake, after it dropped a plain connection. */
  readonly speaksTls?: boolean;
  /** The instance is `busy` according to its member's report, and not its own reply. */
  readonly isReported?: boolean;
  /** Why access is `denied`: a missing or wrong password, a missing permission, protected mode, or a renamed command. */
  readonly denial?: 'no-password' | 'wrong-password' | 'permission' | 'protected-mode' | 'unknown-command';
  readonly text: string;
  /** When the first request without a response was sent, on the monotonic clock. */
  readonly sinceMs: number;
}

/** Whether an instance has shown that it runs, although it has not responded to the queries. */
export function isResponding(problem: Problem | null | undefined): boolean {
  return problem?.kind === 'denied' || problem?.kind === 'busy' || problem?.kind === 'full';
}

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

export interface ClusterView {
  /** When the view was requested, on the monotonic clock. A response may contain an earlier view. */
  readonly atMs: number;
  /** When each node last replied to a PING, on the monotonic clock. */
  readonly heardMs: ReadonlyMap<string, number>;
  /** For how long each node has left a PING without a reply. */
  readonly pendingPingMs: ReadonlyMap<string, number>;
  readonly myself: NodeView;
  readonly nodes: ReadonlyMap<string, NodeView>;
  /** A text that is equal in two views that give all slots to the same owners. */
  readonly owners: string;
  /** The nodes that this node has marked as FAIL or PFAIL. */
  readonly suspects: readonly NodeView[];
}

/** The reply of a master to a write that was queued and then discarded. */
export interface WriteDryRun {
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

/** The permissions at a server. A value is null if the server does not reveal it to this program. */
export interface Permissions {
  readonly users: ReadonlyMap<string, User> | null;
  /** The hash of the server's `masterauth`, for comparison with the users of other servers. */
  readonly masterauthHash: string;
  /** Some user may write. */
  readonly hasWriter: boolean | null;
  /** Whether the server's own `masteruser`, which is usually that of the entire group, may replicate from it. */
  readonly servesReplicas: boolean | null;
  /**
   * For a replica: the commands refused to each sentinel, by the first characters of its id. The empty key stands for all other sentinels.
   */
  readonly ofSentinels: ReadonlyMap<string, Refusals>;
  /** For a master: the sentinels that have subscribed there, whether or not they know each other. */
  readonly subscribers: readonly Subscriber[] | null;
  /** What the server has refused in the last seconds. */
  readonly rejections: readonly Rejection[];
}

export interface Subscriber {
  /** The first characters of the sentinel's id. */
  readonly id: string;
  readonly host: string;
}

/** An entry of ACL LOG. */
export interface Rejection {
  /** What was refused: `auth`, `command`, `channel` or `key`. */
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
  /**
   * The instance's self-checks: the replies to SENTINEL CKFAILOVER by master name, or that to CONFIG CKFAILOVER under the empty name. Stock
   * instances have none.
   */
  readonly selfChecks: ReadonlyMap<string, readonly Check[]>;
  /** Null for a sentinel. */
  readonly rights: Permissions | null;
  /** For a sentinel: its `sentinel-user`, if that user may not ask it for a vote. */
  readonly userWithoutVote?: string;
}

export interface InstanceResponse {
  /** When the queries were sent, on the monotonic clock. */
  readonly atMs: number;
  /** The id by which other instances know this one. */
  readonly id: string;
  /** INFO. A cluster node adds the fields of CLUSTER INFO. */
  readonly info: Fields;
  /** The settings from CONFIG GET; empty if the instance refuses it. */
  readonly settings: Fields;
  /** How fast the replication stream has grown since an earlier response; null without one. */
  readonly streamBytesPerSecond: number | null;
  /** The rate of application commands since an earlier response. Only the servers of `vedette serve` count them. */
  readonly applicationCommandsPerSecond: number | null;
  /** The replication commands that a master has rejected since its start; 0 if it has never asked for a password. */
  readonly rejectedSyncs: number;
  /** When `rejectedSyncs` was last seen to grow, on the monotonic clock. */
  readonly syncRejectedAtMs: number | null;
  /** A sentinel's views of its masters; empty for other instances. */
  readonly masters: readonly SentinelView[];
  readonly cluster: ClusterView | null;
  /** The result of a dry-run write; null if the instance is no master, or if this program may not try one. */
  readonly write: WriteDryRun | null;
  readonly checks: Checks;
}

export interface Reading {
  readonly address: string;
  readonly kind: InstanceKind;
  /** Null exactly if there is a problem. */
  readonly response: InstanceResponse | null;
  readonly problem: Problem | null;
  /** The latest response, also while there is a problem. */
  readonly lastResponse: InstanceResponse | null;
  /** When the instance was last queried, on the wall clock. */
  readonly observedMs: number;
  /** When the instance stopped responding, on the wall clock; null if this program has not seen that. */
  readonly lostMs: number | null;
}

export interface Readings {
  readonly mode: Mode;
  /** Only for `vedette serve`: what its members report. */
  readonly group?: ReportedGroup;
  /** On the wall clock. */
  readonly timeMs: number;
  /** The wall-clock time minus the monotonic one. */
  readonly clockShiftMs: number;
  readonly logins?: LoginArgs;
  /** The addresses that the user has given. */
  readonly seeds: readonly string[];
  /** The names of the masters of interest. Empty for a cluster. */
  readonly names: readonly string[];
  readonly byAddress: ReadonlyMap<string, Reading>;
}

/** The options with which vedette-cli logs in as this program does. */
export interface LoginArgs {
  readonly server: readonly string[];
  readonly sentinel: readonly string[];
}
