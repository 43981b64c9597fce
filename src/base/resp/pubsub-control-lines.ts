/**
 * The type characters of the control lines `@<type>...` that a server sends between the messages for a proxy's subscriber. Each type
 * character precedes the digits in ASCII, because the proxy interprets other lines as counts of writes.
 */

/** The subscriber has all messages up to the backlog position that follows. Without a position the server retains no messages. */
export const POSITION_NOTICE = '#';
/** The next message is not retained, so it does not advance the position. */
export const UNRETAINED_NOTICE = '%';
/** The subscriber has the messages from before the SESSION CHECKPOINT whose number follows. */
export const CHECKPOINT_NOTICE = '&';
/** The server is no longer a master, and the subscriber has all its messages. */
export const END_NOTICE = '.';
/** `<low>:<high>:<count of gains>`: the rank of the further messages for slots (cluster/messaging/pubsub-ordering.ts). */
export const RANK_NOTICE = '$';
