/** Updates the passwords that a running server accepts and uses, when the client passwords or the members' secret change. */
import type { ServerProcess } from '../components/server-process.js';
import type { ControllerContext } from './controller-context.js';

/** Returns whether the server has the current passwords, or will start with them. */
export function ensureCredentials(
  server: ServerProcess,
  kind: 'server' | 'node',
  context: ControllerContext,
): boolean {
  const { users, passwordHashes } = context.configurationInputs();
  const commands = [
    ...users.passwordCommands(kind, passwordHashes),
    ['CONFIG', 'SET', 'masterauth', users.loginOf('replica').password],
    ...(kind === 'node' ? [['CONFIG', 'SET', 'cluster-bus-secrets', users.busSecrets]] : []),
  ];
  const hasCredentials = commands.map((command) => server.ensure(subjectOf(command), command)).every(Boolean);
  if (hasCredentials) server.markCredentialsApplied();
  return hasCredentials;
}

function subjectOf(command: readonly string[]): string {
  return command.slice(0, 3).join(' ');
}
