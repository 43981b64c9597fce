/**
 * Finds the missing arguments of a partly typed command. The typed words are matched with the command's arguments,
 * and the unmatched arguments are shown.
 */
import type { CommandArgument } from '../../../engine/commands/argument-syntax.js';
import { pushAll } from '../../../base/platform/arrays.js';
import { toLowerAscii } from '../../../base/resp/ascii.js';

/** @returns '' when nothing can follow or the words do not match */
export function argumentHint(args: readonly CommandArgument[], words: readonly string[]): string {
  const progress = args.map((argument) => new ArgumentMatch(argument));
  const matched = words.length === 0 ? 0 : matchSequence(words, progress);
  return matched === words.length ? listHint(progress, ' ') : '';
}

/** The typed part of an argument. */
class ArgumentMatch {
  /** The number of typed words that belong to the argument. */
  words = 0;
  hasToken = false;
  hasValue = false;
  isComplete = false;
  parts: readonly ArgumentMatch[] = [];

  constructor(readonly argument: CommandArgument) {
    this.reset();
  }

  reset(): void {
    this.words = 0;
    this.hasToken = false;
    this.hasValue = false;
    this.isComplete = false;
    this.parts = this.argument.parts.map((part) => new ArgumentMatch(part));
  }
}

/** Matches words with arguments in order. Returns the number of matched words; 0 if a required argument does not match. */
function matchSequence(words: readonly string[], list: readonly ArgumentMatch[]): number {
  let consumed = 0;
  for (let i = 0; i < list.length && consumed < words.length;) {
    const rest = words.slice(consumed);
    if (list[i]!.argument.isOptional) {
      const end = nextRequired(list, i);
      consumed += matchInAnyOrder(rest, list.slice(i, end));
      i = end;
      continue;
    }
    const count = match(rest, list[i]!);
    if (count === 0) return 0;
    consumed += count;
    i++;
  }
  return consumed;
}

/** Adjacent optional arguments may come in any order. */
function matchInAnyOrder(words: readonly string[], list: readonly ArgumentMatch[]): number {
  let consumed = 0;
  let latest: ArgumentMatch | null = null;
  while (consumed < words.length) {
    let count = 0;
    const found = list.find((one) => one.words === 0 && (count = match(words.slice(consumed), one)) > 0);
    if (found === undefined) break;
    // When another argument has started, the previous one is complete, even if it could be repeated.
    if (latest !== null) latest.isComplete = true;
    latest = found;
    consumed += count;
  }
  return consumed;
}

function match(words: readonly string[], progress: ArgumentMatch): number {
  const { isMultiple, isTokenMultiple, token } = progress.argument;
  let consumed = matchOnce(words, progress);
  if (!isMultiple) return consumed;
  while (progress.isComplete && consumed < words.length) {
    progress.reset();
    const rest = words.slice(consumed);
    if (token === null || isTokenMultiple) {
      consumed += matchOnce(rest, progress);
    } else {
      // The token precedes only the first value.
      consumed += matchValue(rest, progress);
      progress.hasToken = progress.words > 0;
    }
  }
  // A repeatable argument is never complete.
  progress.isComplete = false;
  return consumed;
}

function matchOnce(words: readonly string[], progress: ArgumentMatch): number {
  const { token, type } = progress.argument;
  if (token === null) return matchValue(words, progress);
  if (toLowerAscii(token) !== toLowerAscii(words[0]!)) return 0;
  progress.hasToken = true;
  progress.words = 1;
  progress.isComplete = type === 'pure-token';
  if (type === 'pure-token' || words.length === 1) return 1;
  return matchValue(words.slice(1), progress);
}

/** Text that is not a number does not match. An empty word matches, because it may become a number. */
const INTEGER_START = /^[ \t]*([+-]?[0-9]|$)/;
const DOUBLE_START = /^[ \t]*([+-]?(\.?[0-9]|[iI][nN][fF]|[nN][aA][nN])|$)/;

