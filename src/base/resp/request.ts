/**
 * A command as ranges of bytes. Handlers read their arguments in place, and make strings only of those that they need as text. The buffer
 * always has the whole command in canonical RESP, so its bytes can go unchanged to the AOF and the replicas.
 *
 * A request is valid while its command is executed. Code that needs it for longer calls {@link Request.keep}.
 */
import { allocateBytes, copyBytes, equalBytes, NO_BYTES, viewOf } from './buffer-operations.js';
import { doubleIn, integerIn, MAX_INTEGER_LENGTH } from './in-buffer-numbers.js';
import { parseInt64 } from './numbers.js';
import { payloadIn, type Payload } from './pubsub-payload.js';
import { sliceBytes } from './bytes-to-string.js';
import { MAX_ARGUMENTS } from './request-limits.js';
import { MAX_STRING_BYTES } from './string-limits.js';
import type { SharedBuffer } from './shared-buffer.js';

const MIN_COMMAND_BYTES = '*1\r\n$0\r\n\r\n'.length;
const MIN_ARGUMENT_BYTES = '$0\r\n\r\n'.length;
const ASTERISK = 42;
const DOLLAR = 36;
const ZERO = 48;
const UPPER_A = 65;
const UPPER_Z = 90;
/** A line end as a little-endian word. */
const CRLF = 0x0a0d;
/** An array of positions for more arguments than this is not reused for the next command. */
const MAX_KEPT_ARGUMENTS = 1024;
/** One argument for each bit of a positive V8 small integer. */
export const MAX_HASHED_ARGUMENTS = 30;

/** The kept copies of short commands share small pages, because a new buffer costs more than a command. */
const PAGE_BYTES = 2048;
const MAX_PAGED_BYTES = 256;
let page = NO_BYTES;
let pageUsedBytes = PAGE_BYTES;

/** The argument positions of kept commands share pages too. */
const BOUNDS_PAGE_LENGTH = 512;
const MAX_PAGED_WORDS = 128;
const NO_BOUNDS: Uint32Array = new Uint32Array(0);
let boundsPage = new ArrayBuffer(0);
let pageUsedWords = BOUNDS_PAGE_LENGTH;

function allocateBounds(words: number): Uint32Array {
  if (words > MAX_PAGED_WORDS) return new Uint32Array(words);
  if (pageUsedWords + words > BOUNDS_PAGE_LENGTH) {
    boundsPage = new ArrayBuffer(4 * BOUNDS_PAGE_LENGTH);
    pageUsedWords = 0;
  }
  pageUsedWords += words;
  return new Uint32Array(boundsPage, 4 * (pageUsedWords - words), words);
}

export class Request {
  buffer = NO_BYTES;
  /** The number of arguments, including the name of the command. */
  count = 0;
  /** The range of the whole command. */
  start = 0;
  end = 0;
  /** Set if the command is large enough to be held in its shared buffer instead of being copied. */
  shared: SharedBuffer | null = null;
  /** Whether the request has its own copy of the bytes. */
  isKept = false;
  /** Bit `i` is set if `keyHashes[i]` has the hash of argument `i` as a key. Prefetching computes them. */
  hashedKeys = 0;
  keyHashes: Int32Array | null = null;
  /** The start and the end of each argument. They lie outside of V8's heap, where a long array would start a collection. */
  private bounds = NO_BOUNDS;

  /**
   * Finds the arguments of the command that begins at `start`. Returns false if the command does not end before `limit`, or if
   * it is not canonical RESP. The request is then invalid.
   */
  locate(buffer: Buffer, start: number, limit: number, maxBytes = MAX_STRING_BYTES): boolean {
    if (limit - start < MIN_COMMAND_BYTES) return false;
    const view = viewOf(buffer);
    let count = view.getUint8(start + 1) - ZERO;
    if (view.getUint8(start) !== ASTERISK || count < 1 || count > 9) return false;
    let at = start + 2;
    for (let pair = view.getUint16(at, true); pair !== CRLF; pair = view.getUint16(at, true)) {
      const digit = (pair & 0xff) - ZERO;
      count = count * 10 + digit;
      if (digit < 0 || digit > 9 || count > MAX_ARGUMENTS || ++at + 2 > limit) return false;
    }
    at += 2;
    if (2 * count > this.bounds.length) {
      // Checked first, so that an announced argument count allocates no memory before its bytes arrive.
      if (at + count * MIN_ARGUMENT_BYTES > limit) return false;
      this.bounds = allocateBounds(2 * count);
    }
    const { bounds } = this;
    for (let i = 0; i < 2 * count; i += 2) {
      if (at + MIN_ARGUMENT_BYTES > limit) return false;
      const head = view.getInt32(at, true);
      let length = ((head >> 8) & 0xff) - ZERO;
      if ((head & 0xff) !== DOLLAR || length < 0 || length > 9) return false;
      at += 2;
      for (let pair = head >>> 16; pair !== CRLF; pair = view.getUint16(at, true)) {
        const digit = (pair & 0xff) - ZERO;
        if (digit < 0 || digit > 9 || length === 0) return false;
        length = length * 10 + digit;
        if (length > maxBytes || ++at + 2 > limit) return false;
      }
      bounds[i] = at + 2;
      bounds[i + 1] = at += 2 + length;
      if (at + 2 > limit || view.getUint16(at, true) !== CRLF) return false;
      at += 2;
    }
    this.setCommand(buffer, start, at, count);
    return true;
  }

