/** The timeouts of a durable group's state machine. They affect only availability: the safety of a write depends on none of them. */

// Masters and their replicas.

/** A master with `durable-election-timeout` sends something at least this often. */
export const HEARTBEAT_MS = 300;
/** After this much silence on the replication stream, a replica trusts its member's report that the master's machine is silent. */
export const MISSED_HEARTBEAT_MS = HEARTBEAT_MS + 50;
/** A replica without contact or progress for this long is considered absent. A replica acknowledges at least once per second. */
export const REPLICA_SILENCE_MS = 1500;
/**
 * Writes wait this long for a replica that has lost its link, before the master goes on as the only in-sync server. The replica needs a
 * handshake, and may first wait 200 ms for a name server that is down.
 */
export const RECONNECTION_MS = 400;
/** A master waits this long for an absent replica, also after its election, before it records the replica as out of sync. */
export const SHORT_ABSENCE_MS = 1000;
/** Where voters are not declared, a voter that is absent for this long can lose its vote. Longer than a reboot. */
export const LONG_ABSENCE_MS = 60_000;
/** The first replica of a new group waits this long for the other listed servers, because a group of two survives no failure. */
export const INITIAL_MEMBERS_WAIT_MS = 3000;

// Responses and disks.

/** A healthy server connects, responds or writes its group file within this time. */
export const RESPONSE_TIMEOUT_MS = 500;
/**
 * A busy or distant server needs up to this long to connect, respond or write its group file. On a fast disk a write that takes longer is
 * considered failed until it ends.
 */
export const STALL_MS = 2000;
/** The upper bound for any working operation: two fsyncs, a TLS handshake, or the reconnection of a rejected replica. */
export const GIVE_UP_MS = 20_000;

// Elections.

/** The pause between two polls while clients wait for the servers to elect a master. */
export const QUICK_POLL_MS = 200;
/** The pause between two polls where QUICK_POLL_MS does not apply, and before a failed write is retried. */
export const RETRY_MS = 1000;
/**
 * Two servers observe the same event up to this far apart. A voter's timeout is shorter by this much, and rivals back off by up to this
 * much.
 */
export const SKEW_MS = 100;
/** A candidate has this time to win before its voters campaign themselves. */
export const CANDIDATE_TIMEOUT_MS = 700;
/** A better-ranked server has this long to win before others stop deferring to it. It may not reach the voters that they reach. */
export const DEFERRAL_MS = 2500;
/** A server reports a refused promotion for this long, so that observers that poll once a second see it. */
export const REFUSAL_REPORT_MS = 5000;
