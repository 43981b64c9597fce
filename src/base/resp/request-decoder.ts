/**
 * Finds the commands in a client's bytes: RESP arrays of bulk strings and inline commands.
 *
 * The caller feeds a chunk and calls {@link RequestDecoder.next} until no complete command is left. The decoder keeps the rest.
 * Error texts are Redis's. After an error the connection cannot be decoded any further.
 */
import { splitArgs } from './ascii.js';
import { allocateBytes, NO_BYTES, writeLatin1 } from './buffer-operations.js';
import { CommandWriter } from './command-writer.js';
import { integerIn } from './in-buffer-numbers.js';
import type { Request } from './request.js';
import {
  MAX_ARGUMENTS,
  MAX_ARGUMENTS_UNAUTHENTICATED,
  MAX_BULK_UNAUTHENTICATED_BYTES,
  MAX_INLINE_BYTES,
} from './request-limits.js';
import { sliceBytes } from './bytes-to-string.js';
import { MAX_BUFFER_BYTES, MAX_STRING_BYTES, STRING_TOO_LONG } from './string-limits.js';
import { SharedBuffer, UNSHARED_BUFFERS } from './shared-buffer.js';

export const enum Decoded {
  /** The request has a complete command. */
  Command,
  /** An empty line or `*0`, which the caller ignores. */
  Empty,
  Incomplete,
  /** The input violates the protocol. `errorText` has the reason. */
  Error,
  /**
   * A complete command with an argument that exceeds the longest string or the free memory; it is empty in the request. The caller must refuse the
   * command with `errorText`. Decoding can continue with the next command.
   */
  TooLong,
}

const MAX_NAME_BYTES = 32;
/**
 * The maximum size of the inline command buffer that is retained. A line of short arguments grows to more than three times its size, and an
 * idle client must not hold that.
 */
const MAX_KEPT_INLINE_BYTES = 4096;
/** The maximum that one read adds. */
const CHUNK_BYTES = 64 * 1024;
/** The first limit for the buffer of a large command, so that an announced length takes no memory before its bytes arrive. */
const FIRST_RESERVE_BYTES = 2 * 1024 * 1024;
/**
 * The growth factor of a large command's buffer. Each step copies the command into new pages, and reserved pages cost nothing until they
 * are written.
 */
const RESERVE_FACTOR = 8;
/** Room for the options after a large value. */
const TRAILING_BYTES = 256;
/** The free memory is checked while an argument of this size arrives. */
const LARGE_BULK_BYTES = 1024 * 1024;
const MAX_COMMAND_BYTES = MAX_BUFFER_BYTES - 16 * CHUNK_BYTES;

/** The first two bytes of a TLS connection. No command begins with them. */
const TLS_HANDSHAKE = 0x16;
const TLS_MAJOR_VERSION = 3;
export const TLS_ON_PLAIN_PORT = 'ERR Protocol error: the client uses TLS, and this port does not';

const LF = 10;
const CR = 13;
const DOLLAR = 36;
const ASTERISK = 42;
const EMPTY_BULK_HEADER = '$0\r\n';

/** Shared buffers in which the rest of one chunk is joined with the next chunk, so that pipelines leave no garbage. */
const JOIN_BYTES = 2 * CHUNK_BYTES;
const freeJoinBuffers: Buffer[] = [];

export class RequestDecoder {
  errorText = '';
  /** False until the client has authenticated. It may then only send small requests. */
  authenticated = true;
  /** The value of `proto-max-bulk-len`. */
  maxBulkBytes = 512 * 1024 * 1024;
  /** Returns the error for an argument of this size if the memory does not allow it; otherwise null. */
  checkBulkSize: ((bytes: number) => string | null) | null = null;
  /** The bytes of all commands returned so far, exactly as received. Replication offsets count these. */
  consumedBytes = 0;
  /** Whether the peer is trusted to send the lengths that it announces, so that a large command gets its whole buffer immediately. */
  trustsLengths = false;

  /** The input from the start of the next command up to `end`. */
  private buffer = NO_BYTES;
  private position = 0;
  private end = 0;
  private owner: 'caller' | 'pool' | 'decoder' = 'caller';
  /** Set while the decoder's own buffer is large. Consumed bytes never change, so other code may hold them. */
  private shared: SharedBuffer | null = null;
  private inlineWriter: CommandWriter | null = null;
  /** The length of the last inline command, as received. */
  private inlineBytes = 0;

  // The state of a command that has arrived in part.
  private argumentCount = 0;
  /** The number of arguments that the partial command still lacks; 0 between commands. */
  private remaining = 0;
  /** The bytes of the partial command that have been checked. */
  private checkedBytes = 0;
  /** The length of the bulk string that follows the checked bytes; -1 before its header is read. */
  private bulkLength = -1;
  /** The missing bytes of a bulk string that is too long, and the bytes that were dropped of such strings. */
  private bytesToDrop = 0;
  private droppedBytes = 0;

