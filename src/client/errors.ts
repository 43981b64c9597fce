/**
 * Errors of the client code, other than error replies: those are values of type {@link ReplyError}. Callers test
 * `code`, never the text.
 */

/**
 * - `PROTOCOL`: the peer sent bytes that are not a reply, or a reply above the size limit. The link is closed.
 * - `UNEXPECTED_REPLY`: the peer replied without a command, as a server does when it refuses a connection.
 * - `CLOSED`: the connection was closed before the reply, or could not be established.
 * - `TIMEOUT`: the timeout passed first.
 *
 * During discovery, by sentinels or by cluster nodes:
 * - `UNKNOWN_MASTER`: the sentinel does not monitor a master of that name.
 * - `BAD_ANSWER`: the reply is not in the format of a sentinel or a cluster node.
 * - `OLD_EPOCH`: the sentinel's configuration is older than one already seen.
 * - `NOT_MASTER`: the server named by the sentinel does not report the role of a master.
 * - `SUPERSEDED`: there is a newer master, so this one must not be used any more.
 * - `NO_MASTER`: no server named a master that could be verified.
 */
export type ClientErrorCode =
  | 'PROTOCOL'
  | 'UNEXPECTED_REPLY'
  | 'CLOSED'
  | 'TIMEOUT'
  | 'UNKNOWN_MASTER'
  | 'BAD_ANSWER'
  | 'OLD_EPOCH'
  | 'NOT_MASTER'
  | 'SUPERSEDED'
  | 'NO_MASTER';

export class ClientError extends Error {
  override readonly name = 'ClientError';

  constructor(
    readonly code: ClientErrorCode,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** Never empty, even if the server's error reply was. */
export function reasonOf(error: Error): string {
  return error.message.trim() === '' ? `${error.name} without a text` : error.message;
}

/** The error for callers that still wait when a discovery stops. */
export function stoppedError(): ClientError {
  return new ClientError('CLOSED', 'Discovery was stopped');
}
