/**
 * Decodes a client's bytes into commands: RESP arrays of bulk strings and inline commands.
 *
 * The caller feeds a chunk and calls {@link RequestDecoder.next} until no complete command is left. The decoder keeps
 * the rest. Each argument is a separate string, so that a small argument does not keep a large buffer in memory.
 * Error texts are Redis's. After an error the connection cannot be decoded any further.
 */
import { splitWords } from './ascii.js';
import { Request } from './request.js';
import { sliceBytes } from './short-bytes.js';
import { LONGEST_STRING_BYTES, STRING_TOO_LONG } from './string-limits.js';

/** The result of {@link RequestDecoder.next}. */
export const enum Decoded {
  /** A complete command is in `args`. It is empty for an empty line or `*0`, which the caller ignores. */
  Command,
  /** More bytes are needed. */
  Incomplete,
  /** The input violates the protocol. `errorText` has the reason. */
  Error,
  /**
   * A complete command with an argument that exceeds the longest string; it is empty in `args`. The caller must
   * refuse the command with `errorText`. Decoding can continue with the next command.
   */
  TooLong,
}

const INLINE_LIMIT_BYTES = 64 * 1024;
/** Redis allows 2^31 - 1. An array of more than about 10^8 elements makes V8 end the process. */
const MAX_ARGUMENTS = 32 * 1024 * 1024;
const MAX_ARGUMENTS_UNAUTHENTICATED = 10;
const MAX_BULK_UNAUTHENTICATED_BYTES = 16384;
/** A bulk string of at least this length gets its own buffer instead of being joined chunk by chunk. */
const LARGE_BULK_BYTES = 32 * 1024;
/** The initial size limit of that buffer, so that an announced length takes no memory before its bytes arrive. */
const LARGE_BULK_START_BYTES = 1024 * 1024;

const LONGEST_REUSED_NAME = 24;

/** The first two bytes of a TLS connection. No command begins with them. */
const TLS_HANDSHAKE = 0x16;
const TLS_MAJOR_VERSION = 3;
export const TLS_ON_PLAIN_PORT = 'ERR Protocol error: the client uses TLS, and this port does not';

const LF = 10;
const CR = 13;
const EMPTY = Buffer.alloc(0);

/**
 * Buffers in which the rest of one chunk is joined with the next chunk. A decoder has one from `feed` until `retain`, so long
 * pipelines leave no garbage of their own size.
 */
const JOINED_BYTES = 96 * 1024;
const freeJoinBuffers: Buffer[] = [];

export class RequestDecoder {
  /** The command found by `next`. Each command has a new array, which the caller may keep. */
  args: string[] = [];
  errorText = '';
  /** False until the client has authenticated. It may then only send small requests. */
  authenticated = true;
  /** The value of `proto-max-bulk-len`. */
  maxBulkBytes = 512 * 1024 * 1024;
  /** The bytes of all commands returned so far, exactly as received. Replication offsets count these. */
  consumedBytes = 0;

  /** The input: the last chunk, or a view of `store`. */
  private buffer: Buffer = EMPTY;
  private position = 0;
  /** The rest of earlier chunks, with room for more; null while `buffer` is the caller's chunk. */
  private store: Buffer | null = null;
  private joinBuffer: Buffer | null = null;
  /** The start of the current command in `buffer`, and the number of its bytes that are no longer in `buffer`. */
  private commandStart = 0;
  private commandBytesBefore = 0;

  /** Missing arguments of the current array; 0 between commands. */
  private remaining = 0;
  private partial: string[] = [];
  /** The length of the current bulk string; -1 before its header is read. */
  private bulkLength = -1;
  private lastName = '';
  private large: Buffer | null = null;
  private largeFilled = 0;
  /** The bytes skipped of a bulk string that is too long, and whether the current command had one. */
  private skippedBytes = 0;
  private isTooLong = false;
  /** The last two located commands. The slow log may still need the arguments of the previous one. */
  private request = new Request();
  private previousRequest = new Request();

  /** Bytes received that belong to no returned command, including those of decoded arguments. */
  get unreturnedBytes(): number {
    return this.commandBytesBefore + this.buffer.length - this.commandStart;
  }

  /** The size of the input buffers, including the bytes of commands in execution. */
  get heldBytes(): number {
    return this.buffer.length + this.largeFilled;
  }

  /**
   * Memory reserved for bytes that have not arrived: the rest of a large argument, or further commands of a waiting
   * client.
   */
  get spareBytes(): number {
    const largeBytes = this.large === null ? 0 : this.large.length - this.largeFilled;
    return largeBytes + (this.store === null ? 0 : this.store.length - this.buffer.length);
  }

