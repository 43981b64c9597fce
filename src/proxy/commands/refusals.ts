/** Recognises the errors with which a server says that it has not executed a command, and that a later attempt may succeed. */
import { beginningOf } from '../framing/reply-scanner.js';

/**
 * - `demoted`: the server is a replica, so it has not executed any later write of the connection either.
 * - `not yet`: the condition may have ended before the next command.
 */
export type Refusal = 'demoted' | 'not yet';

/** EXEC is refused with the reason behind this. */
const DISCARDED = /^-(?:EXECABORT Transaction discarded because of: -?)?/;
const DEMOTED =
  /^(?:READONLY (?:You can't write against a read only|Can not run script with write flag on readonly) |REDIRECT |MASTERDOWN Link with MASTER is down|NOTLEADING This server is not the master any more|UNBLOCKED force unblock from blocking operation, instance state changed)/;
const NOT_YET =
  /^(?:LOADING \w+ is loading the dataset in memory|NOTLEADING This server cannot confirm |NOREPLICAS Not enough (?:good )?replicas to )/;

export function refusalOf(reply: Buffer): Refusal | null {
  const text = beginningOf(reply);
  const prefix = DISCARDED.exec(text);
  if (prefix === null) return null;
  const reason = text.slice(prefix[0].length);
  if (DEMOTED.test(reason)) return 'demoted';
  return NOT_YET.test(reason) ? 'not yet' : null;
}

/** Whether the reply proves that its command or transaction was not executed. */
export function isNotExecuted(reply: Buffer): boolean {
  return refusalOf(reply) !== null || /^-(?:EXECABORT|UNBLOCKED) /.test(beginningOf(reply));
}

/** Whether the first reply on a connection says that the server does not accept the connection. */
export function isRejection(reply: Buffer): boolean {
  return /^-(?:DENIED |ERR max number of clients)/.test(beginningOf(reply));
}
