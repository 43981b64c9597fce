/** Recognizes the errors with which a node says that it has not run a command, and that another node or a later attempt may. Pure. */
import type { HostAndPort } from '../../../client/address.js';
import { beginningOf } from '../../framing/reply-scanner.js';
import { errorReply, noMaster } from '../../proxy-replies.js';

export interface Redirection {
  /** `fenced`: the command was only refused because of an earlier one. */
  readonly kind: 'moved' | 'ask' | 'later' | 'fenced';
  /** The error without the proxy's token. */
  readonly text: string;
  readonly slot: number;
  /** The node that MOVED or ASK names; null for other errors. */
  readonly address: HostAndPort | null;
  /** The error carries the proxy's token, so no script has forged it. */
  readonly isMarked: boolean;
}

const FENCED = 'TRYAGAIN An earlier command was redirected';
const TO_NODE = /^(MOVED|ASK) ([0-9]{1,5}) (\S*):([0-9]{1,5})$/;
const LATER = /^(?:TRYAGAIN Multiple keys request|CLUSTERDOWN (?:The cluster is down|Hash slot not served))/;
const START = /^-(?:EXECABORT Transaction discarded because of: -?)?(?=MOVED |ASK |TRYAGAIN |CLUSTERDOWN )/;
const SLOT_MASK = 16383;

export function redirectionIn(reply: Buffer, mark: string): Redirection | null {
  const start = START.exec(beginningOf(reply));
  if (start === null) return null;
  const line = reply.latin1Slice(start[0].length, reply.length - 2);
  const isMarked = line.endsWith(` ${mark}`);
  const text = isMarked ? line.slice(0, -mark.length - 1) : line;
  const match = TO_NODE.exec(text);
  if (match !== null) {
    const address = { host: match[3], port: Number(match[4]) };
    const kind = match[1] === 'ASK' ? 'ask' : 'moved';
    return { kind, text, slot: Number(match[2]) & SLOT_MASK, address, isMarked };
  }
  const kind = text === FENCED ? 'fenced' : LATER.test(text) ? 'later' : null;
  return kind === null ? null : { kind, text, slot: -1, address: null, isMarked };
}

/**
 * The error for a command that the nodes have redirected for too long.
 * @param usedAsking whether the last attempt had ASKING
 */
export function expiredReply({ kind, text }: Redirection, usedAsking: boolean, waitedMs: number): Buffer {
  const isTorn = text.startsWith('TRYAGAIN ');
  if (!isTorn && kind !== 'ask' && !usedAsking) return noMaster(`within ${waitedMs} ms`, `${text}.`);
  const advice = isTorn
    ? 'It must wait while only some of its keys have moved. If the move has stopped, run vedette-cli --cluster fix.'
    : "The user needs the right to 'asking', and the target must import the slot.";
  return errorReply(
    `MASTERDOWN The command was not executed: its slot was still moving after ${waitedMs} ms. ${text}. ${advice}`,
  );
}

/** The reply that a node gives behind a closed fence. */
export function fencedReply(mark: string): Buffer {
  return errorReply(`${FENCED} ${mark}`);
}
