/** Parses a master's responses to SESSION OPEN and SESSION RESUME. Any other reply means that there is no session. */
import { readTag } from '../../base/resp/reply-tags.js';
import { beginningOf, elementsOf, ReplyScanner, ReplyType } from '../framing/reply-scanner.js';
import type { SessionReport } from '../in-flight/resolve-after-disconnect.js';

export interface Opening {
  readonly token: string;
  /** The server's id of the connection. */
  readonly clientId: number;
}

export interface Outcome {
  /** The number of the last command that has run. */
  readonly last: number;
  /** How many of the commands have changed the dataset. */
  readonly writes: number;
  /** The replies to the commands after the received ones, as far as the master has them. */
  readonly replies: SessionReport['replies'];
  /** The tag of each reply, or `NO_TAG`. */
  readonly tags: readonly number[];
}

/** A server that does not know the proxy's version of sessions makes a shorter id. */
const OPENING = /^\*2\r\n\$\d+\r\n(\w{34}:[\w:]+)\r\n:(\d+)\r\n$/;
const OUTCOME = /^\*3\r\n:(\d+)\r\n:(\d+)\r\n(?=\*)/;
/** Stands for the reply of a command that has had no effect, and whose reply may hold a secret. */
const REPEATABLE = '?';

export function parseOpening(response: Buffer): Opening | null {
  const match = OPENING.exec(beginningOf(response));
  return match === null ? null : { token: match[1], clientId: Number(match[2]) };
}

export function parseOutcome(response: Buffer): Outcome | null {
  const match = OUTCOME.exec(beginningOf(response));
  if (match === null) return null;
  const bulks = elementsOf(response.subarray(match[0].length));
  if (!bulks.every((bulk) => (bulk[0] as ReplyType) === ReplyType.Bulk)) return null;
  const outputs = bulks.map((bulk) => bulk.subarray(bulk.indexOf('\n') + 1, -2));
  const tags = outputs.map((output) => readTag(output, 0));
  return { last: Number(match[1]), writes: Number(match[2]), replies: outputs.map(replyIn), tags };
}

/** The reply among a command's output. Messages that were written with it are left out, because a replay brings them. */
function replyIn(output: Buffer): Buffer | 'missing' | 'repeatable' {
  if (beginningOf(output) === REPEATABLE) return 'repeatable';
  const scanner = new ReplyScanner();
  for (let at = 0, end; at < output.length && (end = scanner.scan(output, at, output.length)) > 0; at = end) {
    const type: ReplyType = output[at];
    if (type !== ReplyType.Push && type !== ReplyType.Notice) return Buffer.from(output.subarray(at, end));
  }
  return 'missing';
}
