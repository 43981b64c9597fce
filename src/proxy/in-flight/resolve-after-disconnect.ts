/**
 * Settles the commands that were in flight on a lost link: collects what the link and the session know about each, and applies the
 * resulting dispositions (resend-decisions.ts) to the queue.
 */
import { Effect, effectOf, endsTransaction, Kind } from '../commands/kinds.js';
import {
  asSimpleError,
  isScriptCall,
  mayFollowEffect,
  refusalOf,
  type RefusalClassifier,
} from '../commands/retryable-errors.js';
import { replyModeIn } from '../commands/reply-mode.js';
import { mayComeFromFence } from '../forwarding/fence-errors.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { beginningOf } from '../framing/reply-scanner.js';
import { NOT_KEPT, NOT_REPEATED, OK, OUTCOME_UNKNOWN, TRANSACTION_NOT_REPEATED } from '../proxy-replies.js';
import type { ServerIncarnation } from '../servers/monitored-server.js';
import type { CommandQueue } from '../state/command-queue.js';
import type { ClientContext } from '../state/client-context.js';
import { commandNameOf, isBlamed, type Blame } from './poison-commands.js';
import {
  decideDispositions,
  failuresOf,
  type CommandInFlight,
  type KnownOutcome,
} from './resend-decisions.js';

/** A link that has ended, until its commands in flight are settled. */
export interface LostLink {
  readonly incarnation: ServerIncarnation;
  /** The commands from this number on were not sent. */
  readonly sentEnd: number;
  /** The link's replies from the first refusal on, by command number. */
  readonly replies: ReadonlyMap<number, Buffer>;
  /** The numbers of the EXECs that were replaced by DISCARD. */
  readonly discarded: ReadonlySet<number>;
  /** Whether the link's server marked the refusals of scripts. */
  readonly marksRefusals: boolean;
  readonly blame: Blame | null;
  /** Whether the proxy has asked the server to end a blocked command. */
  readonly wasInterrupted: boolean;
  /** For a link to the source of a migration: how many routes the proxy had seen when it was opened. Otherwise null. */
  readonly migrationRouteCount: number | null;
}

/** A master's report on the session that carried the commands. */
export interface SessionReport {
  /** The incarnation of the master that opened the session. */
  readonly incarnation: ServerIncarnation;
  /** The commands before this number were sent in the session. */
  readonly sentEnd: number;
  /** The commands from this number on have not run; null if the master does not know the session. */
  readonly executedEnd: number | null;
  /** The replies to the oldest commands in the queue. */
  readonly replies: readonly (Buffer | 'missing' | 'repeatable')[];
  /** Whether the master belongs to the source of a migration. */
  readonly isAtSource?: boolean;
}

export interface Evidence {
  readonly link: LostLink | null;
  readonly session: SessionReport | null;
  readonly nextIncarnation: ServerIncarnation | null;
}

/** Returns false if the client cannot go on, because later commands might run as another user or in another database. */
export function settleInFlight(clientContext: ClientContext, evidence: Evidence): boolean {
  const { queue, state, context } = clientContext;
  const commands = commandsInFlight(clientContext, evidence);
  const { transaction } = state;
  let queuesState = transaction?.commands.some(({ kind }) => outlastsTransaction(kind)) === true;
  let isQueuing = transaction !== null;
  let isStateKnown = true;
  for (const [index, disposition] of decideDispositions(commands, transaction?.effect ?? null).entries()) {
    const { kind } = commands[index];
    if (disposition === OUTCOME_UNKNOWN) context.counters.unknownOutcomes++;
    if (disposition === NOT_REPEATED || disposition === TRANSACTION_NOT_REPEATED) {
      const command = commandNameOf(queue.bytesOf(queue.head + index));
      context.log.warning(
        `A server was lost while it ran '${command}' for the client ${clientContext.name}. The command is not sent again.`,
      );
    }
    if (disposition === OUTCOME_UNKNOWN && kind === Kind.Exec && queuesState) isStateKnown = false;
    if (kind === Kind.Multi || endsTransaction(kind)) isQueuing = kind === Kind.Multi;
    queuesState = isQueuing && (queuesState || outlastsTransaction(kind));
    if (typeof disposition !== 'string') queue.settle(queue.head + index, disposition);
  }
  let keptFrom = queue.head;
  while (keptFrom <= queue.tail && !queue.isKept(keptFrom)) keptFrom++;
  return failUpTo(clientContext, keptFrom, NOT_KEPT).keepsIdentity && isStateKnown;
}

