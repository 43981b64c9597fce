/** `cjson.decode`, with the error texts of the original library. */
import { bytesFromText } from '../../../base/resp/ascii.js';
import { scratchBytesOf, writeLatin1 } from '../../../base/resp/buffer-operations.js';
import { doubleIn } from '../../../base/resp/in-buffer-numbers.js';
import { sliceBytes } from '../../../base/resp/bytes-to-string.js';
import { LuaRuntimeError } from '../lua/error.js';
import type { Machine } from '../lua/machine.js';
import { hexNumber } from '../lua/numbers.js';
import { isStackOverflow } from '../lua/stack-overflow.js';
import { STRING_BYTES } from '../lua/strings.js';
import { LuaTable } from '../lua/table.js';
import type { LuaValue, Userdata } from '../lua/value.js';
import { Json } from './json-characters.js';
import { ARRAY_MARK, type JsonSettings } from './json-settings.js';

const STRICT_NUMBER = /-?(?:0|[1-9][0-9]*)(?:\.[0-9]*)?(?:[eE][-+]?[0-9]+)?/y;
const LAX_NUMBER =
  /-?(?:0[xX]([0-9a-fA-F]+)|inf(?:inity)?|nan|(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][-+]?[0-9]+)?)/iy;
const INVALID_NUMBER = /^(?:inf|nan)/i;
const MAX_PLAIN_NUMBER_LENGTH = 20;
/** Returned instead of a character after the end of the text. */
const END = -1;
/** The letters after a backslash, and the characters that they stand for. */
const ESCAPE_LETTERS = '"\\/bfnrt';
const ESCAPED = '"\\/\b\f\n\r\t';

const PUNCTUATION: ReadonlyMap<number, string> = new Map([
  [Json.ObjectBegin, 'T_OBJ_BEGIN'],
  [Json.ObjectEnd, 'T_OBJ_END'],
  [Json.ArrayBegin, 'T_ARR_BEGIN'],
  [Json.ArrayEnd, 'T_ARR_END'],
  [Json.Colon, 'T_COLON'],
  [Json.Comma, 'T_COMMA'],
  [END, 'T_END'],
]);

/** The parameters named `expected` are for the error text, in case the next token is invalid. */
export class JsonDecoder {
  /** A copy of the text, because bytes are faster to read than characters. Strings are unescaped in place. */
  private readonly bytes: Buffer;
  private readonly end: number;
  private position = 0;
  private depth = 0;

  constructor(
    private readonly machine: Machine,
    private readonly text: string,
    private readonly settings: JsonSettings,
    private readonly nullValue: Userdata,
  ) {
    this.bytes = scratchBytesOf(text);
    this.end = text.length;
  }

  decode(): LuaValue {
    if (this.end >= 2 && (this.bytes[0] === 0 || this.bytes[1] === 0)) {
      throw new LuaRuntimeError('JSON parser does not support UTF-16 or UTF-32');
    }
    try {
      const value = this.readValue();
      if (this.peek() !== END) this.failAtToken('the end');
      return value;
    } catch (error) {
      throw isStackOverflow(error) ? this.depthError() : error;
    }
  }

  private readValue(): LuaValue {
    this.machine.checkAllocations();
    const code = this.peek();
    if (code === Json.ObjectBegin) return this.readObject();
    return code === Json.ArrayBegin ? this.readArray() : this.readScalar(code, 'value');
  }

  private readObject(): LuaTable {
    this.descend();
    const table = new LuaTable(this.machine.heap);
    if (!this.accept(Json.ObjectEnd)) {
      do {
        if (this.peek() !== Json.Quote) this.failAtToken('object key string');
        const key = this.readString('object key string');
        if (!this.accept(Json.Colon)) this.failAtToken('colon');
        table.set(key, this.readValue());
      } while (this.accept(Json.Comma));
      if (!this.accept(Json.ObjectEnd)) this.failAtToken('comma or object end');
    }
    this.depth--;
    return table;
  }

  private readArray(): LuaTable {
    this.descend();
    const table = new LuaTable(this.machine.heap);
    if (this.settings.marksArrays) {
      table.metatable = new LuaTable(this.machine.heap);
      table.metatable.set(ARRAY_MARK, true);
      table.metatable.isReadOnly = true;
    }
    if (!this.accept(Json.ArrayEnd)) {
      do table.append(this.readValue());
      while (this.accept(Json.Comma));
      if (!this.accept(Json.ArrayEnd)) this.failAtToken('comma or array end');
    }
    this.depth--;
    return table;
  }

  private descend(): void {
    this.position++;
    if (++this.depth > this.settings.decodeMaxDepth) throw this.depthError();
  }

  private depthError(): LuaRuntimeError {
    return new LuaRuntimeError(
      `Found too many nested data structures (${this.depth}) at character ${this.position}`,
    );
  }

  private fail(expected: string, found: string, position = this.position): never {
    throw new LuaRuntimeError(`Expected ${expected} but found ${found} at character ${position + 1}`);
  }

  private failAtToken(expected: string): never {
    const code = this.peek();
    const start = this.position;
    const type = typeof this.readScalar(code, expected);
    this.fail(expected, type === 'object' ? 'T_NULL' : `T_${type.toUpperCase()}`, start);
  }

