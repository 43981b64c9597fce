/**
 * The marks of all sessions of a unit as one record, with about ten bytes for each besides its replies.
 *
 * The record begins like a state with an empty id. For each session follow its handle in four bytes, and five numbers of seven bits a byte:
 * `last`, `last - writes`, the count of unconfirmed commands, the count of entries, and their length. Then come the entries.
 * The length 0 stands for one `+OK`.
 */
import { SESSION_RECORD_PREFIX } from '../../replication/replconf-records.js';
import {
  allocateBytes,
  equalBytes,
  viewOf,
  withView,
  writeLatin1,
} from '../../base/resp/buffer-operations.js';
import { NO_DATABASE, type Propagation } from '../../engine/server/dispatch/propagation.js';
import { beginsWith, type ReplyPosition, type SessionProgress } from './session-records.js';
import { endOfEntryIn } from './reply-log.js';
import type { SessionTable } from './session-table.js';
import type { Session } from './session.js';

const PREFIX = `${SESSION_RECORD_PREFIX} `;
const OK_ENTRY = withView(Buffer.from('5:+OK\r\n', 'latin1'));
const HANDLE_BYTES = 4;
const MAX_VARINT_BYTES = 7;
const MAX_HEAD_BYTES = HANDLE_BYTES + 5 * MAX_VARINT_BYTES;
const CONTINUATION_BIT = 128;

export class SharedMarkWriter {
  private readonly bytes: Buffer;
  private length: number;

  constructor(private readonly capacityBytes: number) {
    this.bytes = allocateBytes(capacityBytes);
    this.length = writeLatin1(this.bytes, 0, PREFIX);
  }

  /** Adds a session's replies between two positions. Returns false if there is no room for them. */
  add({ handle, replies, writes }: Session, after: ReplyPosition, upTo: ReplyPosition): boolean {
    const { bytes } = this;
    const end = upTo.number + 1;
    const first = Math.min(Math.max(after.number + 1, replies.first), end);
    const from = Math.max(after.position, replies.startPosition);
    const entriesBytes = Math.max(0, upTo.position - from);
    if (this.length + MAX_HEAD_BYTES + entriesBytes > this.capacityBytes) return false;
    if (writes > upTo.number || replies.first > end) return false;
    viewOf(bytes).setInt32(this.length, handle);
    let at = this.number(this.length + HANDLE_BYTES, upTo.number);
    at = this.number(at, upTo.number - writes);
    at = this.number(at, end - replies.first);
    const lengthAt = this.number(at, end - first);
    at = this.number(lengthAt, entriesBytes);
    this.length = replies.copyEntries(from, from + entriesBytes, bytes, at);
    if (entriesBytes === OK_ENTRY.length && equalBytes(bytes, at, OK_ENTRY, 0, entriesBytes))
      this.length = this.number(lengthAt, 0);
    return true;
  }

  /** Adds the record to the current execution unit, unless it is empty, and begins the next record. */
  propagate(propagation: Propagation): void {
    if (this.length === PREFIX.length) return;
    propagation.begin(NO_DATABASE, 3)?.text('REPLCONF').text('CAPA').bytes(this.bytes, 0, this.length);
    this.length = PREFIX.length;
  }

  private number(start: number, value: number): number {
    let at = start;
    let rest = value;
    for (; rest >= CONTINUATION_BIT; rest = Math.floor(rest / CONTINUATION_BIT))
      this.bytes[at++] = CONTINUATION_BIT + (rest % CONTINUATION_BIT);
    this.bytes[at] = rest;
    return at + 1;
  }
}

export function isSharedMark(bytes: Buffer, start: number, end: number): boolean {
  return beginsWith(bytes, start, end, PREFIX);
}

/** Scratch space for the five numbers and the progress of the session that is being parsed. */
const numbers = [0, 0, 0, 0, 0];
const progress: { -readonly [Key in keyof SessionProgress]: SessionProgress[Key] } = {
  bytes: OK_ENTRY,
  writes: 0,
  firstUnconfirmed: 0,
  first: 0,
  last: 0,
  entriesStart: 0,
  end: 0,
};

/** Applies a shared mark to the sessions that the table has. Returns false for a corrupt record; the caller must then drop all sessions. */
export function applySharedMark(table: SessionTable, bytes: Buffer, start: number, end: number): boolean {
  let at = start + PREFIX.length;
  while (at >= 0 && at < end) {
    const handleAt = at;
    at = readProgress(bytes, at + HANDLE_BYTES, end);
    const session = at < 0 ? undefined : table.findByHandle(viewOf(bytes).getInt32(handleAt));
    if (session !== undefined) table.advance(session, progress);
  }
  progress.bytes = OK_ENTRY;
  return at === end;
}

/** Fills {@link progress}. Returns the index after the entries; -1 for corrupt bytes. */
function readProgress(bytes: Buffer, start: number, end: number): number {
  const at = readNumbers(bytes, start, end);
  const last = numbers[0];
  const count = numbers[3];
  const entriesEnd = at + numbers[4];
  if (at < 0 || entriesEnd > end || numbers[1] > last || numbers[2] > last || count > numbers[2]) return -1;
  const isOk = count === 1 && entriesEnd === at;
  if (!isOk && countEntries(bytes, at, entriesEnd) !== count) return -1;
  progress.last = last;
  progress.writes = last - numbers[1];
  progress.firstUnconfirmed = last + 1 - numbers[2];
  progress.first = last + 1 - count;
  progress.bytes = isOk ? OK_ENTRY : bytes;
  progress.entriesStart = isOk ? 0 : at;
  progress.end = isOk ? OK_ENTRY.length : entriesEnd;
  return entriesEnd;
}

function readNumbers(bytes: Buffer, start: number, end: number): number {
  let at = start;
  for (let i = 0; i < numbers.length; i++) {
    const limit = Math.min(end, at + MAX_VARINT_BYTES);
    let value = 0;
    let weight = 1;
    for (; at < limit && bytes[at] >= CONTINUATION_BIT; weight *= CONTINUATION_BIT)
      value += (bytes[at++] - CONTINUATION_BIT) * weight;
    if (at >= limit) return -1;
    numbers[i] = value + bytes[at++] * weight;
  }
  return at;
}

/** The number of entries in a range; -1 unless the range consists of complete entries. */
function countEntries(bytes: Buffer, start: number, end: number): number {
  let count = 0;
  for (let at = start; at < end; count++) {
    at = endOfEntryIn(bytes, at, end);
    if (at < 0) return -1;
  }
  return count;
}
