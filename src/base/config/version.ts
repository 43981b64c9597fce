/** The version numbers of this software. */

/**
 * The newest Redis whose commands and types this server has in full; the default of `reported-redis-version`. From 8.0 on
 * clients expect JSON, search and vector sets.
 */
export const REDIS_VERSION = '7.4.7';

/** Said of a durable server or a member that is older than the release before this one. */
export const OLD_RELEASE =
  'runs Vedette 0.3.0 or earlier, which cannot share a running group with this release. ' +
  'Upgrade the whole group one release at a time, or stop all of it and then upgrade';

/** The version of Vedette, as in package.json. */
export const VEDETTE_VERSION = '0.7.0';
