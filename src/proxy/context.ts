/** The objects that the parts of one proxy share. */
import type { Credentials } from '../client/credentials.js';
import type { Logger } from '../base/log/logger.js';
import type { Knobs } from '../base/platform/knobs.js';
import type { Platform } from '../base/platform/platform.js';
import type { OversizedCommands } from './cluster/oversized-commands.js';
import type { ProxyCounters } from './counters.js';
import type { MemoryAccount } from './framing/byte-queue.js';
import type { Pacer } from './links/pacer.js';
import type { InputQueue } from './paced-input.js';
import type { ScriptStore } from './script-store.js';
import type { LinkPool } from './servers/link-pool.js';
import type { Term } from './servers/watched-server.js';
import type { CompleteSettings } from './settings.js';
import type { TrackingPeer } from './state/tracking.js';
import type { WaitHistogram } from './waits.js';

export type ProxyPlatform = Pick<
  Platform,
  'clock' | 'timers' | 'random' | 'network' | 'hash' | 'knobs' | 'memory'
>;

export interface ProxyContext {
  /** Its network makes the connections to servers, with TLS if they need it. */
  readonly platform: ProxyPlatform;
  readonly settings: CompleteSettings;
  readonly knobs: Knobs;
  /** The proxy's own login at the servers. */
  readonly credentials: Credentials;
  readonly log: Logger;
  readonly counters: ProxyCounters;
  readonly waits: WaitHistogram;
  readonly memory: MemoryAccount;
  readonly oversized: OversizedCommands;
  readonly scripts: ScriptStore;
  readonly links: LinkPool;
  /** Shared links have their own time in each turn, because one of them carries the replies of many clients. */
  readonly clientInputs: InputQueue;
  readonly linkInputs: InputQueue;
  /** Gives idle clients their turns to resume their sessions. */
  readonly idleReturns: Pacer;
  /** Clients by the id that a server has told them. CLIENT TRACKING names a client by that id. */
  readonly clientsById: Map<number, TrackingPeer>;
  /** By address: when a server's member has last reported that it runs a slow command. */
  readonly busyAtMs: Map<string, number>;
  /** Why no master can be expected without an operator; null while one can. */
  outage: string | null;
  /** Servers that do not know the command SESSION. */
  readonly termsWithoutSessions: WeakSet<Term>;
}

/** Whether this many bytes are more than the proxy keeps for a client in one place. */
export function exceedsLimits({ settings, knobs, memory }: ProxyContext, bytes: number): boolean {
  return (
    bytes > knobs.proxyGuaranteedBytes &&
    (bytes > settings.maxClientBytes || memory.usedBytes > settings.maxTotalBytes)
  );
}
