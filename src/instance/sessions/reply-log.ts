/**
 * The replies of consecutive commands of a session, as bytes.
 *
 * Each command has one entry: `<length>:<reply>`, or `-` if its reply was not kept. Records carry the entries in the same form.
 * A reply begins with its tag if it has one, so servers that know no tags pass them on.
 * A position counts all bytes that were ever appended, so it stays valid when the oldest entries are dropped.
 */
import { allocateBytes, copyBytes, NO_BYTES, withView } from '../../base/resp/buffer-operations.js';
import { integerLength, writeInteger } from '../../base/resp/in-buffer-numbers.js';
import type { OutputBuffer } from '../../base/resp/output-buffer.js';
import { NO_TAG, TAG_BYTES, writeTag } from '../../base/resp/reply-tags.js';

const COLON = 58;
const MISSING = 45;
const ZERO = 48;
const PLACEHOLDER = 63;
const REPEATABLE_ENTRY = withView(Buffer.from('1:?', 'latin1'));
const MIN_BUFFER_BYTES = 256;
/** A buffer larger than this is freed when the reply log becomes empty. */
const MAX_IDLE_BUFFER_BYTES = 32 * 1024;
/** The maximum size of an entry's header, in front of its reply. */
export const ENTRY_HEADER_BYTES = 11 + TAG_BYTES;

/** The memory of all sessions of a server. */
export interface MemoryAccount {
  usedBytes: number;
  /** The large buffer that was freed last. The next large reply reuses it, because allocating memory costs more than the copy. */
  spare: Buffer;
}

export class ReplyLog {
  /** The numbers of the first and the last command with an entry. `first` is `last + 1` in an empty log. */
  first = 1;
  last = 0;
  private buffer = NO_BYTES;
  private capacity = 0;
  private start = 0;
  private end = 0;
  /** The position of the buffer's first byte. */
  private base = 0;

  constructor(private readonly account: MemoryAccount) {}

  get sizeBytes(): number {
    return this.end - this.start;
  }

  get startPosition(): number {
    return this.base + this.start;
  }

  get endPosition(): number {
    return this.base + this.end;
  }

  /** Whether this many further bytes need no more memory. */
  hasRoomFor(bytes: number): boolean {
    return this.sizeBytes + bytes <= this.capacity;
  }

  /** Appends the reply of the next command, which is the last `length` bytes of the output. */
  append(output: OutputBuffer, length: number, tag = NO_TAG): void {
    const entryBytes = tag === NO_TAG ? length : TAG_BYTES + length;
    this.reserve(length + ENTRY_HEADER_BYTES);
    let at = writeInteger(this.buffer, this.end, entryBytes, integerLength(entryBytes));
    this.buffer[at++] = COLON;
    if (tag !== NO_TAG) at = writeTag(this.buffer, at, tag);
    output.copyLast(length, this.buffer, at);
    this.end = at + length;
    this.last++;
  }

  appendMissing(): void {
    this.reserve(1);
    this.buffer[this.end++] = MISSING;
    this.last++;
  }

  /** Appends a placeholder for the reply of a command that a proxy can safely resend at any time. */
  appendRepeatable(): void {
    this.appendEntries(this.last + 1, this.last + 1, REPEATABLE_ENTRY, 0, REPEATABLE_ENTRY.length);
  }

  /** Appends the entries of the commands from `first` to `last`. They replace entries with the same numbers. */
  appendEntries(first: number, last: number, bytes: Buffer, start: number, end: number): void {
    if (first <= this.first || first > this.last + 1) this.restartAt(first);
    else if (first <= this.last) this.end = this.indexOf(first);
    this.reserve(end - start);
    copyBytes(bytes, start, this.buffer, this.end, end - start);
    this.end += end - start;
    this.last = last;
  }

  dropBefore(number: number): void {
    if (number > this.last) {
      this.restartAt(this.last + 1);
    } else if (number > this.first) {
      this.start = this.indexOf(number);
      this.first = number;
    }
  }

  /** Drops all entries. The next entry gets this sequence number. */
  restartAt(number: number): void {
    this.base += this.end;
    this.start = this.end = 0;
    this.first = number;
    this.last = number - 1;
    if (this.capacity <= MAX_IDLE_BUFFER_BYTES) return;
    this.account.spare = this.buffer;
    this.useBuffer(NO_BYTES);
  }

  free(): void {
    this.restartAt(this.last + 1);
    this.useBuffer(NO_BYTES);
  }

