/** The replies that the proxy makes itself. docs/reference/settings.md lists the errors. */

export function encodeReply(text: string): Buffer {
  return Buffer.from(`${text}\r\n`, 'latin1');
}

export function errorReply(text: string): Buffer {
  return encodeReply(`-${text.replace(/[\r\n]/g, ' ')}`);
}

export const OK = encodeReply('+OK');
export const QUEUED = encodeReply('+QUEUED');
export const NO_REPLY = Buffer.alloc(0);

export const OUTCOME_UNKNOWN = errorReply(
  'UNCONFIRMED The outcome is unknown: the connection to the master broke before its reply. The command may or may not have taken effect.',
);

export const REPLY_MISMATCH = errorReply(
  "UNCONFIRMED The outcome is unknown: the master's replies do not match the commands. The command may or may not have taken effect.",
);

export const NOT_KEPT = errorReply(
  'TRYAGAIN The command was not executed: the connection to the server broke, and the proxy had no room to keep the command.',
);

export const TRANSACTION_NOT_KEPT = errorReply(
  'EXECABORT Transaction discarded because the connection to the server broke, and the proxy had no room to keep the transaction.',
);

export const TRANSACTION_FAILED = errorReply('EXECABORT Transaction discarded because of previous errors.');

export function transactionFailedFor(error: Buffer): Buffer {
  return Buffer.concat([Buffer.from('-EXECABORT '), error.subarray(1)]);
}

/** The error code is chosen so that client libraries do not retry the command. */
export const NOT_REPEATED = errorReply(
  'STALLED The server was lost while it ran this command, so the proxy does not send it to another one. It has had no effect.',
);

export const TRANSACTION_NOT_REPEATED = transactionFailedFor(NOT_REPEATED);

export const REPLY_NOT_KEPT = errorReply(
  'TRYAGAIN The reply is lost: the connection to the master broke, and the master had no room to keep the reply.',
);

export const STREAM_END_LOST = errorReply(
  "UNBLOCKED The wait has to go on at another server, and '$' could miss entries there. The user needs the right to 'xrevrange'.",
);

export const SUBSCRIPTION_IN_TRANSACTION = errorReply(
  'ERR The replica port of a proxy takes no subscriptions inside a transaction',
);

export const READ_ONLY_PORT = errorReply("READONLY You can't write against the replica port of a proxy.");

export const RESERVED_COMMAND = errorReply('ERR This command cannot be sent through a proxy');

export const TOO_MANY_CLIENTS = errorReply('ERR max number of clients reached');

export const PROTECTED = errorReply(
  'DENIED The server behind this proxy needs no password, so the proxy accepts clients only from its own machine. ' +
    'Give the default user of the servers a password, or start the proxy with --protected-mode no.',
);

/**
 * @param limit the limit that was reached
 * @param reason why no master accepts the command
 */
export function noMaster(limit: string, reason: string): Buffer {
  return errorReply(`MASTERDOWN The command was not executed: no master was available ${limit}. ${reason}`);
}
