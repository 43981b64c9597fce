/** The timeouts and intervals of a server that belongs to a member. */

/** A member that has missed its heartbeats for this time is considered hung. */
export const MEMBER_TIMEOUT_MS = 3000;
/** A working member or replica reacts within this time. After it the server acts by itself. */
export const REACTION_TIMEOUT_MS = 1000;
/** A replica that was paused for longer may have missed a change of users or settings, because the members wait only 2 s for it. */
export const MAX_PAUSE_MS = 1500;
/** A client waits this long for the member, which decides sooner unless it hangs or is cut off. */
export const CLIENT_WAIT_MS = 8000;

/** The server's cron requests a deferred AOF rewrite again within this time, unless the rewrite is no longer due. */
export const REWRITE_REQUEST_MS = 1500;
