/** The times of a master's lease, whose length is `durable-lease`. failover/durable/times.ts has all others. */

/** Two samples of the stream are at least so far apart, so that a busy master keeps few of them. */
export const SAMPLE_INTERVAL_MS = 10;
/** A renewal begins this much earlier than its round trips need, because a replica may be in the middle of a turn. */
export const RENEWAL_MARGIN_MS = 3;
/** The time between two requests for acknowledgements while none is answered, because each one grows the stream. */
export const REQUEST_INTERVAL_MS = 50;
