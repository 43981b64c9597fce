/** The error of Redis for an unknown subcommand or one with invalid arguments. */
import { toUpperAscii } from '../../base/resp/ascii.js';

export function subcommandError(container: string, subcommand: string): string {
  return `ERR unknown subcommand or wrong number of arguments for '${subcommand}'. Try ${toUpperAscii(container)} HELP.`;
}
