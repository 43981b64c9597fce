/**
 * Makes requests of the arguments of redis.call. Copying characters out of strings costs more than many commands do. Most
 * arguments are constants or the same keys as in the last such call, so only those that differ from it are written.
 */
import { allocateBytes, writeLatin1 } from '../../base/resp/byte-ranges.js';
import {
  integerLength,
  LONGEST_FORMATTED_DOUBLE,
  LONGEST_HEADER_BYTES,
  writeHeader,
  writeInteger,
  writeLineEnd,
} from '../../base/resp/number-bytes.js';
import { Request } from '../../base/resp/request.js';
import type { CommandTable } from '../server/dispatch/command-table.js';
import type { Command } from '../server/dispatch/command.js';
import { interned } from './lua/strings.js';
import type { LuaValue } from './lua/value.js';
import { argumentBytes } from './result-writer.js';

const ASTERISK = 42;
const DOLLAR = 36;
const LINE_END_BYTES = 2;
/** The header and the line end of the longest string. */
const FRAME_BYTES = '$536870912\r\n\r\n'.length;
const LARGEST_KEPT_BYTES = 1024 * 1024;
/** These limit the memory of the remembered calls. */
const REMEMBERED_CALL_BYTES = 1024;
const MOST_REMEMBERED_CALLS = 512;

/** The most bytes that the request of these values takes, or -1 if one is neither a string nor a number. */
export function mostCallBytes(values: readonly LuaValue[], from: number, count: number): number {
  let bytes = LONGEST_HEADER_BYTES + count * FRAME_BYTES;
  for (let i = from; i < from + count; i++) {
    const value = values[i];
    if (typeof value === 'string') bytes += value.length;
    else if (typeof value === 'number') bytes += LONGEST_FORMATTED_DOUBLE;
    else return -1;
  }
  return bytes;
}

/** A request that is written again and again. */
export class EncodedCall {
  readonly request = new Request();
  /** The entry for the first argument in the table of commands. Commands are renamed only at the start. */
  named: Command | undefined = undefined;
  private readonly buffer: Buffer;
  /** The arguments that the buffer has, or null if they are not remembered. */
  private readonly words: LuaValue[] | null;

  /** @param remembers only for calls that all have the same name and number of arguments */
  constructor(
    readonly capacityBytes: number,
    remembers: boolean,
  ) {
    this.buffer = allocateBytes(capacityBytes);
    this.words = remembers ? [] : null;
  }

  write(values: readonly LuaValue[], from: number, count: number): void {
    const { request, buffer, words } = this;
    // An argument of another length moves all that follow.
    let isInPlace = words !== null && words.length === count;
    let at = isInPlace ? 0 : writeHeader(buffer, 0, ASTERISK, count);
    for (let index = 0; index < count; index++) {
      const value = values[from + index];
      if (words !== null) {
        if (isInPlace && words[index] === value) continue;
        words[index] = value;
      }
      const word = typeof value === 'string' ? value : wordOf(value as number);
      const length = typeof word === 'string' ? word.length : integerLength(word);
      if (isInPlace && length !== request.lengthOf(index)) {
        isInPlace = false;
        at = request.endOf(index - 1) + LINE_END_BYTES;
      }
      if (!isInPlace) {
        at = writeHeader(buffer, at, DOLLAR, length);
        request.setArgument(index, at, at + length);
        at = writeLineEnd(buffer, at + length);
      }
      if (typeof word === 'string') writeLatin1(buffer, request.startOf(index), word);
      else writeInteger(buffer, request.startOf(index), word, length);
    }
    request.setCommand(buffer, 0, isInPlace ? request.end : at, count);
  }
}

export class CallEncoder {
  /** By name and number of arguments. Names are mostly constants, which V8 finds without reading their characters. */
  private readonly remembered = new Map<LuaValue, (EncodedCall | undefined)[]>();
  private rememberedCount = 0;
  /** For calls that are not remembered. */
  private other = new EncodedCall(0, false);

  constructor(private readonly commands: Pick<CommandTable, 'findRequested'>) {}

  /**
   * The result is valid until the next call.
   * @param mostBytes the result of {@link mostCallBytes}
   */
  encode(values: readonly LuaValue[], from: number, count: number, mostBytes: number): EncodedCall {
    const call = mostBytes <= REMEMBERED_CALL_BYTES ? this.remembered.get(values[from])?.[count] : undefined;
    if (call === undefined) return this.encodeOther(values, from, count, mostBytes);
    call.write(values, from, count);
    return call;
  }

  /** Lets go of a large buffer. */
  clear(): void {
    if (this.other.capacityBytes <= LARGEST_KEPT_BYTES) return;
    // The client still has the request.
    this.other.request.clear();
    this.other = new EncodedCall(0, false);
  }

  private encodeOther(
    values: readonly LuaValue[],
    from: number,
    count: number,
    mostBytes: number,
  ): EncodedCall {
    if (mostBytes > this.other.capacityBytes)
      this.other = new EncodedCall(Math.max(mostBytes, Math.min(2 * mostBytes, LARGEST_KEPT_BYTES)), false);
    const { other } = this;
    other.write(values, from, count);
    other.named = this.commands.findRequested(other.request);
    const name = values[from];
    const hasRoom = mostBytes <= REMEMBERED_CALL_BYTES && this.rememberedCount < MOST_REMEMBERED_CALLS;
    if (hasRoom && other.named !== undefined && typeof name === 'string')
      this.remember(name, count, other.named);
    return other;
  }

  private remember(name: string, count: number, named: Command): void {
    const byCount = this.remembered.get(name) ?? [];
    this.remembered.set(interned(name), byCount);
    const call = (byCount[count] = new EncodedCall(REMEMBERED_CALL_BYTES, true));
    call.named = named;
    this.rememberedCount++;
  }
}

/** A safe integer is written without a string. The addition turns -0 into 0. */
function wordOf(value: number): string | number {
  return Number.isSafeInteger(value) ? value + 0 : argumentBytes(value)!;
}
