/**
 * The timing constants of a master's batches, of its backpressure and of its lease, whose length is `durable-lease`.
 * failover/durable/timeouts.ts has all others.
 */

/** The minimum interval between two samples of the stream, so that a busy master keeps few of them. */
export const SAMPLE_INTERVAL_MS = 10;
/** A lease renewal starts this much earlier than its round trips need, because a replica may be in the middle of a turn. */
export const RENEWAL_MARGIN_MS = 3;
/** The interval between two requests for acknowledgements while none gets a response, because each one grows the stream. */
export const REQUEST_INTERVAL_MS = 50;
/**
 * A spare replica (one that no reply waits for) gets the stream this often. A single client waits as long when the spare has to stand in
 * for another replica.
 */
export const BATCH_MS = 20;
/** When a reply has waited this long, the next write goes to all replicas. */
export const LATE_REPLY_MS = BATCH_MS / 10;
/** How much slow-write time, as measured on the master, may queue behind the write that the replicas are replaying (backpressure.ts). */
export const SLOW_WRITE_WINDOW_MS = 30;
/** Slow writes are accounted for in steps of at least this time. */
export const SLOW_WRITE_SAMPLE_MS = 4;
/** The report that a peer is busy is kept for longer than any timeout that counts from it. */
export const BUSY_REPORT_MEMORY_MS = 3_600_000;
