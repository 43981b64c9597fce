/** The options and the reply that SCAN, HSCAN, SSCAN and ZSCAN share. */
import { parseUint64 } from '../../base/resp/numbers.js';
import { prepareGlob, type Glob } from '../../base/resp/compiled-glob.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { integerAt } from './arguments.js';
import { SYNTAX_ERROR } from './error-texts.js';

const DEFAULT_COUNT = 10;
/** The unit of a cursor's process mark. A marked cursor has at most 14 digits, which is all that Lua prints of a number. */
const MARK_UNIT = 2 ** 33;
const MARK_COUNT = 11_000;

export interface ScanOptions {
  count: number;
  /** Null when every name matches. */
  pattern: Glob | null;
  type: string | null;
  /** False after NOVALUES or NOSCORES. */
  withValues: boolean;
}

/**
 * The mark for the cursors of a proxy client's script; 0 for any other client. A proxy hides a failover, after which a cursor is
 * meaningless. It marks the cursors that it sees, but not those inside a script. So the server marks these with an id of its process, and a
 * cursor with another mark restarts the scan.
 */
function cursorMarkOf({ caller, server }: Client): number {
  if (caller === null || caller.proxiedAddress === null) return 0;
  // The proxy treats a cursor of at least twice the unit as marked, and so restarts the scan if it gets this cursor outside a script.
  return MARK_UNIT * (2 + (parseInt(server.runId.slice(0, 8), 16) % MARK_COUNT));
}

/** The cursor of a scan; NaN after an error reply. */
export function cursorAt(client: Client, request: Request, index: number): number {
  const plain = request.safeInteger(index);
  const mark = plain >= MARK_UNIT ? cursorMarkOf(client) : 0;
  if (mark > 0) return plain - (plain % MARK_UNIT) === mark ? plain - mark : 0;
  if (plain >= 0) return plain;
  const cursor = parseUint64(request.text(index).replace(/^\+?0*(?=[0-9])/, ''));
  if (cursor !== null) return Number(cursor);
  client.reply.error('ERR invalid cursor');
  return NaN;
}

/**
 * The options from argument `from` on; null after an error reply.
 * @param extraOption the option that only this command has
 */
export function scanOptions(
  client: Client,
  request: Request,
  from: number,
  extraOption: 'type' | 'novalues' | 'noscores' | null,
): ScanOptions | null {
  const options: ScanOptions = { count: DEFAULT_COUNT, pattern: null, type: null, withValues: true };
  let patternAt = 0;
  for (let i = from; i < request.count; i++) {
    const hasValue = i + 1 < request.count;
    if (hasValue && request.isWord(i, 'count')) {
      options.count = integerAt(client, request, ++i);
      if (Number.isNaN(options.count)) return null;
      if (options.count >= 1) continue;
    } else if (hasValue && request.isWord(i, 'match')) {
      patternAt = ++i;
      continue;
    } else if (
      extraOption !== null &&
      request.isWord(i, extraOption) &&
      (hasValue || extraOption !== 'type')
    ) {
      if (extraOption === 'type') options.type = request.text(++i);
      else options.withValues = false;
      continue;
    } else if (request.isWord(i, 'novalues')) {
      client.reply.error('ERR NOVALUES option can only be used in HSCAN');
      return null;
    }
    client.reply.error(SYNTAX_ERROR);
    return null;
  }
  if (patternAt > 0 && !request.is(patternAt, '*')) options.pattern = prepareGlob(request.text(patternAt));
  return options;
}

export function isMatch({ pattern }: ScanOptions, bytes: Buffer, start: number, end: number): boolean {
  return pattern === null || pattern.matches(bytes, start, end);
}

/** Writes the beginning of a reply. The caller then writes `count` elements. */
export function writeScanHead(client: Client, cursor: number, count: number): void {
  const { reply } = client;
  reply.arrayHeader(2);
  reply.bulkInteger(cursor === 0 ? 0 : cursorMarkOf(client) + cursor);
  reply.arrayHeader(count);
}

/** A collection whose elements have positions; see ByteDictionary for the guarantee of a scan. */
export interface Scannable {
  readonly value: { readonly size: number; readonly large: unknown };
  /** Whether some elements have expired, so that each one must be tested. */
  readonly hasExpired?: boolean;
  rewind(): unknown;
  seek(position: number): void;
}

/**
 * HSCAN, SSCAN and ZSCAN, from argument 3 on. A packed collection is returned whole.
 * @param matches tests the current element
 * @param write writes the current element, with its value unless the options say otherwise
 */
export function scanCollection<Handle extends Scannable>(
  client: Client,
  request: Request,
  cursor: number,
  handle: Handle,
  extraOption: 'novalues' | 'noscores' | null,
  matches: (handle: Handle, options: ScanOptions) => boolean,
  write: (client: Client, handle: Handle, withValues: boolean) => void,
): void {
  const { size, large } = handle.value;
  if (size === 0) return writeScanHead(client, 0, 0);
  const options = scanOptions(client, request, 3, extraOption);
  if (options === null) return;
  const end = large === null || cursor === 0 || cursor > size ? size : cursor;
  const start = large === null ? 0 : Math.max(0, end - options.count);
  let found: number[] | null = null;
  if (options.pattern !== null || handle.hasExpired === true) {
    found = [];
    handle.rewind();
    for (let position = start; position < end; position++) {
      handle.seek(position);
      if (matches(handle, options)) found.push(position);
    }
  }
  const count = found?.length ?? end - start;
  const withValues = extraOption !== null && options.withValues;
  writeScanHead(client, start, withValues ? 2 * count : count);
  handle.rewind();
  for (let i = 0; i < count; i++) {
    handle.seek(found === null ? start + i : found[i]);
    write(client, handle, withValues);
  }
}
