/** `--pipe`: sends RESP from the standard input to the server and counts the replies. */
import type { InputFlow } from '../../../base/platform/terminal.js';
import type { Timer } from '../../../base/platform/platform.js';
import { encodeCommand } from '../../../base/resp/command-writer.js';
import type { WireReply } from '../../../base/resp/reply-reader.js';
import {
  ConnectionLost,
  ConnectionTimedOut,
  type WireConnection,
} from '../../../client/wire/wire-connection.js';
import { CliError } from '../errors.js';
import type { Mode, ModeContext } from './mode.js';
import { ModeConnection } from './mode-connection.js';

/** Reading the input pauses when this many bytes are unsent. */
const MAX_UNSENT_BYTES = 128 * 1024;
const MARK_LENGTH = 20;

export const pipe: Mode = async (context) => {
  const server = await ModeConnection.connect(context);
  const status = await new BulkTransfer(context, server.connection).run();
  server.close();
  return status;
};

class BulkTransfer {
  /** The text of an ECHO that follows the input. Its reply is the last one. */
  private readonly mark: string;
  private readonly flow: InputFlow;
  private hasEnded = false;
  private errors = 0;
  private replies = 0;
  private lastReplyMs: number;

  constructor(
    private readonly context: ModeContext,
    private readonly connection: WireConnection,
  ) {
    const { platform, terminal } = context;
    this.mark = platform.random.hex(MARK_LENGTH);
    this.lastReplyMs = platform.clock.monotonicMs();
    this.flow = terminal.openInput({
      onBytes: (chunk) => this.send(chunk),
      onEnd: () => this.endInput(),
    });
    connection.onDrain(() => {
      if (!this.hasEnded) connection.silence.stop();
      this.flow.resume();
    });
  }

  /** Resolves to the exit status. @throws CliError when the connection is lost */
  async run(): Promise<number> {
    const { terminal } = this.context;
    const isComplete = await this.readReplies();
    if (isComplete) terminal.write('Last reply received from server.\n');
    terminal.write(`errors: ${this.errors}, replies: ${this.replies}\n`);
    return this.errors === 0 ? 0 : 1;
  }

  private send(chunk: Buffer): void {
    this.connection.write(chunk);
    if (this.connection.unsentBytes <= MAX_UNSENT_BYTES) return;
    this.flow.pause();
    this.connection.silence.start();
  }

  private endInput(): void {
    this.hasEnded = true;
    this.connection.silence.start();
    // The line break terminates a last command that lacks one.
    this.connection.write(Buffer.from('\r\n', 'latin1'));
    this.connection.write(encodeCommand(['ECHO', this.mark]));
    this.context.terminal.write('All data transferred. Waiting for the last reply...\n');
  }

  /** Returns false when the server stopped replying before the last reply. */
  private async readReplies(): Promise<boolean> {
    const stopWatching = this.watchSilence();
    try {
      for (;;) {
        const reply = await this.connection.readMessage();
        if (reply.type === 'push' || reply.type === 'attribute') continue;
        if (this.isLast(reply)) return true;
        this.count(reply);
      }
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      if (error.message === SILENT) return false;
      if (error instanceof ConnectionTimedOut) throw new CliError(`Error: ${error.message}`);
      throw new CliError('Error reading replies from server');
    } finally {
      stopWatching();
    }
  }

  private isLast(reply: WireReply): boolean {
    return this.hasEnded && reply.type === 'bulk' && reply.text === this.mark;
  }

  private count(reply: WireReply): void {
    this.lastReplyMs = this.context.platform.clock.monotonicMs();
    this.replies++;
    if (reply.type !== 'error') return;
    this.errors++;
    this.context.terminal.writeError(`${reply.text}\n`);
  }

  /** Ends the transfer if no reply arrives for this long after the end of the input. */
  private watchSilence(): () => void {
    const { platform, terminal, options } = this.context;
    const limitSeconds = options.modes.pipeTimeoutSeconds;
    if (limitSeconds <= 0) return () => undefined;
    const timer: Timer = platform.timers.every(1000, () => {
      const silentMs = platform.clock.monotonicMs() - this.lastReplyMs;
      if (!this.hasEnded || silentMs <= limitSeconds * 1000) return;
      terminal.writeError(`No replies for ${limitSeconds} seconds: exiting.\n`);
      this.errors++;
      this.connection.lose(SILENT);
    });
    return () => timer.cancel();
  }
}

const SILENT = 'The server is silent';
