/**
 * Records about sessions, which travel with the dataset: in the replication stream, in the log and in snapshots.
 *
 * - `session <id> <user> <writes> <first unconfirmed> <first> <last> <entries>`: the commands up to `last` have run, and those
 *   from `first` on had these replies (reply-log.ts). Such a record in the unit of a write is its mark.
 * - `session ended <id> <id> ...`: nobody will ask for these sessions.
 *
 * A record is sent as a capability of REPLCONF, because Redis silently ignores capabilities that it does not know.
 */
import { SESSION_RECORD_PREFIX } from '../replication/commands/sync-commands.js';
import { allocateBytes, copyBytes, withView } from '../resp/byte-ranges.js';
import { integerLength, writeInteger } from '../resp/number-bytes.js';
import { NO_DATABASE, type Propagation } from '../server/dispatch/propagation.js';
import { countEntries, endOfPrefixed } from './reply-log.js';
import type { Session } from './session.js';

export interface SessionState {
  readonly kind: 'state';
  readonly id: string;
  readonly userName: string;
  readonly writes: number;
  readonly firstUnconfirmed: number;
  readonly first: number;
  readonly last: number;
  readonly entries: string;
}

export type SessionRecord = SessionState | { readonly kind: 'ended'; readonly ids: readonly string[] };

/** A place in a session's replies: after the entry of a command. */
export interface Place {
  number: number;
  position: number;
}

const ENDED = `${SESSION_RECORD_PREFIX}ended `;
const STATE = new RegExp(`^${SESSION_RECORD_PREFIX}([^ ]+) ([^ ]*)${' (\\d{1,15})'.repeat(4)} `);
const SPACE = 32;
/** Four numbers with their spaces. */
const NUMBERS_BYTES = 4 * 17;
const SCRATCH = allocateBytes(16 * 1024);

/** Null for a record that is damaged, or of a kind that this version does not know. */
export function parseRecord(text: string): SessionRecord | null {
  if (text.startsWith(ENDED)) return { kind: 'ended', ids: text.slice(ENDED.length).split(' ') };
  const match = STATE.exec(text);
  if (match === null) return null;
  const first = Number(match[5]);
  const last = Number(match[6]);
  const entries = text.slice(match[0].length);
  if (last + 1 < first || countEntries(entries) !== last + 1 - first) return null;
  const [, id, userName, writes, firstUnconfirmed] = match;
  return {
    kind: 'state',
    id,
    userName,
    writes: Number(writes),
    firstUnconfirmed: Number(firstUnconfirmed),
    first,
    last,
    entries,
  };
}

export function endedRecord(ids: readonly string[]): string {
  return ENDED + ids.join(' ');
}

/** Adds a record to the present execution unit. */
export function propagateRecord(propagation: Propagation, record: string): void {
  propagation.add(NO_DATABASE, recordCommand(record));
}

export function recordCommand(record: string): string[] {
  return ['REPLCONF', 'CAPA', record];
}

/** Encodes the states of one session. */
export class StateEncoder {
  private readonly head: Buffer;
  private bytes = SCRATCH;

  constructor(private readonly session: Session) {
    this.head = withView(Buffer.from(`${SESSION_RECORD_PREFIX}${session.id} ${session.userName} `, 'latin1'));
  }

  /** Adds a state with the replies between two places to the present execution unit. */
  propagate(propagation: Propagation, after: Place, upTo: Place): void {
    const length = this.encode(after, upTo);
    propagation.begin(NO_DATABASE, 3)?.text('REPLCONF').text('CAPA').bytes(this.bytes, 0, length);
    this.bytes = SCRATCH;
  }

  /** The state with the replies between two places, as text. */
  between(after: Place, upTo: Place): string {
    const length = this.encode(after, upTo);
    const text = this.bytes.latin1Slice(0, length);
    this.bytes = SCRATCH;
    return text;
  }

  /** The state with all replies. @param countsRunning the running command counts as executed, without a reply */
  whole(countsRunning = false): string {
    const { last, endPosition } = this.session.replies;
    const upTo = { number: last + Number(countsRunning), position: endPosition };
    return this.between({ number: 0, position: 0 }, upTo) + (countsRunning ? '-' : '');
  }

  private encode(after: Place, upTo: Place): number {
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

/** The value of a snapshot's field. */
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
