/**
 * This server as a voter in a durable group. It stops acknowledging earlier masters, saves that promise, and only then
 * tells the candidate how much of the stream it has.
 */
import { PROTOCOL_VERSION } from '../protocol-version.js';
import type { GroupAnswer } from './answer.js';
import { formatRecord, parseAddress, parseRecord, type GroupRecord } from './group-record.js';
import type { Step } from './steps.js';
import { compareTerms, formatTerm, NO_TERM, parseTerm, type Term } from './term.js';
import { impliedVoteVersion } from './version-6.js';
import type { VoterState } from './voter-state.js';

export interface VoteRequest {
  /** `NO_TERM` in a pre-vote. */
  readonly term: Term;
  /** The record of a master that asks. */
  readonly leading: GroupRecord | null;
  /** From a master whose copy is the only one: the offset in its term up to which no power failure can take its log away. */
  readonly syncedOffset?: number;
  /** The port of any other server that asks. */
  readonly port: number | null;
}

/** The words after REPLCONF PREPARE: `term PROTOCOL version [LEADING record [SYNCED offset] | PORT port]`. */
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
  const protocol = label === 'PROTOCOL' ? Number(version) || 0 : impliedVoteVersion(label);
  return term && { term, leading, syncedOffset, port, protocol };
}

export class Voter {
  /** The requests whose answers wait for a revision of the persistent state. */
  #waiting: { readonly request: number; readonly revision: number }[] = [];

  constructor(private readonly member: VoterState) {}

  /** Returns true for a new promise. */
  takeRequest({ actions }: Step, request: number, term: Term): boolean {
    const order = compareTerms(term, this.member.promised);
    if (order > 0) actions.push({ do: 'fence' });
    // A pre-vote and an outbid candidate get no promise, so their answers do not wait.
    const isPromise = order >= 0 && compareTerms(term, NO_TERM) > 0;
    this.#waiting.push({ request, revision: isPromise ? this.member.promise(term) : 0 });
    return order > 0;
  }

  advance({ actions }: Step, answer: () => GroupAnswer): void {
    const { saves } = this.member;
    this.#waiting = this.#waiting.filter(({ request, revision }) => {
      if (saves.hasSaved(revision)) actions.push({ do: 'vote', request, answer: answer() });
      else if (saves.hasFailed(revision)) actions.push({ do: 'vote', request, answer: null });
      else return true;
      return false;
    });
  }
}
