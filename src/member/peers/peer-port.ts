/** Serves the streams of members and proxies, and admin commands (protocol.ts). A witness also votes here, and proxies open tunnels. */
import { ReplyError } from '../../client/reply.js';
import { parseJson } from '../../base/platform/json-schemas.js';
import type { Connection, ConnectionHandler, Timer, Timers } from '../../base/platform/platform.js';
import { bytesFromText, textFromBytes, withoutLineBreaks } from '../../base/resp/ascii.js';
import { ReplyReader, type WireReply } from '../../base/resp/reply-reader.js';
import type { TunnelRelay } from '../detours/tunnel-relay.js';
import { beginsTunnel } from '../detours/tunnel.js';
import type { Report } from '../model/status-report.js';
import { PEER_IDLE_TIMEOUT_MS } from '../timeouts.js';
import {
  COMMAND,
  formatPong,
  PING,
  requestShape,
  offsetIn,
  withOffset,
  type PeerResponse,
  type PeerRequest,
  type Pong,
  type WireResponse,
  type Topic,
} from './protocol.js';
import { MachineHeartbeat } from './machine-heartbeat.js';

const MAX_REQUEST_BYTES = 16 * 1024;
/** A peer may send a few commands while a large update is on its way to it. A peer that sends more is not reading its replies. */
const MAX_CROSSING_COMMANDS = 4;

/** The connection of a server that requests a witness's vote. */
export interface VoteRequester {
  readonly isGone: boolean;
  /** Sends one line of RESP, given without its CRLF. */
  reply(line: string): void;
}

/** An authorized request that stays active until the next request on its stream. */
export interface Subscription {
  /** The response that the request would get now. Its credentials are checked again. */
  current(): PeerResponse | ReplyError;
  onPing(): Pong;
}

export type RequestHandler = (
  request: PeerRequest,
  reply: (response: PeerResponse | ReplyError, subscription?: Subscription) => void,
) => void;

/** The witness that handles the vote requests of servers that log in at this port. */
interface Witness {
  accepts(login: readonly string[]): boolean;
  handleRequest(args: readonly string[], caller: VoteRequester): void;
}

export class PeerPort {
  private readonly peerConnections = new Set<PeerConnection>();
  private readonly heartbeat: MachineHeartbeat;
  private sweep: Timer | null = null;

  constructor(
    private readonly timers: Timers,
    private readonly handler: RequestHandler,
    private readonly maxConnections: number,
    private readonly witness: () => Witness | null,
    private readonly relay: TunnelRelay | null = null,
  ) {
    this.heartbeat = new MachineHeartbeat(timers);
  }

  accept(connection: Connection): void {
    const { peerConnections } = this;
    const peerConnection = new PeerConnection(
      connection,
      this.handler,
      this.witness,
      this.heartbeat,
      this.relay,
      () => peerConnections.delete(peerConnection),
    );
    connection.handler = peerConnection;
    peerConnections.add(peerConnection);
    this.sweep ??= this.timers.every(PEER_IDLE_TIMEOUT_MS, () => {
      for (const each of peerConnections) each.closeIfIdle();
    });
    if (peerConnections.size <= this.maxConnections) return;
    // At the limit, close the oldest unauthenticated connection, or else that of the oldest proxy, which can subscribe at another member.
    const all = [...peerConnections];
    (
      all.find((other) => other !== peerConnection && !other.hasLoggedIn) ??
      all.find(({ topic, isTunnel }) => topic === 'routing' || isTunnel) ??
      all[0]
    ).onEnd();
  }

  push(topic: Topic): void {
    for (const peerConnection of this.peerConnections)
      if (peerConnection.topic === topic) peerConnection.push();
  }

  close(): void {
    this.sweep?.cancel();
    for (const peerConnection of this.peerConnections) peerConnection.onEnd();
  }
}

/** One connection to the peer port. Its peer has one command in flight at a time. */
class PeerConnection implements ConnectionHandler {
  hasLoggedIn = false;
  isGone = false;
  isTunnel = false;
  topic: Topic | undefined;
  private readonly reader = new ReplyReader();
  private pendingRequestBytes = 0;
  private commandsWhileBackedUp = 0;
  private subscription: Subscription | undefined;
  private flow: 'open' | 'unacknowledged' | 'behind' = 'open';
  private sent: { readonly report: Report; readonly reportText: string; readonly rest: string } | null = null;
  private isActive = true;
  /** The witness that handles this connection's vote requests. Set when a server has logged in. */
  private voter: Witness | null = null;

