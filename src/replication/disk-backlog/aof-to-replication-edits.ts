/**
 * The edits that turn a section of the AOF into the bytes of the replication stream. Mostly both are equal, and there are none.
 *
 * - `=n`, `-n`: copy or skip n bytes of the AOF
 * - `p`, `a`, `m`, `e`: PING, REPLCONF GETACK, MULTI, EXEC
 * - `+base64`: these bytes
 * - `~n`: a pub/sub message of n bytes
 *
 * `*n` after an edit repeats it. Bytes are copied only after a comparison, so a wrong guess only costs space.
 *
 * Pub/sub messages are not data, and would multiply the writes to the disk. A replica gets a filler command of the same length for each, so
 * every offset at which it can stop is also the end of a command at all other servers.
 */
import { EDITS_PREFIX } from '../../engine/persistence/aof/backlog-index.js';
import type { ByteRun } from '../../engine/persistence/aof/aof-backlog.js';
import { NO_BYTES } from '../../base/resp/buffer-operations.js';
import { encodeCommands } from '../../base/resp/command-writer.js';
import { Request } from '../../base/resp/request.js';
import type { BacklogCursor } from '../stream/backlog.js';
import { MESSAGE_BACKLOG_RECORD, MESSAGE_RECORD_PREFIX } from '../replconf-records.js';
import { GETACK, PING } from '../stream/outgoing-stream.js';

/** The annotation for a section during which the stream has not advanced. */
export const NO_EDITS = `${EDITS_PREFIX}\r\n`;
const LETTERS = ['p', 'a', 'm', 'e'];
const LETTER_COMMANDS = [PING, GETACK, encodeCommands([['MULTI']]), encodeCommands([['EXEC']])];
/** Redis reads annotations of up to 1024 bytes. */
const LINE_CHARACTERS = 1000;
const LITERAL_BYTES = 720;
const FILLER_HEAD = '*3\r\n$8\r\nREPLCONF\r\n$4\r\ncapa\r\n$';
const LF = 10;

export class EditWriter {
  private readonly logged = new Request();
  private readonly streamed = new Request();
  private lines = '';
  private line = '';
  /** The last edit, which the next one may join. `=` and `-` count bytes, the others count repetitions. */
  private edit = '';
  private count = 0;

  /** Returns the annotations that turn a section into the cursor's next `streamBytes`. The cursor advances over these bytes. */
  write(section: readonly ByteRun[], stream: BacklogCursor, streamBytes: number): string {
    const { logged, streamed } = this;
    const streamEnd = stream.next + streamBytes;
    let log = NO_BYTES;
    let at = 0;
    let end = 0;
    let nextRun = 0;
    let mayEqualRest = true;
    for (let left = streamBytes; left > 0; left = streamEnd - stream.next) {
      if (at === end && nextRun < section.length) ({ bytes: log, start: at, end } = section[nextRun++]);
      if (mayEqualRest && end - at <= left && at < end && stream.skipEqual(log, at, end)) {
        at += this.add('=', end - at);
        continue;
      }
      const isCommand = logged.locate(log, at, end);
      const loggedBytes = (isCommand ? logged.end : lineEnd(log, at, end)) - at;
      mayEqualRest = !(isCommand && loggedBytes <= left && stream.skipEqual(log, at, logged.end));
      if (!mayEqualRest) at += this.add('=', loggedBytes);
      else if (!isCommand && at < end) at += this.add('-', loggedBytes);
      // A Redis master may send empty lines.
      else if (!stream.locate(streamed, left)) this.addLiteral(stream, left);
      else if (!isCommand || isNeverLogged(streamed)) this.addCommand(stream);
      else if (isFraming(logged)) at += this.add('-', loggedBytes);
      else {
        if (!isFraming(streamed)) at += this.add('-', loggedBytes);
        this.addCommand(stream);
      }
    }
    logged.clear();
    streamed.clear();
    this.endEdit();
    const lines = `${this.lines}${EDITS_PREFIX}${this.line}\r\n`;
    this.lines = this.line = '';
    return lines;
  }

  private addCommand(stream: BacklogCursor): void {
    const sizeBytes = this.streamed.end - this.streamed.start;
    for (let i = 0; i < LETTERS.length; i++) {
      const command = LETTER_COMMANDS[i];
      if (command.length === sizeBytes && stream.skipEqual(command, 0, sizeBytes))
        return void this.add(LETTERS[i], 1);
    }
    if (!isMessage(this.streamed) || fillerTextBytes(sizeBytes) === null)
      return this.addLiteral(stream, sizeBytes);
    this.add(`~${sizeBytes}`, 1);
    stream.skip(sizeBytes);
  }

