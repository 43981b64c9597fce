/** Encodes commands as RESP, one after the other, in a buffer that grows. */
import { allocateBytes, copyBytes, NO_BYTES, writeLatin1 } from './buffer-operations.js';
import {
  integerLength,
  MAX_HEADER_BYTES,
  writeHeader,
  writeInteger,
  writeLineEnd,
} from './in-buffer-numbers.js';
import { copyPayload, type Payload } from './pubsub-payload.js';
import { Request } from './request.js';
import { MAX_BUFFER_BYTES } from './string-limits.js';
import { SharedBuffer, UNSHARED_BUFFERS } from './shared-buffer.js';

const ASTERISK = 42;
const DOLLAR = 36;
const NON_BYTE_CHARACTER = /[^\0-\xff]/;
const FRAME_BYTES = MAX_HEADER_BYTES + 2;
const MIN_BUFFER_BYTES = 256;

export class CommandWriter {
  buffer = NO_BYTES;
  /** The number of bytes written. */
  length = 0;
  /** Set while a large argument has made the buffer a shared one. Other code may hold it once the commands are complete. */
  shared: SharedBuffer | null = null;
  /** The private buffer that the writer returns to after using a shared one. */
  private unshared = NO_BYTES;
  /** The length of the buffer. Reading it from a Buffer takes longer. */
  private capacity = 0;

  /** @param maxRetainedBytes a larger buffer is not kept for the next commands */
  constructor(
    private readonly maxRetainedBytes = 1024 * 1024,
    private readonly memory = UNSHARED_BUFFERS,
  ) {}

  /** Begins a command. The caller then writes exactly `count` arguments, the name first. */
  begin(count: number): this {
    this.reserve(MAX_HEADER_BYTES);
    this.length = writeHeader(this.buffer, this.length, ASTERISK, count);
    return this;
  }

  text(text: string): this {
    const at = this.beginArgument(text.length);
    this.length = writeLineEnd(this.buffer, writeLatin1(this.buffer, at, text));
    return this;
  }

  bytes(source: Buffer, start: number, end: number): this {
    const at = this.beginArgument(end - start);
    copyBytes(source, start, this.buffer, at, end - start);
    this.length = writeLineEnd(this.buffer, at + end - start);
    return this;
  }

  /** Writes one argument that consists of a prefix and a payload. */
  prefixed(prefix: string, payload: Payload): this {
    const at = this.beginArgument(prefix.length + payload.length);
    const { buffer } = this;
    this.length = writeLineEnd(buffer, copyPayload(payload, buffer, writeLatin1(buffer, at, prefix)));
    return this;
  }

  integer(value: number): this {
    const length = integerLength(value);
    const at = this.beginArgument(length);
    this.length = writeLineEnd(this.buffer, writeInteger(this.buffer, at, value, length));
    return this;
  }

  /** Copies the arguments of a request from one index up to but not including another one. The name cannot be copied. */
  copy(request: Request, from: number, to = from + 1): this {
    return from >= to
      ? this
      : this.raw(request.buffer, request.endOf(from - 1) + 2, request.endOf(to - 1) + 2);
  }

  /** Writes a whole command. */
  words(words: readonly string[]): this {
    this.begin(words.length);
    for (const word of words) this.text(word);
    return this;
  }

  /** Copies bytes that are encoded already. */
  raw(source: Buffer, start: number, end: number): this {
    this.reserve(end - start);
    copyBytes(source, start, this.buffer, this.length, end - start);
    this.length += end - start;
    return this;
  }

  /** Makes a request of the command that was written at a position. It is valid until {@link clear}. */
  locate(request: Request, start = 0): Request {
    if (!request.locate(this.buffer, start, this.length))
      throw new Error('command writer: the command is incomplete');
    return request;
  }

  clear(): this {
    this.length = 0;
    if (this.shared !== null) this.moveTo(this.unshared, null);
    if (this.capacity <= this.maxRetainedBytes) return this;
    this.buffer = NO_BYTES;
    this.capacity = 0;
    return this;
  }

  private beginArgument(length: number): number {
    this.reserve(length + FRAME_BYTES);
    return writeHeader(this.buffer, this.length, DOLLAR, length);
  }

  private reserve(count: number): void {
    if (this.length + count > this.capacity) this.grow(this.length + count);
  }

  private grow(neededBytes: number): void {
    const doubled = Math.min(2 * this.capacity, MAX_BUFFER_BYTES);
    const sizeBytes = Math.max(neededBytes + MIN_BUFFER_BYTES, doubled);
    if (this.shared === null && neededBytes - this.length < this.memory.minSharedBytes)
      return this.moveTo(allocateBytes(sizeBytes), null);
    const shared = SharedBuffer.allocate(this.memory, sizeBytes);
    if (this.shared === null) this.unshared = this.buffer;
    this.moveTo(shared.bytes, shared);
  }

  private moveTo(buffer: Buffer, shared: SharedBuffer | null): void {
    copyBytes(this.buffer, 0, buffer, 0, this.length);
    this.shared?.release();
    this.shared = shared;
    if (shared === null) this.unshared = NO_BYTES;
    this.buffer = buffer;
    this.capacity = buffer.length;
  }
}

const scratch = new CommandWriter();

export function encodeCommands(commands: readonly (readonly string[])[]): Buffer {
  for (const command of commands) scratch.words(command);
  const bytes = Buffer.from(scratch.buffer.subarray(0, scratch.length));
  scratch.clear();
  return bytes;
}

/**
 * Encodes one command whose arguments may come from outside the server.
 * @throws RangeError if an argument has characters above 0xff, so is text that was not converted to bytes
 */
export function encodeCommand(args: readonly string[]): Buffer {
  if (args.some((arg) => NON_BYTE_CHARACTER.test(arg)))
    throw new RangeError('arguments are byte strings, one character per byte');
  return encodeCommands([args]);
}

/** Builds a request from at least one argument. The request stays valid. */
export function requestOf(words: readonly string[]): Request {
  const request = new CommandWriter().words(words).locate(new Request());
  request.isKept = true;
  return request;
}
