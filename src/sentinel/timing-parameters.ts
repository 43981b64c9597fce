/**
 * The periods and limits of a sentinel in milliseconds, as `SENTINEL DEBUG` shows and changes them, and fixed ones.
 *
 * Redis Sentinel polls with most of them. Here they only limit how rarely something is repeated; a failover proceeds by
 * events.
 */

/** The periods that can be changed at run time. Each sentinel has its own object. */
export interface Periods {
  infoMs: number;
  pingMs: number;
  askMs: number;
  publishMs: number;
  defaultDownAfterMs: number;
  defaultFailoverTimeoutMs: number;
  tiltTriggerMs: number;
  tiltMs: number;
  replicaReconfigurationMs: number;
  minLinkReconnectMs: number;
  electionTimeoutMs: number;
  scriptMaxRuntimeMs: number;
  scriptRetryDelayMs: number;
}

/** The names and the order of SENTINEL DEBUG. */
export const PERIOD_NAMES: readonly (readonly [name: string, key: keyof Periods])[] = [
  ['info-period', 'infoMs'],
  ['ping-period', 'pingMs'],
  ['ask-period', 'askMs'],
  ['publish-period', 'publishMs'],
  ['default-down-after', 'defaultDownAfterMs'],
  ['default-failover-timeout', 'defaultFailoverTimeoutMs'],
  ['tilt-trigger', 'tiltTriggerMs'],
  ['tilt-period', 'tiltMs'],
  ['slave-reconf-timeout', 'replicaReconfigurationMs'],
  ['min-link-reconnect-period', 'minLinkReconnectMs'],
  ['election-timeout', 'electionTimeoutMs'],
  ['script-max-runtime', 'scriptMaxRuntimeMs'],
  ['script-retry-delay', 'scriptRetryDelayMs'],
];

export function defaultPeriods(): Periods {
  return {
    infoMs: 10_000,
    pingMs: 1000,
    askMs: 1000,
    publishMs: 2000,
    defaultDownAfterMs: 30_000,
    defaultFailoverTimeoutMs: 180_000,
    tiltTriggerMs: 2000,
    tiltMs: 30_000,
    replicaReconfigurationMs: 10_000,
    minLinkReconnectMs: 15_000,
    electionTimeoutMs: 10_000,
    scriptMaxRuntimeMs: 60_000,
    scriptRetryDelayMs: 30_000,
  };
}

/** The INFO period of replicas while their master or their link to it is down (also fixed in Redis Sentinel). */
export const URGENT_INFO_MS = 1000;
/** The INFO period of a replica whose next reply the failover waits for. */
export const WATCHED_INFO_MS = 100;
/** How often peers are queried while the master is SDOWN but not ODOWN, with few masters. */
const EAGER_QUERY_MS = 100;
const EAGER_QUERY_PER_MASTER_MS = 10;
/** The minimum interval between two queries to a peer that has just queried this sentinel. */
export const PROMPTED_QUERY_MS = 10;

/**
 * With many masters peers are queried less often. That delays nothing, because a peer that begins to suspect the master sends a query
 * itself.
 */
export function eagerQueryMs(masterCount: number): number {
  return Math.max(EAGER_QUERY_MS, masterCount * EAGER_QUERY_PER_MASTER_MS);
}

/** Each monitored master adds this much to the interval between hellos through a server, which saves CPU time. */
const HELLO_GAP_PER_MASTER_MS = 40;
/** The maximum hello interval, in publish periods: less than the four for which a sentinel waits for hellos before it corrects a server. */
const MAX_HELLO_GAP_PERIODS = 3;

/**
 * The time between two hellos through a server. Each one wakes all sentinels, so with many masters they are rarer. Sentinels
 * that know each other also send their hellos directly, in each publish period.
 */
export function serverHelloGapMs({ publishMs }: Periods, masterCount: number): number {
  const wantedMs = Math.min(masterCount * HELLO_GAP_PER_MASTER_MS, MAX_HELLO_GAP_PERIODS * publishMs);
  return Math.max(publishMs, wantedMs);
}

/** The maximum interval between two PINGs with few masters. A frozen instance is noticed at most this late. */
const MAX_PING_GAP_MS = 100;
const MIN_PING_GAP_MS = 5;

/**
 * With many masters the PINGs would take most of the CPU. So each monitored master adds this much to the time between two PINGs
 * to an instance. All masters share the link to a sentinel.
 */
export const PING_GAP_PER_MASTER_MS = { master: 2, replica: 5, sentinel: 0 } as const;

/**
 * The time between two PINGs, short enough to notice a freeze well within `down-after-milliseconds`.
 * @param wantedMs a longer time that would save CPU
 */
export function pingGapMs(periods: Periods, downAfterMs: number, wantedMs = 0): number {
  const usualMs = Math.min(downAfterMs / 10, MAX_PING_GAP_MS);
  const sparingMs = Math.min(downAfterMs / 3, wantedMs);
  return Math.max(MIN_PING_GAP_MS, Math.min(periods.pingMs, Math.max(usualMs, sparingMs)));
}