  private addLiteral(stream: BacklogCursor, sizeBytes: number): void {
    for (let left = sizeBytes; left > 0;) {
      const bytes = stream.read(Math.min(left, LITERAL_BYTES))!;
      this.add(`+${bytes.toString('base64')}`, 1);
      left -= bytes.length;
    }
  }

  /** Adds an edit, merging it with the last one if it is the same. Returns `count`. */
  private add(edit: string, count: number): number {
    if (edit !== this.edit) this.endEdit();
    this.edit = edit;
    this.count += count;
    return count;
  }

  private endEdit(): void {
    const { edit, count, line } = this;
    if (count === 0) return;
    const token = edit === '=' || edit === '-' ? `${edit}${count}` : count === 1 ? edit : `${edit}*${count}`;
    const isFull = line.length + token.length > LINE_CHARACTERS;
    if (isFull) this.lines += `${EDITS_PREFIX}${line}\r\n`;
    this.line = isFull || line === '' ? token : `${line} ${token}`;
    this.count = 0;
  }
}

/**
 * Fills `stream` from a section. Returns false if the edits do not make exactly so many bytes.
 * @param lines the annotations without their prefix
 */
export function applyEdits(lines: readonly string[], log: Buffer, stream: Buffer): boolean {
  let [from, to] = [0, 0];
  for (const token of lines.flatMap((line) => (line === '' ? [] : line.split(' ')))) {
    if (token[0] === '=' || token[0] === '-') {
      const count = Number(token.slice(1));
      if (!Number.isSafeInteger(count) || count < 0 || from + count > log.length) return false;
      if (token[0] === '=') {
        if (log.copy(stream, to, from, from + count) !== count) return false;
        to += count;
      }
      from += count;
      continue;
    }
    const [edit, repetitions = '1'] = token.split('*');
    const bytes = insertedBy(edit, stream.length - to);
    const end = to + (bytes?.length ?? 0) * Number(repetitions);
    if (bytes === null || !Number.isSafeInteger(end) || end <= to || end > stream.length) return false;
    stream.fill(bytes, to, end);
    to = end;
  }
  return to === stream.length;
}

function insertedBy(edit: string, freeBytes: number): Buffer | null {
  if (edit[0] === '+') return Buffer.from(edit.slice(1), 'base64');
  if (edit[0] !== '~') return LETTER_COMMANDS[LETTERS.indexOf(edit)] ?? null;
  const textBytes = fillerTextBytes(Number(edit.slice(1)));
  if (textBytes === null || textBytes > freeBytes) return null;
  // This record makes a replica drop its retained messages, which have a gap now. Stock replicas ignore it.
  const text = MESSAGE_BACKLOG_RECORD.padEnd(textBytes, '.');
  return Buffer.from(`${FILLER_HEAD}${textBytes}\r\n${text}\r\n`, 'latin1');
}

/**
 * A filler is the harmless command that a replica gets in place of a message. Returns the length of its last argument, or null if RESP
 * cannot encode a filler of exactly this size. Such a message is stored whole.
 */
function fillerTextBytes(sizeBytes: number): number | null {
  for (let digits = 2, limit = 100; ; digits++, limit *= 10) {
    const textBytes = sizeBytes - FILLER_HEAD.length - digits - 4;
    if (!(textBytes >= Math.max(limit / 10, MESSAGE_BACKLOG_RECORD.length)) || digits > 10) return null;
    if (textBytes < limit) return textBytes;
  }
}

function lineEnd(log: Buffer, start: number, end: number): number {
  let at = start;
  while (at < end) if (log[at++] === LF) break;
  return at;
}

function isMessage(request: Request): boolean {
  if (request.count !== 3) return false;
  if (request.isWord(0, 'replconf')) return request.startsWith(2, MESSAGE_RECORD_PREFIX);
  return request.isWord(0, 'publish') || request.isWord(0, 'spublish');
}

function isNeverLogged(request: Request): boolean {
  const isControl = request.count === 3 && request.isWord(0, 'replconf') && !request.isWord(1, 'capa');
  return isControl || request.isWord(0, 'ping') || isMessage(request);
}

/** Whether the command is SELECT, MULTI or EXEC, which the AOF and the stream each insert where they need them. */
function isFraming(request: Request): boolean {
  return request.isWord(0, 'select') || request.isWord(0, 'multi') || request.isWord(0, 'exec');
}
