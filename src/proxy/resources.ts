/** What every component of a proxy may use: its platform, settings, counters and memory. */
import type { Platform } from '../base/platform/platform.js';
import type { CompleteSettings } from './settings.js';
import type { Knobs } from '../base/platform/tuning-constants.js';
import type { Credentials } from '../client/credentials.js';
import type { Logger } from '../base/log/logger.js';
import type { ProxyCounters } from './counters.js';
import type { MemoryAccount } from './framing/byte-queue.js';
import type { ScriptStore } from './script-store.js';

export type ProxyPlatform = Pick<
  Platform,
  'clock' | 'timers' | 'random' | 'network' | 'hash' | 'knobs' | 'memory'
>;

export interface ProxyResources {
  /** The platform whose network connects to the servers, with TLS if they need it. */
  readonly platform: ProxyPlatform;
  readonly settings: CompleteSettings;
  readonly knobs: Knobs;
  /** The credentials of the proxy's control connections to the servers. */
  readonly credentials: Credentials;
  readonly log: Logger;
  readonly counters: ProxyCounters;
  readonly memory: MemoryAccount;
  readonly scripts: ScriptStore;
}

/** Whether this many bytes exceed what the proxy keeps for a client in one buffer. */
export function exceedsLimits({ settings, knobs, memory }: ProxyResources, bytes: number): boolean {
  return (
    bytes > knobs.proxyGuaranteedBytes &&
    (bytes > settings.maxClientBytes || memory.usedBytes > settings.maxTotalBytes)
  );
}
