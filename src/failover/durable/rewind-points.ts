/**
 * A leading master's description of its history, and the rules by which a diverged server rewinds to a point in it.
 *
 * The master was elected with all acknowledged writes, so a server may drop everything that the master lacks. But an AOF can be truncated
 * only at a position mark, which may lie before the point of divergence, and the writes in between may have been acknowledged. The server
 * may drop them only after a quorum has confirmed them again in the master's own term, and so without this server. Then the server stays
 * intact.
 */
import {
  compareHistories,
  groupOfStoredTerm,
  parseStoredTerm,
  storedTerm,
  type HistoryPosition,
} from './history-position.js';
import { compareTerms, isForcedSince, type MemberId, type Term } from './term.js';

/** The offsets of one replication id from which the master can continue the stream. */
export interface ResumableRange {
  readonly replid: string;
  readonly first: number;
  readonly last: number;
}

/** A position in the replication stream, as a position mark in the AOF records it. */
export interface PositionMark {
  readonly replid: string;
  readonly offset: number;
  readonly term?: string;
}

export interface OfferFields {
  readonly group: MemberId;
  readonly term: Term;
  /** A server must keep the history up to this offset; 0 once enough other servers have confirmed that history. */
  readonly keptOffset: number;
  /** `keptOffset` is about to become 0. */
  readonly isSettling: boolean;
  /** A committed membership record has the requesting member as out of sync. */
  readonly isAway: boolean;
  readonly ranges: readonly ResumableRange[];
}

const HEAD = /^HISTORY (\S+) (\d{1,16}) ([01]) ([01]) (.*)$/;
const RANGE = /\b([0-9a-zA-Z]{40}):(\d{1,16}):(\d{1,16})\b/g;

export class RewindPoints {
  constructor(readonly fields: OfferFields) {}

  static parse(text: string): RewindPoints | null {
    const [, stored, kept, settling, away, rangesText] = HEAD.exec(text) ?? [];
    const group = groupOfStoredTerm(stored);
    if (group === null) return null;
    return new RewindPoints({
      group,
      term: parseStoredTerm(stored, group),
      keptOffset: Number(kept),
      isSettling: settling === '1',
      isAway: away === '1',
      ranges: Array.from(rangesText.matchAll(RANGE), ([, replid, first, last]) => {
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

  /** Whether the offer comes from a current master of this group. A master that was replaced may not know it yet. */
  isValidFor(group: MemberId | undefined, promised: Term): boolean {
    return this.fields.group === group && compareTerms(this.fields.term, promised) >= 0;
  }

  resumesFrom({ replid, offset }: PositionMark): boolean {
    return this.fields.ranges.some(
      (range) => range.replid === replid && offset >= range.first && offset <= range.last,
    );
  }

  /**
   * Whether the master's term is later than `term`. A server that has reached the master's term may be one of those that confirmed its
   * history.
   */
  supersedes(term: Term): boolean {
    return term.number > 0 && compareTerms(term, this.fields.term) < 0;
  }

  allowsTruncationAt({ offset }: PositionMark): boolean {
    return offset >= this.fields.keptOffset;
  }

  /** An operator has forced a master since this mark, so the writes after it may have been acknowledged. */
  hasAcceptedLossSince(mark: PositionMark): boolean {
    return isForcedSince(this.positionOf(mark).term, this.fields.term);
  }

  /**
   * Whether the master lacks a write that this server has acknowledged.
   * @param write the first write in the server's AOF that the master lacks
   * @param acknowledged the last write that the server has acknowledged as a master
   */
  lacksAcknowledged(write: PositionMark | null, acknowledged: Omit<PositionMark, 'replid'> | null): boolean {
    if (write?.term === undefined || acknowledged === null) return false;
    return compareHistories(this.positionOf(acknowledged), this.positionOf(write)) >= 0;
  }

  positionOf({ term, offset }: Omit<PositionMark, 'replid'>): HistoryPosition {
    return { term: parseStoredTerm(term, this.fields.group), offset };
  }
}

/** The reply to REPLCONF HISTORY of a running server that does not lead. */
export const NOT_LEADING = 'NOTLEADING';
