/** The operator's settings of a member. They may change between starts; the state is in the folder (folder.ts). */
import type { Credentials } from '../../client/credentials.js';
import type { LogFormat, Logger, LogLevel } from '../../base/log/logger.js';
import type { Network, Platform } from '../../base/platform/platform.js';
import type { TlsServerSettings } from '../../base/platform/tls.js';
import type { ProxySettings } from '../../proxy/settings.js';
import type { ShardId } from './layout.js';
import type { MemberList, MemberName } from './member-list.js';
import type { MemoryBudget } from './memory-budget.js';
import type { ProcessLimits } from './process-limits.js';

/** The settings that a proxy without a member needs too. */
export interface AccessSettings {
  readonly list: MemberList;
  /** The numeric address to listen on. */
  readonly bindHost: string;
  /** Further ones, if the member's name has several. */
  readonly otherBindHosts?: readonly string[];
  /** The passwords of clients at this moment, the preferred one first. Empty: clients need none. */
  passwords(): readonly string[];
  /** Only for a proxy that is no member: the ACL user whose passwords those are. */
  readonly username?: string;
  /** Gives the present certificate for each connection; null without TLS. */
  readonly listenTls: (() => TlsServerSettings) | null;
  /** Absent where the system sets none. */
  readonly limits?: ProcessLimits;
  /** `--ephemeral` */
  readonly isEphemeral?: boolean;
  /** These come before the settings that the proxy gets from the others. */
  readonly proxy?: ProxySettings;
}

export interface FrontSettings extends AccessSettings {
  /** An existing directory for the members' last addresses and the id of their dataset. */
  readonly directory?: string;
}

export interface MemberSettings extends AccessSettings {
  /** Only the member replaces it, before a reconciliation, so that all decisions of that reconciliation see one list. */
  list: MemberList;
  /** The list of `--members-file` at this moment. It is that of a cluster, and has this member. */
  readonly presentList?: () => MemberList;
  readonly self: MemberName;
  /** Only in the settings of one shard's server, whose directory replaces the member's (supervision/shard-server.ts). */
  readonly shard?: ShardId;
  /** The addresses of the machine. At one that it has lost, the original of a clone may run. */
  readonly machineAddresses?: readonly string[];
  /** An absolute path. */
  readonly directory: string;
  readonly zone: string;
  /** The text of `--machine`. */
  readonly machineName?: string;
  /** The text of `--shard`; empty without it. */
  readonly shardLabel: string;
  /** `--clients-without-password` */
  readonly isOpenToClients?: boolean;
  /** `--discovery-without-password` */
  readonly isDiscoveryOpen?: boolean;
  /** For INFO and SLAVEOF at the replicas that belong to no member. */
  readonly externalReplicaLogin?: Credentials;
  /** `--refuse-when-cut-off` */
  readonly refusesWhenCutOff?: boolean;
  readonly downAfterMs: number;
  /** How long one command may run. Absent if it has no more time than any other silence. */
  readonly busyTimeoutMs?: number;
  /** Without `--down-after` a master whose whole machine is silent is replaced sooner (silence/). */
  readonly watchesMachines?: boolean;
  /** The member's part of its machine or container. */
  readonly totalMemoryBytes?: number;
  /** The `maxmemory` of the machine, unless `--config` or the group has another one. */
  memoryBudgetBytes: number;
  /** Absent: the defaults of a server outside a member. */
  bufferBytes?: MemoryBudget['bufferBytes'];
  /** By `--maxmemory`, and not derived from the machine. */
  readonly isBudgetGiven?: boolean;
  /** Absolute paths, for the server. */
  readonly tlsFiles: {
    readonly certificate: string;
    readonly key: string;
    readonly authority: string;
  } | null;
  readonly config: OperatorConfig;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
}

/** The operator's further directives. */
export interface OperatorConfig {
  /** An absolute path; null without a file. */
  readonly path: string | null;
  /** The names of the snapshot, of a log in one file, and of the log's manifest, relative to the folder. */
  readonly snapshotFile: string;
  readonly oldLogFile: string;
  readonly manifestFile: string;
  /** Its `maxmemory`. */
  readonly memoryBudgetBytes?: number;
  readonly hasUsers?: boolean;
  readonly hasBacklogSize?: boolean;
  readonly hasOutputLimits?: boolean;
}

export type PartKind = 'server' | 'sentinel';

export interface RunningProcess {
  kill(signal: 'SIGTERM' | 'SIGKILL'): void;
}

/** The surroundings of a member: real processes, or those of the simulator. */
export interface Machine {
  readonly platform: Platform;
  /** Connects to the members, with TLS if the settings have it. */
  readonly network: Network;
  logOf(part: 'member' | 'proxy', shardName?: string): Logger;
  /** Starts a process that ends with this one. `onExit` is called once, later, with a phrase such as `status 1`. */
  startProcess(
    kind: PartKind,
    configPath: string,
    onExit: (how: string) => void,
    shard?: ShardId,
  ): RunningProcess;
}

export type ProxyMachine = Pick<Machine, 'platform' | 'network' | 'logOf'>;