function outlastsTransaction(kind: Kind): boolean {
  return (
    kind === Kind.Login ||
    kind === Kind.Select ||
    kind === Kind.Setting ||
    kind === Kind.Tracking ||
    kind === Kind.ReplyMode
  );
}

/** Settles the commands before `end` that are not settled yet with an error which says that they were not executed. */
export function failUpTo(
  { queue, state }: ClientContext,
  end: number,
  error: Buffer,
): { count: number; keepsIdentity: boolean } {
  const kinds: Kind[] = [];
  for (let number = queue.head; number < end; number++) kinds.push(kindForFailure(queue, number));
  const result = { count: 0, keepsIdentity: true };
  for (const [index, reply] of failuresOf(kinds, state.transaction !== null, error).entries()) {
    if (queue.settled.has(queue.head + index)) continue;
    queue.settle(queue.head + index, reply);
    if (reply === error) result.count++;
    if (changesIdentity(kinds[index])) result.keepsIdentity = false;
  }
  return result;
}

/** An incomplete or invalid command just gets the error. */
function kindForFailure(queue: CommandQueue, number: number): Kind {
  const kind = number < queue.tail ? queue.kindOf(number) : Kind.Other;
  const isInvalid = kind === Kind.ReplyMode && replyModeIn(argumentsOf(queue.bytesOf(number))) === undefined;
  return isInvalid ? Kind.Other : kind;
}

function changesIdentity(kind: Kind): boolean {
  return kind === Kind.Login || kind === Kind.Select || kind === Kind.Reset || kind === Kind.Http;
}

function commandsInFlight(clientContext: ClientContext, evidence: Evidence): CommandInFlight[] {
  const { queue, state, refusals } = clientContext;
  const { link, session, nextIncarnation } = evidence;
  // If the server has named no command, commands are blamed only if its incarnation has ended.
  const blame =
    link === null || (link.blame?.name === null && nextIncarnation === link.incarnation) ? null : link.blame;
  const end = Math.max(link?.sentEnd ?? 0, session?.sentEnd ?? 0);
  const commands: CommandInFlight[] = [];
  /** The server has said that it is a replica, so it has not executed any later write of the link. */
  let isDemoted = false;
  let hasFailedTransaction = state.transaction?.hasFailed === true;
  let queuedEffect = state.transaction?.effect ?? null;
  for (let number = queue.head; number < end; number++) {
    const kind = queue.kindOf(number);
    const command = queue.bytesOf(number);
    const isScript = isScriptCall(kind, command);
    let effect = effectOf(kind);
    if (isDemoted && effect === Effect.Data)
      effect = isScript && refusals.mayPublish(command) ? Effect.Message : Effect.None;
    const isReplicated = (kind === Kind.Exec ? queuedEffect : effect) !== Effect.Outside;
    queuedEffect = queuedEffectAfter(queuedEffect, kind);
    const sent = { number, index: number - queue.head, kind, command, isScript, isReplicated };
    let outcome: KnownOutcome;
    if (queue.settled.has(number)) outcome = { is: 'settled' };
    else if (link?.discarded.has(number) === true) outcome = { is: 'repeatable' };
    else outcome = outcomeAtFence(sent, evidence, clientContext) ?? outcomeOf(sent, evidence, refusals);
    if (kind === Kind.Exec && hasFailedTransaction && outcome.is === 'unknown')
      outcome = { is: 'repeatable' };
    if (endsTransaction(kind)) hasFailedTransaction = false;
    isDemoted ||= session === null && outcome.is === 'refused' && refusalOf(outcome.reply) === 'demoted';
    commands.push({ kind, effect, outcome, isBlamed: isBlamed(blame, number, command, mayBeSlow(kind)) });
  }
  return commands;
}