  /** Skips spaces, and returns the first character of the next token. */
  private peek(): number {
    for (; this.position < this.end; this.position++) {
      const code = this.bytes[this.position];
      if (!isBlank(code)) return code;
    }
    return END;
  }

  private accept(code: Json): boolean {
    if (this.peek() !== code) return false;
    this.position++;
    return true;
  }

  private acceptWord(word: string): boolean {
    const { bytes, position } = this;
    if (position + word.length > this.end) return false;
    for (let i = 0; i < word.length; i++) if (bytes[position + i] !== word.charCodeAt(i)) return false;
    this.position += word.length;
    return true;
  }

  private readScalar(code: number, expected: string): LuaValue {
    if (code === Json.Quote) return this.readString(expected);
    if (code === Json.Minus || isDigit(code)) return this.readNumber(expected);
    if (this.acceptWord('true')) return true;
    if (this.acceptWord('false')) return false;
    if (this.acceptWord('null')) return this.nullValue;
    const { text, position } = this;
    if (this.settings.decodesInvalidNumbers && INVALID_NUMBER.test(text.slice(position, position + 3)))
      return this.matchNumber(expected);
    return this.fail(expected, PUNCTUATION.get(code) ?? 'invalid token');
  }

  /** A short number without an exponent and without leading zeros needs no pattern. */
  private readNumber(expected: string): number {
    const { bytes, position } = this;
    const first = bytes[position] === Json.Minus ? position + 1 : position;
    const point = this.digitsEnd(first);
    const end = point < this.end && bytes[point] === Json.Point ? this.digitsEnd(point + 1) : point;
    const isPlain = point === first + 1 || (point > first && bytes[first] !== Json.Zero);
    if (!isPlain || end - position > MAX_PLAIN_NUMBER_LENGTH || (end < this.end && !endsValue(bytes[end])))
      return this.matchNumber(expected);
    this.position = end;
    return doubleIn(bytes, position, end);
  }

  private digitsEnd(start: number): number {
    let at = start;
    while (at < this.end && isDigit(this.bytes[at])) at++;
    return at;
  }

  private matchNumber(expected: string): number {
    const pattern = this.settings.decodesInvalidNumbers ? LAX_NUMBER : STRICT_NUMBER;
    pattern.lastIndex = this.position;
    const match = pattern.exec(this.text);
    if (match === null) this.fail(expected, 'invalid number');
    this.position += match[0].length;
    return numberFrom(match[0], match[1]);
  }

  private readString(expected: string): string {
    const { bytes, end } = this;
    const start = this.position + 1;
    let at = start;
    while (at < end && bytes[at] !== Json.Quote && bytes[at] !== Json.Backslash) at++;
    this.position = at;
    const length = (at < end && bytes[at] === Json.Quote ? at : this.unescapeRest(expected)) - start;
    this.position++;
    this.machine.account(STRING_BYTES + length);
    return sliceBytes(bytes, start, length);
  }

  /** Reads up to the closing quote. Returns the end of the unescaped bytes. */
  private unescapeRest(expected: string): number {
    const { bytes, end } = this;
    for (let to = this.position; this.position < end;) {
      const code = bytes[this.position];
      if (code === Json.Quote) return to;
      if (code === Json.Backslash) to = writeLatin1(bytes, to, this.readEscape(expected));
      else bytes[to++] = bytes[this.position++];
    }
    return this.fail(expected, 'unexpected end of string');
  }

  private readEscape(expected: string): string {
    const letter = this.text.charAt(this.position + 1);
    if (letter === 'u') return this.readUnicode() ?? this.fail(expected, 'invalid unicode escape code');
    const index = letter === '' ? -1 : ESCAPE_LETTERS.indexOf(letter);
    if (index < 0) this.fail(expected, 'invalid escape code');
    this.position += 2;
    return ESCAPED[index];
  }

  private readUnicode(): string | null {
    const first = this.codeUnit(this.position);
    if (first === null) return null;
    if (first < 0xd800 || first > 0xdfff) {
      this.position += 6;
      return bytesFromText(String.fromCharCode(first));
    }
    const second = this.codeUnit(this.position + 6);
    if (first > 0xdbff || second === null || second < 0xdc00 || second > 0xdfff) return null;
    this.position += 12;
    return bytesFromText(String.fromCharCode(first, second));
  }

  private codeUnit(position: number): number | null {
    const match = /^\\u([0-9a-fA-F]{4})/.exec(this.text.slice(position, position + 6));
    return match === null ? null : parseInt(match[1], 16);
  }
}

function isDigit(code: number): boolean {
  return code >= Json.Zero && code <= Json.Nine;
}

function endsValue(code: number): boolean {
  return code === Json.Comma || code === Json.ObjectEnd || code === Json.ArrayEnd || isBlank(code);
}

function isBlank(code: number): boolean {
  return code <= 32 && (code === 32 || code === 9 || code === 10 || code === 13);
}

function numberFrom(text: string, hexDigits: string | undefined): number {
  const sign = text.startsWith('-') ? -1 : 1;
  if (hexDigits !== undefined) return sign * hexNumber(hexDigits);
  const magnitude = sign < 0 ? text.slice(1) : text;
  if (/^inf/i.test(magnitude)) return sign * Infinity;
  return /^nan/i.test(magnitude) ? NaN : sign * Number(magnitude);
}
