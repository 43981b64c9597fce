/** Parses and builds the replies that a cluster proxy merges or changes, and defines its errors. Pure. */
import { BytesSet } from '../../../base/resp/bytes-map.js';
import { beginningOf, elementsOf, errorTextOf, ReplyType } from '../../framing/reply-scanner.js';
import { encodeReply, errorReply } from '../../proxy-replies.js';

export const CROSS_SLOT = errorReply(
  "CROSSSLOT Keys in request don't hash to the same slot. Give them the same hash tag, as in {user1}:name and {user1}:cart.",
);
export const NO_CLUSTER = errorReply('ERR This instance has cluster support disabled');

export function needsOneNode(name: string): Buffer {
  return errorReply(
    `ERR '${name}' cannot be sent through the proxy of a cluster. Send it to one of the nodes.`,
  );
}

export function notInTransaction(name: string): Buffer {
  return errorReply(`CROSSSLOT '${name}' concerns all shards, so it cannot be part of a transaction.`);
}

/** @param failures where the command has failed, and how */
export function partlyExecuted(failures: readonly (readonly [place: string, error: string])[]): Buffer {
  const shown = failures.slice(0, 5).map(([node, error]) => `${node}: ${error.replace(/\.$/, '')}`);
  const more = failures.length > shown.length ? `; and ${failures.length - shown.length} more` : '';
  return errorReply(
    `PARTIAL The command may have taken effect in part. It has failed at ${shown.join('; ')}${more}.`,
  );
}

/** Whether an error leaves open that its command has taken effect. */
export function isUnconfirmed(reply: Buffer): boolean {
  return errorTextOf(reply).startsWith('UNCONFIRMED ');
}

/** Adds a hint about hash tags to a node's CROSSSLOT error. */
export function withHint(reply: Buffer): Buffer {
  return beginningOf(reply).startsWith('-CROSSSLOT Keys in request ') ? CROSS_SLOT : reply;
}

export function integer(value: number): Buffer {
  return encodeReply(`:${value}`);
}

export function integerIn(reply: Buffer): number {
  return Number(beginningOf(reply).slice(1));
}

export function bulk(text: string): Buffer {
  return encodeReply(`$${text.length}\r\n${text}`);
}

export function nullReply(protocol: number, form: '$' | '*'): Buffer {
  return encodeReply(protocol === 3 ? '_' : `${form}-1`);
}

export function isNull(reply: Buffer): boolean {
  return /^(?:_|[$*]-1)\r/.test(beginningOf(reply));
}

export function aggregate(elements: readonly Buffer[], type = '*'): Buffer {
  return Buffer.concat(withHeader(elements, type));
}

/** The pieces of an aggregate reply. */
export function withHeader(elements: readonly Buffer[], type = '*'): Buffer[] {
  return [encodeReply(`${type}${elements.length}`), ...elements];
}

/** The content of a bulk string or of a verbatim one. */
export function textIn(reply: Buffer): string {
  const formatBytes = (reply[0] as ReplyType) === ReplyType.Verbatim ? 'txt:'.length : 0;
  return reply.latin1Slice(reply.indexOf('\n') + 1 + formatBytes, reply.length - 2);
}

/** A reply of the same type with another content. */
export function withText(reply: Buffer, text: string): Buffer {
  return (reply[0] as ReplyType) === ReplyType.Verbatim
    ? encodeReply(`=${text.length + 4}\r\ntxt:${text}`)
    : bulk(text);
}

export function sum(replies: readonly Buffer[]): Buffer {
  return integer(replies.reduce((total, reply) => total + integerIn(reply), 0));
}

export function union(replies: readonly Buffer[]): Buffer {
  if (replies.length === 1) return replies[0];
  return aggregate([...new BytesSet(replies.flatMap(elementsOf).map(textIn))].map(bulk));
}

/** Joins arrays of the same length. Integers are combined, and other elements are those of the first array. */
export function byElement(
  replies: readonly Buffer[],
  combine: (a: number, b: number, at: number) => number,
): Buffer {
  const [first, ...others] = replies.map(elementsOf);
  const elements = first.map((element, at) =>
    (element[0] as ReplyType) === ReplyType.Integer
      ? integer(others.reduce((value, other) => combine(value, integerIn(other[at]), at), integerIn(element)))
      : element,
  );
  return Buffer.concat([replies[0].subarray(0, replies[0].indexOf('\n') + 1), ...elements]);
}
