/** The version numbers of this software. */

/**
 * The newest Redis whose commands and types this server has in full; the default of `reported-redis-version`. From 8.0 on
 * clients expect JSON, search and vector sets.
 */
export const REDIS_VERSION = '7.4.7';

/** The version of Vedette, as in package.json. */
export const VEDETTE_VERSION = '0.7.0';
