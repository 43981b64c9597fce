/**
 * The candidate that a sentinel stays committed to for a short time after voting for it. Pure.
 *
 * Sentinels that fail over many masters are in different epochs. Two of them could win for the same master, one after the other, and
 * promote different replicas. So a voter rejects a second candidate while the first one is at work. Rejecting a candidate is always safe.
 */
import type { Elector } from '../sentinel/election-types.js';
import type { Epoch } from '../epoch.js';
import type { NodeId } from '../node-ids.js';

/** A leader reports its result or its failure within this time, even when it is busy with other masters. */
export const COMMITMENT_MS = 2000;

export class VoteCommitment {
  /** The supported candidate; null if this sentinel itself won the election. */
  #peer: { readonly id: NodeId; readonly epoch: Epoch } | null = null;
  #untilMs = -Infinity;

  toPeer(id: NodeId, epoch: Epoch, nowMs: number): void {
    this.#peer = { id, epoch };
    this.#untilMs = nowMs + COMMITMENT_MS;
  }

  toSelf(nowMs: number): void {
    this.#peer = null;
    this.#untilMs = nowMs + COMMITMENT_MS;
  }

  /** Ends the commitment to a peer that has given up its attempt in `epoch`. */
  release(id: NodeId, epoch: Epoch): void {
    if (this.#peer?.id === id && epoch >= this.#peer.epoch) this.end();
  }

  end(): void {
    this.#untilMs = -Infinity;
  }

  /**
   * Whether the commitment denies `candidate` a vote. A commitment to a stock sentinel is not binding, because stock sentinels do not
   * report that they give up.
   */
  excludes(candidate: NodeId, nowMs: number, peers: readonly Elector[]): boolean {
    const supported = this.#peer?.id;
    if (nowMs >= this.#untilMs || candidate === supported) return false;
    if (supported === undefined) return true;
    return peers.some(
      ({ id, reachable, protocol }) => id === supported && reachable && protocol === 'extended',
    );
  }
}