  /** Adds the bytes just received. The caller may reuse the chunk after {@link retain}. */
  feed(chunk: Buffer): void {
    if (this.position < this.buffer.length) {
      this.append(chunk);
      return;
    }
    this.rebase();
    this.buffer = chunk;
    this.store = null;
  }

  /**
   * Copies the rest of the chunk, so that the caller can reuse it. Called when `next` has no more complete commands.
   */
  retain(): void {
    if (this.position >= this.buffer.length) {
      this.rebase();
      this.buffer = EMPTY;
      this.store = null;
    } else if (this.store === null || this.position > this.buffer.length / 2) {
      const rest = Buffer.from(this.buffer.subarray(this.position));
      this.rebase();
      this.buffer = rest;
      this.store = rest;
    }
    if (this.joinBuffer === null) return;
    freeJoinBuffers.push(this.joinBuffer);
    this.joinBuffer = null;
  }

  /** Frees the memory reserved for bytes that have not arrived. It is allocated again when they do. */
  releaseSpare(): void {
    if (this.large !== null && this.large.length > this.largeFilled) {
      this.large = Buffer.from(this.large.subarray(0, this.largeFilled));
    }
    if (this.store !== null && this.store.length > this.buffer.length) {
      this.store = Buffer.from(this.buffer);
      this.buffer = this.store;
    }
  }

  /** Decodes the next command. */
  next(): Decoded {
    if (this.remaining === 0) {
      if (this.position >= this.buffer.length) return Decoded.Incomplete;
      if (this.buffer[this.position] !== 42) return this.inline();
      if (this.smallCommand()) return Decoded.Command;
      const started = this.arrayHeader();
      if (started !== Decoded.Command) return started;
      if (this.remaining === 0) {
        this.args = [];
        this.commandEnded();
        return Decoded.Command;
      }
    }
    return this.bulks();
  }

  /**
   * Finds the arguments of the next command without making strings of them. Returns null if the command has not arrived
   * completely, or has an unusual form. Nothing is consumed: the caller then calls {@link skip} or {@link next}.
   */
  locate(): Request | null {
    const request = this.previousRequest;
    return this.remaining === 0 && request.locate(this.buffer, this.position) ? request : null;
  }

  /** Consumes the command that {@link locate} has just found. */
  skip(request: Request): void {
    this.previousRequest = this.request;
    this.request = request;
    this.position = request.end;
    this.commandEnded();
  }

  private commandEnded(): void {
    this.consumedBytes += this.commandBytesBefore + this.position - this.commandStart;
    this.commandBytesBefore = 0;
    this.commandStart = this.position;
  }

  /** Prepares for a new buffer that starts at the current position. */
  private rebase(): void {
    this.commandBytesBefore += this.position - this.commandStart;
    this.commandStart = 0;
    this.position = 0;
  }

  /**
   * Appends a chunk to the rest. The buffer doubles, because a client that has to wait (blocked or paused) can send
   * much in the meantime.
   */
  private append(chunk: Buffer): void {
    const { buffer, store } = this;
    const end = buffer.length + chunk.length;
    if (store !== null && end <= store.length) {
      chunk.copy(store, buffer.length);
      this.buffer = store.subarray(0, end);
      return;
    }
    const rest = buffer.length - this.position;
    const needed = rest + chunk.length;
    const isJoined = rest <= chunk.length && needed <= JOINED_BYTES;
    const grown = isJoined
      ? (this.joinBuffer ??= freeJoinBuffers.pop() ?? Buffer.allocUnsafeSlow(JOINED_BYTES))
      : Buffer.allocUnsafeSlow(rest > chunk.length ? needed * 2 : needed);
    buffer.copy(grown, 0, this.position);
    chunk.copy(grown, rest);
    this.rebase();
    this.buffer = grown.subarray(0, needed);
    this.store = isJoined ? null : grown;
  }

  private fail(text: string): Decoded {
    this.errorText = text;
    return Decoded.Error;
  }

  private inline(): Decoded {
    // Without this check a client that begins with TLS might wait for a reply for ever.
    if (
      this.buffer[this.position] === TLS_HANDSHAKE &&
      this.buffer[this.position + 1] === TLS_MAJOR_VERSION
    ) {
      return this.fail(TLS_ON_PLAIN_PORT);
    }
    const end = this.buffer.indexOf(LF, this.position);
    if (end === -1 || end - this.position > INLINE_LIMIT_BYTES) {
      return this.buffer.length - this.position > INLINE_LIMIT_BYTES
        ? this.fail('ERR Protocol error: too big inline request')
        : Decoded.Incomplete;
    }
    const stop = end > this.position && this.buffer[end - 1] === CR ? end - 1 : end;
    const words = splitWords(sliceBytes(this.buffer, this.position, stop - this.position));
    if (words === null) return this.fail('ERR Protocol error: unbalanced quotes in request');
    this.position = end + 1;
    this.args = words;
    this.commandEnded();
    return Decoded.Command;
  }

