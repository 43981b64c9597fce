/**
 * A leading master's description of its history, and the rules by which a copy goes back to a point of it.
 *
 * The master was elected with all acknowledged writes, so a copy may drop all that the master lacks. But a log can be cut only at a mark,
 * which may lie before the point where the histories part. The writes in between may have been acknowledged. The copy may drop them
 * only after the master has had them confirmed again, in its own term and so without this copy. Then the copy stays whole.
 */
import {
  compareHistories,
  groupOfStoredTerm,
  parseStoredTerm,
  storedTerm,
  type HistoryPosition,
} from './history.js';
import { compareTerms, isForcedSince, type MemberId, type Term } from './term.js';

/** The offsets of one replication id from which the master can continue the stream. */
export interface ResumableRange {
  readonly replid: string;
  readonly first: number;
  readonly last: number;
}

/** A position that a log names. */
export interface Mark {
  readonly replid: string;
  readonly offset: number;
  readonly term?: string;
}

export interface OfferFields {
  readonly group: MemberId;
  readonly term: Term;
  /** A copy must keep the history up to here; 0 when enough other copies have confirmed it. */
  readonly keptOffset: number;
  /** `keptOffset` is about to become 0. */
  readonly isSettling: boolean;
  /** By a committed record, the copy of the member that has asked does not count. */
  readonly isAway: boolean;
  readonly ranges: readonly ResumableRange[];
}

const HEAD = /^HISTORY (\S+) (\d{1,16}) ([01]) ([01]) (.*)$/;
const RANGE = /\b([0-9a-zA-Z]{40}):(\d{1,16}):(\d{1,16})\b/g;

export class HistoryOffer {
  constructor(readonly fields: OfferFields) {}

  /** Null for any other reply, such as an error. */
  static parse(text: string): HistoryOffer | null {
    const [, stored, kept, settling, away, rest] = HEAD.exec(text) ?? [];
    const group = groupOfStoredTerm(stored);
    if (group === null) return null;
    return new HistoryOffer({
      group,
      term: parseStoredTerm(stored, group),
      keptOffset: Number(kept),
      isSettling: settling === '1',
      isAway: away === '1',
      ranges: Array.from(rest.matchAll(RANGE), ([, replid, first, last]) => {
        return { replid, first: Number(first), last: Number(last) };
      }),
    });
  }

  get storedTerm(): string {
    return storedTerm(this.fields);
  }

  get text(): string {
    const { keptOffset, isSettling, isAway, ranges } = this.fields;
    const list = ranges.map(({ replid, first, last }) => `${replid}:${first}:${last}`).join(' ');
    return `HISTORY ${this.storedTerm} ${keptOffset} ${Number(isSettling)} ${Number(isAway)} ${list}`;
  }

  /** A master that was replaced may not know it yet. */
  isValidFor(group: MemberId | undefined, promised: Term): boolean {
    return this.fields.group === group && compareTerms(this.fields.term, promised) >= 0;
  }

  resumesFrom({ replid, offset }: Mark): boolean {
    return this.fields.ranges.some(
      (range) => range.replid === replid && offset >= range.first && offset <= range.last,
    );
  }

  /** A copy that has reached the master's term may be one of those that have confirmed its history. */
  supersedes(term: Term): boolean {
    return term.number > 0 && compareTerms(term, this.fields.term) < 0;
  }

  allowsCutAt({ offset }: Mark): boolean {
    return offset >= this.fields.keptOffset;
  }

  /** An operator has forced a master since this mark, so the writes after it may have been acknowledged. */
  hasAcceptedLossSince(mark: Mark): boolean {
    return isForcedSince(this.placeOf(mark).term, this.fields.term);
  }

  /**
   * @param write the first write of a log that the master lacks
   * @param acknowledged the last write that the log's server has acknowledged as a master
   */
  lacksAcknowledged(write: Mark | null, acknowledged: Omit<Mark, 'replid'> | null): boolean {
    if (write?.term === undefined || acknowledged === null) return false;
    return compareHistories(this.placeOf(acknowledged), this.placeOf(write)) >= 0;
  }

  placeOf({ term, offset }: Omit<Mark, 'replid'>): HistoryPosition {
    return { term: parseStoredTerm(term, this.fields.group), offset };
  }
}