/** The effect of the open transaction; null without one. */
function queuedEffectAfter(before: Effect | null, kind: Kind): Effect | null {
  if (before === null) return kind === Kind.Multi ? Effect.None : null;
  return endsTransaction(kind) ? null : Math.max(before, effectOf(kind));
}

function mayBeSlow(kind: Kind): boolean {
  return kind === Kind.Read || kind === Kind.ReadOnlyEval || kind === Kind.Exec;
}

interface SentCommand {
  readonly number: number;
  readonly index: number;
  readonly kind: Kind;
  readonly command: Buffer;
  readonly isScript: boolean;
  /** Whether all effects of the command are replicated. Those of an EXEC are the effects of its transaction. */
  readonly isReplicated: boolean;
}

/** Null unless the command has got an error that the fence of a migration may have caused. */
function outcomeAtFence(
  { number, index, kind, command }: SentCommand,
  { link, session }: Evidence,
  { context, refusals }: ClientContext,
): KnownOutcome | null {
  const reply = link?.replies.get(number);
  if (link === null || reply === undefined) {
    // Nothing shows since when the session has kept this error. The command has had no effect, so it is sent again.
    const recorded = session?.isAtSource === true ? session.replies.at(index) : undefined;
    const isRefused = typeof recorded === 'object' && mayComeFromFence(kind, command, recorded, refusals);
    return isRefused ? { is: 'refused', reply: recorded } : null;
  }
  if (link.migrationRouteCount === null || !mayComeFromFence(kind, command, reply, refusals)) return null;
  if (link.migrationRouteCount !== context.forwarding?.changeCount) return { is: 'refused', reply };
  const isEarned = refusalOf(reply) === null && !(link.wasInterrupted && kind === Kind.BlockingWrite);
  return isEarned ? { is: 'answered', reply } : null;
}

function outcomeOf(
  sent: SentCommand,
  { link, session, nextIncarnation }: Evidence,
  refusals: RefusalClassifier,
): KnownOutcome {
  const { number, index, kind } = sent;
  const judge = (reply: Buffer, source: LostLink | SessionReport): KnownOutcome => {
    // This EXEC was replaced by DISCARD.
    if (kind === Kind.Exec && reply.equals(OK)) return { is: 'repeatable' };
    // A session always marks the refusals of scripts.
    const marksRefusals = 'executedEnd' in source || source.marksRefusals;
    const refusal = refusals.refusalTo(kind, sent.command, reply, marksRefusals);
    if (refusal !== null && mayFollowEffect(kind, reply)) return { is: 'unknown' };
    // A server that has stayed master has refused nothing, so the script has produced this error itself.
    const isScriptError = sent.isScript && refusal === 'demoted' && nextIncarnation === source.incarnation;
    const isInterrupted = kind === Kind.BlockingWrite && beginningOf(reply).startsWith('-UNBLOCKED ');
    const isRefused = (refusal !== null && !isScriptError) || isInterrupted;
    return { is: isRefused ? 'refused' : 'answered', reply: asSimpleError(reply) };
  };
  const executedEnd =
    session === null ? Infinity : Math.min(session.executedEnd ?? Infinity, session.sentEnd);
  const isRecorded = session !== null && session.executedEnd !== null && number < executedEnd;
  const recorded = isRecorded ? (session.replies[index] ?? 'missing') : null;
  if (recorded === 'repeatable') return { is: 'repeatable' };
  if (session !== null && recorded !== null && recorded !== 'missing') return judge(recorded, session);
  // A session knows only the effects that are replicated.
  if (number >= executedEnd && sent.isReplicated) return { is: 'not run' };
  const reply = link?.replies.get(number);
  if (link !== null && reply !== undefined) return judge(reply, link);
  return { is: isRecorded ? 'executed' : 'unknown' };
}
