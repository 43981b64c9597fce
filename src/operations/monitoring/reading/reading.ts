/** The answers of the members of a topology. The model is made from these values alone. */
import type { NodeView } from '../../../client/cluster-nodes.js';
import type { Check, CheckResult } from '../../../failover/checks.js';
import type { BackupReport } from '../model/backup.js';
import type { OverloadReport } from '../model/overload.js';
import type { StallReport } from '../model/stall.js';
import type { WaitStatus } from '../model/status.js';
import type { Fields } from './member-text.js';

export type Mode = 'sentinel' | 'cluster';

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
  readonly text: string;
  /** When the first question without an answer was asked, on the monotonic clock. */
  readonly sinceMs: number;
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
}

/** The checks that cost too much for each reading. */
export interface Checks {
  /** The replies to SENTINEL CKFAILOVER by the name of the master, or that to CONFIG CKFAILOVER by the empty name. Stock members have none. */
  readonly own: ReadonlyMap<string, readonly Check[]>;
  /** Null for a sentinel. */
  readonly rights: Rights | null;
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
}

export interface Readings {
  readonly mode: Mode;
  /** Present if members of `vedette serve` run the servers. */
  readonly served?: Served;
  /** The reports of those members about their backup. */
  readonly backups?: readonly BackupReport[];
  /** The commands that have stalled their servers lately, by the addresses of the servers. */
  readonly stalls?: ReadonlyMap<string, StallReport>;
  readonly overloads?: ReadonlyMap<string, OverloadReport>;
  readonly placements?: readonly Placement[];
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

/** A member's own word on why it does not do its share. */
export interface MemberTrouble {
  /** Those of its server and its sentinel. */
  readonly addresses: readonly string[];
  readonly title: string;
  readonly text: string;
  readonly command: string | null;
}

/** The options with which vedette-cli logs in as this program does. */
export interface LoginWords {
  readonly server: readonly string[];
  readonly sentinel: readonly string[];
}

/** The members of `vedette serve` as they report themselves. Names are as short as the list allows. */
export interface Roster {
  /** False while the members that answer have no group. */
  readonly isFormed: boolean;
  /** Before the formation, a member copies the server of `--replicate-from` without a problem. */
  readonly followsSource?: boolean;
  /** False if no member answers, and for 0.2.0, whose sentinels order each election. */
  readonly electsByItself: boolean;
  /** The name by which Sentinel clients ask for the master. */
  readonly groupName: string;
  readonly members: readonly ListedMember[];
  readonly notes: readonly MemberNote[];
  /** The questions of one member to another that get no report. */
  readonly failedLinks: readonly { readonly from: string; readonly to: string; readonly reason: string }[];
  /** The directives that have a value for the whole group, each with the command that takes it back. */
  readonly changedSettings: readonly { readonly name: string; readonly command: string }[];
  readonly losses: readonly LostCopies[];
  /** The reasons why the servers of a group or shard wait, as each member repeats them. */
  readonly outages: readonly { readonly author: string; readonly reason: string }[];
  /** The members whose list is not the usual one, and a sentence with the list of each. */
  readonly otherLists?: {
    readonly members: readonly string[];
    /** Those of them that the usual list does not have. */
    readonly unlisted: readonly string[];
    readonly text: string;
    readonly usual: string;
  };
  /** The name of the member that has its server, its sentinel or its port for clients at this address. */
  nameAt(address: string, part: 'server' | 'sentinel' | 'clients'): string;
  addressOf(name: string, part: 'server' | 'sentinel'): string;
  /** Adds this operator's options to a command of `vedette` that ends with a member. */
  commandLine(command: string): string;
}

export interface ListedMember {
  readonly name: string;
  /** With `--shards` each server has an entry: the name of its member, and that of its shard. */
  readonly machine?: string;
  readonly shard?: string;
  /** A member with `--shards` that runs no server. */
  readonly isSpare?: boolean;
  /** The addresses under which its reports and its parts know it. */
  readonly addresses: readonly string[];
  readonly isWitness: boolean;
  /** It says that its server answers. */
  readonly hasServer: boolean;
  readonly wait?: WaitStatus;
  /** For how long it lets its master's machine be silent; absent if it has only the timeout. */
  readonly silenceLimitMs?: number;
  /** The port at which it gives reports. */
  readonly reportPort?: number;
  /** `silent`: it gives this program no report. `idle`: it runs no parts, because it has left or is not admitted. */
  readonly state: 'ready' | 'not ready' | 'stopping' | 'idle' | 'silent' | 'disk fails' | 'load fails';
  /** Why a silent member that runs refuses the others. */
  readonly refuses?: 'wrong-password' | 'other-group';
  /** Why it does not start its server. */
  readonly serverWait?: string;
}

/** A sentence about something that a member waits for or objects to. */
export interface MemberNote {
  readonly kind: 'waiting' | 'only-copy' | 'fault' | 'other';
  readonly title: string;
  readonly reason: string;
  readonly command: string | null;
}

/** A member's word that its group or shard waits, because it lacks too many copies. */
export interface LostCopies {
  readonly author: string;
  /** The members that have lost their data or their vote. */
  readonly emptied: readonly string[];
  /** Those that have come back with older files than they had. */
  readonly outdated: readonly string[];
  readonly silent: readonly string[];
  /** The copy to go on with. */
  readonly best: string | null;
  /** The shard has enough copies, but too few masters of the cluster can vote. */
  readonly lacksMasters: boolean;
  /** The sentence of `text` that says why the servers wait. */
  readonly reason: string;
  readonly text: string;
  readonly command: string | null;
}

/** The lines of a member's `--config`, and whether its password file is out of date. */
export interface MemberFiles {
  readonly name: string;
  /** The fingerprint of each user and directive of the group; null if the member has not read them. */
  readonly lines: ReadonlyMap<string, string> | null;
  readonly hasOldPassword: boolean;
  /** Members with the same passwords have the same number. */
  readonly passwordFile: number;
  /** This member has seen the passwords differ for longer than a rotation takes. */
  readonly arePasswordsDisputed: boolean;
  readonly isOpenToClients?: boolean;
}

export interface Served {
  readonly roster?: () => Roster;
  readonly files?: () => readonly MemberFiles[];
  readonly troubles?: () => readonly MemberTrouble[];
  /** The directives that a member sets itself, each with the flag or other means that decides it. */
  readonly reservedDirectives: Readonly<Record<string, string>>;
}

/** The machines of a group or shard of `vedette serve`. */
export interface Placement {
  readonly size: number;
  /** The members that do not answer. */
  readonly silentCount: number;
  /** Those that answer and have `--machine`. */
  readonly members: readonly { readonly name: string; readonly machine: string }[];
  /** Absent in an unsharded group. */
  readonly shard?: {
    readonly name: string;
    /** One for each member that answers and has `--zone`. */
    readonly zones: readonly string[];
    /** Present if `vedette group rebalance` can give each of its servers a zone of its own. */
    readonly rebalanceCommand?: string;
  };
}
