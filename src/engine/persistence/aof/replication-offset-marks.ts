/**
 * The marks that say to which position of the replication stream an AOF belongs. Every write to the AOF ends with a mark if the server has
 * a position. So the dataset of an AOF that ends with a mark is exactly the one at that position, and a replica that loads it can resume
 * the stream from there.
 *
 * A mark is an annotation, which Redis skips. It has one of three forms:
 *
 * - `#REPL:<replication id>:<offset>:<selected database>:<checksum>`
 * - `#REPL:+<bytes>:<selected database>:<checksum>`: the stream has advanced by so many bytes since the last mark.
 * - `#REPL:none`: the server has no position any more, for example because no replica has connected for long.
 *
 * In a durable group the line `#TERM:<term>` precedes each mark of the first form. The term holds until the next such mark.
 *
 * The checksum covers all commands and annotations of the file before the mark. It shows an edit at any place, after which the dataset is
 * not the one at that position. A server that has loaded the edited file continues with the checksum of the file as it is, so its own marks
 * are valid again. The marks of older releases have no checksum.
 */
import { writeLatin1 } from '../../../base/resp/buffer-operations.js';
import { integerLength, writeInteger, writeLineEnd } from '../../../base/resp/in-buffer-numbers.js';
import { parseSafeInteger } from '../../../base/resp/numbers.js';
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import { LoadedIndex, type BacklogIndex } from './backlog-index.js';
import { EMPTY_CHECKSUM, formatChecksum, writeChecksum } from './checksum.js';

export const MAX_MARK_BYTES = 128;
const PLUS = 43;
const COLON = 58;
const PREFIX = '#REPL:';
const TERM_PREFIX = '#TERM:';
const FULL_MARK = /^([0-9a-zA-Z]{40}):(\d+):(\d+)(?::([0-9a-f]{8}))?$/;
const ADVANCE = /^\+(\d+):(\d+)(?::([0-9a-f]{8}))?$/;

/** The facts about an AOF that its next mark depends on. */
export interface AofEnd {
  /** Whether the AOF names any position, in its base or in a later file. */
  readonly isMarked: boolean;
  /** The checksum of the file that is appended to. */
  readonly checksum: number;
  /** Null unless the AOF ends with a mark. */
  readonly index: BacklogIndex | null;
}

export const EMPTY_AOF: AofEnd = { isMarked: false, checksum: EMPTY_CHECKSUM, index: null };

export type AofEdit = 'last file' | 'earlier file';

/** The line that goes before {@link writeMark}, with its line end; empty if there is none. */
export function termLine(position: StreamPosition | null, last: StreamPosition | null): string {
  return position?.term === undefined || continues(position, last)
    ? ''
    : `${TERM_PREFIX}${position.term}\r\n`;
}

/** Whether the mark for a position names only the advance since the last one. */
export function continues({ replid, offset, term }: StreamPosition, last: StreamPosition | null): boolean {
  return last !== null && last.replid === replid && offset >= last.offset && last.term === term;
}

/** Writes the line that marks a position, and returns its end. `last` is the position of the mark before it in the same file. */
export function writeMark(
  target: Buffer,
  start: number,
  position: StreamPosition | null,
  last: StreamPosition | null,
  checksum: number,
): number {
  let at = writeLatin1(target, start, PREFIX);
  if (position === null) return writeLatin1(target, at, 'none\r\n');
  if (last !== null && continues(position, last)) {
    target[at] = PLUS;
    at = writeField(target, at + 1, position.offset - last.offset);
  } else {
    at = writeField(target, writeLatin1(target, at, `${position.replid}:`), position.offset);
  }
  at = writeField(target, at, position.streamDatabase);
  return writeLineEnd(target, writeChecksum(target, at, checksum));
}

function writeField(target: Buffer, start: number, value: number): number {
  const end = writeInteger(target, start, value, integerLength(value));
  target[end] = COLON;
  return end + 1;
}

export function isMark(annotation: string): boolean {
  return annotation.startsWith(PREFIX);
}

/** NaN if the mark names no offset. */
export function offsetOfMark(mark: string, lastOffset: number): number {
  const text = mark.slice(PREFIX.length);
  return text[0] === '+' ? lastOffset + Number(ADVANCE.exec(text)?.[1]) : Number(FULL_MARK.exec(text)?.[2]);
}