  /** @param memory the source of the buffers for commands that arrive in parts */
  constructor(private readonly memory = UNSHARED_BUFFERS) {}

  /** Bytes received that belong to no returned command. */
  get unreturnedBytes(): number {
    return this.droppedBytes + this.end - this.position;
  }

  /** The size of the input, including the bytes of commands in execution, but not the complete arguments of the next one. */
  get heldBytes(): number {
    return this.remaining > 0 ? this.end - this.position - this.checkedBytes : this.end;
  }

  /** Memory reserved for bytes that have not arrived: the rest of a large argument, or further commands of a waiting client. */
  get spareBytes(): number {
    return this.owner === 'decoder' ? this.buffer.length - this.end : 0;
  }

  /** The name of the command that has arrived in part; empty if there is none, or if its name is incomplete. */
  get partialCommandName(): string {
    if (this.remaining === 0 || this.remaining === this.argumentCount) return '';
    const start = this.lineEnd(this.lineEnd(this.position) + 2) + 2;
    const end = this.find(CR, start, Math.min(this.end, start + MAX_NAME_BYTES));
    return end < 0 ? '' : sliceBytes(this.buffer, start, end - start);
  }

  /**
   * The maximum input that can be fed without moving a large command to a new buffer. The caller feeds a longer chunk in two parts, and
   * decodes the complete commands in between. So a buffer is hardly larger than its command, and can be kept as the value.
   */
  get fittingBytes(): number {
    return this.shared === null || this.end === this.buffer.length ? Infinity : this.buffer.length - this.end;
  }

  /** The shared buffer that has the input, which ends at {@link endPosition}; null if the input lies in another buffer. */
  get sharedInput(): SharedBuffer | null {
    return this.shared;
  }

  get endPosition(): number {
    return this.end;
  }

  /** Adds the bytes just received. The caller may reuse the chunk after {@link retain}. */
  feed(chunk: Buffer): void {
    if (this.position === this.end) {
      this.replaceBuffer(chunk, 'caller', chunk.length);
      return;
    }
    if (this.owner === 'caller' || this.end + chunk.length > this.buffer.length) this.makeRoom(chunk.length);
    this.buffer.set(chunk, this.end);
    this.end += chunk.length;
  }

  /** Copies the rest of the chunk, so that the caller can reuse it. All returned requests become invalid. */
  retain(): void {
    if (this.inlineWriter !== null && this.inlineWriter.buffer.length > MAX_KEPT_INLINE_BYTES)
      this.inlineWriter = null;
    const restBytes = this.end - this.position;
    if (restBytes === 0) {
      this.replaceBuffer(NO_BYTES, 'caller', 0);
    } else if (this.owner !== 'decoder' || this.position > restBytes) {
      this.moveTo(this.memory.allocate(Math.max(restBytes, this.reserveFor(restBytes))), 'decoder');
    }
  }

  /** Frees the memory reserved for bytes that have not arrived. It is allocated again when they do. */
  releaseSpare(): void {
    const usedBytes = this.end - this.position;
    // Some spare bytes are tolerated, because a large block is rounded up, so its copy would have spare bytes again.
    const toleratedBytes = usedBytes < LARGE_BULK_BYTES ? 0 : usedBytes / 4;
    if (this.spareBytes > toleratedBytes) this.moveTo(this.memory.allocate(usedBytes), 'decoder');
  }

  next(request: Request): Decoded {
    if (this.remaining === 0) {
      if (this.position === this.end) return Decoded.Incomplete;
      if (this.peek(request, this.position)) {
        this.skip(request);
        return Decoded.Command;
      }
      if (this.buffer[this.position] !== ASTERISK) return this.inline(request);
      const started = this.arrayHeader();
      if (started !== Decoded.Command) return started;
    }
    const checked = this.bulks();
    if (checked !== Decoded.Command) return checked;
    const { position, droppedBytes } = this;
    if (!request.locate(this.buffer, position, this.end))
      throw new Error('decoder: a checked command is invalid');
    this.consumedBytes += droppedBytes;
    this.droppedBytes = 0;
    this.skip(request);
    return droppedBytes === 0 ? Decoded.Command : Decoded.TooLong;
  }

  /** The position of the next command, for {@link peek}. */
  get nextPosition(): number {
    return this.position;
  }

  /** Finds a later command without consuming it. Returns false if only {@link next} can decide about it. */
  peek(request: Request, position: number): boolean {
    const maxBytes = Math.min(this.maxBulkBytes, MAX_STRING_BYTES);
    return this.authenticated && request.locate(this.buffer, position, this.end, maxBytes);
  }

