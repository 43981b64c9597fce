/** `cjson.encode`. */
import { byteAt, writeLatin1 } from '../../../base/resp/buffer-operations.js';
import { MAX_FORMATTED_DOUBLE_LENGTH, writeDouble } from '../../../base/resp/in-buffer-numbers.js';
import { ByteStringBuilder, outputBytes } from '../lua/byte-string-builder.js';
import { LuaRuntimeError } from '../lua/error.js';
import type { Machine } from '../lua/machine.js';
import { formatGeneral, isShortDecimal } from '../lua/numbers.js';
import { isStackOverflow } from '../lua/stack-overflow.js';
import { LuaTable } from '../lua/table.js';
import { typeName, Userdata, type LuaValue } from '../lua/value.js';
import { Json } from './json-characters.js';
import { ARRAY_MARK, type JsonSettings } from './json-settings.js';

const NEEDS_ESCAPE = /[\0-\x1f"\\/\x7f]/;
/** For a longer string a search and a copy in C++ are faster than a loop. */
const SHORT_STRING_BYTES = 48;
const MAX_ESCAPE_BYTES = 6;
/** Redis keeps an array index in an `int`, so a table with a larger key, such as a time in milliseconds, becomes an object. */
const MAX_INDEX = 2 ** 31 - 1;
const ESCAPE_BATCH_LENGTH = 1024;
const SHORT_ESCAPES: Readonly<Record<string, string | undefined>> = {
  '\b': '\\b',
  '\t': '\\t',
  '\n': '\\n',
  '\f': '\\f',
  '\r': '\\r',
  '"': '\\"',
  '\\': '\\\\',
  '/': '\\/',
};
/** The escape sequence for each byte; null for a byte that needs none. */
const ESCAPES = Array.from({ length: 256 }, (_, code) => escapeOf(String.fromCharCode(code)));

export class JsonEncoder {
  private depth = 0;
  private readonly output: ByteStringBuilder;

  constructor(
    machine: Machine,
    private readonly settings: JsonSettings,
  ) {
    this.output = new ByteStringBuilder(machine);
  }

  encode(value: LuaValue): string {
    try {
      this.write(value);
    } catch (error) {
      throw isStackOverflow(error) ? this.depthError() : error;
    }
    return this.output.finish();
  }

  private write(value: LuaValue): void {
    if (typeof value === 'string') this.string(value);
    else if (typeof value === 'number') this.number(value);
    else if (value instanceof LuaTable) this.table(value);
    else this.output.add(literalOf(value));
  }

  private string(text: string): void {
    const { output } = this;
    const { length } = text;
    output.addByte(Json.Quote);
    if (length > SHORT_STRING_BYTES && !NEEDS_ESCAPE.test(text)) output.add(text);
    else
      for (let at = 0; at < length; at += ESCAPE_BATCH_LENGTH)
        this.escape(text, at, Math.min(length, at + ESCAPE_BATCH_LENGTH));
    output.addByte(Json.Quote);
  }

  private escape(text: string, start: number, end: number): void {
    let to = this.output.reserve((end - start) * MAX_ESCAPE_BYTES);
    for (let at = start; at < end; at++) {
      const code = byteAt(text, at) & 0xff;
      const escape = ESCAPES[code];
      if (escape === null) outputBytes[to++] = code;
      else to = writeLatin1(outputBytes, to, escape);
    }
    this.output.end = to;
  }

  private number(value: number): void {
    const { output } = this;
    const { numberPrecision, encodesInvalidNumbers } = this.settings;
    if (isShortDecimal(value) && numberPrecision >= 14)
      output.end = writeDouble(outputBytes, output.reserve(MAX_FORMATTED_DOUBLE_LENGTH), value);
    else if (Number.isFinite(value) || encodesInvalidNumbers === true)
      output.add(formatGeneral(value, numberPrecision));
    else if (encodesInvalidNumbers === 'null') output.add('null');
    else throw new LuaRuntimeError('Cannot serialise number: must not be NaN or Inf');
  }

  private depthError(): LuaRuntimeError {
    return new LuaRuntimeError(`Cannot serialise, excessive nesting (${this.depth})`);
  }

  private table(table: LuaTable): void {
    if (++this.depth > this.settings.encodeMaxDepth) throw this.depthError();
    const mark = table.metatable?.get(ARRAY_MARK);
    const isMarked = mark !== undefined && mark !== false;
    const length = isMarked ? table.length : this.arrayLength(table);
    if (isMarked || length > 0) this.array(table, length);
    else this.object(table);
    this.depth--;
  }

  /** The length of a table that is encoded as an array; -1 for an object. */
  private arrayLength(table: LuaTable): number {
    let max = 0;
    let count = 0;
    for (let at = table.nextOccupied(0); at !== -1; at = table.nextOccupied(at + 1)) {
      const key = table.keyAt(at);
      if (typeof key !== 'number' || !Number.isInteger(key) || key < 1 || key > MAX_INDEX) return -1;
      max = Math.max(max, key);
      count++;
    }
    const { sparseRatio, sparseSafe, convertsSparse } = this.settings;
    if (sparseRatio > 0 && max > count * sparseRatio && max > sparseSafe) {
      if (!convertsSparse) throw new LuaRuntimeError('Cannot serialise table: excessively sparse array');
      return -1;
    }
    return max;
  }

  private array(table: LuaTable, length: number): void {
    const { output } = this;
    output.addByte(Json.ArrayBegin);
    for (let i = 1; i <= length; i++) {
      if (i > 1) output.addByte(Json.Comma);
      this.write(table.get(i));
    }
    output.addByte(Json.ArrayEnd);
  }

  private object(table: LuaTable): void {
    const { output } = this;
    output.addByte(Json.ObjectBegin);
    const first = table.nextOccupied(0);
    for (let at = first; at !== -1; at = table.nextOccupied(at + 1)) {
      if (at !== first) output.addByte(Json.Comma);
      this.key(table.keyAt(at));
      output.addByte(Json.Colon);
      this.write(table.valueAt(at));
    }
    output.addByte(Json.ObjectEnd);
  }

  private key(key: LuaValue): void {
    if (typeof key === 'string') return this.string(key);
    if (typeof key !== 'number')
      throw new LuaRuntimeError(`Cannot serialise ${typeName(key)}: table key must be a number or string`);
    this.output.addByte(Json.Quote);
    this.number(key);
    this.output.addByte(Json.Quote);
  }
}

function literalOf(value: LuaValue): string {
  if (typeof value === 'boolean') return value ? 'true' : 'false';
  if (value === undefined || value instanceof Userdata) return 'null';
  throw new LuaRuntimeError(`Cannot serialise ${typeName(value)}: type not supported`);
}

function escapeOf(character: string): string | null {
  if (!NEEDS_ESCAPE.test(character)) return null;
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
