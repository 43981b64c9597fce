/** Adds the flags of apps/vedette-cli/logins.ts to a command of `vedette`. */
import type { Command } from 'commander';
import { LOGIN_FLAGS } from '../vedette-cli/logins.js';

export function addLoginOptions(command: Command): Command {
  for (const [flag, , value, description] of LOGIN_FLAGS)
    command.option(`${flag === '--password' ? '-a, ' : ''}${flag} ${value}`, description);
  return command;
}