  /** For code that writes a command itself and can skip {@link locate}: it sets the arguments in order, and then the command. */
  setArgument(index: number, start: number, end: number): void {
    const { bounds } = this;
    if (2 * index >= bounds.length) (this.bounds = allocateBounds(4 * (index + 1))).set(bounds);
    this.bounds[2 * index] = start;
    this.bounds[2 * index + 1] = end;
  }

  setCommand(buffer: Buffer, start: number, end: number, count: number): void {
    if (buffer !== this.buffer) this.buffer = buffer;
    this.shared = null;
    this.count = count;
    this.start = start;
    this.end = end;
    this.hashedKeys = 0;
  }

  /** Lets the users of the request hold its buffer. */
  shareIn(shared: SharedBuffer): void {
    if (shared.bytes !== this.buffer) throw new Error('request: it lies in another buffer');
    if (shared.isWorthHolding(this.end - this.start)) this.shared = shared;
  }

  /** Empties the request, so that it keeps no large buffer in memory. */
  clear(): void {
    this.buffer = NO_BYTES;
    this.shared = null;
    this.count = this.start = this.end = 0;
    if (this.bounds.length > 2 * MAX_KEPT_ARGUMENTS) this.bounds = NO_BOUNDS;
  }

  /** Returns a request with the same arguments that stays valid after the command has run. */
  keep(): Request {
    if (this.isKept) return this;
    const kept = new Request();
    const sizeBytes = this.end - this.start;
    const isShort = sizeBytes <= MAX_PAGED_BYTES;
    if (isShort && pageUsedBytes + sizeBytes > PAGE_BYTES) {
      page = allocateBytes(PAGE_BYTES);
      pageUsedBytes = 0;
    }
    const buffer = isShort ? page : allocateBytes(sizeBytes);
    const start = isShort ? pageUsedBytes : 0;
    if (isShort) pageUsedBytes += sizeBytes;
    copyBytes(this.buffer, this.start, buffer, start, sizeBytes);
    kept.locate(buffer, start, start + sizeBytes);
    kept.isKept = true;
    return kept;
  }

  /** Argument `index` lies in the buffer from here up to but not including {@link endOf}. */
  startOf(index: number): number {
    return this.bounds[2 * index];
  }

  endOf(index: number): number {
    return this.bounds[2 * index + 1];
  }

  lengthOf(index: number): number {
    return this.endOf(index) - this.startOf(index);
  }

  /** The bytes of all arguments. */
  get argumentBytes(): number {
    let bytes = 0;
    for (let i = 0; i < this.count; i++) bytes += this.lengthOf(i);
    return bytes;
  }

  text(index: number): string {
    return sliceBytes(this.buffer, this.startOf(index), this.lengthOf(index));
  }

  /** An argument as the content of a message. It stays in the buffer if it has at least `minRangeBytes`. */
  payload(index: number, minRangeBytes: number): Payload {
    return payloadIn(this.buffer, this.startOf(index), this.endOf(index), minRangeBytes, this.shared);
  }

  texts(from = 0): string[] {
    const texts: string[] = [];
    for (let i = from; i < this.count; i++) texts.push(this.text(i));
    return texts;
  }

  /** A canonical integer in the safe range; NaN for any other argument. */
  safeInteger(index: number): number {
    return integerIn(this.buffer, this.startOf(index), this.endOf(index));
  }

  /** A canonical signed 64-bit integer; null for any other argument. */
  int64(index: number): bigint | null {
    return this.lengthOf(index) > MAX_INTEGER_LENGTH ? null : parseInt64(this.text(index));
  }

  /**
   * A signed 64-bit integer for counts, indexes and times: exact while it is safe, otherwise the nearest double, which keeps the
   * order. NaN for any other argument.
   */
  integer(index: number): number {
    const exact = this.safeInteger(index);
    return Number.isNaN(exact) ? Number(this.int64(index) ?? NaN) : exact;
  }

  /** NaN if the argument is not a number, or is `nan`. */
  double(index: number): number {
    return doubleIn(this.buffer, this.startOf(index), this.endOf(index));
  }

  /** Whether an argument is this word. The case of A-Z in the argument does not matter. */
  isWord(index: number, lowerCaseWord: string): boolean {
    const { length } = lowerCaseWord;
    if (this.lengthOf(index) !== length) return false;
    const { buffer } = this;
    const start = this.startOf(index);
    for (let i = 0; i < length; i++) {
      const code = buffer[start + i];
      if ((code >= UPPER_A && code <= UPPER_Z ? code + 32 : code) !== lowerCaseWord.charCodeAt(i))
        return false;
    }
    return true;
  }

  startsWith(index: number, text: string): boolean {
    if (this.lengthOf(index) < text.length) return false;
    const start = this.startOf(index);
    for (let i = 0; i < text.length; i++) if (this.buffer[start + i] !== text.charCodeAt(i)) return false;
    return true;
  }

  is(index: number, text: string): boolean {
    return this.lengthOf(index) === text.length && this.startsWith(index, text);
  }

  areEqual(first: number, second: number): boolean {
    const { buffer } = this;
    const length = this.lengthOf(first);
    return (
      length === this.lengthOf(second) &&
      equalBytes(buffer, this.startOf(first), buffer, this.startOf(second), length)
    );
  }
}

/** The request of a client that is not executing a command. */
export const NO_REQUEST = new Request();
