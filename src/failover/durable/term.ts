/**
 * Terms order the masters of a durable group: of two masters, the one with the greater term is the later one.
 *
 * A term has an owner, the server that wants to become master in it. So two servers never claim the same term. Terms
 * belong to one group of data servers. They are independent of the epochs in which sentinels and cluster nodes vote.
 */

declare const memberIdBrand: unique symbol;

/**
 * The identity of a server in its group: 40 hex digits. It lasts as long as the server's group file.
 */
export type MemberId = string & { readonly [memberIdBrand]: true };

export interface Term {
  readonly number: number;
  readonly owner: MemberId;
}

const MEMBER_ID = /^[0-9a-f]{40}$/;
/** The jump in the term number at a forced promotion: more elections than a member can miss. */
const FORCED_TERM_GAP = 1_000_000;

export const NO_MEMBER = '0'.repeat(40) as MemberId;
/** Earlier than all terms of masters. */
export const NO_TERM: Term = { number: 0, owner: NO_MEMBER };

export function parseMemberId(text: unknown): MemberId | null {
  return typeof text === 'string' && MEMBER_ID.test(text) ? (text as MemberId) : null;
}

export function compareTerms(a: Term, b: Term): number {
  if (a.number !== b.number) return a.number - b.number;
  return a.owner < b.owner ? -1 : a.owner > b.owner ? 1 : 0;
}

/** The first term of `owner` that is later than all of `terms`. */
export function termAfter(owner: MemberId, terms: readonly Term[]): Term {
  return { number: 1 + terms.map(({ number }) => number).reduce((a, b) => Math.max(a, b), 0), owner };
}

/**
 * The term of a master that an operator forces. The missing members may have had terms that it does not know. If one of them returned
 * with a later term, it would erase the writes of this master.
 */
export function forcedTermAfter(owner: MemberId, terms: readonly Term[]): Term {
  return { number: termAfter(owner, terms).number + FORCED_TERM_GAP, owner };
}

/** Whether an operator has forced a master between these terms. */
export function isForcedSince(earlier: Term, later: Term): boolean {
  return later.number - earlier.number > FORCED_TERM_GAP;
}

export function formatTerm({ number, owner }: Term): string {
  return `${number}.${owner}`;
}

/** Rejects numbers beyond 2^52, which no group reaches by itself. */
export function parseTerm(text: unknown): Term | null {
  if (typeof text !== 'string') return null;
  const [numberText, ownerText, ...rest] = text.split('.');
  const owner = parseMemberId(ownerText);
  if (owner === null || rest.length > 0 || !/^(0|[1-9][0-9]{0,15})$/.test(numberText)) return null;
  const number = Number(numberText);
  return number < 2 ** 52 ? { number, owner } : null;
}
