/**
 * The notation for the arguments of commands, and its parser. COMMAND DOCS and the help of vedette-cli use the result.
 *
 *   name                 a value; a string unless a type follows: `count:integer`
 *   key@0                a key, found by the key specification with this index; `:key` without an index
 *   name/shown           a value that users see under another name
 *   TOKEN                the word itself; `TOKEN(name)` if its name differs; `""` is an empty word
 *   TOKEN=name           a value after a word; `TOKEN...=name`: both may be repeated
 *   [argument]           an optional argument
 *   argument...          an argument that may be repeated
 *   name<one|other>      one of several alternatives
 *   name{first second}   a block of several arguments in this order
 *   argument^6.2.0       an argument that exists since that version; argument!6.2.0: deprecated since that version
 */

import { toLowerAscii } from '../../base/resp/ascii.js';
import type { CommandSpec } from '../server/dispatch/command.js';

export type ArgumentType =
  'string' | 'integer' | 'double' | 'key' | 'pattern' | 'unix-time' | 'pure-token' | 'oneof' | 'block';

export interface CommandArgument {
  readonly name: string;
  readonly type: ArgumentType;
  /** Null if the name that users see is composed of the argument's parts. */
  readonly displayText: string | null;
  /** The index of the key specification that finds this key. */
  readonly keySpec: number | null;
  readonly token: string | null;
  readonly since: string | null;
  readonly deprecatedSince: string | null;
  readonly isOptional: boolean;
  readonly isMultiple: boolean;
  readonly isTokenMultiple: boolean;
  /** The alternatives, or the parts of a block. */
  readonly parts: readonly CommandArgument[];
}

export function argumentsOf({ syntax = '' }: Pick<CommandSpec, 'syntax'>): CommandArgument[] {
  return syntax === '' ? [] : parseSyntax(syntax);
}

export function parseSyntax(text: string): CommandArgument[] {
  return new SyntaxParser(text).sequence(' ', '');
}

/** A name, a token, or the token `=`. */
const WORD = /=|[^\s[\]<>{}|()=^.!@:/]+/;
const VERSION = /[0-9]+\.[0-9]+\.[0-9]+/;
const DISPLAY = /[a-z][a-z0-9_:-]*/;
const TYPE = /[a-z]+(-[a-z]+)*/;
const INDEX = /[0-9]+/;
const VALUE_MARKS = ['@', ':', '/', '<', '{', '.'];

class SyntaxParser {
  private position = 0;

  constructor(private readonly text: string) {}

  /** Arguments up to `end` ('' is the end of the text). */
  sequence(separator: ' ' | '|', end: string): CommandArgument[] {
    const found = [this.argument()];
    while (this.consume(separator)) found.push(this.argument());
    if (end === '' ? this.position < this.text.length : !this.consume(end)) this.fail();
    return found;
  }

  private argument(): CommandArgument {
    if (!this.consume('[')) return this.required();
    const argument = { ...this.required(), isOptional: true };
    if (!this.consume(']')) this.fail();
    return argument;
  }

  private required(): CommandArgument {
    const word = this.match(WORD);
    if (this.text.startsWith('...=', this.position)) {
      this.position += 4;
      return { ...this.value(this.match(WORD)), token: word, isMultiple: true, isTokenMultiple: true };
    }
    if (this.consume('=')) return { ...this.value(this.match(WORD)), token: word };
    const next = this.text[this.position] ?? '';
    const isValue = next !== '(' && (/[a-z]/.test(word) || VALUE_MARKS.includes(next));
    return isValue ? this.value(word) : this.pureToken(word);
  }

  private pureToken(token: string): CommandArgument {
    let name = toLowerAscii(token);
    if (this.consume('(')) {
      name = this.match(WORD);
      if (!this.consume(')')) this.fail();
    }
    return this.withVersions({
      ...BARE,
      name,
      type: 'pure-token',
      displayText: name,
      token: token === '""' ? '' : token,
    });
  }

  private value(name: string): CommandArgument {
    const keySpec = this.consume('@') ? Number(this.match(INDEX)) : null;
    const typeName = this.consume(':') ? this.match(TYPE) : keySpec === null ? 'string' : 'key';
    const displayText = this.consume('/') ? this.match(DISPLAY) : name;
    let argument: CommandArgument = { ...BARE, name, type: typeName as ArgumentType, displayText, keySpec };
    if (this.consume('<')) {
      argument = { ...argument, type: 'oneof', displayText: null, parts: this.sequence('|', '>') };
    } else if (this.consume('{')) {
      argument = { ...argument, type: 'block', displayText: null, parts: this.sequence(' ', '}') };
    }
    if (this.consume('...')) argument = { ...argument, isMultiple: true };
    return this.withVersions(argument);
  }

  private withVersions(argument: CommandArgument): CommandArgument {
    const since = this.consume('^') ? this.match(VERSION) : null;
    const deprecatedSince = this.consume('!') ? this.match(VERSION) : null;
    return { ...argument, since, deprecatedSince };
  }

  private consume(mark: string): boolean {
    if (!this.text.startsWith(mark, this.position)) return false;
    this.position += mark.length;
    return true;
  }

  private match(pattern: RegExp): string {
    const found = pattern.exec(this.text.slice(this.position));
    if (found?.index !== 0) return this.fail();
    this.position += found[0].length;
    return found[0];
  }

  private fail(): never {
    throw new Error(`syntax of arguments: ${JSON.stringify(this.text)} at ${this.position}`);
  }
}

const BARE = {
  keySpec: null,
  token: null,
  since: null,
  deprecatedSince: null,
  isOptional: false,
  isMultiple: false,
  isTokenMultiple: false,
  parts: [],
} as const;
