/**
 * When a candidate copies the last writes from the replica that has them. That replica may be unable to take over itself: it has
 * `replica-priority 0`, or it does not reach most masters of its cluster. Both would wait for ever otherwise.
 */
import { compareHistories, type HistoryPosition } from './history.js';
import { DEFERRAL_MS } from './lookout.js';
import type { AddressedAnswer } from './poll.js';
import type { Step } from './steps.js';

export class CatchUp {
  /** The longer history that last cost this server an election, and since when it has not grown. */
  #seen: { readonly history: HistoryPosition; readonly sinceMs: number } | null = null;

  /** This replica has lost an election because of the server that is `ahead`. */
  noteDefeat({ nowMs, actions }: Step, own: HistoryPosition, { address, answer }: AddressedAnswer): void {
    const { history, isFollowing, hasLostMaster, isIncumbent } = answer;
    if (
      isIncumbent === true ||
      (isFollowing && hasLostMaster !== true) ||
      compareHistories(history, own) <= 0
    )
      return;
    if (this.#seen !== null && compareHistories(this.#seen.history, history) === 0) {
      if (nowMs - this.#seen.sinceMs < DEFERRAL_MS) return;
      actions.push({ do: 'catch-up', source: { address, offset: history.offset } });
    }
    this.#seen = { history, sinceMs: nowMs };
  }
}
