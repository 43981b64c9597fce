/**
 * Suspicion of one peer: how long a reply from it has been missing.
 *
 * The silence begins with the first unanswered probe or with the loss of the connection, whichever is earlier. Only a reply ends it;
 * further probes and failed reconnections do not change its start. A peer is suspected when the silence has lasted for the full timeout. A
 * peer that was blocked for a shorter time has replied to the first probe by then. (`act_ping_time` in Redis Sentinel, `ping_sent` in Redis
 * Cluster.)
 *
 * This class has no timer: {@link FailureSuspicion.deadlineMs} tells the caller when to check again.
 */
export class FailureSuspicion {
  #silentSinceMs: number | null;
  #lastReplyMs: number;
  #lastDataMs = -Infinity;

  /** A new peer is considered silent from the start, until its first reply. */
  constructor(nowMs: number) {
    this.#silentSinceMs = nowMs;
    this.#lastReplyMs = nowMs;
  }

  onProbeSent(nowMs: number): void {
    this.#silentSinceMs ??= nowMs;
  }

  onDisconnect(nowMs: number): void {
    this.#silentSinceMs ??= nowMs;
  }

  /**
   * Data arrived that is not the reply to a probe (`data_received` in Redis Cluster). The silence goes on, but the peer is not suspected
   * while such data keeps coming.
   */
  onData(nowMs: number): void {
    this.#lastDataMs = nowMs;
  }

  onReply(nowMs: number): void {
    this.#silentSinceMs = null;
    this.#lastReplyMs = nowMs;
  }

  restart(nowMs: number): void {
    this.#silentSinceMs = nowMs;
    this.#lastReplyMs = nowMs;
  }

  get silentSinceMs(): number | null {
    return this.#silentSinceMs;
  }

  /** The time of the last reply, or of the start. */
  get lastReplyMs(): number {
    return this.#lastReplyMs;
  }

  /** When the peer becomes suspected if no reply comes; null without a silence. */
  deadlineMs(timeoutMs: number): number | null {
    if (this.#silentSinceMs === null) return null;
    return Math.max(this.#silentSinceMs, this.#lastDataMs) + timeoutMs;
  }

  isOverdue(nowMs: number, timeoutMs: number): boolean {
    const deadlineMs = this.deadlineMs(timeoutMs);
    return deadlineMs !== null && nowMs >= deadlineMs;
  }
}
