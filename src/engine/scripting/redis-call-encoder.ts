/**
 * Makes requests of the arguments of redis.call. Copying characters out of strings costs more than many commands do. Most
 * arguments are constants or the same keys as in the last call from the same place in the script, so only the others are written.
 */
import { allocateBytes, NO_BYTES, writeLatin1 } from '../../base/resp/buffer-operations.js';
import {
  integerLength,
  MAX_FORMATTED_DOUBLE_LENGTH,
  MAX_HEADER_BYTES,
  writeHeader,
  writeInteger,
  writeLineEnd,
} from '../../base/resp/in-buffer-numbers.js';
import { Request } from '../../base/resp/request.js';
import { SharedBuffer, type BufferSource } from '../../base/resp/shared-buffer.js';
import type { CommandTable } from '../server/dispatch/command-table.js';
import type { Command } from '../server/dispatch/command.js';
import { ForwardedArgument } from './forwarded-argument.js';
import { noValues, type LuaValue } from './lua/value.js';
import { argumentBytes } from './result-writer.js';

const ASTERISK = 42;
const DOLLAR = 36;
const LINE_END_BYTES = 2;
/** The header and the line end of the longest string. */
const FRAME_BYTES = '$536870912\r\n\r\n'.length;
/** These limit the memory of the cached calls. A size that is a power of two would make the calls compete for cache lines. */
const REMEMBERED_CALL_BYTES = 1088;
const MAX_REMEMBERED_CALLS = 512;
/** Calls share buffers, because the objects of each separate buffer would cause further cache misses. */
const CALLS_PER_PAGE = 32;
/** One argument for each bit of a positive V8 small integer. */
const MAX_COMPARED_ARGS = 30;
/** An argument that has changed will probably change again, so it is not compared for up to this many calls. */
const UNCOMPARED_CALLS = 64;

/** The maximum size of the request for these values, or -1 if one is neither a string nor a number. */
export function maxCallBytes(values: readonly LuaValue[], from: number, count: number): number {
  let bytes = MAX_HEADER_BYTES + count * FRAME_BYTES;
  for (let i = from; i < from + count; i++) {
    const value = values[i];
    if (typeof value === 'string') bytes += value.length;
    else if (typeof value === 'number') bytes += MAX_FORMATTED_DOUBLE_LENGTH;
    else if (value instanceof ForwardedArgument) bytes += value.bytes.length;
    else return -1;
  }
  return bytes;
}

/** A request that is written again and again. */
export class EncodedCall {
  readonly request = new Request();
  /** The entry for the first argument in the table of commands. Commands are renamed only at the start. */
  named: Command | undefined = undefined;
  /** The first arguments in the buffer, unless their bits in {@link changing} are set. */
  private readonly args = noValues();
  private changing = 0;
  private calls = 0;

  /** @param comparedArgs how many arguments are remembered */
  constructor(
    readonly buffer: Buffer,
    private readonly start: number,
    private readonly comparedArgs: number,
  ) {}

  /** Returns false if the name is known to be that of the last call. */
  write(values: readonly LuaValue[], from: number, count: number): boolean {
    const { request, buffer, start, args, comparedArgs } = this;
    // An argument of another length moves all that follow.
    let isInPlace = request.count === count;
    let at = isInPlace ? start : writeHeader(buffer, start, ASTERISK, count);
    const remembers = !isInPlace || ++this.calls === UNCOMPARED_CALLS;
    let changing = isInPlace && comparedArgs > 0 ? this.changing : -1;
    for (let index = 0; index < count; index++) {
      const value = values[from + index];
      if (index < comparedArgs && (changing & (1 << index)) === 0) {
        if (!isSameArg(value, args[index])) changing |= 1 << index;
        else if (isInPlace) continue;
      }
      const word = typeof value === 'string' ? value : argOf(value as number | ForwardedArgument);
      const length = typeof word === 'number' ? integerLength(word) : word.length;
      if (isInPlace && length !== request.lengthOf(index)) {
        isInPlace = false;
        at =
          index === 0
            ? writeHeader(buffer, start, ASTERISK, count)
            : request.endOf(index - 1) + LINE_END_BYTES;
      }
      if (!isInPlace) {
        at = writeHeader(buffer, at, DOLLAR, length);
        request.setArgument(index, at, at + length);
        at = writeLineEnd(buffer, at + length);
      }
      const to = request.startOf(index);
      if (typeof word === 'number') writeInteger(buffer, to, word, length);
      else if (typeof word === 'string') writeLatin1(buffer, to, word);
      else word.copy(buffer, to);
    }
    request.setCommand(buffer, start, isInPlace ? request.end : at, count);
    this.changing = changing;
    if (remembers) this.remember(values, from, Math.min(count, comparedArgs));
    return (changing & 1) !== 0;
  }

