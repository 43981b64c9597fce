/**
 * Chooses the number of keys for one MIGRATE. Redis serves no other client during a MIGRATE, so the number is adapted
 * to its duration: many small values or a few large ones. If MIGRATE blocks no clients, the number is fixed. Pure.
 */

/** The initial and smallest number, as in redis-cli. */
const MIN_KEYS = 10;
const MAX_KEYS = 200;
/** The batch size may grow after a batch that took less than this. */
const GROW_BELOW_MS = 5;
/** The batch size shrinks after a slower batch, but never below redis-cli's, because on a busy machine every batch is slow. */
const SHRINK_ABOVE_MS = 15;

export class MigrateBatchSize {
  private current: number;
  private lastReplyAtMs = -Infinity;

  /** @param fixed a fixed number of keys; null to adapt the number */
  constructor(private readonly fixed: number | null) {
    this.current = fixed ?? MIN_KEYS;
  }

  get keys(): number {
    return this.current;
  }

  /**
   * Adapts the batch size to a batch that was sent and replied to at these times. The source may have been busy with earlier batches until
   * the previous reply.
   */
  adapt(keys: number, sentMs: number, repliedAtMs: number): void {
    const tookMs = repliedAtMs - Math.max(sentMs, this.lastReplyAtMs);
    this.lastReplyAtMs = repliedAtMs;
    // A batch that was not full does not show how long a larger one takes.
    if (this.fixed !== null || keys < this.current) return;
    if (tookMs < GROW_BELOW_MS) this.current = Math.min(MAX_KEYS, this.current * 2);
    else if (tookMs > SHRINK_ABOVE_MS) this.current = Math.max(MIN_KEYS, Math.floor(this.current / 2));
  }
}
