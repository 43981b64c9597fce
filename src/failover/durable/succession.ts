/**
 * The rule of elections in a durable group: a candidate becomes master only if it has every acknowledged write.
 *
 * An acknowledged write is on the master and on `acknowledgements` replicas. So any {@link answersNeeded} members include
 * one that has it. Each member stops acknowledging earlier masters before it answers. A candidate whose history is at
 * least as long as that of so many members therefore has all acknowledged writes.
 */
import { answersFor, type GroupAnswer } from './answer.js';
import {
  allMembers,
  compareRecords,
  hasMember,
  membershipsOf,
  type GroupRecord,
  type Membership,
} from './group-record.js';
import { answersNeeded } from './quorum.js';
import { compareTerms, NO_TERM, type MemberId, type Term } from './term.js';
import type { HistoryPosition } from './term-starts.js';

const NO_HISTORY: HistoryPosition = { term: NO_TERM, offset: 0 };

export type SuccessionRefusal =
  /** Another candidate or master has a later term. */
  | { readonly kind: 'outbid'; readonly by: Term; readonly isMaster: boolean }
  /** The candidate has never been a member of a group. */
  | { readonly kind: 'no-member' }
  /** Another server has more of the data. */
  | { readonly kind: 'behind'; readonly best: MemberId }
  /** A write could be on the members that did not answer only. */
  | { readonly kind: 'too-few-answers'; readonly answers: number; readonly needed: number }
  /** The candidate has lost its master, but too few other members have. */
  | { readonly kind: 'master-in-contact' }
  /** The candidate cannot write its promise to disk. */
  | { readonly kind: 'cannot-save' }
  /** The server's role or its setting has changed during the election. */
  | { readonly kind: 'cancelled' };

/**
 * - `member`: the record names the candidate.
 * - `newcomer`: the candidate has all data under an id that the record does not name, for example after a restart.
 * - `alone`: too many members have lost data, so the candidate begins as the only member.
 */
export type SuccessionManner = 'member' | 'newcomer' | 'alone';

export type SuccessionDecision =
  | {
      readonly kind: 'succeed';
      /** The latest record of the group. */
      readonly record: GroupRecord;
      readonly manner: SuccessionManner;
      /** The candidate may become master after this time, when the lease of the old master has ended. */
      readonly waitMs: number;
    }
  | { readonly kind: 'refuse'; readonly why: SuccessionRefusal };

/**
 * As in Raft, a member supports the candidate unless its own history is longer. So an unacknowledged write that only the
 * old master has does not stop an election.
 *
 * @param answers includes the candidate's own
 * @param isComplete no more answers will come
 * @param wiped the members at whose addresses a server without data and without a group has answered
 */
export function decideSuccession(
  candidate: MemberId,
  term: Term,
  answers: readonly GroupAnswer[],
  isComplete = true,
  wiped: readonly MemberId[] = [],
): SuccessionDecision {
  const own = answers.find(({ id }) => id === candidate);
  const record = own?.record ?? null;
  if (own === undefined || record === null) return refuse({ kind: 'no-member' });

  // The terms of another group, which empty servers may have begun, say nothing about this one.
  const sameTerms = answers.filter(
    (answer) => answer.record === null || answer.record.group === record.group,
  );
  const outbidding = sameTerms.find(({ promised }) => compareTerms(promised, term) > 0);
  if (outbidding !== undefined) {
    return refuse({ kind: 'outbid', by: outbidding.promised, isMaster: outbidding.isMaster });
  }

  const comparable = answers.filter((answer) => answer.record?.group === record.group);
  const latest = latestRecord(record, comparable);
  const memberships = membershipsOf(latest);
  const best = comparable.reduce((a, b) => (compareHistories(b, a) > 0 ? b : a), own);
  // A log can have been cut or replaced by hand. So a member that was restored from its log counts only after all
  // reachable members have answered, and only if none of them has more than the candidate.
  // During a change of members a newcomer cannot lead, so its longer history must not stop the members.
  const isBestBarred = latest.former !== null && !allMembers(latest).some(({ id }) => id === best.id);
  const countsRestored = isComplete && (best === own || isBestBarred);
  const supporters = comparable.filter(
    (answer) => compareHistories(answer, own) <= 0 && (countsRestored || answer.isRestored !== true),
  );
  const succeed = (manner: SuccessionManner): SuccessionDecision => {
    return { kind: 'succeed', record: latest, manner, waitMs: waitMs(latest, comparable) };
  };
  if (memberships.every((membership) => hasEnough(membership, supporters))) {
    if (memberships.some((membership) => hasMember(membership, candidate))) return succeed('member');
    // A newcomer begins a change of members, and only one change can be under way. A member can complete that one.
    return latest.former === null ? succeed('newcomer') : refuse({ kind: 'no-member' });
  }
  // All members have answered, so no longer history exists. Those that have kept their ids are too few to elect another master.
  const gone = isComplete ? wiped : [];
  if (best === own && memberships.every((membership) => haveAllAnswered(membership, sameTerms, gone))) {
    return succeed('alone');
  }
  if (best !== own && memberships.every((membership) => hasEnough(membership, comparable))) {
    return refuse({ kind: 'behind', best: best.id });
  }
  return refuse({
    kind: 'too-few-answers',
    answers: memberships
      .map((membership) => countMembers(membership, comparable))
      .reduce((a, b) => Math.min(a, b), Infinity),
    needed: memberships.map(answersNeeded).reduce((a, b) => Math.max(a, b), -Infinity),
  });
}

