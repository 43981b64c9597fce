/** Writes the commands that members advise so that this operator can paste them. Pure. */
import { bytesFromText } from '../../../../base/resp/ascii.js';
import { printable } from '../../../../client/printable-text.js';
import { shortName, type MemberName } from '../../../../member/model/member-list.js';
import { command, type CommandStep } from '../advice/step.js';

/** The arguments around a command such as `group accept-loss a`, with which it reaches the members as this program does. */
export interface AdminCommandArgs {
  readonly program: readonly string[];
  readonly options: readonly string[];
}

export const PLAIN_COMMANDS: AdminCommandArgs = { program: ['vedette'], options: [] };

const DISCARDING = ['accept-loss', 'resync', 'start-empty', 'adopt-sidecars'];

/** @param text the command as a member writes it, with a member's name at its end */
export function adminCommandStep(
  text: string,
  { program, options }: AdminCommandArgs,
  nameOf = shortName,
): CommandStep {
  const [, ...args] = sanitized(text).split(' ');
  const member = nameOf(args.pop() as MemberName);
  const effect = args[0] !== 'group' ? 'inspects' : DISCARDING.includes(args[1]) ? 'discards' : 'repairs';
  return command('vedette', [...args, member, ...options], effect, program);
}

export function adminCommandLine(text: string, args: AdminCommandArgs): string {
  return adminCommandStep(text, args).line;
}

/** A member's text, without characters that would steer a terminal. */
export function sanitized(text: string): string {
  // A quote from a corrupt file may have a long run of zeros.
  return printable(bytesFromText(text.replace(/\0+/g, '\0')));
}
