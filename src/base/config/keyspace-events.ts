/**
 * The classes of keyspace notifications, which `notify-keyspace-events` names by letters. They form a bit set,
 * because every write tests them.
 */

import { accepted, refused } from './directive.js';
import type { Directive, Parsed } from './directive.js';

export const KeyspaceEvents = {
  /** Publish on `__keyspace@<db>__:<key>`. */
  Keyspace: 1 << 0,
  /** Publish on `__keyevent@<db>__:<event>`. */
  Keyevent: 1 << 1,
  Generic: 1 << 2,
  String: 1 << 3,
  List: 1 << 4,
  Set: 1 << 5,
  Hash: 1 << 6,
  SortedSet: 1 << 7,
  Expired: 1 << 8,
  Evicted: 1 << 9,
  Stream: 1 << 10,
  KeyMiss: 1 << 11,
  Module: 1 << 12,
  NewKey: 1 << 13,
} as const;

const LETTERS: readonly (readonly [string, number])[] = [
  ['g', KeyspaceEvents.Generic],
  ['$', KeyspaceEvents.String],
  ['l', KeyspaceEvents.List],
  ['s', KeyspaceEvents.Set],
  ['h', KeyspaceEvents.Hash],
  ['z', KeyspaceEvents.SortedSet],
  ['x', KeyspaceEvents.Expired],
  ['e', KeyspaceEvents.Evicted],
  ['t', KeyspaceEvents.Stream],
  ['d', KeyspaceEvents.Module],
];

/** The classes of the letter A: all except new keys and misses, which are very frequent. */
const ALL = LETTERS.reduce((bits, [, bit]) => bits | bit, 0);

/**
 * Redis 8.8's letters for events that this server does not send: of arrays, of overwritten keys, of changed types, and
 * those that name the fields of a hash.
 */
const UNSENT_LETTERS = [...'aocSTIV'].map((letter, index) => [letter, 1 << (20 + index)] as const);

const LETTERS_OUTSIDE_ALL: readonly (readonly [string, number])[] = [
  ['n', KeyspaceEvents.NewKey],
  ['K', KeyspaceEvents.Keyspace],
  ['E', KeyspaceEvents.Keyevent],
  ['m', KeyspaceEvents.KeyMiss],
  ...UNSENT_LETTERS,
];

const BIT_OF_LETTER: ReadonlyMap<string, number> = new Map([...LETTERS, ['A', ALL], ...LETTERS_OUTSIDE_ALL]);

function parse(args: readonly string[]): Parsed<number> {
  let bits = 0;
  for (const letter of args[0] ?? '') {
    const bit = BIT_OF_LETTER.get(letter);
    if (bit === undefined) return refused("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
    bits |= bit;
  }
  return accepted(bits);
}

function format(bits: number): string {
  const lettersOf = (pairs: readonly (readonly [string, number])[]): string =>
    pairs.map(([letter, bit]) => ((bits & bit) !== 0 ? letter : '')).join('');
  return ((bits & ALL) === ALL ? 'A' : lettersOf(LETTERS)) + lettersOf(LETTERS_OUTSIDE_ALL);
}

/** The directive's value type: letters in the file, {@link KeyspaceEvents} bits as the value. */
export function keyspaceEvents(): Directive<number> {
  return {
    defaultValue: 0,
    ineffectivePart: (letters) =>
      UNSENT_LETTERS.map(([letter]) => (letters.includes(letter) ? letter : '')).join(''),
    type: {
      takesMultipleArgs: false,
      parse,
      // Redis and Valkey do not show `n` next to `A`. A rewritten file keeps `n`, because `A` does not include it.
      format: (bits) => format((bits & ALL) === ALL ? bits & ~KeyspaceEvents.NewKey : bits),
      formatComplete: format,
      equals: (a, b) => a === b,
      rewrite: (bits) => [{ text: `"${format(bits)}"`, force: bits !== 0 }],
    },
  };
}
