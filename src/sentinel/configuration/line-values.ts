/** Reads the values in the `sentinel ...` lines of a configuration file. */
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import { isWord } from '../../base/resp/ascii.js';

/** Why a configuration line is rejected. configuration.ts adds the location of the line. */
export class InvalidLineError extends Error {}

/** Reads an integer; an empty text is 0. Redis Sentinel ignores text behind the digits; here it is an error. */
export function readInteger(text: string): number {
  if (!/^[ \t]*([+-]?[0-9]{1,15})?[ \t]*$/.test(text))
    throw new InvalidLineError(`'${text}' is not a number.`);
  return Number(text);
}

/** Reads milliseconds, with or without the unit `ms`. */
export function readMilliseconds(text: string): number {
  const digits = /^[ \t]*([+-]?[0-9]{1,15})(?:ms)?[ \t]*$/i.exec(text);
  if (digits === null) throw new InvalidLineError(`'${text}' is not a number of milliseconds.`);
  return Number(digits[1]);
}

export function readYesOrNo(text: string, what: string): boolean {
  if (isWord(text, 'yes')) return true;
  if (isWord(text, 'no')) return false;
  throw new InvalidLineError(`Please specify yes or no for the ${what}.`);
}

export function readEpoch(text: string): Epoch {
  const epoch = parseEpoch(text);
  if (epoch === null)
    throw new InvalidLineError('Invalid epoch: it must be between 0 and 9223372036854775807.');
  return epoch;
}
