/**
 * Decides what happens to the commands that had no reply when their link ended. The at-most-once guarantee is enforced here: a command is
 * resent only if it has no effect, or is proven not to have run. Pure.
 */
import { Effect, endsTransaction, isQueued, Kind } from '../commands/kinds.js';
import { beginningOf, isErrorReply } from '../framing/reply-scanner.js';
import {
  NO_REPLY,
  NOT_REPEATED,
  OK,
  OUTCOME_UNKNOWN,
  QUEUED,
  REPLY_NOT_KEPT,
  TRANSACTION_NOT_REPEATED,
  transactionFailedFor,
} from '../proxy-replies.js';

/** All that is known of a command that was sent. */
export type KnownOutcome =
  | { readonly is: 'answered'; readonly reply: Buffer }
  /** The server did not execute it, and a later attempt may succeed. */
  | { readonly is: 'refused'; readonly reply: Buffer }
  /** The command has run, and its reply is lost. */
  | { readonly is: 'executed' }
  /** The command has had no effect, and its reply does not depend on the commands after it. */
  | { readonly is: 'repeatable' }
  | { readonly is: 'not run' }
  | { readonly is: 'unknown' }
  /** The command already has a reply, from the proxy or from an earlier link. */
  | { readonly is: 'settled' };

export interface CommandInFlight {
  readonly kind: Kind;
  readonly effect: Effect;
  readonly outcome: KnownOutcome;
  /** The command may have stalled or crashed the server (poison-commands.ts). */
  readonly isBlamed?: boolean;
}

/** The reply for the client; `again` if the command is sent again; `settled` if its earlier reply stays. */
export type Disposition = Buffer | 'again' | 'settled';

/** The commands from `first` to `last`, which take effect together: a single command, or a transaction. */
interface Unit {
  readonly first: number;
  readonly last: number;
  readonly effect: Effect;
}

/** The replies of an EXEC that has executed nothing. */
const NOT_EXECUTED = /^(?:-EXECABORT |\*-1\r|_\r)/;

/** @param openEffect the effect of the transaction that was being queued before the first command; null without one */
export function decideDispositions(
  commands: readonly CommandInFlight[],
  openEffect: Effect | null,
): Disposition[] {
  const units = unitsOf(commands, openEffect);
  const hasWritten = ({ last, effect }: Unit, is: KnownOutcome['is']): boolean =>
    effect >= Effect.Data && commands[last].outcome.is === is && mayHaveRun(commands[last]);
  const isOrdered = ({ effect }: Unit): boolean => effect === Effect.Data;
  // A command before a write that has run cannot be sent again, because that would change their order.
  const repliedEnd = units.findLast((unit) => isOrdered(unit) && hasWritten(unit, 'answered'))?.last ?? -1;
  const executedEnd = units.findLast((unit) => isOrdered(unit) && hasWritten(unit, 'executed'))?.last ?? -1;
  const fixedEnd = Math.max(repliedEnd, executedEnd);
  const dispositions: Disposition[] = [];
  let isRepeating = false;
  for (const { first, last, effect } of units) {
    const end = commands[last];
    const isFinal = end.outcome.is === 'settled' || (effect !== Effect.None && mayHaveRun(end));
    let isBroken = false;
    for (let index = first; index <= last; index++) {
      const command = commands[index];
      let disposition: Disposition;
      if (command.outcome.is === 'settled') disposition = 'settled';
      else if (isFinal) disposition = finalReply(command, index === last);
      else if (index < fixedEnd)
        disposition = isBroken
          ? 'again'
          : dispositionBeforeWrite(command, index === last && index < repliedEnd);
      else
        disposition =
          isRepeating || command.outcome.is !== 'answered'
            ? 'again'
            : replyOf(command, command.outcome.reply);
      // Once one command of a transaction is resent, all its later ones are too.
      isBroken ||= disposition === 'again';
      isRepeating ||= disposition === 'again' && index >= fixedEnd;
      dispositions.push(disposition);
    }
    if (end.isBlamed === true && dispositions[last] === 'again')
      giveUpUnit(commands, dispositions, first, last);
  }
  return dispositions;
}

