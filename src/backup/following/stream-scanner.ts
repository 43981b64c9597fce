/** Collects the stream of one history in whole transactions, and notes their times and the commands that empty databases. Pure. */
import { SESSION_RECORD_PREFIX } from '../../replication/commands/sync-commands.js';
import { sha256Of } from '../format/documents.js';
import type { Mark, Piece } from '../format/types.js';

const [LF, CR, SPACE, DOLLAR, STAR, ZERO] = [...'\n\r $*0'].map((character) => character.charCodeAt(0));
const LOWER_CASE = 0x20;
const INCOMPLETE = -1;
const FIRST_BYTES = 64 * 1024;
const ARRIVAL_STEP_MS = 10;
/** No command with more words matters here. */
const NOTED_WORDS = 3;

export class InvalidStream extends Error {
  override readonly name = 'InvalidStream';
}

export interface Collected {
  readonly piece: Piece;
  readonly bytes: Buffer;
  readonly marks: readonly Mark[];
}

export class StreamScanner {
  private bytes = Buffer.allocUnsafe(FIRST_BYTES);
  private length = 0;
  /** The bytes up to here are whole transactions. */
  private whole = 0;
  /** The next line to scan. */
  private at = 0;
  private wordCount = 0;
  private wordIndex = 0;
  /** The start and the length of the first words of the present command, from {@link whole} on. */
  private readonly words = new Float64Array(2 * NOTED_WORDS);
  private lineEnd = 0;
  private isInTransaction = false;
  /** The selected database now, and at {@link whole}. */
  private database: number | null = null;
  private wholeDatabase: number | null = null;
  private flushes: Pick<Mark, 'command' | 'database'>[] = [];
  private marks: Mark[] = [];
  private arrivals: [number, number][] = [];

  /** @param from the offset before the first byte */
  constructor(
    private readonly replid: string,
    private from: number,
  ) {}

  /** The offset after the last whole transaction. */
  get offset(): number {
    return this.from + this.whole;
  }

  get collectedBytes(): number {
    return this.whole;
  }

  /** The chunk is copied. @throws InvalidStream */
  push(chunk: Buffer, nowMs: number): void {
    if (this.length + chunk.length > this.bytes.length) this.moveTo(0, 2 * this.length + chunk.length);
    this.length += chunk.copy(this.bytes, this.length);
    const before = this.whole;
    while (this.scanCommand()) {
      this.noteCommand();
      if (!this.isInTransaction) this.endTransaction(nowMs);
    }
    if (this.whole === before) return;
    const last = this.arrivals.at(-1);
    if (last !== undefined && Math.floor(last[0] / ARRIVAL_STEP_MS) === Math.floor(nowMs / ARRIVAL_STEP_MS))
      this.arrivals.pop();
    this.arrivals.push([nowMs, this.offset]);
  }

  /** The link has ended, and the next one continues at {@link offset}. */
  dropIncomplete(): void {
    this.length = this.at = this.whole;
    this.wordCount = this.wordIndex = 0;
    this.isInTransaction = false;
    this.database = this.wholeDatabase;
    this.flushes = [];
  }

  /** Hands over the whole transactions; null if there is none. */
  take(): Collected | null {
    const { replid, from, whole, marks, arrivals } = this;
    if (whole === 0) return null;
    const bytes = this.bytes.subarray(0, whole);
    this.moveTo(whole, Math.max(FIRST_BYTES, this.length));
    this.from += whole;
    [this.marks, this.arrivals] = [[], []];
    return { piece: { replid, from, to: this.from, sha256: sha256Of(bytes), arrivals }, bytes, marks };
  }

  private moveTo(start: number, capacity: number): void {
    const bytes = Buffer.allocUnsafe(capacity);
    this.length = this.bytes.copy(bytes, 0, start, this.length);
    this.bytes = bytes;
    this.whole -= start;
    this.at -= start;
  }

  /** Returns false if the command is incomplete. The next call goes on at its first incomplete word. */
  private scanCommand(): boolean {
    if (this.wordIndex === this.wordCount) {
      const count = this.numberAfter(STAR);
      if (count === INCOMPLETE) return false;
      this.at = this.lineEnd;
      this.wordCount = count;
      this.wordIndex = 0;
    }
    for (; this.wordIndex < this.wordCount; this.wordIndex++) {
      const length = this.numberAfter(DOLLAR);
      if (length === INCOMPLETE || this.lineEnd + length + 2 > this.length) return false;
      if (this.wordIndex < NOTED_WORDS) {
        this.words[2 * this.wordIndex] = this.lineEnd - this.whole;
        this.words[2 * this.wordIndex + 1] = length;
      }
      this.at = this.lineEnd + length + 2;
    }
    return true;
  }

  private numberAfter(sign: number): number {
    const { bytes, length } = this;
    let at = this.at;
    if (at === length) return INCOMPLETE;
    if (bytes[at++] !== sign) throw this.invalid();
    let number = 0;
    for (; at < length && bytes[at] !== CR; at++) {
      const digit = bytes[at] - ZERO;
      if (digit < 0 || digit > 9 || number > 2 ** 32) throw this.invalid();
      number = 10 * number + digit;
    }
    if (at + 2 > length) return INCOMPLETE;
    if (bytes[at + 1] !== LF) throw this.invalid();
    this.lineEnd = at + 2;
    return number;
  }

  private noteCommand(): void {
    if (this.wordCount === 0 || this.wordCount > NOTED_WORDS) return;
    if (this.isWord(0, 'multi')) this.isInTransaction = true;
    else if (this.isWord(0, 'exec')) this.isInTransaction = false;
    else if (this.isWord(0, 'flushall')) this.flushes.push({ command: 'FLUSHALL', database: null });
    else if (this.isWord(0, 'flushdb')) this.flushes.push({ command: 'FLUSHDB', database: this.database });
    else if (this.wordCount === 2 && this.isWord(0, 'select')) this.select(this.word(1).latin1Slice());
    else if (this.wordCount === 3 && this.isWord(0, 'replconf')) blankSession(this.word(2));
  }

  private select(text: string): void {
    this.database = /^\d{1,9}$/.test(text) ? Number(text) : null;
  }

  private endTransaction(atMs: number): void {
    if (this.flushes.length > 0) {
      const { replid, offset } = this;
      for (const flush of this.flushes) this.marks.push({ ...flush, replid, offset, atMs });
      this.flushes = [];
    }
    this.whole = this.at;
    this.wholeDatabase = this.database;
  }

  private word(index: number): Buffer {
    const start = this.whole + this.words[2 * index];
    return this.bytes.subarray(start, start + this.words[2 * index + 1]);
  }

  /** @param word lower-case letters */
  private isWord(index: number, word: string): boolean {
    if (this.words[2 * index + 1] !== word.length) return false;
    const start = this.whole + this.words[2 * index];
    for (let i = 0; i < word.length; i++)
      if ((this.bytes[start + i] | LOWER_CASE) !== word.charCodeAt(i)) return false;
    return true;
  }

  private invalid(): InvalidStream {
    return new InvalidStream(`its stream has no command at offset ${this.from + this.at}`);
  }
}

/** The sessions of proxies are no data. Spaces keep the offsets. */
function blankSession(record: Buffer): void {
  if (
    record.length >= SESSION_RECORD_PREFIX.length &&
    record.latin1Slice(0, SESSION_RECORD_PREFIX.length) === SESSION_RECORD_PREFIX
  )
    record.fill(SPACE);
}
