/** The operator's settings of a member. They may change between starts, unlike the state in the data directory (member-directory.ts). */
import type { Credentials } from '../../client/credentials.js';
import type { LogFormat, Logger, LogLevel } from '../../base/log/logger.js';
import type { Network, Platform } from '../../base/platform/platform.js';
import type { TlsServerSettings } from '../../base/platform/tls.js';
import type { ProxySettings } from '../../proxy/settings.js';
import type { ShardId } from './shard-layout.js';
import type { MemberList, MemberName } from './member-list.js';
import type { MemoryBudget } from './memory-budget.js';
import type { ProcessLimits } from './process-limits.js';

/** The settings that a sidecar proxy needs too. */
export interface AccessSettings {
  readonly list: MemberList;
  /** The numeric address to listen on. */
  readonly bindHost: string;
  /** Additional addresses to listen on, if the member's name resolves to several. */
  readonly otherBindHosts?: readonly string[];
  /** The current client passwords, the preferred one first. Empty if clients need none. */
  passwords(): readonly string[];
  /** Only for a sidecar proxy: the ACL user to whom `passwords` belong. */
  readonly username?: string;
  /** Returns the current certificate for each connection; null without TLS. */
  readonly listenTls: (() => TlsServerSettings) | null;
  /** The limits of descriptors and memory; absent where the operating system sets none. */
  readonly limits?: ProcessLimits;
  readonly isEphemeral?: boolean;
  /** Proxy settings that override those derived from the other settings. */
  readonly proxy?: ProxySettings;
}

export interface SidecarSettings extends AccessSettings {
  /** An existing directory for the members' last addresses and the id of their dataset. */
  readonly directory?: string;
}

export interface MemberSettings extends AccessSettings {
  /**
   * The member list. Only `Member` replaces it, before a reconciliation, so that all decisions of that reconciliation see the same list.
   */
  list: MemberList;
  /** Reads the current list of `--members-file`. It is always a cluster's list, and includes this member. */
  readonly currentList?: () => MemberList;
  readonly self: MemberName;
  /** Only in the settings of one shard's server, whose directory replaces the member's (supervision/shard-server.ts). */
  readonly shard?: ShardId;
  /** The machine's addresses. If the machine loses one, it may be a clone whose original still runs at that address. */
  readonly machineAddresses?: readonly string[];
  /** An absolute path. */
  readonly directory: string;
  /** The absolute path of `--marker-file`. */
  readonly markerFile?: string;
  readonly zone: string;
  /** The text of `--machine`. */
  readonly machineName?: string;
  /** The text of `--shard`; empty without it. */
  readonly shardLabel: string;
  /** `--clients-without-password` */
  readonly isOpenToClients?: boolean;
  /** `--discovery-without-password` */
  readonly isDiscoveryOpen?: boolean;
  /** The credentials for INFO and SLAVEOF at replicas that belong to no member. */
  readonly externalReplicaLogin?: Credentials;
  readonly refusesWhenCutOff?: boolean;
  readonly downAfterMs: number;
  /** How long one command may run. If absent, a slow command gets no more time than any other unresponsiveness. */
  readonly busyTimeoutMs?: number;
  /** Without `--down-after` a master whose whole machine is silent is replaced sooner (liveness/). */
  readonly watchesMachines?: boolean;
  /** The member's share of its machine's or container's memory. */
  readonly totalMemoryBytes?: number;
  /** The `maxmemory` of the machine, unless `--config` or the group has another one. */
  memoryBudgetBytes: number;
  /** The buffer limits of each server. If absent, the defaults of a standalone server apply. */
  bufferBytes?: MemoryBudget['bufferBytes'];
  /** The memory budget comes from `--maxmemory`, and is not derived from the machine. */
  readonly hasMaxmemoryFlag?: boolean;
  /** The absolute paths of the server's TLS files. */
  readonly tlsFiles: {
    readonly certificate: string;
    readonly key: string;
    readonly caCertificate: string;
    /** The value of `tls-expected-peer-name`. */
    readonly expectedNames: string;
  } | null;
  readonly config: OperatorConfig;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
}

/** What the member needs to know of the operator's `--config` file. */
export interface OperatorConfig {
  /** An absolute path; null without a file. */
  readonly path: string | null;
  /** The paths of the snapshot, of a single-file AOF, and of the AOF manifest, relative to the data directory. */
  readonly snapshotFile: string;
  readonly legacyAofFile: string;
  readonly manifestFile: string;
  /** The `maxmemory` in that file. */
  readonly memoryBudgetBytes?: number;
  readonly hasUsers?: boolean;
  readonly hasBacklogSize?: boolean;
  readonly hasOutputLimits?: boolean;
}

export type ComponentKind = 'server' | 'sentinel';

export interface RunningProcess {
  kill(signal: 'SIGTERM' | 'SIGKILL'): void;
}

/** The environment of a member: real processes, or those of the simulator. */
export interface Machine {
  readonly platform: Platform;
  /** Connects to the members, with TLS if the settings have it. */
  readonly network: Network;
  logOf(component: 'member' | 'proxy', shardName?: string): Logger;
  /** Starts a child process that exits with this one. `onExit` is called once, asynchronously, with a phrase such as `status 1`. */
  startProcess(
    kind: ComponentKind,
    configPath: string,
    onExit: (exitReason: string) => void,
    shard?: ShardId,
  ): RunningProcess;
}

export type ProxyMachine = Pick<Machine, 'platform' | 'network' | 'logOf'>;
