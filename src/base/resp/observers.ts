/** The names that servers share with the programs that watch them. */

/** `vedette status`, the page and backups give it to their connections to the servers of `vedette serve`. */
export const OBSERVER_NAME = 'vedette-observer';

/** Vedette's nodes publish the events of a failover here. Stock nodes do not. */
export const FAILOVER_CHANNEL = '__vedette__:failover';

/** The users with which the parts of members of `vedette serve` log in begin with this. */
export const OWN_USER_PREFIX = 'vedette-';

/** The argument of the PING with which a proxy checks the link of a client. */
export const PROXY_PING = '__vedette__:proxy';

/** Longer than an Ethernet frame, so a path that drops large packets drops a probe with this argument, or its echo. */
export const PROBE_PADDING = '.'.repeat(1500);

/**
 * A proxy spells the subcommand of SCRIPT LOAD like this for a script that its client had sent with EVAL. Vedette may evict such a script
 * as if it had come with EVAL. Other servers ignore the spelling, so the command works at all of them and needs no further permission.
 */
export const LOAD_EVICTABLE = 'LoaD';
