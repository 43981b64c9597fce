/**
 * Sharing a group with servers of 0.2.0 and before. Such a server takes a new id at each restart, and so holds any answer under a
 * member's id to come from a whole copy.
 */
import type { GroupAnswer } from '../answer.js';
import { allMembers } from '../group-record.js';
import type { MemberId } from '../term.js';

/** The lease that these servers give and rely on. */
export const OLDER_LEASE_MS = 250;

/** A recovering server answers an older candidate as a restarted server of that release would. */
export function forOlderCandidate(answer: GroupAnswer): GroupAnswer {
  if (answer.isRecovering !== true) return answer;
  const { id, formerIds, inheritedIds } = answer;
  return {
    ...answer,
    id: Array.from(id, (digit) => (15 - parseInt(digit, 16)).toString(16)).join('') as MemberId,
    formerIds: [id, ...formerIds],
    inheritedIds: [id, ...inheritedIds],
    isRestored: false,
  };
}

/** Fills in what an older server does not say. It has no timer, so it has lost its master as soon as it has no link. */
export function withOlderFacts(answer: GroupAnswer): GroupAnswer {
  const { rules, record, id, isMaster, isFollowing, isRestored } = answer;
  if (rules === 2) return answer;
  const hasNewId = record !== null && !allMembers(record).some((member) => member.id === id);
  return { ...answer, hasLostMaster: !isMaster && !isFollowing, isRestored: isRestored === true || hasNewId };
}