  private arrayHeader(): Decoded {
    const end = this.lineEnd();
    if (end < 0) {
      return this.buffer.length - this.position > INLINE_LIMIT_BYTES
        ? this.fail('ERR Protocol error: too big mbulk count string')
        : Decoded.Incomplete;
    }
    const count = parseLength(this.buffer, this.position + 1, end);
    if (Number.isNaN(count) || count > MAX_ARGUMENTS)
      return this.fail('ERR Protocol error: invalid multibulk length');
    if (count > MAX_ARGUMENTS_UNAUTHENTICATED && !this.authenticated) {
      return this.fail('ERR Protocol error: unauthenticated multibulk length');
    }
    this.position = end + 2;
    this.remaining = count > 0 ? count : 0;
    this.partial = [];
    this.bulkLength = -1;
    return Decoded.Command;
  }

  /**
   * The fast path for two to four short arguments that have all arrived. It creates an array of the exact size and
   * keeps no state. Returns false if it does not apply; then nothing is consumed.
   */
  private smallCommand(): boolean {
    const { buffer, position } = this;
    if (position + 4 > buffer.length || buffer[position + 2] !== CR) return false;
    const count = buffer[position + 1] - 48;
    if (count < 2 || count > 4) return false;
    this.position = position + 4;
    const args = this.smallArguments(count);
    if (args === null) {
      this.position = position;
      return false;
    }
    this.args = args;
    this.commandEnded();
    return true;
  }

  private smallArguments(count: number): string[] | null {
    const name = this.shortArgument(true);
    if (name === null) return null;
    const first = this.shortArgument(false);
    if (first === null) return null;
    if (count === 2) return [name, first];
    const second = this.shortArgument(false);
    if (second === null) return null;
    if (count === 3) return [name, first, second];
    const third = this.shortArgument(false);
    return third === null ? null : [name, first, second, third];
  }

  /**
   * Decodes a complete bulk string of up to 99 bytes. Returns null if there is none here; the position is then
   * invalid.
   */
  private shortArgument(isName: boolean): string | null {
    if (!this.shortBulkHeader()) return null;
    const { buffer, position, bulkLength } = this;
    const end = position + bulkLength + 2;
    if (end > buffer.length) return null;
    this.position = end;
    return isName ? this.sliceName(position, bulkLength) : sliceBytes(buffer, position, bulkLength);
  }

  /**
   * Decodes the short bulk strings that have arrived. All state is in local variables, which makes commands with many
   * arguments about 5 % faster.
   */
  private takeShortBulks(): void {
    const { buffer, partial } = this;
    const end = buffer.length;
    let at = this.position;
    let remaining = this.remaining;
    while (remaining > 0 && at + 5 <= end && buffer[at] === 36) {
      const first = buffer[at + 1] - 48;
      if (first < 0 || first > 9) break;
      let length = first;
      let start = at + 4;
      if (buffer[at + 2] !== CR) {
        const second = buffer[at + 2] - 48;
        if (second < 0 || second > 9 || first === 0 || buffer[at + 3] !== CR) break;
        length = first * 10 + second;
        start = at + 5;
      }
      if (start + length + 2 > end) break;
      partial.push(sliceBytes(buffer, start, length));
      at = start + length + 2;
      remaining--;
    }
    this.position = at;
    this.remaining = remaining;
  }

  private bulks(): Decoded {
    while (this.remaining > 0) {
      if (this.bulkLength < 0 && this.partial.length > 0) {
        this.takeShortBulks();
        if (this.remaining === 0) break;
      }
      if (this.bulkLength < 0) {
        const header = this.bulkHeader();
        if (header !== Decoded.Command) return header;
      }
      if (this.large !== null) {
        if (!this.fillLarge()) return Decoded.Incomplete;
        continue;
      }
      if (this.bulkLength > LONGEST_STRING_BYTES) {
        if (!this.skipBulk()) return Decoded.Incomplete;
        continue;
      }
      const length = this.bulkLength;
      const start = this.position;
      if (this.buffer.length - start < length + 2) {
        if (length >= LARGE_BULK_BYTES) {
          this.large = Buffer.allocUnsafeSlow(Math.min(length + 2, LARGE_BULK_START_BYTES));
          this.largeFilled = 0;
          continue;
        }
        return Decoded.Incomplete;
      }
      this.partial.push(
        this.partial.length === 0 ? this.sliceName(start, length) : sliceBytes(this.buffer, start, length),
      );
      this.position = start + length + 2;
      this.bulkLength = -1;
      this.remaining--;
    }
    this.args = this.partial;
    this.partial = [];
    this.commandEnded();
    if (!this.isTooLong) return Decoded.Command;
    this.isTooLong = false;
    this.errorText = STRING_TOO_LONG;
    return Decoded.TooLong;
  }

