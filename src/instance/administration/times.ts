/** All times of a server that belongs to a member. */

/** A member that has missed its heartbeats for this time hangs. */
export const MEMBER_TIMEOUT_MS = 3000;
/** A member or a replica that works has reacted after this time. Then the server helps itself. */
export const REACTION_MS = 1000;
/** A replica that has stood still for longer may have missed a change, because the others wait two seconds for it. */
export const STANDSTILL_MS = 1500;
/** A client waits this long for the member, which decides sooner unless it hangs or is cut off. */
export const CLIENT_WAIT_MS = 8000;

/** The periodic work asks again for a deferred rewrite within this time, unless it is no longer due. */
export const REWRITE_REQUEST_MS = 1500;
