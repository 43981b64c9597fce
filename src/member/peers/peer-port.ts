/** Serves the streams of members and proxies, and admin commands (protocol.ts). A witness also votes here, and proxies open tunnels. */
import { ReplyError } from '../../client/reply.js';
import { parseJson } from '../../base/platform/json-shapes.js';
import type { Connection, ConnectionHandler, Timer, Timers } from '../../base/platform/platform.js';
import { bytesFromText, textFromBytes, withoutLineBreaks } from '../../base/resp/ascii.js';
import { ReplyReader, type WireReply } from '../../base/resp/reply-reader.js';
import type { Relay } from '../detours/relay.js';
import { beginsTunnel } from '../detours/tunnel.js';
import type { Report } from '../model/report.js';
import { PEER_IDLE_TIMEOUT_MS } from '../times.js';
import {
  COMMAND,
  formatPong,
  PING,
  requestShape,
  offsetIn,
  withOffset,
  type PeerAnswer,
  type PeerRequest,
  type Pong,
  type SentAnswer,
  type Topic,
} from './protocol.js';
import { MachineHeartbeat } from './machine-heartbeat.js';
import { toVersion6, VERSION_6_ANSWER_FIELDS } from './version-6.js';

const LONGEST_REQUEST_BYTES = 16 * 1024;
/**
 * A peer may send a few commands while a large update is still on its way to it. A peer that sends more than this is not reading its
 * replies.
 */
const MAX_CROSSING_COMMANDS = 4;

/** The connection of a server that requests a witness's vote. */
export interface Caller {
  readonly isGone: boolean;
  /** Sends one line of RESP, given without its CRLF. */
  reply(line: string): void;
}

/** An authorized request that stays active until the next request on its stream. */
export interface Subscription {
  /** The response that the request would get now. Its credentials are checked again. */
  current(): PeerAnswer | ReplyError;
  onPing(): Pong;
}

export type RequestHandler = (
  request: PeerRequest,
  reply: (answer: PeerAnswer | ReplyError, subscription?: Subscription) => void,
) => void;

/** The witness that handles the vote requests of servers that log in at this port. */
interface Witness {
  accepts(login: readonly string[]): boolean;
  ask(words: readonly string[], caller: Caller): void;
}

export class PeerPort {
  private readonly visitors = new Set<Visitor>();
  private readonly heartbeat: MachineHeartbeat;
  private sweep: Timer | null = null;

  constructor(
    private readonly timers: Timers,
    private readonly handler: RequestHandler,
    private readonly mostConnections: number,
    private readonly witness: () => Witness | null,
    private readonly relay: Relay | null = null,
  ) {
    this.heartbeat = new MachineHeartbeat(timers);
  }

  accept(connection: Connection): void {
    const { visitors } = this;
    const visitor = new Visitor(connection, this.handler, this.witness, this.heartbeat, this.relay, () =>
      visitors.delete(visitor),
    );
    connection.handler = visitor;
    visitors.add(visitor);
    this.sweep ??= this.timers.every(PEER_IDLE_TIMEOUT_MS, () => {
      for (const each of visitors) each.closeIfIdle();
    });
    if (visitors.size <= this.mostConnections) return;
    // At the limit, close the oldest unauthenticated connection, or else that of the oldest proxy, which can subscribe at another member.
    const all = [...visitors];
    (
      all.find((other) => other !== visitor && !other.hasLoggedIn) ??
      all.find(({ topic, isTunnel }) => topic === 'routing' || isTunnel) ??
      all[0]
    ).onEnd();
  }

  push(topic: Topic): void {
    for (const visitor of this.visitors) if (visitor.topic === topic) visitor.push();
  }

  close(): void {
    this.sweep?.cancel();
    for (const visitor of this.visitors) visitor.onEnd();
  }
}

/** One connection to the peer port. Its peer has one command in flight at a time. */
class Visitor implements ConnectionHandler {
  hasLoggedIn = false;
  isGone = false;
  isTunnel = false;
  topic: Topic | undefined;
  private readonly reader = new ReplyReader();
  private unansweredBytes = 0;
  private commandsWhileBackedUp = 0;
  private subscription: Subscription | undefined;
  private flow: 'open' | 'unacknowledged' | 'behind' = 'open';
  private sent: { readonly report: Report; readonly reportText: string; readonly rest: string } | null = null;
  private isActive = true;
  private isVersion6 = false;
  /** The witness that handles this connection's vote requests. Set when a server has logged in. */
  private voter: Witness | null = null;

  constructor(
    private readonly connection: Connection,
    private readonly handler: RequestHandler,
    private readonly witness: () => Witness | null,
    private readonly heartbeat: MachineHeartbeat,
    private readonly relay: Relay | null,
    private readonly onGone: () => void,
  ) {}

  onConnect(): void {}

  onDrain(): void {}

