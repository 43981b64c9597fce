/**
 * The index with which an AOF serves as a replication backlog (replication/disk-backlog/), and its annotations. They precede a position
 * mark:
 *
 * - `#BACKLOG`: the index is empty. Each increment and each process begins with this line, and repeats the entries that still hold.
 * - `#SPAN:<offset>:<sequence>:<byte>:<checksum>`: the stream after this offset is in that increment, from that byte on.
 * - `#FORK:<replication id>:<end>`: the stream is also that of this earlier history, before the offset `end`. The newest is first.
 * - `#STREAM:<edits>`: how the stream since the last mark differs from the AOF.
 */
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import { formatChecksum } from './checksum.js';

export const EDITS_PREFIX = '#STREAM:';
const BEGINNING = '#BACKLOG';
const SPAN = /^#SPAN:(\d{1,16}):(\d{1,16}):(\d{1,16}):([0-9a-f]{8})$/;
const FORK = /^#FORK:([0-9a-zA-Z]{40}):(\d{1,16})$/;

/** A part of an increment that has the stream without a gap. It ends at the offset of the next span. */
export interface Span {
  /** The replication offset before the span's first byte. */
  readonly offset: number;
  readonly sequence: number;
  /** The length and the checksum of the increment before the span. */
  readonly fileBytes: number;
  readonly checksum: number;
}

export interface Fork {
  readonly replid: string;
  readonly end: number;
}

/** The index of an AOF that ends with a mark of `position`. */
export interface BacklogIndex {
  readonly position: StreamPosition;
  readonly spans: readonly Span[];
  readonly forks: readonly Fork[];
}

export function spanLine({ offset, sequence, fileBytes, checksum }: Span): string {
  return `#SPAN:${offset}:${sequence}:${fileBytes}:${formatChecksum(checksum)}\r\n`;
}

export function indexLines(spans: readonly Span[], forks: readonly Fork[]): string {
  const forkLines = forks.map(({ replid, end }) => `#FORK:${replid}:${end}\r\n`);
  return `${BEGINNING}\r\n${spans.map(spanLine).join('')}${forkLines.join('')}`;
}

export class LoadedIndex {
  private spans: Span[] = [];
  private forks: Fork[] = [];
  /** Whether index annotations have appeared since the last mark. */
  private hasEntries = false;
  private hasEdits = false;

  /** Handles an annotation that is not a position mark. */
  onAnnotation(annotation: string): void {
    if (annotation.startsWith(EDITS_PREFIX)) {
      this.hasEdits = true;
      return;
    }
    const [span, fork] = [SPAN.exec(annotation), FORK.exec(annotation)];
    if (annotation === BEGINNING) this.clear();
    else if (fork !== null) this.forks.push({ replid: fork[1], end: Number(fork[2]) });
    else if (span === null) return;
    else {
      const [offset, sequence, fileBytes] = span.slice(1, 4).map(Number);
      this.spans.push({ offset, sequence, fileBytes, checksum: parseInt(span[4], 16) | 0 });
    }
    this.hasEntries = true;
  }

  /** @param namesHistory the mark has a replication id. If it has no edits, its writer did not record the stream. */
  onMark(namesHistory: boolean): void {
    if (namesHistory && !this.hasEdits) this.clear();
    this.hasEntries = this.hasEdits = false;
  }

  /** Entries after the last mark are from an incomplete write, and may describe a stream that the AOF lacks. */
  at(position: StreamPosition): BacklogIndex {
    return this.hasEntries
      ? { position, spans: [], forks: [] }
      : { position, spans: [...this.spans], forks: [...this.forks] };
  }

  private clear(): void {
    this.spans = [];
    this.forks = [];
  }
}
