/** The version numbers of this software. */

/** The Redis release with the same behaviour. INFO and HELLO report it as the server's version. */
export const REDIS_VERSION = '7.2.6';

/** The version of Vedette, as in package.json. */
export const VEDETTE_VERSION = '0.4.0';