  /** Shrinks a buffer that earlier replies have left too large. */
  trim(): void {
    const { buffer, start, end, sizeBytes } = this;
    if (this.capacity <= 2 * (sizeBytes + MIN_BUFFER_BYTES)) return;
    this.useBuffer(sizeBytes === 0 ? NO_BYTES : allocateBytes(sizeBytes));
    this.moveToStart(buffer, start, end);
  }

  /** Copies the entries between two positions. Returns the index after them in the target. */
  copyEntries(from: number, to: number, target: Buffer, at: number): number {
    copyBytes(this.buffer, from - this.base, target, at, to - from);
    return at + to - from;
  }

  /** The replies from a command on; null for one that was not kept. They are valid until the log changes. */
  repliesFrom(number: number): (Buffer | null)[] {
    const replies: (Buffer | null)[] = [];
    if (number < this.first || number > this.last) return replies;
    for (let at = this.indexOf(number); at < this.end;) {
      const next = endOfEntryIn(this.buffer, at, this.end);
      replies.push(
        this.buffer[at] === MISSING ? null : this.buffer.subarray(this.buffer.indexOf(COLON, at) + 1, next),
      );
      at = next;
    }
    return replies;
  }

  private indexOf(number: number): number {
    let at = this.start;
    for (let skipped = this.first; skipped < number; skipped++) at = endOfEntryIn(this.buffer, at, this.end);
    return at;
  }

  private reserve(bytes: number): void {
    if (this.end + bytes <= this.capacity) return;
    const { buffer, start, end, sizeBytes } = this;
    // Grows the buffer unless compacting it frees a large part, because only then is moving the entries worth the time.
    if (2 * sizeBytes + bytes > this.capacity) this.useBuffer(this.bufferFor(2 * sizeBytes + bytes));
    this.moveToStart(buffer, start, end);
  }

  private bufferFor(bytes: number): Buffer {
    const { spare } = this.account;
    if (spare.length < bytes || spare.length > 2 * bytes) return allocateBytes(bytes + MIN_BUFFER_BYTES);
    this.account.spare = NO_BYTES;
    return spare;
  }

  private moveToStart(source: Buffer, start: number, end: number): void {
    source.copy(this.buffer, 0, start, end);
    this.base += start;
    this.start = 0;
    this.end = end - start;
  }

  private useBuffer(buffer: Buffer): void {
    this.account.usedBytes += buffer.length - this.capacity;
    this.buffer = buffer;
    this.capacity = buffer.length;
  }
}

/** The index after the entry that begins at `from`; -1 if no complete entry lies between there and `end`. */
export function endOfEntryIn(bytes: Buffer, from: number, end: number): number {
  if (bytes[from] === MISSING) return from + 1;
  let length = 0;
  let at = from;
  for (let digit; at < end && (digit = bytes[at] - ZERO) >= 0 && digit <= 9; at++)
    length = length * 10 + digit;
  return at > from && at + length < end && bytes[at] === COLON ? at + 1 + length : -1;
}

/** Whether the reply of an entry begins with `?`: it is repeatable, or has references (reply-value-references.ts). */
export function hasPlaceholderAt(bytes: Buffer, from: number, end: number): boolean {
  let at = from + 1;
  while (at < end && bytes[at] !== COLON) at++;
  return at + 1 < end && bytes[at + 1] === PLACEHOLDER;
}

/** Maps the replies in a sequence of complete entries. Returning null records a reply as missing. */
export function mapEntries(text: string, change: (reply: string, index: number) => string | null): string {
  let result = '';
  for (let at = 0, index = 0; at < text.length; index++) {
    const isMissing = text.charCodeAt(at) === MISSING;
    const end = isMissing ? at + 1 : endOfPrefixed(text, at);
    const reply = isMissing ? null : change(text.slice(text.indexOf(':', at) + 1, end), index);
    result += reply === null ? '-' : `${reply.length}:${reply}`;
    at = end;
  }
  return result;
}

/** The index after `<length>:<bytes>`; -1 if the text has something else at this index. */
export function endOfPrefixed(text: string, from: number): number {
  let length = 0;
  let at = from;
  for (let digit; (digit = text.charCodeAt(at) - ZERO) >= 0 && digit <= 9; at++) length = length * 10 + digit;
  return at > from && text.charCodeAt(at) === COLON && at + length < text.length ? at + 1 + length : -1;
}