  private remember(values: readonly LuaValue[], from: number, count: number): void {
    for (let index = 0; index < count; index++) this.args[index] = values[from + index];
    this.changing = this.calls = 0;
  }
}

export class RedisCallEncoder {
  /** The cached calls, by call site. */
  private readonly remembered = new Array<EncodedCall | null>(MAX_REMEMBERED_CALLS).fill(null);
  private page = NO_BYTES;
  private pageUsedBytes = 0;
  /** For calls that are not remembered. */
  private other = new EncodedCall(NO_BYTES, 0, 0);
  /** The last large call. It has a buffer of its own, which can become a value. */
  private large: { readonly call: EncodedCall; readonly shared: SharedBuffer } | null = null;

  constructor(
    private readonly commands: Pick<CommandTable, 'findRequested'>,
    private readonly memory: BufferSource,
  ) {}

  /**
   * Encodes a call. The result is valid until the next call.
   * @param maxBytes the result of {@link maxCallBytes}
   * @param site any number that similar calls share
   */
  encode(
    values: readonly LuaValue[],
    from: number,
    count: number,
    maxBytes: number,
    site: number,
  ): EncodedCall {
    if (maxBytes >= this.memory.minSharedBytes) return this.encodeLarge(values, from, count, maxBytes);
    const call =
      maxBytes <= REMEMBERED_CALL_BYTES
        ? (this.remembered[site % MAX_REMEMBERED_CALLS] ??= this.newCall())
        : this.otherFor(maxBytes);
    if (call.write(values, from, count)) call.named = this.commands.findRequested(call.request);
    return call;
  }

  clear(): void {
    if (this.large === null) return;
    // The request is cleared, because the client still refers to it.
    this.large.call.request.clear();
    this.large.shared.release();
    this.large = null;
  }

  private encodeLarge(
    values: readonly LuaValue[],
    from: number,
    count: number,
    maxBytes: number,
  ): EncodedCall {
    this.clear();
    const shared = SharedBuffer.allocate(this.memory, maxBytes);
    const call = new EncodedCall(shared.bytes, 0, 0);
    this.large = { call, shared };
    call.write(values, from, count);
    call.request.shareIn(shared);
    call.named = this.commands.findRequested(call.request);
    return call;
  }

  private newCall(): EncodedCall {
    if (this.pageUsedBytes === this.page.length) {
      this.page = allocateBytes(CALLS_PER_PAGE * REMEMBERED_CALL_BYTES);
      this.pageUsedBytes = 0;
    }
    const start = this.pageUsedBytes;
    this.pageUsedBytes += REMEMBERED_CALL_BYTES;
    return new EncodedCall(this.page, start, MAX_COMPARED_ARGS);
  }

  private otherFor(maxBytes: number): EncodedCall {
    if (maxBytes > this.other.buffer.length) this.other = new EncodedCall(allocateBytes(2 * maxBytes), 0, 0);
    return this.other;
  }
}

/** V8 compares without a call only where it has seen a single type. */
function isSameArg(value: LuaValue, other: LuaValue): boolean {
  if (typeof value === 'string') return typeof other === 'string' && value === other;
  return typeof other === 'number' && value === other;
}

/** A safe integer is written without a string. The addition turns -0 into 0. */
function argOf(value: number | ForwardedArgument): string | number | Buffer {
  if (typeof value !== 'number') return value.bytes;
  return Number.isSafeInteger(value) ? value + 0 : argumentBytes(value)!;
}
