/**
 * Finds the end and the kind of each command in a client's bytes.
 *
 * It must cut the bytes exactly as a server does, or replies would be given to the wrong commands. So it refuses what Redis
 * refuses, with Redis's texts. Limits that depend on the server's settings are left to the server.
 */
import { splitArgs } from '../../base/resp/ascii.js';
import {
  MAX_ARGUMENTS,
  MAX_ARGUMENTS_UNAUTHENTICATED,
  MAX_BULK_UNAUTHENTICATED_BYTES,
  MAX_INLINE_BYTES,
} from '../../base/resp/request-limits.js';
import { Kind } from '../commands/kinds.js';
import { kindOfName, MAX_NAME_BYTES } from '../commands/command-table.js';
import { endOfLine, INCOMPLETE, INVALID, Scanner } from './scanner.js';

const ASTERISK = 42;
const DOLLAR = 36;
/** The first byte of a TLS connection. */
const TLS_HANDSHAKE = 0x16;

export class CommandScanner extends Scanner {
  /** The kind of the current command, as soon as its name has arrived. */
  kind = Kind.Empty;
  private missingArguments = 0;
  private isAtName = false;
  private exceededLimit: string | null = null;

  /** Why a server would refuse the incomplete command at once from a client that has to log in; null if it would wait for the rest. */
  get problemWithoutLogin(): string | null {
    return this.missingArguments > 0 || this.missingBytes > 0 ? this.exceededLimit : null;
  }

  scan(bytes: Buffer, from: number, end: number): number {
    let at = from;
    if (this.missingBytes > 0) at = this.skip(this.missingBytes, at, end);
    else if (this.missingArguments === 0) at = this.begin(bytes, at, end);
    while (at >= 0 && this.missingArguments > 0) at = this.argument(bytes, at, end);
    return at;
  }

  private begin(bytes: Buffer, at: number, end: number): number {
    if (at === end) return this.stopAt(at);
    if (bytes[at] !== ASTERISK) return this.inline(bytes, at, end);
    const next = this.readNumber(bytes, at + 1, end);
    if (next === INCOMPLETE) return this.stopAt(at);
    if (next === INVALID || this.number > MAX_ARGUMENTS) return this.fail('invalid multibulk length');
    this.missingArguments = Math.max(0, this.number);
    this.exceededLimit =
      this.number > MAX_ARGUMENTS_UNAUTHENTICATED ? 'unauthenticated multibulk length' : null;
    this.kind = Kind.Empty;
    this.isAtName = true;
    return next;
  }

  private argument(bytes: Buffer, at: number, end: number): number {
    if (at === end) return this.stopAt(at);
    if (bytes[at] !== DOLLAR) return this.fail(`expected '$', got '${String.fromCharCode(bytes[at])}'`);
    const start = this.readNumber(bytes, at + 1, end);
    if (start === INCOMPLETE) return this.stopAt(at);
    const length = this.number;
    if (start === INVALID || length < 0) return this.fail('invalid bulk length');
    if (length > MAX_BULK_UNAUTHENTICATED_BYTES) this.exceededLimit ??= 'unauthenticated bulk length';
    if (this.isAtName) {
      if (length <= MAX_NAME_BYTES && start + length > end) return this.stopAt(at);
      this.kind = kindOfName(bytes, start, length);
      this.isAtName = false;
    }
    this.missingArguments--;
    return this.skip(length + 2, start, end);
  }

  private inline(bytes: Buffer, at: number, end: number): number {
    if (bytes[at] === TLS_HANDSHAKE) return this.fail('the client uses TLS, and this port does not');
    const next = endOfLine(bytes, at, Math.min(end, at + MAX_INLINE_BYTES + 1));
    if (next === INCOMPLETE) {
      return end - at > MAX_INLINE_BYTES ? this.fail('too big inline request') : this.stopAt(at);
    }
    const line = bytes.latin1Slice(at, next);
    // Redis never finds the end of a line with a null byte.
    if (line.includes('\0')) return this.fail('null byte in inline request');
    const rawArgs = splitArgs(line);
    if (rawArgs === null) return this.fail('unbalanced quotes in request');
    const name = rawArgs.length === 0 ? null : Buffer.from(rawArgs[0], 'latin1');
    this.kind = name === null ? Kind.Empty : kindOfName(name, 0, name.length);
    return next;
  }
}

/** The arguments of one complete command that the scanner has accepted. */
export function argumentsOf(command: Buffer, limit = Infinity): string[] {
  return rawArgumentsOf(command, limit, Infinity) as string[];
}

/** An argument as a string, or a large one as a view of its command. */
export type Argument = string | Buffer;

export function textOfArgument(arg: Argument): string {
  return typeof arg === 'string' ? arg : arg.latin1Slice();
}

/** As {@link argumentsOf}, with views for the arguments of at least `minViewBytes`. */
export function rawArgumentsOf(command: Buffer, limit: number, minViewBytes: number): Argument[] {
  if (command[0] !== ASTERISK) return splitArgs(command.latin1Slice(0, command.length)) ?? [];
  const args: Argument[] = [];
  for (let at = command.indexOf('\r') + 2; at < command.length && args.length < limit;) {
    const start = command.indexOf('\r', at) + 2;
    const end = start + Number(command.latin1Slice(at + 1, start - 2));
    args.push(end - start < minViewBytes ? command.latin1Slice(start, end) : command.subarray(start, end));
    at = end + 2;
  }
  return args;
}
