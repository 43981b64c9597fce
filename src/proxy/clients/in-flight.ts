/**
 * Decides what happens to the commands that had no reply when their link ended. A command is sent again only if that cannot make it
 * take effect twice. All others are settled: with the reply that the old server gave, or with an error that says what is known.
 */
import { Effect, effectOf, isScript, Kind } from '../commands/kinds.js';
import { isNotExecuted } from '../commands/refusals.js';
import { NO_REPLY, NOT_KEPT, OK, OUTCOME_UNKNOWN, QUEUED, TRANSACTION_FAILED } from '../own-replies.js';
import type { Term } from '../servers/watched-server.js';
import type { ProxyClient } from './proxy-client.js';
import type { RefusedReplies } from './refused-replies.js';
import { isQueued } from './state-changes.js';

/** A link that has ended, until its commands in flight are settled. */
export interface LostLink {
  readonly term: Term;
  /** The commands from this number on were not sent. */
  readonly sentEnd: number;
  /** Its replies from the first refusal on. */
  readonly refused: RefusedReplies | null;
}

/** The commands from `first` to `last`, which take effect together: a single command, or a transaction. */
interface Unit {
  readonly first: number;
  readonly last: number;
  readonly effect: Effect;
}

/**
 * @param notRunFrom the commands from this number on are known not to have run, unless their effect is not replicated
 * @param newTerm that of the next link; null if there is none
 */
export function settleInFlight(
  client: ProxyClient,
  lost: LostLink,
  notRunFrom: number,
  newTerm: Term | null,
): void {
  const { queue } = client;
  const units = unitsInFlight(client, lost.sentEnd);
  const replies = lost.refused?.replies ?? new Map<number, Buffer>();
  const isDemoted = lost.refused?.refusal === 'demoted';
  const keptEnd = endOfKeptReplies(client, lost, units, newTerm);
  const keepReplies = (first: number, end: number): void => {
    for (let number = first; number < end; number++) {
      const reply = replies.get(number);
      if (reply !== undefined) queue.settled.set(number, reply);
    }
  };
  keepReplies(queue.head, keptEnd);
  for (const unit of units) {
    const { first, last, effect } = unit;
    if (queue.settled.has(last) || effect === Effect.None || (isDemoted && effect === Effect.Data)) continue;
    const reply = replies.get(last);
    if (reply !== undefined) {
      if (!isNotExecuted(reply)) keepReplies(first, last + 1);
    } else if (effect === Effect.Outside || (last < notRunFrom && !isDemoted)) {
      settleAsUnknown(client, unit);
    }
  }
  let keptFrom = queue.head;
  while (keptFrom <= queue.tail && !queue.isKept(keptFrom)) keptFrom++;
  failUpTo(client, keptFrom, NOT_KEPT);
}

/** Settles the commands before `end` that are not settled yet with an error which says that they were not executed. */
export function failUpTo({ queue, state }: ProxyClient, end: number, error: Buffer): number {
  let isInTransaction = state.transaction !== null;
  let count = 0;
  for (let number = queue.head; number < end; number++) {
    const kind = number < queue.tail ? queue.kindOf(number) : Kind.Other;
    if (!queue.settled.has(number)) {
      const reply = failureOf(kind, isInTransaction, error);
      queue.settled.set(number, reply);
      if (reply === error) count++;
    }
    if (kind === Kind.Multi || endsTransaction(kind)) isInTransaction = kind === Kind.Multi;
  }
  return count;
}

/** MULTI and WATCH succeed, or the commands after them would run without their protection. Their EXEC fails if it has to. */
function failureOf(kind: Kind, isInTransaction: boolean, error: Buffer): Buffer {
  if (kind === Kind.Empty) return NO_REPLY;
  if (kind === Kind.Quit) return OK;
  if (!isInTransaction)
    return kind === Kind.Multi || kind === Kind.Watch || kind === Kind.Unwatch ? OK : error;
  if (kind === Kind.Discard) return OK;
  return kind === Kind.Exec ? Buffer.concat([TRANSACTION_FAILED.subarray(0, 11), error.subarray(1)]) : error;
}

function endsTransaction(kind: Kind): boolean {
  return kind === Kind.Exec || kind === Kind.Discard || kind === Kind.Reset;
}

/** A transaction whose EXEC was not sent has no effect, and is left out. */
function unitsInFlight({ queue, state }: ProxyClient, sentEnd: number): Unit[] {
  const units: Unit[] = [];
  let open = state.transaction === null ? null : { first: queue.head, effect: state.transaction.effect };
  for (let number = queue.head; number < sentEnd; number++) {
    const kind = queue.kindOf(number);
    if (open === null) {
      if (kind === Kind.Multi) open = { first: number, effect: Effect.None };
      else if (effectOf(kind) !== Effect.None)
        units.push({ first: number, last: number, effect: effectOf(kind) });
    } else if (endsTransaction(kind)) {
      if (kind === Kind.Exec) units.push({ ...open, last: number });
      open = null;
    } else {
      open.effect = Math.max(open.effect, effectOf(kind));
    }
  }
  return units;
}

/** The client gets the old server's replies, refusals too, up to the returned number. */
function endOfKeptReplies(
  { queue }: ProxyClient,
  lost: LostLink,
  units: readonly Unit[],
  newTerm: Term | null,
): number {
  const { refused } = lost;
  if (refused === null) return queue.head;
  if (refused.refusal === 'demoted') {
    // A server that was master all the time has not refused anything. The script has made this error itself.
    return newTerm === lost.term && isScript(queue.kindOf(queue.head)) ? refused.next : queue.head;
  }
  // A refused command cannot be sent again if a later write has run, because that would change their order.
  const executed = units.findLast(({ last, effect }) => {
    const reply = refused.replies.get(last);
    return effect === Effect.Data && reply !== undefined && !isNotExecuted(reply);
  });
  return executed === undefined ? queue.head : executed.last + 1;
}

function settleAsUnknown({ queue, context }: ProxyClient, { first, last }: Unit): void {
  context.counters.unknownOutcomes++;
  queue.settled.set(last, OUTCOME_UNKNOWN);
  for (let number = first; number < last; number++) {
    if (!queue.settled.has(number)) queue.settled.set(number, isQueued(queue.kindOf(number)) ? QUEUED : OK);
  }
}
