/** Splits Lua source into tokens. Outside strings and comments only ASCII characters are valid. */
import { StringBuilder } from '../../../base/resp/string-builder.js';
import { LuaSyntaxError } from './error.js';
import { hexNumber } from './numbers.js';

const RESERVED = [
  'and',
  'break',
  'do',
  'else',
  'elseif',
  'end',
  'false',
  'for',
  'function',
  'if',
  'in',
  'local',
  'nil',
  'not',
  'or',
  'repeat',
  'return',
  'then',
  'true',
  'until',
  'while',
] as const;

export type Reserved = (typeof RESERVED)[number];
export type Punctuation =
  | '+'
  | '-'
  | '*'
  | '/'
  | '%'
  | '^'
  | '#'
  | '=='
  | '~='
  | '<='
  | '>='
  | '<'
  | '>'
  | '='
  | '('
  | ')'
  | '{'
  | '}'
  | '['
  | ']'
  | ';'
  | ':'
  | ','
  | '.'
  | '..'
  | '...';

/** `other` is a byte that cannot begin a token. The parser refuses it. */
export type TokenKind = Reserved | Punctuation | 'name' | 'string' | 'number' | 'end-of-source' | 'other';

const RESERVED_WORDS: ReadonlySet<string> = new Set(RESERVED);
const NAME = /[A-Za-z_][A-Za-z0-9_]*/y;
const NUMERAL = /[0-9.](?:[eE][-+]|[A-Za-z0-9_.])*/y;
const DECIMAL = /^(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][-+]?[0-9]+)?$/;
const HEXADECIMAL = /^0[xX]([0-9a-fA-F]+)$/;
const SYMBOLS: readonly Punctuation[] = ['...', '..', '==', '~=', '<=', '>='];
const SINGLE_SYMBOLS = '+-*/%^#<>=(){}[];:,.';
const SIMPLE_ESCAPES: Readonly<Record<string, string | undefined>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};
/** Error texts show at most this much of a chunk's name, because Lua has a small fixed buffer for it. */
const MAX_CHUNK_NAME_LENGTH = 60;

export class Lexer {
  kind: TokenKind = 'end-of-source';
  /** The text of a name, or the bytes of a string. */
  text = '';
  number = 0;
  line = 1;
  previousLine = 1;

  private position = 0;
  private start = 0;
  private peeked: { kind: TokenKind; text: string; number: number; line: number; start: number } | null =
    null;

  constructor(
    private readonly source: string,
    readonly chunkName: string,
    private tokensLeft: number,
  ) {}

  next(): void {
    if (--this.tokensLeft < 0) this.failWithoutToken('not enough memory');
    this.previousLine = this.line;
    const { peeked } = this;
    if (peeked !== null) {
      this.peeked = null;
      ({
        kind: this.kind,
        text: this.text,
        number: this.number,
        line: this.line,
        start: this.start,
      } = peeked);
      return;
    }
    this.scan();
  }

  /** The kind of the token after the current one. */
  peek(): TokenKind {
    if (this.peeked !== null) return this.peeked.kind;
    const { kind, text, number, line, start } = this;
    this.scan();
    this.peeked = {
      kind: this.kind,
      text: this.text,
      number: this.number,
      line: this.line,
      start: this.start,
    };
    this.kind = kind;
    this.text = text;
    this.number = number;
    this.line = line;
    this.start = start;
    return this.peeked.kind;
  }

  fail(reason: string): never {
    this.failNear(reason, this.tokenDisplayText());
  }

  failWithoutToken(reason: string): never {
    throw new LuaSyntaxError(`${chunkDisplayName(this.chunkName)}:${this.line}: ${reason}`);
  }

  private failNear(reason: string, token: string): never {
    throw new LuaSyntaxError(`${chunkDisplayName(this.chunkName)}:${this.line}: ${reason} near '${token}'`);
  }

  private tokenDisplayText(): string {
    switch (this.kind) {
      case 'name':
      case 'string':
      case 'number':
        return this.source.slice(this.start, this.peeked?.start ?? this.position).trimEnd();
      case 'end-of-source':
        return '<eof>';
      case 'other':
        return this.byteDisplayText();
      default:
        return this.kind;
    }
  }

  private byteDisplayText(): string {
    const code = this.text.charCodeAt(0);
    return code < 32 ? `char(${code})` : this.text;
  }

  private scan(): void {
    const { source } = this;
    this.skipBlanks();
    this.start = this.position;
    if (this.position >= source.length) {
      this.kind = 'end-of-source';
      return;
    }
    NAME.lastIndex = this.position;
    const name = NAME.exec(source);
    if (name !== null) {
      this.position = NAME.lastIndex;
      this.text = name[0];
      this.kind = RESERVED_WORDS.has(this.text) ? (this.text as Reserved) : 'name';
      return;
    }
    const first = source[this.position];
    if (first === '"' || first === "'") this.scanString(first);
    else if (first === '[' && this.longBracketLevel(this.position) >= 0) {
      this.text = this.scanLongBracket('string');
      this.kind = 'string';
    } else if (isDigit(first) || (first === '.' && isDigit(source[this.position + 1] ?? '')))
      this.scanNumber();
    else this.scanSymbol(first);
  }

