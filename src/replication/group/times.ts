/** The times of a master's batches, of its backpressure and of its lease, whose length is `durable-lease`. failover/durable/times.ts has all others. */

/** Two samples of the stream are at least so far apart, so that a busy master keeps few of them. */
export const SAMPLE_INTERVAL_MS = 10;
/** A renewal begins this much earlier than its round trips need, because a replica may be in the middle of a turn. */
export const RENEWAL_MARGIN_MS = 3;
/** The time between two requests for acknowledgements while none is answered, because each one grows the stream. */
export const REQUEST_INTERVAL_MS = 50;
/** A spare replica gets the stream this often. A lone client waits as long when it is needed in the place of another one. */
export const BATCH_MS = 20;
/** When a reply has waited this long, the next write goes to all replicas. */
export const LATE_REPLY_MS = BATCH_MS / 10;
/** The slow writes that may wait behind the one that the replicas are replaying, by their time on the master (backpressure.ts). */
export const SLOW_WRITE_WINDOW_MS = 30;
/** Slow writes are accounted for in steps of at least this time. */
export const SLOW_WRITE_SAMPLE_MS = 4;
/** The report that a peer is busy is kept for longer than any timeout that counts from it. */
export const BUSY_REPORT_MEMORY_MS = 3_600_000;
