/**
 * Reads the commands of an append-only file block by block. The file consists of RESP arrays of bulk strings, with
 * annotations (lines that begin with #) between them. The reader knows up to which byte the file is complete.
 *
 * Memory grows with the bytes that were read, not with the length that a header announces.
 */
import { allocateBytes, NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { CommandWriter } from '../../../base/resp/command-writer.js';
import { Request } from '../../../base/resp/request.js';
import { MAX_ARGUMENTS } from '../../../base/resp/request-limits.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import { EMPTY_CHECKSUM, extendChecksum } from './checksum.js';

export type Found = 'command' | 'annotation' | 'more' | 'malformed';

export interface Malformation {
  /** Bytes from the start of the file to the invalid item. */
  readonly offset: number;
  readonly reason: string;
}

/** The string inside which a file ends. */
export interface UnfinishedString {
  /** The file offset at which the string's bytes begin. */
  readonly offset: number;
  /** The length that the string's header announces. */
  readonly length: number;
  /** The checksum of the file before the string's command. */
  readonly checksum: number;
  /** The command up to the string's header. */
  readonly before: Buffer;
  /** The rest of the file after the string's header. */
  readonly rest: Buffer;
}

const HEADER_LIMIT_BYTES = 128;
const ANNOTATION_LIMIT_BYTES = 1024;

const CR = 13;
const LF = 10;
const HASH = 35;
const DOLLAR = 36;
const ASTERISK = 42;

export class CommandReader {
  /** The last command. It is valid until the reader is called again. */
  readonly request = new Request();
  /** The last annotation, without its line end. */
  annotation = '';
  malformation: Malformation | null = null;
  /** The number of complete lines, for messages to the user. */
  lines = 0;

  private buffer = NO_BYTES;
  /** The checksum up to `checked` in the buffer. */
  private checksum: number;
  private checked = 0;
  /** The checksum before an item that begins in bytes that have left the buffer. */
  private itemChecksum = EMPTY_CHECKSUM;
  private end = 0;
  private position = 0;
  /** Bytes of the file before the buffer. */
  private bytesBefore: number;
  /** The offset of the command or annotation that is being read. */
  private itemStart: number;
  private remaining = 0;
  /** A command that spans several blocks, or is not canonical. */
  private readonly partial = new CommandWriter();
  private bulkLength = -1;
  /** After `malformed`: the first byte in the buffer that a valid file cannot have there. */
  private wrongPosition = 0;

  /**
   * @param startOffset bytes of the file before the first command: a snapshot may come first
   * @param checksum that of the commands before the first one
   */
  constructor(startOffset = 0, checksum = EMPTY_CHECKSUM) {
    this.checksum = checksum;
    this.bytesBefore = startOffset;
    this.itemStart = startOffset;
  }

  /** Bytes from the start of the file to the end of the last complete item. */
  get completeBytes(): number {
    return this.itemStart;
  }

  /** The checksum of the commands and annotations up to {@link completeBytes}. */
  get completeChecksum(): number {
    return this.checksumAt(this.itemStart);
  }

  /**
   * The checksum up to {@link completeBytes}, or up to its value before the last call of {@link next}. The offsets must not decrease. It is
   * computed on demand, because long ranges are much faster than many short ones.
   */
  checksumAt(offset: number): number {
    const position = offset - this.bytesBefore;
    if (position < 0) return this.itemChecksum;
    this.checksum = extendChecksum(this.checksum, this.buffer, this.checked, position);
    this.checked = position;
    return this.checksum;
  }

  /** Whether an item has begun and is not complete. The file must not end here. */
  get isInsideItem(): boolean {
    return this.remaining > 0 || this.position < this.end;
  }

  /** At the end of the file; null unless it ends inside a string. The bytes are valid until the reader is called again. */
  get unfinishedString(): UnfinishedString | null {
    if (this.bulkLength < 0 || this.remaining === 0) return null;
    return {
      offset: this.offset,
      length: this.bulkLength,
      checksum: this.completeChecksum,
      before: this.partial.buffer.subarray(0, this.partial.length),
      rest: this.buffer.subarray(this.position, this.end),
    };
  }

  /** After `malformed`: whether all bytes are 0 from the first wrong one on. */
  get isRestZero(): boolean {
    return this.buffer.subarray(this.wrongPosition, this.end).every((byte) => byte === 0);
  }

  /** The caller may reuse the block afterwards. */
  feed(block: Buffer): void {
    if (this.end + block.length > this.buffer.length) {
      this.itemChecksum = this.completeChecksum;
      this.checksumAt(this.offset);
      this.checked = 0;
      const left = this.end - this.position;
      const needed = left + block.length;
      const target = needed > this.buffer.length ? allocateBytes(needed * 2) : this.buffer;
      this.buffer.copy(target, 0, this.position, this.end);
      this.buffer = target;
      this.bytesBefore += this.position;
      this.position = 0;
      this.end = left;
    }
    block.copy(this.buffer, this.end);
    this.end += block.length;
  }

  /** Reading cannot continue after `malformed`. */
  next(): Found {
    if (this.remaining === 0) {
      if (this.position >= this.end) return 'more';
      if (this.request.locate(this.buffer, this.position, this.end)) {
        this.position = this.request.end;
        this.lines += 1 + 2 * this.request.count;
        this.endItem();
        return 'command';
      }
      const first = this.buffer[this.position];
      if (first === HASH) return this.readAnnotation();
      const count = this.readHeader(ASTERISK);
      if (typeof count !== 'number') return count;
      if (count < 1 || count > MAX_ARGUMENTS) return this.fail(`Invalid number of arguments: ${count}`);
      this.remaining = count;
      this.partial.clear().begin(count);
      this.bulkLength = -1;
    }
    while (this.remaining > 0) {
      if (this.bulkLength < 0) {
        const length = this.readHeader(DOLLAR);
        if (typeof length !== 'number') return length;
        if (length < 0 || length > MAX_STRING_BYTES) {
          return this.fail(`Expected to read string of ${length} bytes, which is not in the suitable range`);
        }
        this.bulkLength = length;
      }
      const bulkEnd = this.position + this.bulkLength;
      if (bulkEnd + 2 > this.end) return 'more';
      if (this.buffer[bulkEnd] !== CR || this.buffer[bulkEnd + 1] !== LF) return this.failAtLineEnd(bulkEnd);
      this.partial.bytes(this.buffer, this.position, bulkEnd);
      this.position = bulkEnd + 2;
      this.lines++;
      this.bulkLength = -1;
      this.remaining--;
    }
    this.partial.locate(this.request);
    this.endItem();
    return 'command';
  }

  private get offset(): number {
    return this.bytesBefore + this.position;
  }

  private endItem(): void {
    this.itemStart = this.offset;
  }

  private readAnnotation(): Found {
    const rest = this.buffer.subarray(this.position, this.end);
    const newline = rest.indexOf(LF);
    if (newline === -1 || newline > ANNOTATION_LIMIT_BYTES) {
      if (newline === -1 && rest.length <= ANNOTATION_LIMIT_BYTES) return 'more';
      return this.fail('The annotation is too long', this.position + ANNOTATION_LIMIT_BYTES);
    }
    const lineEnd = this.position + newline;
    const textEnd = this.buffer[lineEnd - 1] === CR ? lineEnd - 1 : lineEnd;
    this.annotation = this.buffer.latin1Slice(this.position, textEnd);
    this.position = lineEnd + 1;
    this.endItem();
    return 'annotation';
  }

  /** Reads a header line: a type character and a decimal number. */
  private readHeader(type: number): number | 'more' | 'malformed' {
    const { buffer, position, end } = this;
    if (position >= end) return 'more';
    if (buffer[position] !== type) {
      const [expected, got] = [type, buffer[position]].map((code) => String.fromCharCode(code));
      return this.fail(`Expected prefix '${expected}', got: '${got}'`);
    }
    let at = position + 1;
    const isNegative = buffer[at] === 45 && at < end;
    if (isNegative) at++;
    let value = 0;
    for (; at < end && buffer[at] >= 48 && buffer[at] <= 57; at++) value = value * 10 + buffer[at] - 48;
    if (at - position > HEADER_LIMIT_BYTES) return this.fail('The header line is too long');
    if (at + 1 >= end && (at >= end || buffer[at] === CR)) return 'more';
    if (buffer[at] !== CR || buffer[at + 1] !== LF) return this.failAtLineEnd(at);
    this.position = at + 2;
    this.lines++;
    return isNegative ? -value : value;
  }

  private failAtLineEnd(at: number): 'malformed' {
    const [first, second] = [this.buffer[at], this.buffer[at + 1]];
    return this.fail(`Expected \\r\\n, got: ${hex(first)}${hex(second)}`, first === CR ? at + 1 : at);
  }

  private fail(reason: string, wrongPosition = this.position): 'malformed' {
    this.wrongPosition = wrongPosition;
    this.malformation = { offset: this.offset, reason };
    return 'malformed';
  }
}

function hex(byte: number): string {
  return byte.toString(16).padStart(2, '0');
}
