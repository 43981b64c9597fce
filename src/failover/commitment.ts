/**
 * The candidate that a sentinel supports for a short time after a vote. Pure.
 *
 * Sentinels that fail over many masters are in different epochs. Two of them could win for the same master, one after the other,
 * and promote different replicas. So a voter refuses a second candidate while the first one is at work. A refusal is always
 * safe.
 */
import type { Elector } from './election-steps.js';
import type { Epoch } from './epoch.js';
import type { NodeId } from './identity.js';

/** A leader tells of its result or its failure within this time, also when it is busy with other masters. */
export const COMMITMENT_MS = 2000;

export class Commitment {
  /** Null: this sentinel has won itself. */
  #peer: { readonly id: NodeId; readonly epoch: Epoch } | null = null;
  #untilMs = -Infinity;

  toPeer(id: NodeId, epoch: Epoch, nowMs: number): void {
    this.#peer = { id, epoch };
    this.#untilMs = nowMs + COMMITMENT_MS;
  }

  toOwnLead(nowMs: number): void {
    this.#peer = null;
    this.#untilMs = nowMs + COMMITMENT_MS;
  }

  /** A peer has given up its attempt of that epoch. */
  release(id: NodeId, epoch: Epoch): void {
    if (this.#peer?.id === id && epoch >= this.#peer.epoch) this.end();
  }

  end(): void {
    this.#untilMs = -Infinity;
  }

  /** Whether a candidate gets no vote now. Stock sentinels do not report that they give up, so they bind nobody. */
  excludes(candidate: NodeId, nowMs: number, peers: readonly Elector[]): boolean {
    const supported = this.#peer?.id;
    if (nowMs >= this.#untilMs || candidate === supported) return false;
    if (supported === undefined) return true;
    return peers.some(
      ({ id, reachable, protocol }) => id === supported && reachable && protocol === 'extended',
    );
  }
}
