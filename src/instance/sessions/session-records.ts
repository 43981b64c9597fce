/**
 * Session records, which travel with the dataset: in the replication stream, in the AOF and in snapshots.
 *
 * - `session <id> <user> <writes> <first unconfirmed> <first> <last> <entries>`: the commands up to `last` have run, and those from `first`
 *   on had these replies (reply-log.ts). Such a record in the execution unit of a write is that write's *mark*.
 * - `session  <bytes>`: the marks of several sessions in a compact form (shared-session-mark.ts).
 * - `session ended <id> <id> ...`: no proxy will resume these sessions.
 *
 * A record is sent as a capability of REPLCONF, because Redis silently ignores capabilities that it does not know.
 */
import type { CommandWriter } from '../../base/resp/command-writer.js';
import type { Payload } from '../../base/resp/pubsub-payload.js';
import { recordCommand, SESSION_RECORD_PREFIX } from '../../replication/replconf-records.js';
import { allocateBytes, copyBytes, withView } from '../../base/resp/buffer-operations.js';
import { integerLength, writeInteger } from '../../base/resp/in-buffer-numbers.js';
import { NO_DATABASE, type Propagation } from '../../engine/server/dispatch/propagation.js';
import { endOfEntryIn, endOfPrefixed, hasPlaceholderAt } from './reply-log.js';
import type { Session } from './session.js';

/** The entries are a range of the input buffer, and not a copy, because a replica parses a record for each write. */
export interface SessionProgress {
  readonly bytes: Buffer;
  readonly writes: number;
  readonly firstUnconfirmed: number;
  readonly first: number;
  readonly last: number;
  readonly entriesStart: number;
  readonly end: number;
}

export interface SessionState extends SessionProgress {
  readonly kind: 'state';
  readonly idStart: number;
  /** The end of the session id. The user name follows after a space. */
  readonly idEnd: number;
  readonly userEnd: number;
  /** Whether any entry is a placeholder for a reply that it does not contain. */
  readonly hasPlaceholders: boolean;
}

export type SessionRecord = SessionState | { readonly kind: 'ended'; readonly ids: readonly string[] };

/** A position in a session's reply log, just after the entry of a command. */
export interface ReplyPosition {
  number: number;
  position: number;
}

const ENDED = `${SESSION_RECORD_PREFIX}ended `;
const SPACE = 32;
const ZERO = 48;
const MAX_DIGITS = 15;
/** The maximum size of a record's four numbers with their spaces. */
const NUMBERS_BYTES = 4 * 17;
const SCRATCH = allocateBytes(16 * 1024);

/** Scratch space for the four numbers of the record that is being parsed. */
const numbers = [0, 0, 0, 0];

/** Returns null if the record is corrupt, or of a kind that this release does not know. */
export function readRecord(bytes: Buffer, start: number, end: number): SessionRecord | null {
  if (beginsWith(bytes, start, end, ENDED))
    return { kind: 'ended', ids: bytes.latin1Slice(start + ENDED.length, end).split(' ') };
  if (!beginsWith(bytes, start, end, SESSION_RECORD_PREFIX)) return null;
  const idStart = start + SESSION_RECORD_PREFIX.length;
  const idEnd = endOfWord(bytes, idStart, end);
  const userEnd = endOfWord(bytes, idEnd + 1, end);
  const entriesStart = readNumbers(bytes, userEnd + 1, end);
  if (idEnd === idStart || entriesStart < 0) return null;
  let count = 0;
  let hasPlaceholders = false;
  for (let at = entriesStart, next; at < end; at = next, count++) {
    next = endOfEntryIn(bytes, at, end);
    if (next < 0) return null;
    hasPlaceholders ||= hasPlaceholderAt(bytes, at, next);
  }
  const first = numbers[2];
  const last = numbers[3];
  if (count !== last + 1 - first) return null;
  return {
    kind: 'state',
    bytes,
    idStart,
    idEnd,
    userEnd,
    writes: numbers[0],
    firstUnconfirmed: numbers[1],
    first,
    last,
    entriesStart,
    end,
    hasPlaceholders,
  };
}

export function parseRecord(text: string): SessionRecord | null {
  return readRecord(withView(Buffer.from(text, 'latin1')), 0, text.length);
}

