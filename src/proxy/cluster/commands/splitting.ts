/**
 * Splits multi-key commands such as MGET and DEL by slot, and merges the replies. Each piece runs exactly once, but the command is not
 * atomic. MSET is split only on request, because two concurrent ones could leave a permanent mix of their values.
 */
import { pushAll } from '../../../base/platform/arrays.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { releaseAll, type SharedBuffer } from '../../../base/resp/shared-buffer.js';
import { Kind } from '../../commands/kinds.js';
import { pooledCopy } from '../../framing/buffer-pool.js';
import { textOfWord, type Word } from '../../framing/command-scanner.js';
import { elementsOf, errorTextOf, isErrorReply, ReplyType } from '../../framing/reply-scanner.js';
import { encodeReply, errorReply, OK } from '../../own-replies.js';
import { commandOf, Company, Part } from '../order/part.js';
import type { Routing } from './job.js';
import { SPLIT_STEPS } from './keys.js';
import { bulk, isUnconfirmed, partlyExecuted, sum, withHeader } from './replies.js';

const TOO_LARGE = errorReply("ERR The reply is larger than the proxy's limits of memory");
const MSET_NOT_ATOMIC = errorReply(
  "CROSSSLOT Keys in request don't hash to the same slot, so this MSET cannot be atomic. Give them the same hash tag, " +
    'as in {user1}:name and {user1}:cart, or start the proxy or the members with --split-commands yes.',
);

interface Piece {
  readonly slot: number;
  readonly args: Word[];
  /** The positions of this piece's keys among the command's keys. */
  readonly places: number[];
}

/** Returns false if the command has no keys in several slots. */
export function sendSplit(
  routing: Routing,
  number: number,
  name: string,
  args: readonly Word[],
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
  const answers = new Array<Buffer>(pieces.length);
  const answerHolds: SharedBuffer[] = [];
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
        answers[index] = reply;
        heldBytes += reply.length;
        replies.count(reply.length);
        pushAll(answerHolds, holds.splice(0));
      }
      releaseAll(holds);
      // The invalidation of a key must not overtake the reply that has its value.
      if (--missing > 0) return replies.holdMessagesFor(number);
      replies.count(-heldBytes);
      const failure = isTooLarge ? TOO_LARGE : failureOf(pieces, answers, kind);
      const joined = failure === null ? join(name, pieces, answers) : [failure];
      if (joined === null) routing.onMismatch(`A shard's reply does not fit its part of '${name}'.`);
      else replies.reply(number, pooledCopy(memory.pool, joined, answerHolds));
      releaseAll(answerHolds);
    };
    const command = own.every((word) => typeof word === 'string')
      ? commandOf(own, kind)
      : { bytes: pooledCopy(memory.pool, encodeWords(own), holds), kind };
    dispatcher.submit(new Part(number, slot, Company.Slots, { commands: [command], holds, onReplies }));
  }
  return true;
}

/** Encodes a command as pieces, without copying its large arguments. */
function encodeWords(words: readonly Word[]): Buffer[] {
  const encode = (word: Word): Buffer[] =>
    typeof word === 'string' ? [bulk(word)] : [encodeReply(`$${word.length}`), word, encodeReply('')];
  return [encodeReply(`*${words.length}`), ...words.flatMap(encode)];
}

function piecesOf(args: readonly Word[], step: number): Piece[] {
  const pieces = new Map<number, Piece>();
  for (let at = 1; at < args.length; at += step) {
    const slot = keySlot(textOfWord(args[at]));
    const piece = pieces.get(slot) ?? { slot, args: [args[0]], places: [] };
    pieces.set(slot, piece);
    pushAll(piece.args, args.slice(at, at + step));
    piece.places.push((at - 1) / step);
  }
  return [...pieces.values()];
}

function byKey({ slot, args, places }: Piece): Piece[] {
  return places.map((place, at) => ({ slot, args: [args[0], args[at + 1]], places: [place] }));
}

function failureOf(pieces: readonly Piece[], answers: readonly Buffer[], kind: Kind): Buffer | null {
  const errors = answers.filter(isErrorReply);
  if (errors.length === 0) return null;
  if (kind === Kind.Read || (errors.length === answers.length && !errors.some(isUnconfirmed)))
    return errors[0];
  return partlyExecuted(
    pieces.flatMap(({ slot }, at) =>
      isErrorReply(answers[at]) ? [[`slot ${slot}`, errorTextOf(answers[at])]] : [],
    ),
  );
}

/** Returns the pieces of the reply; null if an answer has the wrong type or the wrong number of values. */
function join(name: string, pieces: readonly Piece[], answers: readonly Buffer[]): Buffer[] | null {
  if (name === 'mset') return answers.every((answer) => answer.equals(OK)) ? [OK] : null;
  const type = name === 'mget' ? ReplyType.Array : ReplyType.Integer;
  if (answers.some((answer) => (answer[0] as ReplyType) !== type)) return null;
  if (name !== 'mget') return [sum(answers)];
  const values = new Array<Buffer>(pieces.reduce((count, { places }) => count + places.length, 0));
  for (const [index, { places }] of pieces.entries()) {
    const elements = elementsOf(answers[index]);
    if (elements.length !== places.length) return null;
    for (const [at, value] of elements.entries()) values[places[at]] = value;
  }
  return withHeader(values);
}