export function isMarkWith(annotation: string, checksum: string): boolean {
  return isMark(annotation) && annotation.endsWith(`:${checksum}`);
}

/** The position of the dataset while an AOF is loaded. */
export class LoadedPosition {
  private last: StreamPosition | null = null;
  private isPresent = false;
  /** Whether the AOF names any position. */
  isMarked = false;
  /** Null unless another program has edited the AOF. */
  edit: AofEdit | null = null;
  /** Whether a command or a transaction after {@link latest} has been executed. A truncated one does not count. */
  isAhead = false;
  /** The first position after the last command; null if no command follows the base. Later marks only count heartbeats. */
  lastWrite: StreamPosition | null = null;
  /** The last position before a `#REPL:none` mark. */
  private lastNamed: StreamPosition | null = null;
  private hasUnmarkedCommand = false;
  private isFileChecked = false;
  private nextTerm: string | undefined = undefined;
  private readonly loadedIndex = new LoadedIndex();

  /** Null if the dataset belongs to no known position. */
  get current(): StreamPosition | null {
    return this.isPresent && this.edit === null ? this.last : null;
  }

  /** Null if the dataset belongs to no known position. */
  get index(): BacklogIndex | null {
    return this.current && this.loadedIndex.at(this.current);
  }

  /** The last position that the AOF names. The dataset has everything up to there, and perhaps further writes. */
  get latest(): StreamPosition | null {
    return this.edit === null ? this.lastNamed : null;
  }

  /** Whether the AOF has commands after {@link latest} whose write was complete, so that they may have been acknowledged. */
  get hasUnplacedWrites(): boolean {
    return this.last === null;
  }

  /** @param wasBase the file that has ended is a base, which ends with its mark */
  nextFile(wasBase: boolean): void {
    if (this.edit !== null || (wasBase && this.isFileChecked && !this.isPresent)) this.edit = 'earlier file';
    this.isFileChecked = false;
  }

  begin(position: StreamPosition | null): void {
    this.last = position;
    this.isPresent = position !== null;
    this.isMarked ||= this.isPresent;
    if (this.hasUnmarkedCommand) this.lastWrite = position;
    this.hasUnmarkedCommand &&= position === null;
    this.isAhead &&= !this.isPresent;
    this.lastNamed = position ?? this.lastNamed;
  }

  /** Called when a command follows. The position after it is unknown until the next mark. */
  leave(): void {
    this.hasUnmarkedCommand = true;
    this.isPresent = false;
  }

  recordExecuted(): void {
    this.isAhead = !this.isPresent;
  }

  /** Called when the commands since the last mark were not executed. */
  stayAtMark(): void {
    this.isPresent = this.last !== null;
  }

  /**
   * Handles an annotation. Returns false if it is not a position mark.
   * @param checksum that of the file before the annotation
   */
  onAnnotation(annotation: string, checksum: number): boolean {
    if (annotation.startsWith(TERM_PREFIX)) this.nextTerm = annotation.slice(TERM_PREFIX.length);
    if (!isMark(annotation)) {
      this.loadedIndex.onAnnotation(annotation);
      return false;
    }
    this.begin(this.read(annotation.slice(PREFIX.length), checksum));
    this.nextTerm = undefined;
    return true;
  }

  private check(written: string | undefined, checksum: number): void {
    if (written === undefined || this.edit === 'earlier file') return;
    this.isFileChecked = true;
    this.edit = written === formatChecksum(checksum) ? null : 'last file';
  }

  private read(text: string, checksum: number): StreamPosition | null {
    const fullMark = FULL_MARK.exec(text);
    const advance = fullMark === null ? ADVANCE.exec(text) : null;
    this.loadedIndex.onMark(fullMark !== null);
    this.check(fullMark?.[4] ?? advance?.[3], checksum);
    if (fullMark !== null)
      return position(fullMark[1], parseSafeInteger(fullMark[2]), fullMark[3], this.nextTerm);
    if (advance === null || this.last === null) return null;
    const { replid, offset, term } = this.last;
    return position(replid, offset + parseSafeInteger(advance[1]), advance[2], term);
  }
}

function position(
  replid: string,
  offset: number,
  database: string,
  term: string | undefined,
): StreamPosition | null {
  const streamDatabase = parseSafeInteger(database);
  return Number.isSafeInteger(offset) && Number.isSafeInteger(streamDatabase)
    ? { replid, offset, streamDatabase, term }
    : null;
}
