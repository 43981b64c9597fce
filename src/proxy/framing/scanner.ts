/** The common part of the scanners, which find the ends of commands and replies without making strings or objects. */
import { SAFE_DIGITS } from '../../base/resp/numbers.js';

/** The results that a scan returns instead of a position. */
export const INCOMPLETE = -1;
export const INVALID = -2;

const CR = 13;
const LF = 10;
const MINUS = 45;
const ZERO = 48;

export abstract class Scanner {
  /** After {@link INCOMPLETE}: where the next scan continues. It does not read the bytes before that again. */
  position = 0;
  /** The bytes of the current bulk string that have not arrived, with its line end. */
  missingBytes = 0;
  /** After {@link INVALID}: the reason. */
  problem = '';
  /** The result of {@link readNumber}. */
  protected number = 0;

  /** Returns the end of the command or reply, {@link INCOMPLETE} or {@link INVALID}. */
  abstract scan(bytes: Buffer, from: number, end: number): number;

  /** Reads a line with a decimal number in the only form that Redis accepts. Returns the position after the line. */
  protected readNumber(bytes: Buffer, from: number, end: number): number {
    const first = from < end && bytes[from] === MINUS ? from + 1 : from;
    let value = 0;
    for (let at = first; at < end; at++) {
      const byte = bytes[at];
      if (byte === CR) {
        if (at === first || (bytes[first] === ZERO && at > from + 1)) return INVALID;
        this.number = first === from ? value : -value;
        return at + 2 <= end ? at + 2 : INCOMPLETE;
      }
      if (byte < ZERO || byte > ZERO + 9 || at - first === SAFE_DIGITS) return INVALID;
      value = value * 10 + byte - ZERO;
    }
    return INCOMPLETE;
  }

  /** Returns the position after `length` bytes, or {@link INCOMPLETE}. */
  protected skip(length: number, from: number, end: number): number {
    if (from + length <= end) {
      this.missingBytes = 0;
      return from + length;
    }
    this.missingBytes = from + length - end;
    return this.stopAt(end);
  }

  protected stopAt(position: number): number {
    this.position = position;
    return INCOMPLETE;
  }

  protected fail(problem: string): number {
    this.problem = problem;
    return INVALID;
  }
}

/** The position after the next line feed, or {@link INCOMPLETE}. */
export function endOfLine(bytes: Buffer, from: number, end: number): number {
  for (let at = from; at < end; at++) if (bytes[at] === LF) return at + 1;
  return INCOMPLETE;
}
