/** The limits of a request that no directive changes. Servers and the proxy refuse by the same ones. */

/** Redis allows 2^31 - 1 arguments, but an array of more than about 10^8 elements makes V8 abort the process. */
export const MAX_ARGUMENTS = 32 * 1024 * 1024;
export const MAX_INLINE_BYTES = 64 * 1024;
export const MAX_ARGUMENTS_UNAUTHENTICATED = 10;
export const MAX_BULK_UNAUTHENTICATED_BYTES = 16384;
