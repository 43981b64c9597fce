/** The options for starting servers, sentinel topologies, clusters and `vedette serve` groups, and their validation. */
import {
  milliseconds,
  port,
  text,
  integer,
  booleanValue,
  type OptionReaders,
} from '../../client/option-validation.js';

/** Options of all start functions. */
export interface CommonOptions {
  /** Run members as separate processes instead of inside this one. Link faults then work on Linux only. */
  readonly processes?: boolean;
  /** The password of the servers, for clients and for replication. */
  readonly password?: string;
  /**
   * All connections use TLS, with certificates made for this topology. `tls` and `tlsFiles()` have what clients need.
   * Default: false.
   */
  readonly tls?: boolean;
  /**
   * The directory for the members' files, with a subdirectory for each member. It is kept at the end. Without it, members in this process
   * have no files on disk, and separate processes have temporary ones.
   */
  readonly dir?: string;
  /**
   * No automatic step destroys the only copy of data, as in a deployment of Vedette (docs/reference/guards.md#guards).
   * Default: false, as in Redis. A durable topology always has the guards.
   */
  readonly guards?: boolean;
  /** Further lines for the configuration of every server: `['maxmemory 100mb', 'appendonly yes']`. */
  readonly directives?: readonly string[];
  /**
   * Write the log lines of members in this process to standard error, or pass them to a function. Default: no
   * output. {@link TopologyMember.readLog} returns a member's log in any case.
   */
  readonly log?: boolean | ((line: string, member: string) => void);
  /**
   * Time limit until the topology works, at the start and when `reset()` restarts members. Default: 30000. Use more
   * on an overloaded machine. The error (`NOT_READY`) says what is missing.
   */
  readonly startTimeoutMs?: number;
}

export interface ServerOptions extends CommonOptions {
  /** Default: a free port. */
  readonly port?: number;
}

interface FailoverOptions {
  /**
   * A killed master is replaced immediately instead of after the timeout, and a cluster has fast elections
   * (docs/reference/guards.md#a-dead-master). Default: false, as in Redis.
   */
  readonly fast?: boolean;
  /**
   * No failover loses an acknowledged write, and no read returns stale data: the master replies only when enough replicas have the writes
   * that the reply depends on (docs/guarantees.md). Default: false, as in Redis.
   */
  readonly durable?: boolean;
}

export interface SentinelTopologyOptions extends CommonOptions, FailoverOptions {
  /** Number of replicas. Default: 2. */
  readonly replicas?: number;
  /** Number of sentinels. Default: 3. */
  readonly sentinels?: number;
  /** The master's name in the sentinels. Default: `mymaster`. */
  readonly masterName?: string;
  /** The number of sentinels that must agree that the master is down. Default: the majority. */
  readonly quorum?: number;
  /** A sentinel considers the master down after this time without a reply. Default: 1000. */
  readonly downAfterMs?: number;
  /** Time until a failed failover is tried again. Default: 10000. */
  readonly failoverTimeoutMs?: number;
  /** The number of replicas that are moved to a new master at the same time. Default: 1. */
  readonly parallelSyncs?: number;
  /**
   * Starts a proxy on a free port, so that clients without Sentinel support stay connected over a failover (docs/reference/proxy.md).
   * Default: false.
   */
  readonly proxy?: boolean;
  /** Further lines for the configuration of every sentinel. */
  readonly sentinelDirectives?: readonly string[];
}

export interface ClusterOptions extends CommonOptions, FailoverOptions {
  /** Number of masters. Default: 3. */
  readonly masters?: number;
  /** Number of replicas of each master. Default: 1; 2 with `durable`, so that writes go on after a failover. */
  readonly replicas?: number;
  /** A node is suspected after this time without a reply. Default: 1000. */
  readonly nodeTimeoutMs?: number;
  /** Starts a proxy on a free port, so that clients see the cluster as a single server (docs/reference/proxy.md). Default: false. */
  readonly proxy?: boolean;
}

export interface ServeGroupOptions extends Pick<CommonOptions, 'password' | 'dir' | 'directives'> {
  /** Divides the data among this many shards, as `vedette serve --shards` does. Default: no shards. */
  readonly shards?: number;
  /** As `vedette serve --down-after`. Default: the timeouts of `vedette serve`. */
  readonly downAfterMs?: number;
  /** Time limit until the group works, at the start and when `reset()` restarts members. Default: 120000. */
  readonly startTimeoutMs?: number;
}

/** Configuration lines, or a function that returns the lines for a member's number. */
const configurationLines = {
  expected: 'a list of lines',
  read: (given: unknown): readonly string[] | undefined => {
    if (typeof given === 'function') return given as unknown as readonly string[];
    if (typeof given !== 'object' || given === null || !(Symbol.iterator in given)) return undefined;
    const lines = [...(given as Iterable<unknown>)];
    return lines.every((line) => typeof line === 'string') ? lines : undefined;
  },
};

const COMMON_OPTIONS: OptionReaders<CommonOptions> = {
  processes: booleanValue,
  password: text,
  tls: booleanValue,
  dir: text,
  guards: booleanValue,
  directives: configurationLines,
  log: {
    expected: 'true, false or a function',
    read: (given) =>
      typeof given === 'boolean' || typeof given === 'function' ? (given as CommonOptions['log']) : undefined,
  },
  startTimeoutMs: milliseconds,
};

export const SERVER_OPTIONS: OptionReaders<ServerOptions> = { port, ...COMMON_OPTIONS };

export const SENTINEL_TOPOLOGY_OPTIONS: OptionReaders<SentinelTopologyOptions> = {
  replicas: integer(0),
  sentinels: integer(0),
  masterName: {
    expected: 'a name without spaces',
    read: (given) => (typeof given === 'string' && /^\S+$/.test(given) ? given : undefined),
  },
  quorum: integer(1),
  downAfterMs: integer(1),
  failoverTimeoutMs: integer(1),
  parallelSyncs: integer(0),
  sentinelDirectives: configurationLines,
  proxy: booleanValue,
  fast: booleanValue,
  durable: booleanValue,
  ...COMMON_OPTIONS,
};

export const CLUSTER_OPTIONS: OptionReaders<ClusterOptions> = {
  masters: integer(1),
  replicas: integer(0),
  nodeTimeoutMs: integer(1),
  proxy: booleanValue,
  fast: booleanValue,
  durable: booleanValue,
  ...COMMON_OPTIONS,
};

export const SERVE_GROUP_OPTIONS: OptionReaders<ServeGroupOptions> = {
  shards: integer(1),
  downAfterMs: integer(1),
  password: text,
  dir: text,
  directives: {
    ...configurationLines,
    read: (given) => (typeof given === 'function' ? undefined : configurationLines.read(given)),
  },
  startTimeoutMs: milliseconds,
};
