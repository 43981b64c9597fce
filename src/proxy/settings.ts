/** The settings of a proxy. */
import type { AddressMap, HostAndPort } from '../client/address.js';
import type { Password } from '../client/credentials.js';
import { DEFAULT_KNOBS, type Knobs } from '../base/platform/tuning-constants.js';
import type { Network } from '../base/platform/platform.js';
import type { TlsServerSettings } from '../base/platform/tls.js';

/** The documented settings of a proxy. Names and passwords are text, and are sent as UTF-8. */
export interface ProxyBasics {
  /** For a group: at least one sentinel. The others are discovered. */
  readonly sentinels?: readonly HostAndPort[];
  /** For a group: the master's name, as in `sentinel monitor`. */
  readonly name?: string;
  /** For a cluster, in the place of `sentinels` and `name`: at least one node. The others are discovered. */
  readonly cluster?: readonly HostAndPort[];
  /** For a cluster: whether multi-key commands such as MGET, MSET and DEL may span slots. Default: all but MSET may. */
  readonly splitCommands?: boolean;
  /** The credentials of the proxy's own connections to the servers. Clients log in with their own. */
  readonly masterUsername?: string;
  readonly masterPassword?: Password;
  readonly sentinelUsername?: string;
  readonly sentinelPassword?: Password;
  /** Servers and sentinels that need no login may refuse these logins. Default: false. */
  readonly optionalLogin?: boolean;
  /** Translates announced addresses to addresses that the proxy can reach. */
  readonly addressMap?: AddressMap;
  /** The address to listen on. Default: `127.0.0.1`. */
  readonly host?: string;
  /** The port that reaches the master. Default: 0, which is any free port. */
  readonly port?: number;
  /** A second port, for reads from replicas. 0 is any free port. Default: none. */
  readonly replicaPort?: number;
  /** How far a replica may be behind the master to get reads. Default: 2000. */
  readonly maxReplicaLagMs?: number;
  /** How long commands wait for a master. Default: 60 000. */
  readonly maxWaitMs?: number;
  /** The bytes of commands that are kept for one client. Default: 32 MiB. If it is set, the proxy of a cluster refuses larger commands. */
  readonly maxClientBytes?: number;
  /** The memory for the commands and replies of all clients together. Default: 512 MiB. */
  readonly maxTotalBytes?: number;
  /** Default: 10 000. */
  readonly maxClients?: number;
  /** How long commands in flight may take when the proxy stops. Default: 10 000. */
  readonly shutdownTimeoutMs?: number;
  /** Refuse clients of other machines while the server needs no password. Default: true. */
  readonly protectedMode?: boolean;
  /** Disconnect a subscriber that may have missed messages, even if the servers are not durable. Default: true. */
  readonly closeSubscribers?: boolean;
}

/** How a proxy reaches the source of a migration. */
export interface ForwardingSettings {
  readonly plainNetwork: Network;
  /** Null if the proxy has no TLS settings. */
  readonly tlsNetwork: Network | null;
  readonly username?: string;
  readonly password: Password;
}

export interface ProxySettings extends ProxyBasics {
  /** Lets the group's master send the clients to the source of a migration. Not for a cluster. */
  readonly forwarding?: ForwardingSettings;
  /** A Unix socket that leads where `port` does, always without TLS. Default: none. */
  readonly socketPath?: string;
  /** Makes both ports TLS ports. It is called for each connection, so that the next one has a renewed certificate. */
  readonly listenTls?: () => TlsServerSettings;
  /** A connection with a descriptor from this number on is closed before its TLS handshake. Default: none. */
  readonly firstReservedDescriptor?: number;
  /** Rewrites the arguments of a client's accepted AUTH for later links, so that the client survives a change of its password. */
  readonly renewLogin?: (login: readonly string[]) => readonly string[];
  /** Whether one node of the cluster passes this command on to all others, as the members of `vedette serve` do. */
  readonly isPropagatedByNodes?: (args: readonly string[]) => boolean;
  /** Reach the nodes of a cluster by the host names that they announce, because their certificates have these. */
  readonly usesHostNames?: boolean;
  /** The stable name of the shard whose node announces this address. A shard without one is named by its slots. */
  readonly shardNameAt?: (node: HostAndPort) => string | undefined;
  /** The proxy queries no sentinels, because its owner calls `setMaster`. */
  readonly isMasterExternal?: boolean;
  /** Only the nodes of one cluster accept the proxy's login, as under `vedette serve`, so their node ids need not identify the cluster. */
  readonly isLoginExclusive?: boolean;
  /** The id of the only dataset that the proxy may serve now. A server that names another one in INFO is not used. */
  readonly datasetId?: () => string | null;
  /** Called when a route may have gained, lost or changed its server. */
  readonly onRouteChange?: () => void;
  /** While it has no clients, a cluster proxy only keeps its connections alive, because nothing depends on a current slot map. */
  readonly mayBeDormant?: boolean;
  /**
   * The servers of a self-electing durable group. The proxy polls them when its owner fails to report the master, and reads from no other
   * replica.
   */
  readonly durableServers?: () => readonly HostAndPort[];
}

/** The lowest `maxReplicaLagMs`, because polling cannot measure a shorter lag. */
export const MIN_REPLICA_LAG_MS = 40;

export const DEFAULTS = {
  sentinels: [] as readonly HostAndPort[],
  name: '',
  host: '127.0.0.1',
  port: 0,
  maxReplicaLagMs: 2000,
  // Twice the default of `down-after-milliseconds`.
  maxWaitMs: 60_000,
  maxClientBytes: DEFAULT_KNOBS.proxyClientBytes,
  maxTotalBytes: DEFAULT_KNOBS.proxyTotalBytes,
  maxClients: 10_000,
  shutdownTimeoutMs: 10_000,
  protectedMode: true as boolean,
  closeSubscribers: true as boolean,
} satisfies Partial<ProxyBasics>;

export type CompleteSettings = ProxySettings & typeof DEFAULTS;

export function withDefaults(settings: ProxySettings, knobs: Knobs): CompleteSettings {
  const given = Object.entries(settings).filter(([, value]) => value !== undefined);
  const limits = { maxClientBytes: knobs.proxyClientBytes, maxTotalBytes: knobs.proxyTotalBytes };
  return { ...DEFAULTS, ...limits, ...(Object.fromEntries(given) as ProxySettings) };
}
