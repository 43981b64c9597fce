/**
 * A voter without data. It keeps a promise and the latest membership record, and so tells a candidate which servers are in sync. Its
 * response may be sent only when its state is on disk.
 */
import type { VoterStatus } from './voter-status.js';
import { compareRecords, type GroupRecord } from './membership-record.js';
import { NO_HISTORY } from './history-position.js';
import { olderStateAt } from './legacy-group-files.js';
import type { PersistentState } from './persistent-state.js';
import { hasFormed } from './quorum.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from './term.js';

export function newWitness(id: MemberId): PersistentState {
  return {
    id,
    formerIds: [],
    inheritedIds: [],
    promised: NO_TERM,
    record: null,
    claim: null,
    older: olderStateAt(0),
  };
}

/**
 * The witness's state after a request; the same object if nothing has changed.
 * @param leading the membership record, if the sender is a leading master
 * @param newId the id for a group that an operator has started in place of the known one
 */
export function witnessAfter(
  state: PersistentState,
  term: Term,
  leading: GroupRecord | null,
  newId: () => MemberId,
): PersistentState {
  const { promised, record } = state;
  if (leading === null) return compareTerms(term, promised) > 0 ? { ...state, promised: term } : state;
  if (record !== null && record.group !== leading.group) {
    const isNew = !hasFormed(leading);
    return isNew ? { ...newWitness(newId()), promised: leading.term, record: leading } : state;
  }
  const isLater = record === null || compareRecords(leading, record) > 0;
  return isLater && compareTerms(leading.term, promised) >= 0
    ? { ...state, promised: leading.term, record: leading }
    : state;
}

/** The status that a witness reports. It has no link to the master, so it agrees with each replica that has lost the master. */
export function witnessStatus({ id, promised, record }: PersistentState): VoterStatus {
  return {
    id,
    formerIds: [],
    inheritedIds: [],
    promised,
    isMaster: false,
    isFollowing: false,
    isWitness: true,
    hasLostMaster: true,
    record,
    history: NO_HISTORY,
    boundForMs: 0,
  };
}
