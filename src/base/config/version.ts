/** The version numbers of this software. */

/**
 * The newest Redis version whose commands and types this server fully implements; the default of `reported-redis-version`. From 8.0 on,
 * clients expect JSON, search and vector sets.
 */
export const REDIS_VERSION = '7.4.7';

/** The version of Vedette, as in package.json. */
export const VEDETTE_VERSION = '0.8.0';
