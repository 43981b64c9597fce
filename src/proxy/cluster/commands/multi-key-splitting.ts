/**
 * Splits multi-key commands such as MGET and DEL by slot, and merges the replies. Each piece runs exactly once, but the command is not
 * atomic. MSET is split only on request, because two concurrent ones could leave a permanent mix of their values.
 */
import { pushAll } from '../../../base/platform/arrays.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { releaseAll, type SharedBuffer } from '../../../base/resp/shared-buffer.js';
import { Kind } from '../../commands/kinds.js';
import { pooledCopy } from '../../framing/buffer-pool.js';
import { textOfArgument, type Argument } from '../../framing/command-scanner.js';
import { elementsOf, errorTextOf, isErrorReply, ReplyType } from '../../framing/reply-scanner.js';
import { encodeReply, errorReply, OK } from '../../proxy-replies.js';
import { commandOf, ConcurrencyClass, Part } from '../order/command-part.js';
import type { RoutingContext } from './multi-step-command.js';
import { SPLIT_STEPS } from './command-slot.js';
import { bulk, isUnconfirmed, partlyExecuted, sum, withHeader } from './replies.js';

const TOO_LARGE = errorReply("ERR The reply is larger than the proxy's limits of memory");
const MSET_NOT_ATOMIC = errorReply(
  "CROSSSLOT Keys in request don't hash to the same slot, so this MSET cannot be atomic. Give them the same hash tag, " +
    'as in {user1}:name and {user1}:cart, or start the proxy or the members with --split-commands yes.',
);

interface Piece {
  readonly slot: number;
  readonly args: Argument[];
  /** The positions of this piece's keys among the command's keys. */
  readonly positions: number[];
}

/** Returns false if the command has no keys in several slots. */
export function sendSplit(
  routing: RoutingContext,
  number: number,
  name: string,
  args: readonly Argument[],
  kind: Kind,
): boolean {
  const { dispatcher, map, replies } = routing;
  const { memory, settings } = routing.context;
  const step = SPLIT_STEPS.get(name);
  if (step === undefined) return false;
  const bySlot = piecesOf(args, step);
  if (bySlot.length < 2) return false;
  // A node refuses several keys of a slot that moves key by key, unless it has all of them.
  const isMoving = ({ slot }: Piece): boolean => map.owners.of(slot)?.migrating.has(slot) === true;
  const pieces = bySlot.flatMap((piece) => (kind === Kind.Read && isMoving(piece) ? byKey(piece) : piece));
  if ((args.length - 1) % step !== 0) {
    replies.reply(number, errorReply(`ERR wrong number of arguments for '${name}' command`));
    return true;
  }
  if (name === 'mset' && settings.splitCommands !== true) {
    replies.reply(number, MSET_NOT_ATOMIC);
    return true;
  }
  const responses = new Array<Buffer>(pieces.length);
  const responseHolds: SharedBuffer[] = [];
  let missing = pieces.length;
  let heldBytes = 0;
  let isTooLarge = false;
  for (const [index, { slot, args: own }] of pieces.entries()) {
    const holds: SharedBuffer[] = [];
    const onReplies = ([reply]: readonly Buffer[]): void => {
      isTooLarge ||=
        kind === Kind.Read &&
        heldBytes > settings.maxClientBytes &&
        memory.usedBytes > settings.maxTotalBytes;
      if (!isTooLarge) {
        responses[index] = reply;
        heldBytes += reply.length;
        replies.count(reply.length);
        pushAll(responseHolds, holds.splice(0));
      }
      releaseAll(holds);
      // The invalidation of a key must not overtake the reply that has its value.
      if (--missing > 0) return replies.holdMessagesFor(number);
      replies.count(-heldBytes);
      const failure = isTooLarge ? TOO_LARGE : failureOf(pieces, responses, kind);
      const joined = failure === null ? join(name, pieces, responses) : [failure];
      if (joined === null) routing.onMismatch(`A shard's reply does not fit its part of '${name}'.`);
      else replies.reply(number, pooledCopy(memory.pool, joined, responseHolds));
      releaseAll(responseHolds);
    };
    const command = own.every((arg) => typeof arg === 'string')
      ? commandOf(own, kind)
      : { bytes: pooledCopy(memory.pool, encodeArguments(own), holds), kind };
    dispatcher.submit(
      new Part(number, slot, ConcurrencyClass.Slots, { commands: [command], holds, onReplies }),
    );
  }
  return true;
}

/** Encodes a command as pieces, without copying its large arguments. */
function encodeArguments(rawArgs: readonly Argument[]): Buffer[] {
  const encode = (arg: Argument): Buffer[] =>
    typeof arg === 'string' ? [bulk(arg)] : [encodeReply(`$${arg.length}`), arg, encodeReply('')];
  return [encodeReply(`*${rawArgs.length}`), ...rawArgs.flatMap(encode)];
}

function piecesOf(args: readonly Argument[], step: number): Piece[] {
  const pieces = new Map<number, Piece>();
  for (let at = 1; at < args.length; at += step) {
    const slot = keySlot(textOfArgument(args[at]));
    const piece = pieces.get(slot) ?? { slot, args: [args[0]], positions: [] };
    pieces.set(slot, piece);
    pushAll(piece.args, args.slice(at, at + step));
    piece.positions.push((at - 1) / step);
  }
  return [...pieces.values()];
}

function byKey({ slot, args, positions }: Piece): Piece[] {
  return positions.map((position, at) => ({ slot, args: [args[0], args[at + 1]], positions: [position] }));
}

function failureOf(pieces: readonly Piece[], responses: readonly Buffer[], kind: Kind): Buffer | null {
  const errors = responses.filter(isErrorReply);
  if (errors.length === 0) return null;
  if (kind === Kind.Read || (errors.length === responses.length && !errors.some(isUnconfirmed)))
    return errors[0];
  return partlyExecuted(
    pieces.flatMap(({ slot }, at) =>
      isErrorReply(responses[at]) ? [[`slot ${slot}`, errorTextOf(responses[at])]] : [],
    ),
  );
}

/** Returns the pieces of the reply; null if a response has the wrong type or the wrong number of values. */
function join(name: string, pieces: readonly Piece[], responses: readonly Buffer[]): Buffer[] | null {
  if (name === 'mset') return responses.every((response) => response.equals(OK)) ? [OK] : null;
  const type = name === 'mget' ? ReplyType.Array : ReplyType.Integer;
  if (responses.some((response) => (response[0] as ReplyType) !== type)) return null;
  if (name !== 'mget') return [sum(responses)];
  const values = new Array<Buffer>(pieces.reduce((count, { positions }) => count + positions.length, 0));
  for (const [index, { positions }] of pieces.entries()) {
    const elements = elementsOf(responses[index]);
    if (elements.length !== positions.length) return null;
    for (const [at, value] of elements.entries()) values[positions[at]] = value;
  }
  return withHeader(values);
}
