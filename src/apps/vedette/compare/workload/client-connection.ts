/** Sends one command on a connection and reports the outcome. */
import { formatAddress } from '../../../../client/address.js';
import type { ClientConnection } from '../../../../client/connection.js';
import { ClientError } from '../../../../client/errors.js';
import { ReplyError, type Reply } from '../../../../client/reply.js';
import type { CommandResult } from './workload.js';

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
