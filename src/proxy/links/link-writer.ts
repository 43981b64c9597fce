/**
 * Writes all commands of one link, and numbers them as it writes. No other code has the link's output, so no command reaches the
 * server without a sequence number and a receiver for its reply.
 */
import { encodeCommand } from '../../base/resp/command-writer.js';
import { integerLength, writeHeader, writeInteger, writeLineEnd } from '../../base/resp/in-buffer-numbers.js';
import type { Output } from '../framing/output.js';
import type { CommandQueue } from '../state/command-queue.js';
import { CommandSequence, type InternalCommand } from './command-sequence.js';

const DOLLAR = 36;
const CONFIRM_HEAD = '*3\r\n$7\r\nSESSION\r\n$7\r\nCONFIRM\r\n';
const OPEN = encodeCommand(['SESSION', 'OPEN']);
const END = encodeCommand(['SESSION', 'END']);
const VERSION = encodeCommand(['SESSION', 'VERSION', '3']);
/** Matches SESSION commands, which get no sequence number. */
const SESSION_COMMAND = /^\*\d\r\n\$7\r\nSESSION\r\n/;
const SESSION_NAME_END = 17;

/** The reply is only valid during the call. */
export type ReplyHandler = (reply: Buffer) => void;

/** A command of the proxy itself. The client does not see its reply. */
export interface InternalRequest {
  /** The request was sent before the client's command with this number. */
  readonly before: number;
  /** The request's entry in the session's sequence; null if it has no sequence number. */
  readonly command: InternalCommand | null;
  readonly onReply: ReplyHandler;
}

/** Except for {@link flush}, the methods only add to the output. */
export class LinkWriter {
  /** The session's sequence numbers. Set as soon as SESSION OPEN is written, because the server numbers everything after that command. */
  sequence: CommandSequence | null = null;
  /** The oldest of the proxy's internal requests that has no reply. */
  nextInternalRequest: InternalRequest | null = null;
  /** The requests after {@link nextInternalRequest} are those from `internalIndex` on. */
  private internalRequests: InternalRequest[] = [];
  private internalIndex = 0;
  private readonly confirmation = Buffer.from(CONFIRM_HEAD.padEnd(CONFIRM_HEAD.length + 24), 'latin1');

  constructor(
    private readonly queue: CommandQueue,
    private readonly output: Output,
  ) {}

  /** Sends the client's next commands as they are, up to this number in the queue. */
  sendUpTo(end: number): void {
    this.sequence?.addClientCommands(end - this.queue.sent);
    this.queue.sendUpTo(end, this.output);
  }

  /** Sends another form of the client's next command. */
  sendRewritten(command: Buffer): void {
    this.sequence?.addRewritten(command.length);
    this.output.add(command);
    this.queue.skip();
  }

  /** Sends the start of a large command. {@link sendUpTo} sends its end, and numbers it. */
  sendPartial(): void {
    this.queue.sendPartial(this.output);
  }

  /** Sends a command of the proxy. */
  request(args: readonly string[] | Buffer, onReply: ReplyHandler = ignore): void {
    const { sequence } = this;
    const bytes = Buffer.isBuffer(args) ? args : encodeCommand(args);
    const command = sequence === null || isSessionCommand(bytes) ? null : sequence.addInternal(bytes.length);
    const request = { before: this.queue.sent, command, onReply };
    this.output.add(bytes);
    if (this.nextInternalRequest === null) this.nextInternalRequest = request;
    else this.internalRequests.push(request);
  }

  completeInternalRequest(reply: Buffer): void {
    const request = this.nextInternalRequest;
    if (request === null) return;
    this.nextInternalRequest = this.internalRequests[this.internalIndex++] ?? null;
    if (this.internalIndex >= this.internalRequests.length) {
      this.internalRequests = [];
      this.internalIndex = 0;
    }
    if (request.command !== null) this.sequence?.onInternalReplied(request.command);
    request.onReply(reply);
  }

  openSession(onReply: ReplyHandler): void {
    this.request(VERSION);
    this.request(OPEN, onReply);
    this.sequence = new CommandSequence(this.queue);
  }

  onSessionRefused(): void {
    this.sequence = null;
  }

  /** Lets the master drop the replies up to this sequence number. The command has no reply. */
  confirm(sequenceNumber: number): void {
    const { confirmation } = this;
    const digits = integerLength(sequenceNumber);
    const at = writeHeader(confirmation, CONFIRM_HEAD.length, DOLLAR, digits);
    const end = writeLineEnd(confirmation, writeInteger(confirmation, at, sequenceNumber, digits));
    this.output.add(confirmation, 0, end);
  }

  /** Ends the session with a command that has no reply. */
  endSession(): void {
    this.output.add(END);
    this.sequence = null;
  }

  /** Sends all bytes of the queue, whatever they are. A tunnel has no session, and its replies are not routed. */
  beginTunnel(): void {
    this.queue.sendAll(this.output);
  }

  continueTunnel(chunk: Buffer): void {
    this.output.add(chunk);
  }

  flush(): void {
    this.output.flush();
  }

  trim(): void {
    this.output.trim();
  }

  free(): void {
    this.output.free();
  }
}

function isSessionCommand(command: Buffer): boolean {
  return SESSION_COMMAND.test(command.toString('latin1', 0, SESSION_NAME_END));
}

function ignore(): void {}
