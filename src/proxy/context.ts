/** The objects that the components of one proxy share. The source of a migration has a copy with its own network and login. */
import type { Credentials } from '../client/credentials.js';
import type { Logger } from '../base/log/logger.js';
import type { Knobs } from '../base/platform/tuning-constants.js';
import type { Platform } from '../base/platform/platform.js';
import type { OversizedCommands } from './cluster/oversized-commands.js';
import type { ProxyCounters } from './counters.js';
import type { Forwarding } from './forwarding/forwarding.js';
import type { MemoryAccount } from './framing/byte-queue.js';
import type { BackgroundWorkPacer } from './links/background-work-pacer.js';
import type { InputQueue } from './input-throttle.js';
import type { ScriptStore } from './script-store.js';
import type { LinkPool } from './servers/link-pool.js';
import type { MonitoredServer, ServerIncarnation } from './servers/monitored-server.js';
import type { CompleteSettings } from './settings.js';
import type { TrackingPeer } from './state/client-tracking.js';
import type { LatencyHistogram } from './latencies.js';

export type ProxyPlatform = Pick<
  Platform,
  'clock' | 'timers' | 'random' | 'network' | 'hash' | 'knobs' | 'memory'
>;

export interface ProxyContext {
  /** The platform whose network connects to the servers, with TLS if they need it. */
  readonly platform: ProxyPlatform;
  readonly settings: CompleteSettings;
  readonly knobs: Knobs;
  /** The credentials of the proxy's control connections to the servers. */
  readonly credentials: Credentials;
  readonly log: Logger;
  readonly counters: ProxyCounters;
  readonly latencies: LatencyHistogram;
  readonly memory: MemoryAccount;
  readonly oversized: OversizedCommands;
  readonly scripts: ScriptStore;
  readonly links: LinkPool;
  /** The input queues. Shared links get a separate time budget in each turn, because one link carries the replies of many clients. */
  readonly clientInputs: InputQueue;
  readonly linkInputs: InputQueue;
  /** Spreads out the reconnections of idle clients that need to resume their sessions. */
  readonly idleReconnects: BackgroundWorkPacer;
  /** Clients by the id that a server has reported to them, which is how CLIENT TRACKING names a client. */
  readonly clientsById: Map<number, TrackingPeer>;
  /** By server address: when the server's member last reported that it is running a slow command. */
  readonly busyAtMs: Map<string, number>;
  /** Why no master can be expected without an operator; null while one can. */
  outage: string | null;
  readonly incarnationsWithoutSessions: WeakSet<ServerIncarnation>;
  /** Null in a proxy that cannot forward to the source of a migration. */
  forwarding: Forwarding | null;
  readonly isSource: boolean;
  /** The master of this side whose data the migration has copied to the other side; null if it has not. */
  copiedMaster: MonitoredServer | null;
}

/** Whether this many bytes exceed what the proxy keeps for a client in one buffer. */
export function exceedsLimits({ settings, knobs, memory }: ProxyContext, bytes: number): boolean {
  return (
    bytes > knobs.proxyGuaranteedBytes &&
    (bytes > settings.maxClientBytes || memory.usedBytes > settings.maxTotalBytes)
  );
}
