/** Recognizes the errors with which a server says that it has not executed a command, and that a later attempt may succeed. */
import { isWord } from '../../base/resp/ascii.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { beginningOf, ReplyType } from '../framing/reply-scanner.js';
import type { RoleReport } from '../../client/role-report.js';
import { Effect, effectOf, Kind } from './kinds.js';

/**
 * - `demoted`: the server is a replica, so it has not executed any later write of the connection either.
 * - `not yet`: the condition may have ended before the next command.
 */
export type Refusal = 'demoted' | 'not yet';

/** Matches the prefix before the reason in a refused EXEC or in a bulk error. */
const DISCARDED = /^(?:-(?:EXECABORT Transaction discarded because of: -?)?|![0-9]+\r\n)/;
const DEMOTED =
  /^(?:READONLY (?:You can't write against a read only|Can not run script with write flag on readonly) |REDIRECT |MASTERDOWN Link with MASTER is down|NOTLEADING This server is not the master any more|UNBLOCKED force unblock from blocking operation, instance state changed)/;
const TEMPORARY_ERRORS =
  /^(?:LOADING (?:\w+ is loading the dataset in memory|This member has not got )|MIGRATING This server is closed\. |NOTLEADING This server cannot |NOREPLICAS Not enough (?:good )?replicas to |MISCONF (?:Errors writing|An fsync|\w+ is configured))/;
export const UNBLOCKED_BY_CLIENT = '-UNBLOCKED client unblocked via CLIENT UNBLOCK';
const READ_ONLY_SCRIPT = /^(?:evalsha|fcall)_ro$/i;

/** The refusal that the text of a reply names. For a script the text is no proof; see {@link RefusalClassifier}. */
export function refusalOf(reply: Buffer): Refusal | null {
  const text = beginningOf(reply);
  const prefix = DISCARDED.exec(text);
  if (prefix === null) return null;
  const reason = text.slice(prefix[0].length);
  if (DEMOTED.test(reason)) return 'demoted';
  return TEMPORARY_ERRORS.test(reason) ? 'not yet' : null;
}

/**
 * Whether a command may have taken effect despite this refusal. A blocked pop waits before its effect, but an administrative command or
 * MIGRATE waits after it.
 */
export function mayFollowEffect(kind: Kind, refusal: Buffer): boolean {
  return effectOf(kind) === Effect.Outside && beginningOf(refusal).startsWith('-UNBLOCKED ');
}

/** Whether the master's disk is failing, and it has no replica that could take over. Waiting is then pointless. */
export function isLastingRefusal(reply: Buffer, report: RoleReport | null): boolean {
  const isAlone = report?.role === 'master' && report.replicas.length === 0;
  return isAlone && beginningOf(reply).replace(DISCARDED, '').startsWith('MISCONF ');
}

/** Whether the first reply on a connection says that the server does not accept the connection. */
export function isRejection(reply: Buffer): boolean {
  return /^-(?:DENIED |ERR max number of clients)/.test(beginningOf(reply));
}

/** Whether a master of a durable group has sent this error in the place of all outstanding replies. It then closes the connection. */
export function isUnconfirmed(reply: Buffer): boolean {
  return beginningOf(reply).startsWith('-UNCONFIRMED The outcome is unknown: too few replicas');
}

/** Converts a refusal that a session has marked to the form that a client expects. Other replies stay as they are. */
export function asSimpleError(reply: Buffer): Buffer {
  if (!isMarked(reply)) return reply;
  return Buffer.concat([Buffer.from('-'), reply.subarray(reply.indexOf('\n') + 1)]);
}

/**
 * Whether the master has marked a script's refusal as having had no effect. It uses a bulk error for that, which a script cannot produce.
 */
function isMarked(reply: Buffer): boolean {
  return (reply[0] as ReplyType) === ReplyType.BulkError;
}

/** Whether a script decides the text of the command's error. */
export function isScriptCall(kind: Kind, command: Buffer): boolean {
  if (kind === Kind.Read) return command.length > 0 && READ_ONLY_SCRIPT.test(argumentsOf(command, 1)[0]);
  return kind === Kind.ScriptCall || kind === Kind.Eval || kind === Kind.ReadOnlyEval;
}

/**
 * Decides whether an error proves that its command has had no effect. A script may publish before its first write is refused, and may
 * return any text as its own error. So its error counts only if the master has marked it, or if the script can do neither.
 */
export class RefusalClassifier {
  /** @param sourceOf the source of a script by its digest; null if it is not known */
  constructor(private readonly sourceOf: (digest: string) => string | null) {}

  /** @param marksRefusals the command ran in a session whose master marks the refusals of scripts */
  refusalTo(kind: Kind, command: Buffer, reply: Buffer, marksRefusals: boolean): Refusal | null {
    const refusal = refusalOf(reply);
    if (refusal === null || !isScriptCall(kind, command) || isMarked(reply)) return refusal;
    if (marksRefusals) return null;
    const source = this.sourceIn(command);
    const code = beginningOf(reply).slice(1).split(' ')[0];
    if (source?.includes(code) === true || command.includes(code)) return null;
    if (kind === Kind.Read || kind === Kind.ReadOnlyEval) return refusal;
    if (source === null || this.mayPublish(command)) return null;
    // The next link shows whether the server has really become a replica.
    return refusal === 'demoted' || !source.includes('err') ? refusal : null;
  }

  mayPublish(command: Buffer): boolean {
    const source = this.sourceIn(command);
    return source === null || /publish/i.test(source) || /publish/i.test(command.latin1Slice());
  }

  private sourceIn(command: Buffer): string | null {
    const [name = '', script = ''] = argumentsOf(command, 2);
    if (isWord(name, 'eval') || isWord(name, 'eval_ro')) return script;
    return isWord(name, 'evalsha') || isWord(name, 'evalsha_ro') ? this.sourceOf(script.toLowerCase()) : null;
  }
}