  /** Reuses the last command's name if it is the same, as clients mostly repeat commands. */
  private sliceName(start: number, length: number): string {
    const { buffer, lastName } = this;
    if (length === lastName.length) {
      let i = 0;
      while (i < length && buffer[start + i] === lastName.charCodeAt(i)) i++;
      if (i === length) return lastName;
    }
    const name = sliceBytes(buffer, start, length);
    if (length <= LONGEST_REUSED_NAME) this.lastName = name;
    return name;
  }

  private bulkHeader(): Decoded {
    if (this.shortBulkHeader()) return Decoded.Command;
    const end = this.lineEnd();
    if (end < 0) {
      return this.buffer.length - this.position > INLINE_LIMIT_BYTES
        ? this.fail('ERR Protocol error: too big bulk count string')
        : Decoded.Incomplete;
    }
    if (this.buffer[this.position] !== 36) {
      const found = String.fromCharCode(this.buffer[this.position]);
      return this.fail(`ERR Protocol error: expected '$', got '${found}'`);
    }
    const length = parseLength(this.buffer, this.position + 1, end);
    if (Number.isNaN(length) || length < 0 || length > this.maxBulkBytes) {
      return this.fail('ERR Protocol error: invalid bulk length');
    }
    if (length > MAX_BULK_UNAUTHENTICATED_BYTES && !this.authenticated) {
      return this.fail('ERR Protocol error: unauthenticated bulk length');
    }
    this.position = end + 2;
    this.bulkLength = length;
    return Decoded.Command;
  }

  /** The fast path for `$` and one or two digits, without a search for the end of the line. */
  private shortBulkHeader(): boolean {
    const { buffer, position } = this;
    if (position + 5 > buffer.length || buffer[position] !== 36) return false;
    const first = buffer[position + 1] - 48;
    if (first < 0 || first > 9) return false;
    if (buffer[position + 2] === CR) {
      this.bulkLength = first;
      this.position = position + 4;
      return true;
    }
    const second = buffer[position + 2] - 48;
    if (second < 0 || second > 9 || first === 0 || buffer[position + 3] !== CR) return false;
    this.bulkLength = first * 10 + second;
    this.position = position + 5;
    return true;
  }

  /** Copies the arrived bytes into the buffer of a large bulk string. Returns true when it is complete. */
  private fillLarge(): boolean {
    const total = this.bulkLength + 2;
    const available = Math.min(this.buffer.length - this.position, total - this.largeFilled);
    const filled = this.largeFilled + available;
    let large = this.large!;
    if (filled > large.length) {
      const grown = Buffer.allocUnsafeSlow(Math.min(total, Math.max(filled, large.length * 2)));
      large.copy(grown, 0, 0, this.largeFilled);
      this.large = large = grown;
    }
    this.buffer.copy(large, this.largeFilled, this.position, this.position + available);
    this.position += available;
    this.largeFilled = filled;
    if (filled < total) return false;
    this.partial.push(large.latin1Slice(0, total - 2));
    this.large = null;
    this.largeFilled = 0;
    this.bulkLength = -1;
    this.remaining--;
    return true;
  }

  /** Skips a bulk string longer than any JavaScript string. Returns true when all of it has arrived. */
  private skipBulk(): boolean {
    const total = this.bulkLength + 2;
    const available = Math.min(this.buffer.length - this.position, total - this.skippedBytes);
    this.position += available;
    this.skippedBytes += available;
    if (this.skippedBytes < total) return false;
    this.skippedBytes = 0;
    this.isTooLong = true;
    this.partial.push('');
    this.bulkLength = -1;
    this.remaining--;
    return true;
  }

  /** The position of the CR that ends the current line, if its LF has arrived too; otherwise -1. */
  private lineEnd(): number {
    const buffer = this.buffer;
    const last = buffer.length - 1;
    // Header lines have few bytes, so a loop is faster than indexOf.
    const near = Math.min(last, this.position + 32);
    for (let i = this.position; i < near; i++) if (buffer[i] === CR) return i;
    if (near === last) return -1;
    const found = buffer.indexOf(CR, near);
    return found >= 0 && found < last ? found : -1;
  }
}

/** Parses a canonical decimal integer in buffer[start, end). Returns NaN for anything else. */
function parseLength(buffer: Buffer, start: number, end: number): number {
  let i = start;
  const negative = buffer[i] === 45;
  if (negative) i++;
  if (i >= end || end - i > 15) return NaN;
  if (buffer[i] === 48 && (negative || end - i > 1)) return NaN;
  let value = 0;
  for (; i < end; i++) {
    const digit = buffer[i] - 48;
    if (digit < 0 || digit > 9) return NaN;
    value = value * 10 + digit;
  }
  return negative ? -value : value;
}
