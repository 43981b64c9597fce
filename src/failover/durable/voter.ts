/**
 * This server as a voter in a durable group. It stops acknowledging earlier masters, persists that promise, and only then reports its
 * history position to the candidate.
 */
import { PROTOCOL_VERSION, UNNAMED_VERSION } from '../protocol-version.js';
import type { VoterStatus } from './voter-status.js';
import { formatRecord, parseAddress, parseRecord, type GroupRecord } from './membership-record.js';
import type { Step } from './election-policy.js';
import { compareTerms, formatTerm, NO_TERM, parseTerm, type Term } from './term.js';
import type { VoterState } from './voter-state.js';

export interface VoteRequest {
  /** The candidate's term; `NO_TERM` in a pre-vote. */
  readonly term: Term;
  /** The membership record, if the sender is a leading master. */
  readonly leading: GroupRecord | null;
  /** From a master that is the only in-sync server: the offset in its term up to which its AOF survives a power failure. */
  readonly syncedOffset?: number;
  /** The listening port of a sender that is not a leading master. */
  readonly port: number | null;
}

/** The arguments of REPLCONF PREPARE: `term PROTOCOL version [LEADING record [SYNCED offset] | PORT port]`. */
export function formatVoteRequest({ term, leading, syncedOffset, port }: VoteRequest): string[] {
  const synced = syncedOffset === undefined ? [] : ['SYNCED', String(syncedOffset)];
  const sender = leading === null ? ['PORT', String(port)] : ['LEADING', formatRecord(leading), ...synced];
  return [formatTerm(term), 'PROTOCOL', String(PROTOCOL_VERSION), ...sender];
}

/** Null for an invalid term. */
export function parseVoteRequest([text, label, version, option, value = '', detail, offset = '']: readonly (
  string | undefined
)[]): (VoteRequest & { readonly protocol: number }) | null {
  const term = parseTerm(text);
  const leading = option === 'LEADING' ? parseRecord(value) : null;
  const port = option === 'PORT' ? (parseAddress(`host:${value}`)?.port ?? null) : null;
  const syncedOffset = detail === 'SYNCED' && /^\d{1,16}$/.test(offset) ? Number(offset) : undefined;
  const protocol = label === 'PROTOCOL' ? Number(version) || 0 : UNNAMED_VERSION;
  return term && { term, leading, syncedOffset, port, protocol };
}

export class Voter {
  /** The vote requests whose responses wait until a revision of the persistent state is on disk. */
  #waiting: { readonly request: number; readonly revision: number }[] = [];

  constructor(private readonly member: VoterState) {}

  /** Also handles pre-votes. Returns true if this server makes a new promise. */
  handleVoteRequest({ actions }: Step, request: number, term: Term): boolean {
    const comparison = compareTerms(term, this.member.promised);
    if (comparison > 0) actions.push({ do: 'fence' });
    // A pre-vote and a superseded candidate get no promise, so their responses do not wait for the disk.
    const isPromise = comparison >= 0 && compareTerms(term, NO_TERM) > 0;
    this.#waiting.push({ request, revision: isPromise ? this.member.promise(term) : 0 });
    return comparison > 0;
  }

  advance({ actions }: Step, getStatus: () => VoterStatus): void {
    const { saves } = this.member;
    this.#waiting = this.#waiting.filter(({ request, revision }) => {
      if (saves.hasSaved(revision)) actions.push({ do: 'vote', request, status: getStatus() });
      else if (saves.hasFailed(revision)) actions.push({ do: 'vote', request, status: null });
      else return true;
      return false;
    });
  }
}
