/** The logins in a topology that has the passwords and users of the user's files. Pure. */
import { textFromBytes } from '../../../base/resp/ascii.js';

/** The arguments of a configuration line, as bytes. */
export type LineArgs = readonly string[];

/** An extra ACL user that each member gets, because the user's files may disable the default user or contain only password hashes. */
export const CONTROL_USER = 'vedette-control';

/** The logins of a topology, as text. */
export interface Access {
  /** The login with which the topology is started and controlled. */
  readonly control: { readonly username?: string; readonly password?: string };
  /** The passwords of the default user, if the files have them. */
  readonly passwords: { readonly server?: string; readonly sentinel?: string };
}

export function controlUserLine(password: string): LineArgs {
  return ['user', CONTROL_USER, 'on', `>${password}`, '~*', '&*', '+@all'];
}

/** The last argument of the last line that begins with these arguments. */
export function lastValue(lines: readonly LineArgs[], ...first: LineArgs): string | undefined {
  return lines.findLast((args) => first.every((word, index) => args[index] === word))?.at(-1);
}

export function needsLogin(lines: readonly LineArgs[]): boolean {
  const rules = defaultRules(lines);
  if (rules === undefined) return (lastValue(lines, 'requirepass') ?? '') !== '';
  return !rules.includes('nopass') || !rules.includes('on');
}

/** The password of the default user as text; undefined if it needs none, or if the lines have only its hash. */
export function defaultPassword(lines: readonly LineArgs[]): string | undefined {
  if (!needsLogin(lines)) return undefined;
  const inRule = defaultRules(lines)?.findLast((rule) => rule.startsWith('>'));
  const password = inRule?.slice(1) ?? lastValue(lines, 'requirepass');
  return password === undefined || password === '' ? undefined : textFromBytes(password);
}

function defaultRules(lines: readonly LineArgs[]): LineArgs | undefined {
  return lines.findLast(([name, user]) => name === 'user' && user === 'default')?.slice(2);
}