  private scanSymbol(first: string): void {
    for (const symbol of SYMBOLS) {
      if (this.source.startsWith(symbol, this.position)) {
        this.position += symbol.length;
        this.kind = symbol;
        return;
      }
    }
    this.position++;
    this.text = first;
    this.kind = SINGLE_SYMBOLS.includes(first) ? (first as Punctuation) : 'other';
  }

  private scanNumber(): void {
    NUMERAL.lastIndex = this.position;
    const text = NUMERAL.exec(this.source)?.[0] ?? '';
    this.position += text.length;
    const hexadecimal = HEXADECIMAL.exec(text);
    if (hexadecimal !== null) this.number = hexNumber(hexadecimal[1]);
    else if (DECIMAL.test(text)) this.number = Number(text);
    else this.failNear('malformed number', text);
    this.kind = 'number';
  }

  private scanString(quote: string): void {
    const { source } = this;
    const bytes = new StringBuilder();
    let runFrom = ++this.position;
    for (;;) {
      const current = source[this.position];
      if (current === quote) break;
      if (current === undefined) this.failNear('unfinished string', '<eof>');
      if (current === '\n' || current === '\r') {
        this.failNear('unfinished string', source.slice(this.start, this.position));
      }
      if (current !== '\\') {
        this.position++;
        continue;
      }
      bytes.add(source.slice(runFrom, this.position));
      this.position++;
      bytes.add(this.scanEscape());
      runFrom = this.position;
    }
    this.text = bytes.finish() + source.slice(runFrom, this.position);
    this.position++;
    this.kind = 'string';
  }

  private scanEscape(): string {
    const { source } = this;
    const current = source[this.position];
    if (current === undefined) return '';
    if (current === '\n' || current === '\r') {
      this.skipLineBreak();
      return '\n';
    }
    const digits = /^[0-9]{1,3}/.exec(source.slice(this.position, this.position + 3))?.[0];
    if (digits !== undefined) {
      const code = Number(digits);
      if (code > 255) {
        this.failNear('escape sequence too large', source.slice(this.start, this.position - 1));
      }
      this.position += digits.length;
      return String.fromCharCode(code);
    }
    this.position++;
    return SIMPLE_ESCAPES[current] ?? current;
  }

  private skipBlanks(): void {
    const { source } = this;
    for (;;) {
      const code = source.charCodeAt(this.position);
      if (code === 10 || code === 13) this.skipLineBreak();
      else if (code === 32 || code === 9 || code === 11 || code === 12) this.position++;
      else if (code === 45 && source.charCodeAt(this.position + 1) === 45) this.skipComment();
      else return;
    }
  }

  private skipComment(): void {
    this.start = this.position;
    this.position += 2;
    if (this.longBracketLevel(this.position) >= 0) this.scanLongBracket('comment');
    else this.position = this.endOfLine(this.position);
  }

  /** The number of equal signs of the long bracket that begins at a position, or -1 without a long bracket. */
  private longBracketLevel(from: number): number {
    const { source } = this;
    if (source[from] !== '[') return -1;
    let at = from + 1;
    while (source[at] === '=') at++;
    if (source[at] === '[') return at - from - 1;
    if (at > from + 1 && from === this.start) {
      this.failNear('invalid long string delimiter', source.slice(from, at));
    }
    return -1;
  }

  private scanLongBracket(what: 'string' | 'comment'): string {
    const { source } = this;
    const level = this.longBracketLevel(this.position);
    this.position += level + 2;
    const code = source.charCodeAt(this.position);
    if (code === 10 || code === 13) this.skipLineBreak();
    const end = source.indexOf(`]${'='.repeat(level)}]`, this.position);
    const stop = end === -1 ? source.length : end;
    const bytes = new StringBuilder();
    let runFrom = this.position;
    while (this.position < stop) {
      const current = source.charCodeAt(this.position);
      if (current !== 10 && current !== 13) {
        this.position++;
        continue;
      }
      bytes.add(`${source.slice(runFrom, this.position)}\n`);
      this.skipLineBreak();
      runFrom = this.position;
    }
    if (end === -1) this.failNear(`unfinished long ${what}`, '<eof>');
    this.position = end + level + 2;
    return bytes.finish() + source.slice(runFrom, end);
  }

  /** A line break is CR, LF, or both in any order. */
  private skipLineBreak(): void {
    const first = this.source.charCodeAt(this.position++);
    const second = this.source.charCodeAt(this.position);
    if ((second === 10 || second === 13) && second !== first) this.position++;
    this.line++;
  }

  private endOfLine(from: number): number {
    let at = from;
    while (at < this.source.length && this.source[at] !== '\n' && this.source[at] !== '\r') at++;
    return at;
  }
}

function isDigit(character: string): boolean {
  return character >= '0' && character <= '9';
}

/** The name of a chunk in error texts: the name after `@` or `=`, otherwise the beginning of the source. */
export function chunkDisplayName(chunkName: string): string {
  if (chunkName.startsWith('@') || chunkName.startsWith('=')) return chunkName.slice(1);
  const line = chunkName.split('\n', 1)[0];
  const isComplete = line.length === chunkName.length && line.length <= MAX_CHUNK_NAME_LENGTH - 17;
  return isComplete ? `[string "${line}"]` : `[string "${line.slice(0, MAX_CHUNK_NAME_LENGTH - 17)}..."]`;
}
