/**
 * Applies a durable group's election rule to a hypothetical election. INFO has only the numbers of the group's record, so the voters are
 * anonymous. Pure.
 */
import { decideElection } from '../../../failover/durable/election-rule.js';
import type { GroupRecord } from '../../../failover/durable/membership-record.js';
import { NO_MEMBER, NO_TERM, type MemberId } from '../../../failover/durable/term.js';
import type { VoterStatus } from '../../../failover/durable/voter-status.js';

export interface Turnout {
  readonly voters: number;
  readonly inSyncCount: number;
  readonly needed: number;
  /** The numbers of intact and recovering voters that would respond. The candidate is intact, and has the longest history. */
  readonly intact: number;
  readonly recovering: number;
}

/** A sanity limit, because the numbers come from another process. */
const MAX_VOTERS = 1000;

export function wouldWin({ voters, inSyncCount, needed, intact, recovering }: Turnout): boolean {
  const length = Math.min(MAX_VOTERS, Math.max(voters, needed, intact + recovering));
  const ids = Array.from({ length }, (_, index) => String(index) as MemberId);
  const record: GroupRecord = {
    group: NO_MEMBER,
    term: NO_TERM,
    version: 0,
    master: NO_MEMBER,
    members: ids.map((id) => ({ id, host: id, port: 0 })),
    acknowledgements: length - needed,
    former: null,
    rules: 2,
    witnesses: [],
    away: ids.slice(Math.max(1, inSyncCount)),
    since: null,
  };
  const responses = ids.slice(0, intact + recovering).map((id, index): VoterStatus => ({
    id,
    promised: NO_TERM,
    isMaster: false,
    isFollowing: false,
    isRecovering: index >= intact,
    record,
    history: { term: NO_TERM, offset: 0 },
    boundForMs: 0,
    formerIds: [],
    inheritedIds: [],
  }));
  const circumstances = { isComplete: false, wiped: [], haveRivalsFailed: false };
  return decideElection(ids[0], NO_TERM, responses, circumstances).kind === 'succeed';
}
