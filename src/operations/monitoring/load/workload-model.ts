/** The load of a topology, as `vedette load`, the dashboard and `/load.json` show it. All texts are printable. */

export interface Load {
  readonly timeMs: number;
  /** The rates and the latencies cover this period, which ends now. */
  readonly periodMs: number;
  /** The commands at the masters, the busiest first. */
  readonly commands: readonly (Work & { readonly name: string })[];
  /** The clients of all servers, the busiest first. */
  readonly clients: readonly (Work & ClientSource)[];
  /** False if a server does not report its clients, as stock servers do not. */
  readonly hasAllClients: boolean;
  /** The latencies at the proxies of `vedette serve`; null for other topologies. */
  readonly waits: Latencies | null;
  /** One entry for each master. */
  readonly memory: readonly Memory[];
  /** Newest first. */
  readonly slowLog: readonly SlowCommand[];
  /** Null until a search is requested. */
  readonly largestKeys: LargestKeys | null;
  /** If false, the slow log has no arguments, and no search can be requested. */
  readonly showsKeys: boolean;
  /** Sentences about the figures that are missing. */
  readonly notes: readonly string[];
}

export interface Work {
  readonly callsPerSecond: number;
  /** The share of time spent, where 1 is all the time of one server. */
  readonly busyShare: number;
}

/** The connections that have the same host, name and user. */
export interface ClientSource {
  readonly host: string;
  readonly name: string;
  readonly user: string;
  readonly connections: number;
}

export interface Latencies {
  readonly proxies: number;
  /** Each command is in one bucket. The last one has no limit. */
  readonly buckets: readonly { readonly upToMs: number | null; readonly commands: number }[];
}

export interface Memory {
  readonly server: string;
  /** The memory that counts against the limit. */
  readonly usedBytes: number;
  readonly limitBytes: number | null;
  readonly policy: string;
  readonly keys: number;
  readonly evictedKeys: number;
  readonly evictionsPerSecond: number;
}

export interface SlowCommand {
  readonly timeMs: number;
  readonly durationMs: number;
  readonly server: string;
  readonly words: readonly string[];
  readonly clientAddress: string;
  readonly clientName: string;
}

export interface LargestKeys {
  readonly startMs: number;
  readonly isRunning: boolean;
  readonly servers: readonly string[];
  readonly scannedKeys: number;
  readonly totalKeys: number;
  readonly keys: readonly LargeKey[];
  /** Why some keys were not searched. */
  readonly problems: readonly string[];
}

export interface LargeKey {
  readonly key: string;
  readonly database: number;
  readonly type: string;
  readonly bytes: number;
}
