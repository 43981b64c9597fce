/**
 * When a candidate copies the last writes from the replica that has them. That replica may be unable to take over itself: it has
 * `replica-priority 0`, or it does not reach most masters of its cluster. Both would wait for ever otherwise.
 *
 * A longer history has every write of a shorter one that a master can have acknowledged. So a whole copy stays whole.
 */
import type { GroupRecord } from './group-record.js';
import { compareHistories, storedTerm, type HistoryPosition } from './history.js';
import type { AddressedAnswer } from './poll.js';
import type { Step } from './steps.js';
import { DEFERRAL_MS, SKEW_MS } from './times.js';
import type { VoterState } from './voter-state.js';

export class CatchUp {
  /** The longer history that last cost this server an election, and since when it has not grown. */
  #seen: { readonly history: HistoryPosition; readonly sinceMs: number } | null = null;
  /** The other replica's record, and this copy's state, at the last order. */
  #ordered: {
    readonly record: GroupRecord;
    readonly wasWhole: boolean;
    readonly wasRestored: boolean;
  } | null = null;

  constructor(private readonly member: VoterState) {}

  /** This server has lost an election because of the one that is `ahead`. */
  noteDefeat(step: Step, ahead: AddressedAnswer): void {
    const { nowMs, facts, policy, actions } = step;
    const { address, answer } = ahead;
    const { history, record, isFollowing, hasLostMaster, isIncumbent } = answer;
    const isApart = isIncumbent !== true && (!isFollowing || hasLostMaster === true);
    if (
      !isApart ||
      record === null ||
      facts.isSynchronising ||
      compareHistories(history, this.member.history(facts)) <= 0
    )
      return;
    if (this.#seen === null || compareHistories(this.#seen.history, history) !== 0) {
      this.#seen = { history, sinceMs: nowMs };
      return;
    }
    // An outvoted replica waits for this one, and campaigns itself after that time.
    const isAwaited = answer.isOutvoted === true && facts.isOutvoted !== true;
    if (nowMs - this.#seen.sinceMs < (isAwaited ? SKEW_MS : DEFERRAL_MS)) return;
    if (facts.master === null) return policy.followLongerReplica(step, ahead);
    this.#seen = { history, sinceMs: nowMs };
    this.#ordered = { record, wasWhole: this.member.isWhole, wasRestored: this.member.isRestored };
    const term = storedTerm({ term: history.term, group: record.group });
    actions.push({ do: 'catch-up', source: { address, term, offset: history.offset } });
  }

  /** The dataset is a part of the other replica's history. */
  noteSynchronised({ facts }: Step): void {
    const { member } = this;
    // A snapshot has passed over the records.
    if (member.isDiscarded && this.#ordered !== null) member.adopt(this.#ordered.record, facts.offset);
    member.noteCaughtUp(this.#ordered?.wasRestored === true);
    if (this.#ordered?.wasWhole === true) member.noteWhole();
  }
}
