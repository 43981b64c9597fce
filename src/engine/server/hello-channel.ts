/** Sentinels find each other through this channel of the servers. */
export const HELLO_CHANNEL = '__sentinel__:hello';