/** Returns the number of words of the argument, including its token. */
function matchValue(words: readonly string[], progress: ArgumentMatch): number {
  const { parts } = progress;
  switch (progress.argument.type) {
    case 'block':
      progress.words += matchSequence(words, parts);
      progress.isComplete = parts.every((part) => part.isComplete);
      break;
    case 'oneof': {
      const chosen = parts.find((part) => match(words, part) > 0);
      progress.words += chosen?.words ?? 0;
      progress.isComplete = chosen?.isComplete ?? false;
      break;
    }
    case 'integer':
    case 'unix-time':
      consumeWord(progress, INTEGER_START.test(words[0]!));
      break;
    case 'double':
      consumeWord(progress, DOUBLE_START.test(words[0]!));
      break;
    case 'string':
    case 'key':
    case 'pattern':
    case 'pure-token':
      consumeWord(progress, true);
      break;
  }
  return progress.words;
}

function consumeWord(progress: ArgumentMatch, fits: boolean): void {
  progress.words = fits ? progress.words + 1 : 0;
  progress.hasValue = fits;
  progress.isComplete = fits;
}

function listHint(list: readonly ArgumentMatch[], separator: string): string {
  const pieces: string[] = [];
  for (let i = 0; i < list.length;) {
    if (!list[i]!.argument.isOptional) {
      pieces.push(hint(list[i++]!));
      continue;
    }
    const end = nextRequired(list, i);
    const group = list.slice(i, end);
    // Partly typed arguments come first. Optional arguments are left out once the required argument after them is typed.
    const begun = group.filter(({ words, isComplete }) => words > 0 && !isComplete);
    const others =
      end === list.length || list[end]!.words === 0 ? group.filter((one) => !begun.includes(one)) : [];
    pushAll(pieces, [...begun, ...others].map(hint));
    i = end;
  }
  return pieces.filter((piece) => piece !== '').join(separator);
}

function hint(progress: ArgumentMatch): string {
  if (progress.isComplete) return '';
  const { argument, words, hasToken } = progress;
  const { token, type, isOptional, isMultiple } = argument;
  const word = token === null || hasToken ? '' : tokenText(token, type);
  const repetition = isMultiple ? repetitionHint(argument) : '';
  const text = [word + valueHint(progress), repetition].filter((piece) => piece !== '').join(' ');
  const opening = isOptional && words === 0 ? '[' : '';
  // redis-cli closes the bracket even if the opening one is not shown.
  const closing = isOptional && (words === 0 || isMultiple) ? ']' : '';
  return opening + text + closing;
}

function valueHint({ argument, words, hasValue, parts }: ArgumentMatch): string {
  switch (argument.type) {
    case 'oneof':
      if (words === 0) return listHint(parts, '|');
      return parts
        .filter((part) => part.words > 0)
        .map(hint)
        .join('');
    case 'block':
      return listHint(parts, ' ');
    case 'pure-token':
      return '';
    default:
      return hasValue ? '' : shownName(argument);
  }
}

/** `[name ...]`, independent of the typed words. */
function repetitionHint(argument: CommandArgument): string {
  const { type, token, isTokenMultiple } = argument;
  const { parts } = new ArgumentMatch(argument);
  const word = isTokenMultiple && token !== null ? tokenText(token, type) : '';
  let value = '';
  if (type === 'oneof' || type === 'block') value = listHint(parts, type === 'oneof' ? '|' : ' ');
  else if (type !== 'pure-token') value = shownName(argument);
  return `[${word}${value} ...]`;
}

function tokenText(token: string, type: CommandArgument['type']): string {
  return (token === '' ? '""' : token) + (type === 'pure-token' ? '' : ' ');
}

function shownName({ displayText, name }: CommandArgument): string {
  return (displayText ?? name) || '""';
}

function nextRequired(list: readonly ArgumentMatch[], from: number): number {
  const found = list.findIndex(({ argument }, index) => index >= from && !argument.isOptional);
  return found === -1 ? list.length : found;
}