  onData(chunk: Buffer): void {
    const isFirst = !this.hasLoggedIn && this.unansweredBytes === 0;
    if (isFirst && this.relay !== null && beginsTunnel(chunk)) return this.becomeTunnel(this.relay, chunk);
    this.unansweredBytes += chunk.length;
    const isNotReading =
      this.connection.bufferedBytes > 0 && ++this.commandsWhileBackedUp > MAX_CROSSING_COMMANDS;
    if (this.connection.bufferedBytes === 0) this.commandsWhileBackedUp = 0;
    if (this.unansweredBytes > LONGEST_REQUEST_BYTES || isNotReading) return this.onEnd();
    this.reader.feed(chunk);
    let command = this.reader.next();
    while (command !== null && this.takesFromServer(wordsOf(command))) command = this.reader.next();
    if (command === null && this.reader.problem === null) return;
    const words = command === null || this.reader.next() !== null ? [] : wordsOf(command);
    if (words[0] === PING && this.subscription !== undefined) return this.pong(this.subscription);
    const request = requestOf(words);
    if (request === null) this.refuse(new ReplyError('ERR This port is for the members of `vedette serve`.'));
    else this.handler(request, (answer, subscription) => this.answer(request, answer, subscription));
  }

  onEnd(): void {
    this.connection.destroy();
    this.onClose();
  }

  onClose(): void {
    this.isGone = true;
    this.heartbeat.remove(this.connection);
    this.onGone();
  }

  reply(line: string): void {
    this.write(`${line}\r\n`);
  }

  closeIfIdle(): void {
    if (this.isTunnel) return;
    if (this.isActive) this.isActive = false;
    else this.onEnd();
  }

  push(): void {
    if (this.flow !== 'open') this.flow = 'behind';
    const answer = this.flow === 'open' ? this.subscription?.current() : undefined;
    if (answer instanceof ReplyError) return this.refuse(answer, '*1\r\n');
    if (answer === undefined || withoutReport(answer) === this.sent?.rest) return;
    this.flow = 'unacknowledged';
    this.write(`*1\r\n${this.encode(answer, true)}`);
  }

  private becomeTunnel(relay: Relay, firstChunk: Buffer): void {
    const { connection } = this;
    connection.handler = relay.accept(connection, {
      onConnected: () => (this.hasLoggedIn = this.isTunnel = true),
      onClosed: () => this.onClose(),
    });
    connection.handler.onData(firstChunk);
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

  private answer(request: PeerRequest, answer: PeerAnswer | ReplyError, subscription?: Subscription): void {
    if (answer instanceof ReplyError) return this.refuse(answer);
    if (this.isGone) return;
    this.hasLoggedIn = true;
    this.topic = request.subscribes;
    this.subscription = subscription;
    this.flow = 'open';
    this.isVersion6 = request.protocol === undefined;
    this.write(this.encode(answer, request.hasReport === true));
    if (request.wantsPulse === true) this.heartbeat.add(this.connection);
    else this.heartbeat.remove(this.connection);
  }

  /** Sends a pending update before the PONG, so that the offset in the PONG never belongs to a later term than the subscriber's report. */
  private pong(subscription: Subscription): void {
    const isBehind = this.flow === 'behind';
    this.flow = 'open';
    if (isBehind) this.push();
    this.write(formatPong(subscription.onPing()));
  }

  private refuse({ message }: ReplyError, prefix = ''): void {
    this.subscription = undefined;
    this.connection.write(
      Buffer.from(`${prefix}-${bytesFromText(withoutLineBreaks(message))}\r\n`, 'latin1'),
    );
    this.connection.end();
  }

  private encode(answer: PeerAnswer, hasReport: boolean): string {
    const { sent } = this;
    const { report } = answer;
    const reportText = report === sent?.report ? sent.reportText : JSON.stringify(withOffset(report, 0));
    this.sent = { report, reportText, rest: withoutReport(answer) };
    const isKnown = hasReport && reportText === sent?.reportText;
    const offset = isKnown ? (offsetIn(report) ?? 0) : null;
    const message: SentAnswer = this.isVersion6
      ? { ...VERSION_6_ANSWER_FIELDS, ...answer, report: offset ?? toVersion6(report) }
      : { ...answer, report: offset ?? report };
    const body = bytesFromText(JSON.stringify(message));
    return `$${body.length}\r\n${body}\r\n`;
  }

  private write(text: string): void {
    if (this.isGone) return;
    this.connection.write(Buffer.from(text, 'latin1'));
    this.hasLoggedIn = true;
    this.unansweredBytes = 0;
    this.isActive = true;
  }
}

function wordsOf(command: WireReply): string[] {
  return command.type === 'array' ? command.items.map((item) => (item.type === 'bulk' ? item.text : '')) : [];
}

function requestOf([name, body]: readonly string[]): PeerRequest | null {
  return name === COMMAND && body !== undefined ? parseJson(textFromBytes(body), requestShape) : null;
}

/** Serializes a response for comparison. The report is left out, because its stamp represents it. */
function withoutReport(answer: PeerAnswer): string {
  return JSON.stringify({ ...answer, report: undefined });
}
