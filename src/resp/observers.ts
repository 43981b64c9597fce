/** The names that servers share with the programs that watch them. */

/** `vedette status`, the page and a member's backup give it to their connections to the servers of `vedette serve`. */
export const OBSERVER_NAME = 'vedette-observer';

/** Vedette's nodes publish the events of a failover here. Stock nodes do not. */
export const FAILOVER_CHANNEL = '__vedette__:failover';
