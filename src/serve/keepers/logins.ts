/** Keeps the passwords that a running part accepts and uses, when those of clients or the members' secret change. */
import type { PartKind } from '../model/settings.js';
import type { Users } from '../model/users.js';
import { MASTER_NAME } from '../parts/configuration.js';
import type { Part } from '../parts/part.js';
import type { KeeperContext } from './keeper.js';

/** Returns whether the part has the present passwords, or will start with them. */
export function keepLogins(part: Part<unknown>, kind: PartKind | 'node', context: KeeperContext): boolean {
  const { users, passwordHashes } = context.configurationFacts();
  const commands = [
    ...users.passwordCommands(kind, passwordHashes),
    ...(kind === 'sentinel'
      ? sentinelLogins(users)
      : [['CONFIG', 'SET', 'masterauth', users.loginOf('replica').password]]),
  ];
  const hasLogins = commands.map((command) => part.ensure(subjectOf(command), command)).every(Boolean);
  if (hasLogins) part.noteLogins();
  return hasLogins;
}

/** A starting sentinel has its logins from its file. To set them again would cut its links, perhaps during an election. */
export function assumeSentinelLogins(sentinel: Part<unknown>, users: Users): void {
  for (const command of sentinelLogins(users)) sentinel.assume(subjectOf(command), command);
}

function subjectOf(command: readonly string[]): string {
  return command.slice(0, 3).join(' ');
}

/** These commands also make a sentinel open its links again. */
export function sentinelLogins(users: Users): string[][] {
  const { password } = users.loginOf('sentinel');
  return [
    ['SENTINEL', 'SET', MASTER_NAME, 'auth-pass', password],
    ['SENTINEL', 'CONFIG', 'SET', 'sentinel-pass', password],
  ];
}
