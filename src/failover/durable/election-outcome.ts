/** How a candidacy ends. */
import type { GroupRecord, MemberAddress } from './membership-record.js';
import type { PollResponse } from './member-poll.js';
import type { WinnerKind, ElectionRefusal } from './election-rule.js';
import type { MemberId, Term } from './term.js';

export interface ElectionWin {
  readonly kind: 'won';
  readonly term: Term;
  /** The latest record of the group. */
  readonly record: GroupRecord;
  readonly winnerKind: WinnerKind;
  readonly voters: readonly MemberId[];
  /** The recorded addresses of other members that turned out to lead back to the candidate. */
  readonly selfAddresses: readonly MemberAddress[];
}

export interface ElectionLoss {
  readonly kind: 'lost';
  readonly why: ElectionRefusal;
  /** A leading master that responded to the poll; null if there was none. */
  readonly master: PollResponse | null;
  /** For the refusal `behind`: the server that is ahead of the candidate. */
  readonly ahead?: PollResponse;
}

export type Outcome = ElectionWin | ElectionLoss;
