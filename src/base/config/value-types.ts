/**
 * The value types that most directives use, as functions that create a directive: yesNo, integer, octal, memory,
 * memoryOrPercent, text, choice. The error texts are Redis's, because tests and users search for them.
 *
 * Types for only one or two directives are in special-directive-types.ts.
 */

import { isWord, quoteBytes, toLowerAscii } from '../resp/ascii.js';
import { parseSafeInteger } from '../resp/numbers.js';
import {
  accepted,
  refused,
  type Directive,
  type ParseContext,
  type Parsed,
  type RewriteLine,
  type Traits,
  type ValueType,
} from './directive.js';
import { formatMemorySize, parseMemorySize } from './memory-units.js';

/** The largest values of C's `int` and `unsigned int`, which bound many of Redis's directives. */
export const INT_MAX = 2147483647;
export const INT_MIN = -2147483648;
export const UINT_MAX = 4294967295;
/** Redis allows 2^63 - 1 here. JavaScript numbers are exact up to this value. */
export const SAFE_MAX = Number.MAX_SAFE_INTEGER;

interface Range {
  readonly min: number;
  readonly max: number;
}

function same<Value>(a: Value, b: Value): boolean {
  return a === b;
}

/** Writes one line, if the value differs from the default or the file already has a line. */
function oneLine<Value>(format: (value: Value) => string): ValueType<Value>['rewrite'] {
  return (value, defaultValue): RewriteLine[] => [{ text: format(value), force: value !== defaultValue }];
}

export function yesNo(defaultValue: boolean, traits: Traits = {}): Directive<boolean> {
  const format = (value: boolean): string => (value ? 'yes' : 'no');
  const parse = (args: readonly string[]): Parsed<boolean> => {
    const word = args[0] ?? '';
    if (isWord(word, 'yes')) return accepted(true);
    if (isWord(word, 'no')) return accepted(false);
    return refused("argument must be 'yes' or 'no'");
  };
  return {
    ...traits,
    defaultValue,
    type: { takesMultipleArgs: false, parse, format, equals: same, rewrite: oneLine(format) },
  };
}

interface NumberOptions extends Traits, Range {
  /** Why the range is so narrow; added to the error. */
  readonly rangeReason?: string;
  readonly default: number;
  /** Values within min..max but outside of this range are moved to its nearest end. */
  readonly clamp?: Range;
  /** At start a value above `max` is lowered to it, because the files of older servers may have one. */
  readonly clampsAtStart?: boolean;
}

function numeric(
  options: NumberOptions,
  read: (text: string) => number,
  refusal: string,
  format: (value: number) => string,
  formatInFile: (value: number) => string = format,
): Directive<number> {
  const { default: defaultValue, min, max, clamp, rangeReason, clampsAtStart = false, ...traits } = options;
  const parse = (args: readonly string[], { atStart }: ParseContext<number>): Parsed<number> => {
    const value = read(args[0] ?? '');
    if (Number.isNaN(value)) return refused(refusal);
    if (value > max && atStart && clampsAtStart) return accepted(max);
    if (value < min || value > max) {
      const range = `argument must be between ${format(min)} and ${format(max)} inclusive`;
      return refused(rangeReason === undefined ? range : `${range}: ${rangeReason}`);
    }
    return accepted(clamp === undefined ? value : Math.min(Math.max(value, clamp.min), clamp.max));
  };
  return {
    ...traits,
    defaultValue,
    type: { takesMultipleArgs: false, parse, format, equals: same, rewrite: oneLine(formatInFile) },
  };
}

export function integer(options: NumberOptions): Directive<number> {
  return numeric(options, parseSafeInteger, "argument couldn't be parsed into an integer", String);
}

export function octal(options: NumberOptions): Directive<number> {
  const read = (text: string): number => (/^[0-7]{1,12}$/.test(text) ? parseInt(text, 8) : NaN);
  const format = (value: number): string => value.toString(8);
  return numeric(options, read, "argument couldn't be parsed as an octal number", format);
}

/** A size in bytes, with an optional unit. */
export function memory(options: NumberOptions): Directive<number> {
  return numeric(options, parseMemorySize, 'argument must be a memory value', String, formatMemorySize);
}

