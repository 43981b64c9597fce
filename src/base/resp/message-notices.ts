/**
 * The signs of the lines `@<sign>...` between the messages for a proxy's subscriber.
 * A sign precedes the digits in ASCII, because the proxy takes other lines for counts of writes.
 */

/** The subscriber has all messages up to the place that follows. Without a place the server keeps no messages. */
export const PLACE_NOTICE = '#';
/** The next message is not kept, so it does not count. */
export const UNKEPT_NOTICE = '%';
/** The subscriber has the messages from before the SESSION CHECKPOINT whose number follows. */
export const CHECKPOINT_NOTICE = '&';
/** The server is no master any more, and the subscriber has all its messages. */
export const END_NOTICE = '.';
/** `<low>:<high>:<count of gains>`: the rank of the further messages for slots (cluster/node-messaging.ts). */
export const RANK_NOTICE = '$';