  /** Consumes the next command, which {@link peek} has found. */
  skip(request: Request): void {
    this.consume(request.end - request.start);
    if (this.shared !== null) request.shareIn(this.shared);
  }

  /** Puts the command that was consumed last back into the input. */
  putBack(request: Request): void {
    this.consume(request.buffer === this.buffer ? request.start - request.end : -this.inlineBytes);
  }

  private consume(bytes: number): void {
    this.consumedBytes += bytes;
    this.position += bytes;
  }

  /** The length of the current command up to the end of the bulk string that is arriving; 0 if none is. */
  private get announcedBytes(): number {
    return this.remaining === 0 || this.bulkLength < 0 ? 0 : this.checkedBytes + this.bulkLength + 2;
  }

  private get isLargeCommand(): boolean {
    return this.announcedBytes >= Math.min(this.memory.minSharedBytes, JOIN_BYTES);
  }

  /** The length of the current command if its missing arguments are a little longer than the others; 0 between commands. */
  private get estimatedBytes(): number {
    const { argumentCount, remaining, checkedBytes } = this;
    if (remaining === 0 || remaining === argumentCount) return 0;
    return checkedBytes * (1 + (1.125 * remaining) / (argumentCount - remaining));
  }

  /**
   * The next buffer size on the way to the announced length. The last step fits the command exactly, so equal commands use equal memory,
   * however their bytes arrive.
   */
  private reserveFor(neededBytes: number): number {
    const { announcedBytes } = this;
    let sizeBytes = announcedBytes + (this.isLargeCommand ? TRAILING_BYTES : 0);
    while (
      !this.trustsLengths &&
      sizeBytes > FIRST_RESERVE_BYTES &&
      sizeBytes >= RESERVE_FACTOR * neededBytes
    )
      sizeBytes = Math.ceil(sizeBytes / RESERVE_FACTOR);
    return sizeBytes;
  }

  /** The buffer grows by a factor, because a command can be large, and a client that has to wait can send much meanwhile. */
  private makeRoom(addedBytes: number): void {
    const neededBytes = this.end - this.position + addedBytes;
    if (neededBytes <= Math.min(2 * addedBytes, JOIN_BYTES) && !this.isLargeCommand) {
      this.moveTo(freeJoinBuffers.pop() ?? allocateBytes(JOIN_BYTES), 'pool');
      return;
    }
    // A command of many large arguments must not be copied for each of them.
    const baseBytes = neededBytes > this.announcedBytes ? neededBytes : this.checkedBytes;
    const grownBytes = Math.max(1.25 * baseBytes, Math.min(2 * baseBytes, this.estimatedBytes));
    const sizeBytes = Math.max(this.reserveFor(neededBytes), Math.ceil(grownBytes));
    this.moveTo(this.memory.allocate(Math.min(sizeBytes, MAX_BUFFER_BYTES)), 'decoder');
  }

  private moveTo(target: Buffer, owner: 'pool' | 'decoder'): void {
    this.replaceBuffer(target, owner, this.buffer.copy(target, 0, this.position, this.end));
  }

  private replaceBuffer(buffer: Buffer, owner: 'caller' | 'pool' | 'decoder', end: number): void {
    if (this.owner === 'pool') freeJoinBuffers.push(this.buffer);
    else if (this.shared !== null) this.shared.release();
    else if (this.owner === 'decoder') this.memory.free(this.buffer);
    const isShared = owner === 'decoder' && buffer.length >= this.memory.minSharedBytes;
    this.shared = isShared ? new SharedBuffer(buffer, this.memory.free) : null;
    this.buffer = buffer;
    this.owner = owner;
    this.position = 0;
    this.end = end;
  }

  private fail(reason: string): Decoded {
    this.errorText = `ERR Protocol error: ${reason}`;
    return Decoded.Error;
  }

  private inline(request: Request): Decoded {
    const { buffer, position } = this;
    // Without this check a client that begins with TLS might wait for a reply forever.
    if (
      buffer[position] === TLS_HANDSHAKE &&
      position + 1 < this.end &&
      buffer[position + 1] === TLS_MAJOR_VERSION
    ) {
      this.errorText = TLS_ON_PLAIN_PORT;
      return Decoded.Error;
    }
    const end = this.find(LF, position, Math.min(this.end, position + MAX_INLINE_BYTES + 1));
    if (end < 0) return this.awaitLine(position, 'too big inline request');
    const stop = end > position && buffer[end - 1] === CR ? end - 1 : end;
    const args = splitArgs(sliceBytes(buffer, position, stop - position));
    if (args === null) return this.fail('unbalanced quotes in request');
    this.inlineBytes = end + 1 - position;
    this.consume(this.inlineBytes);
    if (args.length === 0) return Decoded.Empty;
    (this.inlineWriter ??= new CommandWriter()).clear().words(args).locate(request);
    return Decoded.Command;
  }

