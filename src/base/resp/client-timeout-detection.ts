/**
 * Distinguishes a client's timeout from a half-close. A client that still wants its replies half-closes right after its last command. A
 * client that closes after waiting this long has timed out.
 */
export const MIN_CLIENT_TIMEOUT_MS = 500;
