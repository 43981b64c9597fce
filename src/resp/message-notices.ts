/**
 * The signs of the lines `@<sign>...` between the messages for a proxy's subscriber. docs/internals/proxy.md describes them.
 * A sign precedes the digits in ASCII, because the proxy takes other lines for counts of writes.
 */

/** The subscriber has all messages up to the place that follows. Without a place the server keeps no messages. */
export const PLACE_NOTICE = '#';
/** The next message is not kept, so it does not count. */
export const UNKEPT_NOTICE = '%';
/** The next message is kept, and tells of an expiry that the other end of a move may publish too. */
export const DOUBTFUL_NOTICE = '&';
/** The server is no master any more, and the subscriber has all its messages. */
export const END_NOTICE = '.';
/** `<rank>:<count of gains>` of the further messages for slots (server/cluster-messaging.ts). */
export const RANK_NOTICE = '$';
