/** The times of a durable group's state machine. They decide how soon the group goes on. No write depends on one for its safety. */

// Masters and their replicas.

/** A master with `durable-election-timeout` sends something at least this often. */
export const HEARTBEAT_MS = 300;
/** After this silence of the stream a replica believes its member that the master's machine is silent. */
export const MISSED_HEARTBEAT_MS = HEARTBEAT_MS + 50;
/** A replica acknowledges at least once per second. After this time without news or progress it counts as absent. */
export const SILENCE_MS = 1500;
/**
 * Writes wait this long for a replica that has lost its link, before the master goes on as the only copy. The replica needs a
 * handshake, and may first wait 200 ms for a name server that is down.
 */
export const RECONNECTION_MS = 400;
/** A master expects an absent replica for this time, also after its election. Then that copy stops counting. */
export const SHORT_ABSENCE_MS = 1000;
/** Longer than a reboot. Where voters are not declared, one that is absent for so long can lose its vote. */
export const LONG_ABSENCE_MS = 60_000;
/** The first replica of a new group waits this long for the other listed servers, because a group of two survives no failure. */
export const GATHERING_MS = 3000;

// Answers and disks.

/** A sound server connects, answers or writes its file within this time. */
export const RESPONSE_MS = 500;
/** A busy or distant server needs up to this time for the same. A write on a quick disk that takes longer counts as failed until it ends. */
export const STALL_MS = 2000;
/** Nothing that works takes longer: not two fsyncs, a TLS handshake, or the next visit of a refused replica. */
export const GIVE_UP_MS = 20_000;

// Elections.

/** The pause between two polls while clients wait for the servers to elect a master. */
export const QUICK_POLL_MS = 200;
/** The pause between any other two polls, and before a failed write is repeated. */
export const RETRY_MS = 1000;
/** Two servers see one event up to this time apart. So a voter's timeout is shorter by it, and rivals back off by up to as much. */
export const SKEW_MS = 100;
/** A candidate has this time to win before its voters campaign themselves. */
export const CANDIDATE_MS = 700;
/** A better placed server has this time to win. It may not reach the voters that this one reaches. */
export const DEFERRAL_MS = 2500;
/** A server reports a refusal for this time, so that those who ask each second see it. */
export const REFUSAL_REPORT_MS = 5000;
