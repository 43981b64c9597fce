/** Reads a master's answers to SESSION OPEN and SESSION RESUME. Any other reply means that there is no session. */
import { beginningOf, elementsOf, ReplyType } from '../framing/reply-scanner.js';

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
  /** The output of the commands after the received ones, as far as the master has it. These are views of the answer. */
  readonly replies: readonly Buffer[];
}

const OPENING = /^\*2\r\n\$\d+\r\n([\w:]+)\r\n:(\d+)\r\n$/;
const OUTCOME = /^\*3\r\n:(\d+)\r\n:(\d+)\r\n(?=\*)/;

export function parseOpening(answer: Buffer): Opening | null {
  const match = OPENING.exec(beginningOf(answer));
  return match === null ? null : { token: match[1], clientId: Number(match[2]) };
}

export function parseOutcome(answer: Buffer): Outcome | null {
  const match = OUTCOME.exec(beginningOf(answer));
  if (match === null) return null;
  const bulks = elementsOf(answer.subarray(match[0].length));
  if (!bulks.every((bulk) => (bulk[0] as ReplyType) === ReplyType.Bulk)) return null;
  const replies = bulks.map((bulk) => bulk.subarray(bulk.indexOf('\n') + 1, -2));
  return { last: Number(match[1]), writes: Number(match[2]), replies };
}
