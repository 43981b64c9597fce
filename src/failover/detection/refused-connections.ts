/**
 * The evidence that a peer's process has died on a machine that still runs: a working link has broken, and the peer's port has refused new
 * connections more than once. The kernel does both within a millisecond.
 *
 * No other connection failure is evidence, because a peer that is only slow or partitioned causes it too. A firewall can forge the
 * evidence, so early-failure-detection.ts requires a replica to corroborate it. Pure.
 */

/** A master is considered dead when its port has refused this many connections in a row. */
const REFUSALS_NEEDED = 2;
/**
 * The delays before the first reconnection attempts after a link breaks. There are spare ones, because a dying process may still accept a
 * connection.
 */
const QUICK_RETRIES_MS: readonly number[] = [0, 1, 2, 4, 8, 16];

export class RefusedConnections {
  /** The connections and attempts that have ended since the peer's last reply; null if it has never replied. */
  #losses: number | null = null;
  /** The number of consecutive connection attempts that were refused. */
  #refusals = 0;
  #sinceMs: number | null = null;

  /** Since when enough connections have been refused to consider the peer dead; null otherwise. */
  get sinceMs(): number | null {
    return this.#sinceMs;
  }

  /** Whether the last connection attempt was refused, or the peer is already considered dead. */
  get hasBegun(): boolean {
    return this.#refusals > 0;
  }

  /** A shortened delay before the next connection attempt, to confirm the peer's death soon; null if the usual delay applies. */
  get quickRetryMs(): number | null {
    if (this.#losses === null || this.#sinceMs !== null) return null;
    return QUICK_RETRIES_MS.at(this.#losses - 1) ?? null;
  }

  onReply(): void {
    this.#losses = 0;
    this.onAccepted();
  }

  onAccepted(): void {
    this.#refusals = 0;
    this.#sinceMs = null;
  }

  /**
   * A connection has broken, or an attempt has failed. A peer that is considered dead stays so, because its machine may be removed next.
   */
  onConnectionLost(nowMs: number, isRefused: boolean): void {
    if (this.#losses === null || this.#sinceMs !== null) return;
    this.#losses++;
    this.#refusals = isRefused ? this.#refusals + 1 : 0;
    if (this.#refusals >= REFUSALS_NEEDED) this.#sinceMs = nowMs;
  }

  /** Resets the state as for a new peer, because the link now leads to another address. */
  restart(): void {
    this.#losses = null;
    this.onAccepted();
  }
}