/** Positive if `a` has more of the group's data. Histories are ordered by term, then by offset. */
export function compareHistories(a: GroupAnswer, b: GroupAnswer): number {
  const [first, second] = [historyOf(a), historyOf(b)];
  return compareTerms(first.term, second.term) || first.offset - second.offset;
}

/** A restarted server can have loaded a dataset that is older than its record. It then reports offset 0. */
function historyOf({ record, offset, olderHistory }: GroupAnswer): HistoryPosition {
  if (record === null) return NO_HISTORY;
  return offset > 0 ? { term: record.term, offset } : (olderHistory ?? NO_HISTORY);
}

/** How long the old master may still answer reads. A master that has answered the candidate has stopped. */
function waitMs({ master }: GroupRecord, answers: readonly GroupAnswer[]): number {
  if (answers.some(({ id }) => id === master)) return 0;
  return answers.map(({ boundForMs }) => boundForMs).reduce((a, b) => Math.max(a, b), -Infinity);
}

function latestRecord(own: GroupRecord, answers: readonly GroupAnswer[]): GroupRecord {
  let latest = own;
  for (const { record } of answers)
    if (record !== null && compareRecords(record, latest) > 0) latest = record;
  return latest;
}

/** A member that was reached at two addresses counts once. */
function countMembers({ members }: Membership, answers: readonly GroupAnswer[]): number {
  return members.filter((member) => answers.some(({ id }) => id === member.id)).length;
}

function hasEnough(membership: Membership, answers: readonly GroupAnswer[]): boolean {
  return countMembers(membership, answers) >= answersNeeded(membership);
}

/**
 * A member that has lost its disk never answers. An address can mislead, so the members that are given up must be too few
 * to have the only copies of an acknowledged write, and too few to elect a master.
 */
function haveAllAnswered(
  membership: Membership,
  answers: readonly GroupAnswer[],
  wiped: readonly MemberId[],
): boolean {
  const silent = membership.members.filter(({ id }) => !answers.some((answer) => answersFor(answer, id)));
  const mostSilent = Math.min(membership.acknowledgements, answersNeeded(membership) - 1);
  return silent.length <= mostSilent && silent.every(({ id }) => wiped.includes(id));
}

function refuse(why: SuccessionRefusal): SuccessionDecision {
  return { kind: 'refuse', why };
}

export function describeSuccessionRefusal(why: SuccessionRefusal): string {
  switch (why.kind) {
    case 'outbid':
      return why.isMaster
        ? 'the group has a later master'
        : 'another server is asking to become master at the same time';
    case 'no-member':
      return 'this server is not a member of a durable group yet';
    case 'behind':
      return `another member (${why.best.slice(0, 8)}) has more of the data`;
    case 'too-few-answers':
      return (
        `${why.answers} members have answered, and ${why.needed} are needed to be sure that no acknowledged write is ` +
        'missing'
      );
    case 'master-in-contact':
      return 'too few other members have lost the master';
    case 'cannot-save':
      return 'this server cannot write its durable-group-file or its log';
    case 'cancelled':
      return 'the role or the settings of this server have changed meanwhile';
  }
}
