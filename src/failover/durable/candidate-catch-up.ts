/**
 * Decides when a candidate fetches the latest writes from the replica that has them. That replica may be unable to take over itself: it has
 * `replica-priority 0`, or it cannot reach most masters of its cluster. Without the catch-up both would wait for ever.
 *
 * A longer history has every write of a shorter one that a master can have acknowledged, so an intact server stays intact.
 */
import type { GroupRecord } from './membership-record.js';
import { compareHistories, storedTerm, type HistoryPosition } from './history-position.js';
import type { PollResponse } from './member-poll.js';
import type { Step } from './election-policy.js';
import { DEFERRAL_MS, SKEW_MS } from './timeouts.js';
import type { VoterState } from './voter-state.js';

export class CandidateCatchUp {
  /** The longer history that last cost this server an election, and since when it has not grown. */
  #seen: { readonly history: HistoryPosition; readonly sinceMs: number } | null = null;
  /** The other replica's membership record, and this server's state, when the last catch-up started. */
  #ordered: {
    readonly record: GroupRecord;
    readonly wasIntact: boolean;
    readonly wasRestored: boolean;
  } | null = null;

  constructor(private readonly member: VoterState) {}

  onElectionLost(step: Step, ahead: PollResponse): void {
    const { nowMs, facts, policy, actions } = step;
    const { address, status } = ahead;
    const { history, record, isFollowing, hasLostMaster, isIncumbent } = status;
    const isMasterless = isIncumbent !== true && (!isFollowing || hasLostMaster === true);
    if (
      !isMasterless ||
      record === null ||
      facts.isSynchronizing ||
      compareHistories(history, this.member.history(facts)) <= 0
    )
      return;
    if (this.#seen === null || compareHistories(this.#seen.history, history) !== 0) {
      this.#seen = { history, sinceMs: nowMs };
      return;
    }
    // A replica that has failed a consistency check waits for this server to catch up, and campaigns itself after DEFERRAL_MS.
    const isAwaited = status.isOutvoted === true && facts.isOutvoted !== true;
    if (nowMs - this.#seen.sinceMs < (isAwaited ? SKEW_MS : DEFERRAL_MS)) return;
    if (facts.master === null) return policy.followLongerReplica(step, ahead);
    this.#seen = { history, sinceMs: nowMs };
    this.#ordered = { record, wasIntact: this.member.isIntact, wasRestored: this.member.isRestored };
    const term = storedTerm({ term: history.term, group: record.group });
    actions.push({ do: 'catch-up', source: { address, term, offset: history.offset } });
  }

  /** The catch-up has synchronized the dataset: it is now a prefix of the other replica's history. */
  onSynchronized({ facts }: Step): void {
    const { member } = this;
    // A snapshot skips the membership records in the stream, so adopt the other replica's record.
    if (member.isDiscarded && this.#ordered !== null) member.adopt(this.#ordered.record, facts.offset);
    member.onCaughtUp(this.#ordered?.wasRestored === true);
    if (this.#ordered?.wasIntact === true) member.markIntact();
  }
}