  private arrayHeader(): Decoded {
    const { position } = this;
    const end = this.lineEnd(position);
    if (end < 0) return this.awaitLine(position, 'too big mbulk count string');
    const count = integerIn(this.buffer, position + 1, end);
    if (Number.isNaN(count) || count > MAX_ARGUMENTS) return this.fail('invalid multibulk length');
    if (count > MAX_ARGUMENTS_UNAUTHENTICATED && !this.authenticated) {
      return this.fail('unauthenticated multibulk length');
    }
    if (count <= 0) {
      this.consume(end + 2 - position);
      return Decoded.Empty;
    }
    this.argumentCount = this.remaining = count;
    this.checkedBytes = this.correctLineEnd(end) - position;
    this.bulkLength = -1;
    return Decoded.Command;
  }

  /** Checks the bulk strings that have arrived. */
  private bulks(): Decoded {
    while (this.remaining > 0) {
      if (this.end - this.position > MAX_COMMAND_BYTES) return this.fail('too big request');
      if (this.bulkLength < 0) {
        const header = this.bulkHeader(this.position + this.checkedBytes);
        if (header !== Decoded.Command) return header;
      }
      if (this.bulkLength >= LARGE_BULK_BYTES) this.checkLargeBulk();
      const start = this.position + this.checkedBytes;
      if (this.bytesToDrop > 0)
        this.bytesToDrop -= this.drop(start, Math.min(this.bytesToDrop, this.end - start));
      if (this.bytesToDrop > 0 || start + this.bulkLength + 2 > this.end) return Decoded.Incomplete;
      this.checkedBytes = this.correctLineEnd(start + this.bulkLength) - this.position;
      this.bulkLength = -1;
      this.remaining--;
    }
    return Decoded.Command;
  }

  private bulkHeader(start: number): Decoded {
    const { buffer } = this;
    const end = this.lineEnd(start);
    if (end < 0) return this.awaitLine(start, 'too big bulk count string');
    if (buffer[start] !== DOLLAR)
      return this.fail(`expected '$', got '${String.fromCharCode(buffer[start])}'`);
    const length = integerIn(buffer, start + 1, end);
    if (!(length >= 0 && length <= this.maxBulkBytes)) return this.fail('invalid bulk length');
    if (length > MAX_BULK_UNAUTHENTICATED_BYTES && !this.authenticated) {
      return this.fail('unauthenticated bulk length');
    }
    this.bulkLength = length;
    this.checkedBytes = this.correctLineEnd(end) - this.position;
    return Decoded.Command;
  }

  /** Replaces the arriving bulk string by an empty one if it cannot be kept. Other clients may take the memory at any time. */
  private checkLargeBulk(): void {
    const { buffer, bulkLength } = this;
    const refusal =
      bulkLength > MAX_STRING_BYTES ? STRING_TOO_LONG : (this.checkBulkSize?.(bulkLength) ?? null);
    if (refusal === null) return;
    const headerEnd = this.position + this.checkedBytes;
    const shorterEnd = writeLatin1(buffer, headerEnd - `$${bulkLength}\r\n`.length, EMPTY_BULK_HEADER);
    this.checkedBytes -= this.drop(shorterEnd, headerEnd - shorterEnd);
    this.bulkLength = 0;
    this.bytesToDrop = bulkLength;
    this.errorText = refusal;
  }

  /** Removes bytes from the input, and returns their number. */
  private drop(start: number, count: number): number {
    this.buffer.copyWithin(start, start + count, this.end);
    this.end -= count;
    this.droppedBytes += count;
    return count;
  }

  /** Redis accepts any two bytes instead of a line end, but the AOF and the replicas must get CRLF. */
  private correctLineEnd(position: number): number {
    this.buffer[position] = CR;
    this.buffer[position + 1] = LF;
    return position + 2;
  }

  private awaitLine(start: number, reason: string): Decoded {
    return this.end - start > MAX_INLINE_BYTES ? this.fail(reason) : Decoded.Incomplete;
  }

  /** The position of the CR that ends a line, if the byte after it has arrived too; otherwise -1. */
  private lineEnd(start: number): number {
    return this.find(CR, start, this.end - 1);
  }

  private find(byte: number, start: number, end: number): number {
    const { buffer } = this;
    // Most lines have few bytes, so a loop is faster than indexOf.
    const near = Math.min(end, start + 32);
    for (let i = start; i < near; i++) if (buffer[i] === byte) return i;
    const found = near >= end ? -1 : buffer.subarray(near, end).indexOf(byte);
    return found < 0 ? -1 : near + found;
  }
}