function giveUpUnit(
  commands: readonly CommandInFlight[],
  dispositions: Disposition[],
  first: number,
  last: number,
): void {
  const { kind } = commands[last];
  // A command in a transaction without its EXEC was only queued.
  if (first < last && kind !== Kind.Exec) return;
  for (let index = first; index < last; index++) {
    if (dispositions[index] === 'again') dispositions[index] = isQueued(commands[index].kind) ? QUEUED : OK;
  }
  dispositions[last] = kind === Kind.Exec ? TRANSACTION_NOT_REPEATED : NOT_REPEATED;
}

function mayHaveRun({ kind, outcome }: CommandInFlight): boolean {
  if (outcome.is === 'answered') return kind !== Kind.Exec || !NOT_EXECUTED.test(beginningOf(outcome.reply));
  return outcome.is === 'executed' || outcome.is === 'unknown';
}

/** The reply to a command of a unit that may have taken effect. */
function finalReply({ kind, outcome }: CommandInFlight, isLast: boolean): Buffer {
  if (outcome.is === 'answered') return outcome.reply;
  if (isLast) return OUTCOME_UNKNOWN;
  return isQueued(kind) ? QUEUED : OK;
}

/** @param hasWriteReply the client gets the reply of the later write, so a resent read that saw that write would return a wrong result */
function dispositionBeforeWrite(command: CommandInFlight, hasWriteReply: boolean): Disposition {
  const { kind, outcome } = command;
  if (outcome.is === 'answered' || outcome.is === 'refused') return replyOf(command, outcome.reply);
  return outcome.is === 'executed' && hasWriteReply && readsData(kind) ? REPLY_NOT_KEPT : 'again';
}

/** A subscription has a reply for each channel, and only one of them is known. */
function replyOf({ kind }: CommandInFlight, reply: Buffer): Disposition {
  return kind === Kind.Subscription && !isErrorReply(reply) && !reply.equals(QUEUED) ? 'again' : reply;
}

function readsData(kind: Kind): boolean {
  return (
    kind === Kind.Read ||
    kind === Kind.Scan ||
    kind === Kind.ReadOnlyEval ||
    kind === Kind.BlockingRead ||
    kind === Kind.Exec
  );
}

/** A transaction whose EXEC was not sent has no effect. */
function unitsOf(commands: readonly CommandInFlight[], openEffect: Effect | null): Unit[] {
  const units: Unit[] = [];
  let open = openEffect === null ? null : { first: 0, effect: openEffect };
  for (const [index, { kind, effect, outcome }] of commands.entries()) {
    if (open === null) {
      const hasFailed = outcome.is === 'answered' && isErrorReply(outcome.reply);
      if (kind === Kind.Multi && !hasFailed) open = { first: index, effect: Effect.None };
      else units.push({ first: index, last: index, effect });
    } else if (endsTransaction(kind)) {
      units.push({ first: open.first, last: index, effect: kind === Kind.Exec ? open.effect : Effect.None });
      open = null;
    } else {
      open.effect = Math.max(open.effect, effect);
    }
  }
  if (open !== null && open.first < commands.length)
    units.push({ first: open.first, last: commands.length - 1, effect: Effect.None });
  return units;
}

/**
 * The replies to commands that are failed without having run. MULTI and WATCH succeed, because otherwise the commands after them would run
 * unprotected; their EXEC fails if necessary. CLIENT REPLY succeeds, because otherwise the client would get replies that it does not
 * expect.
 */
export function failuresOf(kinds: readonly Kind[], startsInTransaction: boolean, error: Buffer): Buffer[] {
  let isInTransaction = startsInTransaction;
  return kinds.map((kind) => {
    const reply = failureOf(kind, isInTransaction, error);
    if (kind === Kind.Multi || endsTransaction(kind)) isInTransaction = kind === Kind.Multi;
    return reply;
  });
}

function failureOf(kind: Kind, isInTransaction: boolean, error: Buffer): Buffer {
  if (kind === Kind.Empty) return NO_REPLY;
  if (kind === Kind.Quit) return OK;
  if (!isInTransaction)
    return kind === Kind.Multi || kind === Kind.Watch || kind === Kind.Unwatch || kind === Kind.ReplyMode
      ? OK
      : error;
  if (kind === Kind.Discard) return OK;
  return kind === Kind.Exec ? transactionFailedFor(error) : error;
}
