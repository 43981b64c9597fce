/**
 * Text operations on byte strings: JavaScript strings with one latin1 character per byte.
 *
 * JavaScript's own `toLowerCase`, `trim`, `Number`, `\s` and `/i` follow Unicode and would change bytes such as 0xB5,
 * 0xDF or 0xA0. Bytes from clients must therefore use only the functions of this file and of numbers.ts.
 */
import { encodeUnescaping } from '../platform/surrogate-escape.js';
import { StringBuilder } from './string-builder.js';

const UPPER_A = 65;
const UPPER_Z = 90;
const LOWER_A = 97;
const LOWER_Z = 122;
const CASE_BIT = 32;
const NOT_ASCII = /[^\0-\x7f]/;
/** Matches characters above 0xff, which text from a file or from the embedding API may have. */
const WIDE_CHARACTER = /[^\0-\xff]/;

/** A limit, because V8 aborts the process when an array grows to a few times this length. */
const MAX_SPLIT_ARGS = 2 ** 24;

/** Strings longer than this are quoted in a buffer. */
const MAX_CONCATENATED_LENGTH = 1024;
/** The length of `\xHH`. */
const MAX_QUOTED_BYTE_LENGTH = 4;

/** Returns the same string if nothing changes. */
export function toLowerAscii(text: string): string {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code >= UPPER_A && code <= UPPER_Z) return withOtherCase(text, UPPER_A, UPPER_Z);
  }
  return text;
}

export function toUpperAscii(text: string): string {
  return withOtherCase(text, LOWER_A, LOWER_Z);
}

/** Changes the case of the letters in a range of codes. */
function withOtherCase(text: string, first: number, last: number): string {
  // JavaScript's own conversion is exact for ASCII.
  if (!NOT_ASCII.test(text)) return first === LOWER_A ? text.toUpperCase() : text.toLowerCase();
  const bytes = Buffer.from(text, WIDE_CHARACTER.test(text) ? 'utf16le' : 'latin1');
  const step = bytes.length / text.length;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code >= first && code <= last) bytes[i * step] = code ^ CASE_BIT;
  }
  return bytes.toString(step === 1 ? 'latin1' : 'utf16le');
}

/** Compares with a lower-case ASCII word, ignoring the case of A-Z in `text`. Allocates nothing. */
export function isWord(text: string, lowerCaseWord: string): boolean {
  if (text.length !== lowerCaseWord.length) return false;
  for (let i = 0; i < text.length; i++) {
    let code = text.charCodeAt(i);
    if (code >= UPPER_A && code <= UPPER_Z) code += 32;
    if (code !== lowerCaseWord.charCodeAt(i)) return false;
  }
  return true;
}

/** Replaces line breaks by spaces, for a reply of one line. */
export function withoutLineBreaks(text: string): string {
  if (!/[\r\n]/.test(text)) return text;
  return new StringBuilder().addReplaced(text, /[\r\n]/g, () => ' ').finish();
}

/** Orders two byte strings as memcmp does. */
export function compareBytes(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/**
 * Encodes text from outside (files, arguments, the embedding API) as UTF-8, one character per byte. Bytes of an argument that
 * were not UTF-8 are restored.
 */
export function bytesFromText(text: string): string {
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) > 0x7f) return encodeUnescaping(text);
  }
  return text;
}

/** Decodes bytes as UTF-8 for display. Malformed sequences become replacement characters. */
export function textFromBytes(bytes: string): string {
  for (let i = 0; i < bytes.length; i++) {
    if (bytes.charCodeAt(i) > 0x7f) return Buffer.from(bytes, 'latin1').toString('utf8');
  }
  return bytes;
}

/**
 * Quotes bytes as Redis does in MONITOR, SLOWLOG and error texts: printable ASCII stays, other bytes become \n, \r,
 * \t, \a, \b or \xHH.
 */
export function quoteBytes(bytes: string): string {
  if (bytes.length > MAX_CONCATENATED_LENGTH) return quoteLongBytes(bytes);
  let out = '"';
  for (let i = 0; i < bytes.length; i++) out += quotedByte(bytes.charCodeAt(i));
  return out + '"';
}

