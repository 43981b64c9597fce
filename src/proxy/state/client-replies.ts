/** Gives a client its replies in the order of its commands, and the messages between them. */
import { Kind } from '../commands/kinds.js';
import type { ReplyOutput } from '../framing/output.js';
import { isErrorReply } from '../framing/reply-scanner.js';
import type { CommandQueue } from './command-queue.js';
import type { ConnectionState } from './connection-state.js';
import type { StateRecorder, StreamedExec } from './state-recorder.js';
import { Confirmations, type Confirmation } from './subscriptions.js';

/** A reply that is too large to wait for its end. */
interface Stream {
  isPassed: boolean;
  exec: StreamedExec | null;
  readonly laterPushes: Buffer[];
}

export class ClientReplies {
  /** The tag of the server that has made the cursors in settled replies. */
  settledCursorTag = 0;
  private readonly confirmations: Confirmations;
  private stream: Stream | null = null;

  constructor(
    private readonly queue: CommandQueue,
    private readonly state: ConnectionState,
    private readonly recorder: StateRecorder,
    readonly output: ReplyOutput,
    private readonly onQuit: () => void,
  ) {
    this.confirmations = new Confirmations(state);
  }

  /** Answers the oldest command. The reply must stay unchanged until the output is flushed. */
  respond(reply: Buffer, cursorTag: number): void {
    const { queue, state, stream, recorder } = this;
    const kind = queue.kindOf(queue.head);
    const wasMuted = state.replyMode !== 'on';
    if (state.replyMode === 'skip' && kind !== Kind.Empty) state.replyMode = 'on';
    const wasInTransaction = state.transaction !== null;
    if (stream !== null && kind === Kind.Exec) stream.exec = recorder.followExec(reply);
    const forClient = recorder.record(reply, cursorTag);
    const setsMode = (kind === Kind.ReplyMode && !wasInTransaction) || kind === Kind.Reset;
    const isMuted = setsMode && !isErrorReply(reply) ? state.replyMode !== 'on' : wasMuted;
    if (!isMuted) this.pass(forClient);
    this.finishCommand();
    if (kind === Kind.Quit) this.onQuit();
  }

  /** Handles one of the confirmations for the oldest command, which subscribes or unsubscribes. */
  confirm(confirmation: Confirmation, reply: Buffer): void {
    const { queue, state } = this;
    const { isNew, isLast } = this.confirmations.add(confirmation, queue.bytesOf(queue.head));
    if (isNew) this.pass(reply);
    if (!isLast) return;
    if (state.replyMode === 'skip') state.replyMode = 'on';
    this.finishCommand();
  }

  /** The oldest command will be sent again, so its confirmations start again. */
  restartCommand(): void {
    this.confirmations.onLinkEnded();
    this.endStream();
  }

  /**
   * Gives the client the replies that are decided and whose turn has come.
   * @param end with a link in use it is `queue.sent`, because the sender must see each command that changes the connection's state
   */
  deliverSettled(end: number): void {
    const { queue } = this;
    let hasData = false;
    while (queue.head < end && !queue.isEmpty && this.stream === null) {
      const reply = queue.takeSettled();
      if (reply === undefined) break;
      hasData ||= reply.length > 0 && !isErrorReply(reply);
      this.respond(reply, this.settledCursorTag);
    }
    if (hasData) this.recorder.onRecoveredReplies();
  }

  pass(bytes: Buffer): void {
    if (this.stream !== null) this.stream.isPassed = true;
    if (bytes.length > 0) this.output.add(bytes);
  }

  /** Sends a message of the proxy, between two replies. */
  push(bytes: Buffer): void {
    if (this.stream !== null) {
      this.stream.laterPushes.push(bytes);
    } else {
      this.output.add(bytes);
      this.output.flush();
    }
  }

  beginStream(): void {
    this.deliverSettled(this.queue.sent);
    this.stream = { isPassed: false, exec: null, laterPushes: [] };
  }

  continueStream(bytes: Buffer, start: number, end: number): void {
    this.stream?.exec?.add(bytes, start, end);
    if (this.stream?.isPassed === true) this.output.add(bytes, start, end);
  }

  endStream(): void {
    const pushes = this.stream?.laterPushes ?? [];
    this.stream = null;
    for (const bytes of pushes) this.pass(bytes);
  }

  protected finishCommand(): void {
    this.queue.shift();
    this.confirmations.onCommandEnded();
  }
}
