/** Finds the end of each reply in a server's bytes, in RESP2 and RESP3. An attribute belongs to the reply after it. */
import { endOfLine, INCOMPLETE, INVALID, Scanner } from './scanner.js';

/** The first byte of a reply. */
export const enum ReplyType {
  Simple = 43,
  Error = 45,
  Integer = 58,
  Null = 95,
  Double = 44,
  Boolean = 35,
  BigNumber = 40,
  Bulk = 36,
  BulkError = 33,
  Verbatim = 61,
  Array = 42,
  Set = 126,
  Push = 62,
  Map = 37,
  Attribute = 124,
  /** No reply: a line for the proxy itself, such as a reply tag or a session's count of writes. */
  Notice = 64,
}

export class ReplyScanner extends Scanner {
  /** The values that the current reply still needs, at all depths together. */
  private missingValues = 0;

  scan(bytes: Buffer, from: number, end: number): number {
    let at = from;
    if (this.missingBytes > 0) at = this.skip(this.missingBytes, at, end);
    else if (this.missingValues === 0) this.missingValues = 1;
    while (at >= 0 && this.missingValues > 0) at = at === end ? this.stopAt(at) : this.value(bytes, at, end);
    return at;
  }

  private value(bytes: Buffer, at: number, end: number): number {
    const type: ReplyType = bytes[at];
    switch (type) {
      case ReplyType.Bulk:
      case ReplyType.BulkError:
      case ReplyType.Verbatim: {
        const next = this.header(bytes, at, end);
        return next < 0 || this.number < 0 ? next : this.skip(this.number + 2, next, end);
      }
      case ReplyType.Simple:
      case ReplyType.Integer:
      case ReplyType.Error:
      case ReplyType.Null:
      case ReplyType.Double:
      case ReplyType.Boolean:
      case ReplyType.Notice:
      case ReplyType.BigNumber: {
        const next = endOfLine(bytes, at + 1, end);
        if (next === INCOMPLETE) return this.stopAt(at);
        this.missingValues--;
        return next;
      }
      case ReplyType.Array:
      case ReplyType.Set:
      case ReplyType.Push:
        return this.aggregate(bytes, at, end, 1, 0);
      case ReplyType.Map:
        return this.aggregate(bytes, at, end, 2, 0);
      case ReplyType.Attribute:
        return this.aggregate(bytes, at, end, 2, 1);
      default:
        return this.fail(`no reply begins with the byte ${bytes[at]}`);
    }
  }

  private aggregate(
    bytes: Buffer,
    at: number,
    end: number,
    valuesPerEntry: number,
    valuesAfter: number,
  ): number {
    const next = this.header(bytes, at, end);
    if (next >= 0) this.missingValues += Math.max(0, this.number) * valuesPerEntry + valuesAfter;
    return next;
  }

  private header(bytes: Buffer, at: number, end: number): number {
    const next = this.readNumber(bytes, at + 1, end);
    if (next === INCOMPLETE) return this.stopAt(at);
    if (next === INVALID) return this.fail('a reply has an invalid length');
    this.missingValues--;
    return next;
  }
}

/** The elements of an array, as views. For a truncated array, only the complete elements. */
export function elementsOf(array: Buffer): Buffer[] {
  const scanner = new ReplyScanner();
  const elements: Buffer[] = [];
  for (let at = endOfLine(array, 0, array.length); at > 0 && at < array.length;) {
    const end = scanner.scan(array, at, array.length);
    if (end > 0) elements.push(array.subarray(at, end));
    at = end;
  }
  return elements;
}

/** The first bytes of a reply are enough to recognize it. */
export const BEGINNING_BYTES = 256;

export function beginningOf(reply: Buffer): string {
  return reply.latin1Slice(0, Math.min(reply.length, BEGINNING_BYTES));
}

export function errorTextOf(reply: Buffer): string {
  return beginningOf(reply).slice(1).trimEnd();
}

export function isErrorReply(reply: Buffer): boolean {
  const type: ReplyType = reply[0];
  return type === ReplyType.Error || type === ReplyType.BulkError;
}
