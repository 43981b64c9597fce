/** The arguments that EVAL and FCALL have in common: the number of keys, the keys, and further values. */
import { parseSafeInteger } from '../resp/numbers.js';

export type InvocationArguments =
  | { readonly kind: 'valid'; readonly keys: string[]; readonly values: string[] }
  | { readonly kind: 'invalid'; readonly text: string };

/** @param notANumber the error text for a number of keys that is not an integer */
export function readInvocationArguments(args: readonly string[], notANumber: string): InvocationArguments {
  const count = parseSafeInteger(args[2]);
  if (Number.isNaN(count)) return { kind: 'invalid', text: notANumber };
  if (count > args.length - 3) {
    return { kind: 'invalid', text: "ERR Number of keys can't be greater than number of args" };
  }
  if (count < 0) return { kind: 'invalid', text: "ERR Number of keys can't be negative" };
  return { kind: 'valid', keys: args.slice(3, 3 + count), values: args.slice(3 + count) };
}