export function withEntries(state: SessionState, change: (entries: string) => string): string {
  const { bytes, idStart, entriesStart, end } = state;
  const head = SESSION_RECORD_PREFIX + bytes.latin1Slice(idStart, entriesStart);
  return head + change(bytes.latin1Slice(entriesStart, end));
}

export function beginsWith(bytes: Buffer, start: number, end: number, text: string): boolean {
  if (end - start < text.length) return false;
  for (let i = text.length - 1; i >= 0; i--) if (bytes[start + i] !== text.charCodeAt(i)) return false;
  return true;
}

function endOfWord(bytes: Buffer, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at] !== SPACE) at++;
  return at;
}

/** Fills {@link numbers}. Returns the index after the space that follows the last one; -1 for other bytes. */
function readNumbers(bytes: Buffer, start: number, end: number): number {
  let at = start;
  for (let i = 0; i < numbers.length; i++, at++) {
    const first = at;
    let value = 0;
    for (let digit; at < end && (digit = bytes[at] - ZERO) >= 0 && digit <= 9; at++)
      value = value * 10 + digit;
    if (at === first || at - first > MAX_DIGITS || at === end || bytes[at] !== SPACE) return -1;
    numbers[i] = value;
  }
  return at;
}

export function endedRecord(ids: readonly string[]): string {
  return ENDED + ids.join(' ');
}

/** Adds a record to the current execution unit. */
export function propagateRecord(propagation: Propagation, record: string): void {
  propagation.add(NO_DATABASE, recordCommand(record));
}

export function writeRecord(writer: CommandWriter, head: string, rest: Payload): CommandWriter {
  return writer.begin(3).text('REPLCONF').text('CAPA').prefixed(head, rest);
}

export class StateEncoder {
  private readonly head: Buffer;
  private bytes = SCRATCH;

  constructor(private readonly session: Session) {
    this.head = withView(Buffer.from(`${SESSION_RECORD_PREFIX}${session.id} ${session.userName} `, 'latin1'));
  }

  /** Adds a state record with the replies between two positions to the current execution unit. */
  propagate(propagation: Propagation, after: ReplyPosition, upTo: ReplyPosition): void {
    const length = this.encode(after, upTo);
    propagation.begin(NO_DATABASE, 3)?.text('REPLCONF').text('CAPA').bytes(this.bytes, 0, length);
    this.bytes = SCRATCH;
  }

  /** The state record with the replies between two positions, as text. */
  between(after: ReplyPosition, upTo: ReplyPosition): string {
    const length = this.encode(after, upTo);
    const text = this.bytes.latin1Slice(0, length);
    this.bytes = SCRATCH;
    return text;
  }

  /**
   * The state record with all replies.
   * @param includesRunningCommand record the running command as executed, without a reply
   */
  fullState(includesRunningCommand = false): string {
    const { last, endPosition } = this.session.replies;
    const upTo = { number: last + Number(includesRunningCommand), position: endPosition };
    return this.between({ number: 0, position: 0 }, upTo) + (includesRunningCommand ? '-' : '');
  }

  private encode(after: ReplyPosition, upTo: ReplyPosition): number {
    const { head } = this;
    const { replies, writes } = this.session;
    const first = Math.min(Math.max(after.number + 1, replies.first), upTo.number + 1);
    const from = Math.max(after.position, replies.startPosition);
    const to = Math.max(from, upTo.position);
    const neededBytes = head.length + NUMBERS_BYTES + to - from;
    if (neededBytes > SCRATCH.length) this.bytes = allocateBytes(neededBytes);
    copyBytes(head, 0, this.bytes, 0, head.length);
    let at = this.number(head.length, writes);
    at = this.number(at, replies.first);
    at = this.number(at, first);
    at = this.number(at, upTo.number);
    return replies.copyEntries(from, to, this.bytes, at);
  }

  private number(at: number, value: number): number {
    const end = writeInteger(this.bytes, at, value, integerLength(value));
    this.bytes[end] = SPACE;
    return end + 1;
  }
}

/** Joins session records into the value of one snapshot field. */
export function joinRecords(records: readonly string[]): string {
  return records.map((record) => `${record.length}:${record}`).join('');
}

export function splitRecords(field: string): string[] {
  const records: string[] = [];
  for (let at = 0, end; (end = endOfPrefixed(field, at)) > 0; at = end) {
    records.push(field.slice(field.indexOf(':', at) + 1, end));
  }
  return records;
}