export interface MemoryOrPercent {
  readonly unit: 'bytes' | 'percent';
  readonly amount: number;
}

/** A size in bytes with an optional unit, or a percentage up to 100. */
export function memoryOrPercent(defaultBytes: number): Directive<MemoryOrPercent> {
  const parse = (args: readonly string[]): Parsed<MemoryOrPercent> => {
    const word = args[0] ?? '';
    const bytes = parseMemorySize(word);
    if (Number.isSafeInteger(bytes)) return accepted({ unit: 'bytes', amount: bytes });
    const percent = word.endsWith('%') ? parseSafeInteger(word.slice(0, -1)) : NaN;
    if (!(percent >= 0)) return refused('argument must be a memory or percent value');
    if (percent > 100) return refused('percentage argument must be less or equal to 100');
    return accepted({ unit: percent === 0 ? 'bytes' : 'percent', amount: percent });
  };
  const equals = (a: MemoryOrPercent, b: MemoryOrPercent): boolean =>
    a.unit === b.unit && a.amount === b.amount;
  return {
    defaultValue: { unit: 'bytes', amount: defaultBytes },
    type: {
      takesMultipleArgs: false,
      parse,
      format: (value) => (value.unit === 'percent' ? `${value.amount}%` : String(value.amount)),
      equals,
      rewrite: (value, defaultValue) => [
        {
          text: value.unit === 'percent' ? `${value.amount}%` : formatMemorySize(value.amount),
          force: !equals(value, defaultValue),
        },
      ],
    },
  };
}

interface TextOptions extends Traits {
  readonly default?: string;
  /** Returns the reason for a refusal, or null. */
  readonly check?: (text: string) => string | null;
}

/** Any byte string. An empty string is a normal value and is written as `""`. */
export function text(options: TextOptions = {}): Directive<string> {
  return textDirective(options, false);
}

/** A byte string. An empty string means "not set" and is left out of a rewritten file. */
export function optionalText(options: TextOptions = {}): Directive<string> {
  return textDirective(options, true);
}

function textDirective(options: TextOptions, emptyMeansUnset: boolean): Directive<string> {
  const { default: defaultValue = '', check, ...traits } = options;
  const parse = (args: readonly string[], { atStart }: ParseContext<string>): Parsed<string> => {
    const value = args[0] ?? '';
    const refusal = check?.(value) ?? (atStart ? null : traits.clusterCheck?.(value)) ?? null;
    return refusal === null ? accepted(value) : refused(refusal);
  };
  const rewrite = (value: string, initial: string): RewriteLine[] =>
    emptyMeansUnset && value === '' ? [] : [{ text: quoteBytes(value), force: value !== initial }];
  return {
    ...traits,
    defaultValue,
    type: {
      takesMultipleArgs: false,
      parse,
      format: (value) => value,
      equals: same,
      rewrite,
      clearingArgs: '""',
    },
  };
}

/** Redis's error for a word that is not in the list. */
export function notOneOf(args: readonly string[]): { readonly refusal: string } {
  return refused(`argument(s) must be one of the following: ${args.join(', ')}`);
}

/** One of several words. `synonyms` are accepted as well and map to one of them. */
export function choice<const Word extends string>(
  args: readonly Word[],
  defaultValue: NoInfer<Word>,
  traits: Traits & { readonly synonyms?: Readonly<Record<string, NoInfer<Word>>> } = {},
): Directive<Word> {
  const { synonyms = {}, ...rest } = traits;
  const meanings = new Map<string, Word>(args.map((word) => [word, word]));
  for (const [synonym, word] of Object.entries(synonyms)) meanings.set(synonym, word);
  const parse = (given: readonly string[]): Parsed<Word> => {
    const meaning = given.length === 1 ? meanings.get(toLowerAscii(given[0] ?? '')) : undefined;
    return meaning === undefined ? notOneOf([...meanings.keys()]) : accepted(meaning);
  };
  return {
    ...rest,
    defaultValue,
    type: {
      takesMultipleArgs: false,
      isChoice: true,
      parse,
      format: (value) => value,
      equals: same,
      rewrite: oneLine<Word>((value) => value),
    },
  };
}
