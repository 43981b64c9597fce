/** Serves the requests of other members and of the operator's commands (protocol.ts). */
import { ReplyError } from '../../client/reply.js';
import type { Connection, ConnectionHandler, Timer, Timers } from '../../platform/platform.js';
import { bytesFromText, textFromBytes, withoutLineBreaks } from '../../resp/ascii.js';
import { ReplyReader, type WireReply } from '../../resp/reply-reader.js';
import { parseJson } from '../shape.js';
import { COMMAND, isRequest, type PeerAnswer, type PeerRequest } from './protocol.js';

const LONGEST_REQUEST_BYTES = 16 * 1024;
/** Members ask each second, and an order may take half a minute. */
const IDLE_MS = 60_000;

export type RequestHandler = (request: PeerRequest, reply: (answer: PeerAnswer | ReplyError) => void) => void;

export class PeerPort {
  private readonly visitors = new Set<Visitor>();

  constructor(
    private readonly timers: Timers,
    private readonly handler: RequestHandler,
    private readonly mostConnections: number,
  ) {}

  accept(connection: Connection): void {
    const { visitors } = this;
    const visitor = new Visitor(connection, this.timers, this.handler, () => visitors.delete(visitor));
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

/** One connection. It has one request at a time. */
class Visitor implements ConnectionHandler {
  hasLoggedIn = false;
  private readonly reader = new ReplyReader();
  private unansweredBytes = 0;
  private idle: Timer;

  constructor(
    private readonly connection: Connection,
    private readonly timers: Timers,
    private readonly handler: RequestHandler,
    private readonly onGone: () => void,
  ) {
    this.idle = timers.after(IDLE_MS, () => this.onEnd());
  }

  onConnect(): void {}

  onDrain(): void {}

  onData(chunk: Buffer): void {
    this.unansweredBytes += chunk.length;
    if (this.unansweredBytes > LONGEST_REQUEST_BYTES || this.connection.bufferedBytes > 0)
      return this.onEnd();
    this.reader.feed(chunk);
    const command = this.reader.next();
    if (command === null && this.reader.problem === null) return;
    const request = command === null || this.reader.next() !== null ? null : requestOf(command);
    if (request === null) this.answer(new ReplyError('ERR This port is for the members of `vedette serve`.'));
    else this.handler(request, (answer) => this.answer(answer));
  }

  onEnd(): void {
    this.connection.destroy();
    this.onClose();
  }

  onClose(): void {
    this.idle.cancel();
    this.onGone();
  }

  private answer(answer: PeerAnswer | ReplyError): void {
    if (answer instanceof ReplyError) {
      this.connection.write(
        Buffer.from(`-${bytesFromText(withoutLineBreaks(answer.message))}\r\n`, 'latin1'),
      );
      this.connection.end();
      return;
    }
    const body = bytesFromText(JSON.stringify(answer));
    this.connection.write(Buffer.from(`$${body.length}\r\n${body}\r\n`, 'latin1'));
    this.hasLoggedIn = true;
    this.unansweredBytes = 0;
    this.idle.cancel();
    this.idle = this.timers.after(IDLE_MS, () => this.onEnd());
  }
}

function requestOf(command: WireReply): PeerRequest | null {
  const [name, body] = command.type === 'array' ? command.items : [];
  if (name?.type !== 'bulk' || name.text !== COMMAND || body?.type !== 'bulk') return null;
  return parseJson(textFromBytes(body.text), isRequest);
}
