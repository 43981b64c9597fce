/**
 * The evidence that a peer's process has died on a machine that still runs: a link that worked has broken, and the peer's
 * port has refused new connections more than once. The kernel does both within a millisecond.
 *
 * No other failure of a connection is evidence, because a peer that is only slow or cut off causes it too. A firewall can
 * forge the evidence, so early-suspicion.ts needs a second witness. Pure.
 */

/** A master counts as dead when its port has refused so many connections in a row. */
const REFUSALS_NEEDED = 2;
/** The waits before the first attempts after a break. A dying process may still accept a connection, so there are some to spare. */
const QUICK_RETRIES_MS: readonly number[] = [0, 1, 2, 4, 8, 16];

export class RefusedConnections {
  /** The connections and attempts that have ended since the peer's last reply; null if it has never replied. */
  #losses: number | null = null;
  /** The attempts in a row that were refused. */
  #refusals = 0;
  #sinceMs: number | null = null;

  /** Since when the evidence has been complete; null without evidence. */
  get sinceMs(): number | null {
    return this.#sinceMs;
  }

  /** The last attempt was refused, or the evidence is complete. */
  get hasBegun(): boolean {
    return this.#refusals > 0;
  }

  /** The wait before the next attempt that completes the evidence soon; null if the usual wait applies. */
  get quickRetryMs(): number | null {
    if (this.#losses === null || this.#sinceMs !== null) return null;
    return QUICK_RETRIES_MS.at(this.#losses - 1) ?? null;
  }

  /** The peer has replied, so the link works. */
  answered(): void {
    this.#losses = 0;
    this.accepted();
  }

  /** The peer's port has accepted a connection. */
  accepted(): void {
    this.#refusals = 0;
    this.#sinceMs = null;
  }

  /** A connection has broken, or an attempt has failed. Complete evidence stays, because the dead process's machine may be removed next. */
  lost(nowMs: number, isRefused: boolean): void {
    if (this.#losses === null || this.#sinceMs !== null) return;
    this.#losses++;
    this.#refusals = isRefused ? this.#refusals + 1 : 0;
    if (this.#refusals >= REFUSALS_NEEDED) this.#sinceMs = nowMs;
  }

  /** Begins again as with a new peer, because the link leads to another address. */
  restart(): void {
    this.#losses = null;
    this.accepted();
  }
}