/** Formats bytes as one argument for {@link splitArgs}. They are quoted unless they are printable and have no space or quote. */
export function quoteArg(bytes: string): string {
  return /^[!#-&(-~]+$/.test(bytes) ? bytes : quoteBytes(bytes);
}

/** Uses a buffer, because joining millions of short strings takes seconds and gigabytes. */
function quoteLongBytes(bytes: string): string {
  const target = Buffer.allocUnsafeSlow(bytes.length * MAX_QUOTED_BYTE_LENGTH + 2);
  let end = 0;
  target[end++] = 0x22;
  for (let i = 0; i < bytes.length; i++) {
    const code = bytes.charCodeAt(i);
    if (isPlain(code)) {
      target[end++] = code;
      continue;
    }
    const quoted = quotedByte(code);
    for (let j = 0; j < quoted.length; j++) target[end++] = quoted.charCodeAt(j);
  }
  target[end++] = 0x22;
  return target.latin1Slice(0, end);
}

/** Printable ASCII without quote and backslash. */
function isPlain(code: number): boolean {
  return code >= 0x20 && code < 0x7f && code !== 0x5c && code !== 0x22;
}

function quotedByte(code: number): string {
  if (isPlain(code)) return String.fromCharCode(code);
  switch (code) {
    case 0x5c:
      return '\\\\';
    case 0x22:
      return '\\"';
    case 0x0a:
      return '\\n';
    case 0x0d:
      return '\\r';
    case 0x09:
      return '\\t';
    case 0x07:
      return '\\a';
    case 0x08:
      return '\\b';
    default:
      return '\\x' + (code < 16 ? '0' : '') + code.toString(16);
  }
}

function isBlank(code: number): boolean {
  return code === 0x20 || (code >= 0x09 && code <= 0x0d);
}

/** The characters that end an unquoted argument. Vertical tab and form feed are whitespace, but do not end an argument. */
function endsArg(code: number): boolean {
  return code === 0x20 || code === 0x09 || code === 0x0a || code === 0x0d || code === 0;
}

function hexDigit(code: number): number {
  if (code >= 48 && code <= 57) return code - 48;
  if (code >= 97 && code <= 102) return code - 87;
  if (code >= 65 && code <= 70) return code - 55;
  return -1;
}

/**
 * Splits a line into arguments as Redis does for inline commands and configuration files. Whitespace separates arguments. Double quotes
 * allow the escapes \n \r \t \b \a \xHH, single quotes only \'. Returns null if quotes are unbalanced, if a closing quote is not followed
 * by whitespace, or if there are too many arguments.
 */
export function splitArgs(line: string): string[] | null {
  const args: string[] = [];
  let i = 0;
  for (;;) {
    while (i < line.length && (isBlank(line.charCodeAt(i)) || line.charCodeAt(i) === 0)) i++;
    if (i >= line.length) return args;
    const word = new StringBuilder();
    let quote = 0;
    for (;;) {
      const code = i < line.length ? line.charCodeAt(i) : -1;
      if (quote === 0) {
        if (code === -1 || endsArg(code)) break;
        if (code === 0x22 || code === 0x27) quote = code;
        else word.add(line[i]);
        i++;
        continue;
      }
      if (code === -1) return null;
      if (code === quote) {
        const following = i + 1 < line.length ? line.charCodeAt(i + 1) : 0x20;
        if (!isBlank(following)) return null;
        i++;
        quote = 0;
        break;
      }
      if (code !== 0x5c) {
        word.add(line[i++]);
        continue;
      }
      const escaped = i + 1 < line.length ? line.charCodeAt(i + 1) : -1;
      if (quote === 0x27) {
        if (escaped === 0x27) {
          word.add("'");
          i += 2;
        } else {
          word.add(line[i++]);
        }
        continue;
      }
      const high = escaped === 0x78 ? hexDigit(line.charCodeAt(i + 2)) : -1;
      const low = high >= 0 ? hexDigit(line.charCodeAt(i + 3)) : -1;
      if (low >= 0) {
        word.add(String.fromCharCode(high * 16 + low));
        i += 4;
      } else if (escaped === -1) {
        return null;
      } else {
        word.add(unescape(escaped));
        i += 2;
      }
    }
    if (args.push(word.finish()) > MAX_SPLIT_ARGS) return null;
  }
}

function unescape(code: number): string {
  switch (code) {
    case 0x6e:
      return '\n';
    case 0x72:
      return '\r';
    case 0x74:
      return '\t';
    case 0x62:
      return '\b';
    case 0x61:
      return '\x07';
    default:
      return String.fromCharCode(code);
  }
}
