/** What the built-in clients of `vedette compare` and of the dashboard's load share. */
import { formatAddress } from '../../../client/address.js';
import type { ClientConnection } from '../../../client/connection.js';
import { ClientError } from '../../../client/errors.js';
import { ReplyError, type Reply } from '../../../client/reply.js';

/** The outcome of a command: the server and its reply, or the code of an error. */
export type CommandResult =
  | { readonly kind: 'reply'; readonly server: string; readonly value: unknown }
  | { readonly kind: 'error'; readonly error: string };

/** One client with its connections. It tries each command once. */
export interface WorkloadClient {
  command(args: readonly [string, string, ...string[]], callback: (result: CommandResult) => void): void;
  close(): void;
}

/** The built-in clients abandon a command after this time, as a typical service would. */
export const COMMAND_TIMEOUT_MS = 500;

/**
 * @param callback also gets the reply itself; null when there was no reply
 * @param timeoutMs null for no limit
 */
export function sendCommand(
  connection: ClientConnection,
  args: readonly string[],
  callback: (result: CommandResult, reply: Reply) => void,
  timeoutMs: number | null = COMMAND_TIMEOUT_MS,
): void {
  connection.ask(
    args,
    (error, value) => {
      if (error !== null) callback({ kind: 'error', error: codeOf(error) }, null);
      else if (value instanceof ReplyError) callback({ kind: 'error', error: value.code }, value);
      else callback({ kind: 'reply', server: formatAddress(connection.address), value }, value);
    },
    timeoutMs ?? undefined,
  );
}

/** A short name for an error. */
function codeOf(error: Error): string {
  if (error instanceof ClientError) return error.code;
  const { code } = error as NodeJS.ErrnoException;
  return code ?? error.name;
}
