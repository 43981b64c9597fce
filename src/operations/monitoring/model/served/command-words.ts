/** Writes the commands that members advise so that this operator can paste them. Pure. */
import { bytesFromText } from '../../../../base/resp/ascii.js';
import { shortName, type MemberName } from '../../../../member/model/member-list.js';
import { command, type CommandStep } from '../advice/step.js';
import { printable } from '../../../../client/reply-text.js';

/** The arguments around a command such as `group accept-loss a`, with which it reaches the members as this program does. */
export interface OrderWords {
  readonly program: readonly string[];
  readonly options: readonly string[];
}

export const PLAIN_ORDERS: OrderWords = { program: ['vedette'], options: [] };

const DISCARDING = ['accept-loss', 'resync', 'start-empty', 'adopt-sidecars'];

/** @param text the command as a member writes it, with a member's name at its end */
export function orderStep(text: string, { program, options }: OrderWords, nameOf = shortName): CommandStep {
  const [, ...words] = shown(text).split(' ');
  const member = nameOf(words.pop() as MemberName);
  const effect = words[0] !== 'group' ? 'inspects' : DISCARDING.includes(words[1]) ? 'discards' : 'repairs';
  return command('vedette', [...words, member, ...options], effect, program);
}

export function orderLine(text: string, words: OrderWords): string {
  return orderStep(text, words).line;
}

/** A member's text, without characters that would steer a terminal. */
export function shown(text: string): string {
  // A quote from a corrupt file may have a long run of zeros.
  return printable(bytesFromText(text.replace(/\0+/g, '\0')));
}
