/** A client that still wants its replies half-closes right after its last command. One that closes after waiting this long has timed out. */
export const SHORTEST_CLIENT_TIMEOUT_MS = 500;
