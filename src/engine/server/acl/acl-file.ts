/**
 * The ACL file, with one `user <name> <rules>` line per user. It is loaded as a whole or not at all. Errors are reported for each line, in
 * Redis's words.
 *
 * Words are separated by spaces, and a quote is part of a password or pattern. Quotes are syntax only within the parentheses of a selector.
 * A line that is invalid by these rules but valid with quotes as syntax is accepted, because some existing files have such lines. ACL SAVE
 * writes lines that Redis reads in the same way.
 */
import { NOT_UTF8, isUtf8 } from '../../../base/config/config-file-decoding.js';
import { quotableRule } from '../../../base/config/password-redaction.js';
import { NO_ROLES } from '../../../base/config/unsupported-directives.js';
import { splitArgs } from '../../../base/resp/ascii.js';
import { BytesMap } from '../../../base/resp/bytes-map.js';
import { hasBlanks, joinSelectors, quotedIfNeeded } from './rule-tokens.js';
import { ruleProblemText } from './rule-error.js';
import { User, type RuleContext } from './user.js';

export type AclFileContents =
  | {
      readonly kind: 'users';
      readonly users: BytesMap<User>;
      /** Warnings about accepted lines that may have an unintended meaning. */
      readonly warnings: readonly string[];
    }
  | { readonly kind: 'errors'; readonly text: string };

interface LineContents {
  /** Null if the line does not name a user. */
  readonly user: User | null;
  /** The errors of the line; empty if there are none. */
  readonly errors: string;
}

const NOTHING_CHANGED =
  'WARNING: ACL errors detected, no change to the previously active ACL rules was performed';

/** @param name the name of the file in error texts */
export function readAclFile(text: string, name: string, context: RuleContext): AclFileContents {
  const users = new BytesMap<User>();
  const warnings: string[] = [];
  let errors = '';
  text.split('\n').forEach((rawLine, index) => {
    const line = rawLine.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, '');
    if (line === '' || line.startsWith('#')) return;
    const location = `${name}:${index + 1}`;
    if (!isUtf8(line)) warnings.push(`${location}: ${NOT_UTF8}`);
    let contents = readArgs(line.split(/[ \t]+/), location, context);
    if (contents.errors !== '') {
      const quoted = /["']/.test(line) ? readQuoted(line, location, context) : null;
      if (quoted !== null) {
        warnings.push(
          `${location}: ACL files have no quoting: Redis refuses this line until ACL SAVE has written it again`,
        );
      }
      contents = quoted ?? contents;
    } else if (/[ \t]>(["']).+\1(?=[ \t]|$)/.test(line)) {
      warnings.push(`${location}: ACL files have no quoting, so the quotes are part of the password`);
    }
    const { user } = contents;
    if (user !== null && users.has(user.name)) {
      errors += `WARNING: Duplicate user '${user.name}' found on line ${index + 1}. `;
      return;
    }
    errors += contents.errors;
    if (user !== null) users.set(user.name, user);
  });
  if (errors === '') return { kind: 'users', users, warnings };
  return { kind: 'errors', text: errors + NOTHING_CHANGED };
}

export function writeAclFile(users: Iterable<User>): string {
  return Array.from(users, (user) => `user ${user.name} ${user.rules().join(' ')}\n`).join('');
}

/** Reads a line with quotes as syntax. Null if the line is invalid in this way, too. */
function readQuoted(line: string, location: string, context: RuleContext): LineContents | null {
  const args = splitArgs(line);
  const contents = args === null ? null : readArgs(args, location, context);
  return contents?.errors === '' ? contents : null;
}

function readArgs(args: readonly string[], location: string, context: RuleContext): LineContents {
  const [keyword, username, ...rest] = args;
  if (keyword === 'role') return { user: null, errors: `${location}: ${NO_ROLES}. ` };
  if (keyword !== 'user' || username === undefined) {
    return { user: null, errors: `${location} should start with user keyword followed by the username. ` };
  }
  if (hasBlanks(username)) {
    return { user: null, errors: `${location}: username '${username}' contains invalid characters. ` };
  }
  const user = User.create(username, context);
  const joined = joinSelectors(rest);
  if (joined.kind === 'unmatched') {
    return { user, errors: `${location}: Unmatched parenthesis in selector definition.` };
  }
  let errors = '';
  for (const rule of joined.rules) {
    const problem = user.apply(withMatchingQuotes(rule), context);
    if (problem === null) continue;
    const offender =
      problem === 'unknown-command' ? `Error in applying operation '${quotableRule(rule)}': ` : '';
    errors += `${location}: ${offender}${ruleProblemText(problem)}. `;
  }
  return { user, errors };
}

/** Adds the missing quotes to the patterns of a selector that was saved without them. */
function withMatchingQuotes(rule: string): string {
  if (!rule.startsWith('(') || !rule.endsWith(')')) return rule;
  const inside = rule.slice(1, -1);
  return splitArgs(inside) === null ? `(${inside.split(' ').map(quotedIfNeeded).join(' ')})` : rule;
}
