/** The exceptions of command handlers. */
import { SizeLimitError } from '../../../data/keyspace/store/size-limit.js';
import { isAllocationFailure, isError } from '../../../base/platform/is-error.js';
import { ReplyTooLarge } from '../../../base/resp/output-buffer.js';

/** The handler of a command in a script has thrown. This is not a Lua error, so the script cannot catch it. */
export class CommandFailure extends Error {
  constructor(commandName: string, options: { cause: unknown }) {
    super(`'${commandName}' failed in a script: ${describeException(options.cause)}`, options);
  }
}

/** A value may be corrupt. Nobody catches this, so the process exits before the value is served, saved or propagated. */
export class CorruptValueError extends Error {}

export function isFatal(error: unknown): boolean {
  return error instanceof CorruptValueError || (error instanceof CommandFailure && isFatal(error.cause));
}

/** The error reply for an exception that a lack of memory has caused. Null for any other exception, which is a bug. */
export function memoryErrorOf(error: unknown): string | null {
  if (error instanceof CommandFailure) return memoryErrorOf(error.cause);
  if (error instanceof ReplyTooLarge) return "OOM the reply does not fit in the server's memory";
  if (error instanceof SizeLimitError) return `OOM ${error.message}`;
  return isAllocationFailure(error)
    ? 'OOM the system has refused memory, so the command was not completed'
    : null;
}

export function describeException(error: unknown): string {
  return isError(error) ? (error.stack ?? String(error)) : String(error);
}
