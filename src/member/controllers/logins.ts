/** Updates the passwords that a running server accepts and uses, when the client passwords or the members' secret change. */
import type { ServerProcess } from '../components/server-process.js';
import type { ControllerContext } from './controller.js';

/** Returns whether the server has the current passwords, or will start with them. */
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
