/** The names that servers share with the programs that watch them. */

/** The client name that `vedette status`, the dashboard and backups give to their connections to the servers of `vedette serve`. */
export const OBSERVER_NAME = 'vedette-observer';

/** The name of the master at the Sentinel ports of `vedette serve`. */
export const MASTER_NAME = 'mymaster';

/** The channel on which Vedette's nodes publish the events of a failover. Redis and Valkey nodes do not. */
export const FAILOVER_CHANNEL = '__vedette__:failover';

/** The prefix of the ACL users with which the components of `vedette serve` members log in. */
export const INTERNAL_USER_PREFIX = 'vedette-';

/** The argument of the PING with which a proxy checks the link of a client. */
export const PROXY_PING = '__vedette__:proxy';

/** Padding for a probe. It is longer than an Ethernet frame, so a path that drops large packets drops the probe or its echo. */
export const PROBE_PADDING = '.'.repeat(1500);

/**
 * The spelling of LOAD in a proxy's SCRIPT LOAD, for a script that its client had sent with EVAL. Vedette may evict such a script as if it
 * had come with EVAL. Other servers ignore the case, so the command works on all of them and needs no extra permission.
 */
export const LOAD_EVICTABLE = 'LoaD';

/** A held command of these users would block the health checks behind it. */
export const PROBING_USERS: ReadonlySet<string> = new Set([
  `${INTERNAL_USER_PREFIX}member`,
  `${INTERNAL_USER_PREFIX}proxy`,
]);