  constructor(
    private readonly connection: Connection,
    private readonly handler: RequestHandler,
    private readonly witness: () => Witness | null,
    private readonly heartbeat: MachineHeartbeat,
    private readonly relay: TunnelRelay | null,
    private readonly onGone: () => void,
  ) {}

  onConnect(): void {}

  onDrain(): void {}

  onData(chunk: Buffer): void {
    const isFirst = !this.hasLoggedIn && this.pendingRequestBytes === 0;
    if (isFirst && this.relay !== null && beginsTunnel(chunk)) return this.becomeTunnel(this.relay, chunk);
    this.pendingRequestBytes += chunk.length;
    const isNotReading =
      this.connection.bufferedBytes > 0 && ++this.commandsWhileBackedUp > MAX_CROSSING_COMMANDS;
    if (this.connection.bufferedBytes === 0) this.commandsWhileBackedUp = 0;
    if (this.pendingRequestBytes > MAX_REQUEST_BYTES || isNotReading) return this.onEnd();
    this.reader.feed(chunk);
    let command = this.reader.next();
    while (command !== null && this.handleWitnessCommand(argsOf(command))) command = this.reader.next();
    if (command === null && this.reader.problem === null) return;
    const args = command === null || this.reader.next() !== null ? [] : argsOf(command);
    if (args[0] === PING && this.subscription !== undefined) return this.pong(this.subscription);
    const request = requestOf(args);
    if (request === null) this.refuse(new ReplyError('ERR This port is for the members of `vedette serve`.'));
    else this.handler(request, (response, subscription) => this.respond(request, response, subscription));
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
    const response = this.flow === 'open' ? this.subscription?.current() : undefined;
    if (response instanceof ReplyError) return this.refuse(response, '*1\r\n');
    if (response === undefined || withoutReport(response) === this.sent?.rest) return;
    this.flow = 'unacknowledged';
    this.write(`*1\r\n${this.encode(response, true)}`);
  }

  private becomeTunnel(relay: TunnelRelay, firstChunk: Buffer): void {
    const { connection } = this;
    connection.handler = relay.accept(connection, {
      onConnected: () => (this.hasLoggedIn = this.isTunnel = true),
      onClosed: () => this.onClose(),
    });
    connection.handler.onData(firstChunk);
  }

  private handleWitnessCommand(args: readonly string[]): boolean {
    if (this.voter !== null) {
      this.voter.handleRequest(args, this);
      return true;
    }
    const witness = args[0] === 'AUTH' ? this.witness() : null;
    if (witness?.accepts(args) !== true) return false;
    this.voter = witness;
    this.write('+OK\r\n');
    return true;
  }

  private respond(
    request: PeerRequest,
    response: PeerResponse | ReplyError,
    subscription?: Subscription,
  ): void {
    if (response instanceof ReplyError) return this.refuse(response);
    if (this.isGone) return;
    this.hasLoggedIn = true;
    this.topic = request.subscribes;
    this.subscription = subscription;
    this.flow = 'open';
    this.write(this.encode(response, request.hasReport === true));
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

  private encode(response: PeerResponse, hasReport: boolean): string {
    const { sent } = this;
    const { report } = response;
    const reportText = report === sent?.report ? sent.reportText : JSON.stringify(withOffset(report, 0));
    this.sent = { report, reportText, rest: withoutReport(response) };
    const isKnown = hasReport && reportText === sent?.reportText;
    const offset = isKnown ? (offsetIn(report) ?? 0) : null;
    const message: WireResponse = { ...response, report: offset ?? report };
    const body = bytesFromText(JSON.stringify(message));
    return `$${body.length}\r\n${body}\r\n`;
  }

  private write(text: string): void {
    if (this.isGone) return;
    this.connection.write(Buffer.from(text, 'latin1'));
    this.hasLoggedIn = true;
    this.pendingRequestBytes = 0;
    this.isActive = true;
  }
}

function argsOf(command: WireReply): string[] {
  return command.type === 'array' ? command.items.map((item) => (item.type === 'bulk' ? item.text : '')) : [];
}

function requestOf([name, body]: readonly string[]): PeerRequest | null {
  return name === COMMAND && body !== undefined ? parseJson(textFromBytes(body), requestShape) : null;
}

/** Serializes a response for comparison. The report is left out, because its stamp represents it. */
function withoutReport(response: PeerResponse): string {
  return JSON.stringify({ ...response, report: undefined });
}
