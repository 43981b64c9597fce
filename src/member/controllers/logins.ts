/** Keeps the passwords that a running part accepts and uses, when those of clients or the members' secret change. */
import type { ServerProcess } from '../components/server-process.js';
import type { ControllerContext } from './controller.js';

/** Returns whether the part has the present passwords, or will start with them. */
export function keepLogins(
  part: ServerProcess,
  kind: 'server' | 'node',
  context: ControllerContext,
): boolean {
  const { users, passwordHashes } = context.configurationFacts();
  const commands = [
    ...users.passwordCommands(kind, passwordHashes),
    ['CONFIG', 'SET', 'masterauth', users.loginOf('replica').password],
    ...(kind === 'node' ? [['CONFIG', 'SET', 'cluster-bus-secrets', users.busSecrets]] : []),
  ];
  const hasLogins = commands.map((command) => part.ensure(subjectOf(command), command)).every(Boolean);
  if (hasLogins) part.noteLogins();
  return hasLogins;
}

function subjectOf(command: readonly string[]): string {
  return command.slice(0, 3).join(' ');
}
