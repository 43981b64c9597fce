/** Serves the requests of other members and of the operator's commands (protocol.ts). A witness also votes at this port. */
import { ReplyError } from '../../client/reply.js';
import { parseJson } from '../../base/platform/json-shapes.js';
import type { Connection, ConnectionHandler, Timer, Timers } from '../../base/platform/platform.js';
import { bytesFromText, textFromBytes, withoutLineBreaks } from '../../base/resp/ascii.js';
import { ReplyReader, type WireReply } from '../../base/resp/reply-reader.js';
import { PROCEDURE_MS } from '../times.js';
import {
  COMMAND,
  requestShape,
  withOffset,
  type PeerAnswer,
  type PeerRequest,
  type SentAnswer,
} from './protocol.js';
import { Pulse } from './pulse.js';

const LONGEST_REQUEST_BYTES = 16 * 1024;

/** The connection of a server. */
export interface Caller {
  readonly isGone: boolean;
  /** Takes a line of RESP, without its end. */
  reply(line: string): void;
}

export type RequestHandler = (request: PeerRequest, reply: (answer: PeerAnswer | ReplyError) => void) => void;

/** Answers the servers that log in at this port. */
interface Witness {
  accepts(login: readonly string[]): boolean;
  ask(words: readonly string[], caller: Caller): void;
}

export class PeerPort {
  private readonly visitors = new Set<Visitor>();
  private readonly pulse: Pulse;

  constructor(
    private readonly timers: Timers,
    private readonly handler: RequestHandler,
    private readonly mostConnections: number,
    private readonly witness: () => Witness | null,
  ) {
    this.pulse = new Pulse(timers);
  }

  accept(connection: Connection): void {
    const { visitors } = this;
    const visitor = new Visitor(connection, this.timers, this.handler, this.witness, this.pulse, () =>
      visitors.delete(visitor),
    );
    connection.handler = visitor;
    visitors.add(visitor);
    if (visitors.size <= this.mostConnections) return;
    // The oldest stranger goes, or else the oldest connection, because a member makes a new one at once.
    const all = [...visitors];
    (all.find((other) => other !== visitor && !other.hasLoggedIn) ?? all[0]).onEnd();
  }

  close(): void {
    for (const visitor of this.visitors) visitor.onEnd();
  }
}

/** One connection. A member has one request at a time. */
class Visitor implements ConnectionHandler {
  hasLoggedIn = false;
  isGone = false;
  private readonly reader = new ReplyReader();
  private unansweredBytes = 0;
  private sentReport = '';
  private idle: Timer;
  /** Set when a server has logged in. */
  private voter: Witness | null = null;

  constructor(
    private readonly connection: Connection,
    private readonly timers: Timers,
    private readonly handler: RequestHandler,
    private readonly witness: () => Witness | null,
    private readonly pulse: Pulse,
    private readonly onGone: () => void,
  ) {
    this.idle = timers.after(PROCEDURE_MS, () => this.onEnd());
  }

  onConnect(): void {}

  onDrain(): void {}

  onData(chunk: Buffer): void {
    this.unansweredBytes += chunk.length;
    if (this.unansweredBytes > LONGEST_REQUEST_BYTES || this.connection.bufferedBytes > 0)
      return this.onEnd();
    this.reader.feed(chunk);
    let command = this.reader.next();
    while (command !== null && this.takesFromServer(wordsOf(command))) command = this.reader.next();
    if (command === null && this.reader.problem === null) return;
    const request = command === null || this.reader.next() !== null ? null : requestOf(command);
    if (request === null) this.answer(new ReplyError('ERR This port is for the members of `vedette serve`.'));
    else this.handler(request, (answer) => this.answer(answer, request));
  }

  onEnd(): void {
    this.connection.destroy();
    this.onClose();
  }

  onClose(): void {
    this.isGone = true;
    this.idle.cancel();
    this.pulse.remove(this.connection);
    this.onGone();
  }

  reply(line: string): void {
    this.write(`${line}\r\n`);
  }

  private takesFromServer(words: readonly string[]): boolean {
    if (this.voter !== null) {
      this.voter.ask(words, this);
      return true;
    }
    const witness = words[0] === 'AUTH' ? this.witness() : null;
    if (witness?.accepts(words) !== true) return false;
    this.voter = witness;
    this.write('+OK\r\n');
    return true;
  }

  private answer(answer: PeerAnswer | ReplyError, request?: PeerRequest): void {
    if (answer instanceof ReplyError) {
      this.connection.write(
        Buffer.from(`-${bytesFromText(withoutLineBreaks(answer.message))}\r\n`, 'latin1'),
      );
      this.connection.end();
      return;
    }
    if (request?.wantsPulse === true) return this.beginPulse();
    const text = JSON.stringify(withOffset(answer.report, 0));
    const isKnown = request?.hasReport === true && text === this.sentReport;
    this.sentReport = text;
    const sent: SentAnswer = isKnown ? { ...answer, report: answer.report.server?.offset ?? 0 } : answer;
    const body = bytesFromText(JSON.stringify(sent));
    this.write(`$${body.length}\r\n${body}\r\n`);
  }

  private beginPulse(): void {
    if (this.isGone) return;
    this.hasLoggedIn = true;
    this.idle.cancel();
    this.pulse.add(this.connection);
  }

  private write(text: string): void {
    if (this.isGone) return;
    this.connection.write(Buffer.from(text, 'latin1'));
    this.hasLoggedIn = true;
    this.unansweredBytes = 0;
    this.idle.cancel();
    this.idle = this.timers.after(PROCEDURE_MS, () => this.onEnd());
  }
}

function wordsOf(command: WireReply): string[] {
  return command.type === 'array' ? command.items.map((item) => (item.type === 'bulk' ? item.text : '')) : [];
}

function requestOf(command: WireReply): PeerRequest | null {
  const [name, body] = wordsOf(command);
  return name === COMMAND && body !== undefined ? parseJson(textFromBytes(body), requestShape) : null;
}
