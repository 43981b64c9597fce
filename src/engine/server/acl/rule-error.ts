/**
 * The errors in rules of the access control list. The texts are Redis's, because clients and tests search for them
 * after "Error in ACL SETUSER modifier ...".
 */
import { NO_ROLES } from '../../../base/config/unsupported-directives.js';

export type RuleProblem =
  | 'unknown-command'
  | 'syntax'
  | 'role'
  | 'pattern-after-all-keys'
  | 'pattern-after-all-channels'
  | 'bad-hash'
  | 'no-such-password'
  | 'first-argument-of-subcommand'
  | 'database-out-of-range'
  | 'duplicate-user'
  | 'blank-in-name';

const TEXTS: Readonly<Record<RuleProblem, string>> = {
  'unknown-command': 'Unknown command or category name in ACL',
  syntax: 'Syntax error',
  role: `Syntax error. ${NO_ROLES}`,
  'pattern-after-all-keys':
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns",
  'pattern-after-all-channels':
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels",
  'bad-hash':
    'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters',
  'no-such-password': 'The password you are trying to remove from the user does not exist',
  'first-argument-of-subcommand': 'Allowing first-arg of a subcommand is not supported',
  'database-out-of-range': 'The provided database ID is out of range',
  'duplicate-user': 'Duplicate user found. A user can only be defined once in config files',
  'blank-in-name': "Usernames can't contain spaces or null characters",
};

export function ruleProblemText(problem: RuleProblem): string {
  return TEXTS[problem];
}
