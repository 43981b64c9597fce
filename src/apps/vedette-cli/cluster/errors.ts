/** Errors that end a subcommand of the cluster manager with exit status 1. */

/** The stream on which redis-cli prints the error. Scripts expect it there. */
export type ErrorStream = 'output' | 'errors';

/** The message is shown to the user. */
export class ClusterManagerError extends Error {
  override readonly name: string = 'ClusterManagerError';

  constructor(
    message: string,
    readonly stream: ErrorStream = 'output',
  ) {
    super(message);
  }
}

export class NodeReplyError extends ClusterManagerError {
  override readonly name = 'NodeReplyError';

  /** @param reply the error as sent by the node, including its code */
  constructor(
    address: string,
    readonly reply: string,
  ) {
    super(`Node ${address} replied with error:\n${reply}`);
  }
}

export class NodeUnreachableError extends ClusterManagerError {
  override readonly name = 'NodeUnreachableError';

  constructor(address: string, reason: string) {
    super(`Could not connect to Redis at ${address}: ${reason}`, 'errors');
  }
}

/** The standard input ended at a prompt. */
export class InputEnded extends ClusterManagerError {
  override readonly name = 'InputEnded';

  constructor() {
    super('\n*** The input ended without an answer, so the command was stopped.');
  }
}

/** An error whose text was already printed. */
export class AlreadyReported extends ClusterManagerError {
  override readonly name = 'AlreadyReported';

  constructor() {
    super('');
  }
}
