/** The server that a mode works with. Sends single commands or many at a time. */
import { delay } from '../../../base/platform/delay.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import type { WireReply } from '../../../base/resp/reply-reader.js';
import {
  ConnectionLost,
  ConnectionTimedOut,
  type WireConnection,
} from '../../../client/wire/wire-connection.js';
import { CliError } from '../errors.js';
import { writeStyledText } from '../styled-text.js';
import { initializeConnection, connectToServer } from '../server-connection.js';
import type { ModeContext } from './mode.js';

const RECONNECT_AFTER_MS = 1000;
const CLEAR_LINE = '\r\x1b[0K';

export class ModeConnection {
  private constructor(
    private readonly context: ModeContext,
    private current: WireConnection,
  ) {}

  /** @throws CliError when the connection or authentication fails */
  static async connect(context: ModeContext): Promise<ModeConnection> {
    return new ModeConnection(context, await openConnection(context));
  }

  get connection(): WireConnection {
    return this.current;
  }

  close(): void {
    this.current.close();
  }

  /** @throws CliError when the connection is lost */
  async request(...args: string[]): Promise<WireReply> {
    const [reply] = await this.requestAll([args]);
    return reply!;
  }

  /** Sends all commands before it reads the first reply. @throws CliError when the connection is lost */
  async requestAll(commands: readonly (readonly string[])[]): Promise<WireReply[]> {
    for (const command of commands) this.current.send(command);
    const replies: WireReply[] = [];
    try {
      while (replies.length < commands.length) replies.push(await this.current.readInBand());
    } catch (error) {
      if (error instanceof ConnectionTimedOut) throw new CliError(`\nError: ${error.message}`);
      if (error instanceof ConnectionLost) throw new CliError('\nI/O error');
      throw error;
    }
    return replies;
  }

  /**
   * Like {@link request}, but reconnects until there is a reply. The attempts are shown on the terminal.
   * @throws CliError when the server is silent for longer than `-t` allows
   */
  async requestWithRetry(...args: string[]): Promise<WireReply> {
    const { terminal, platform } = this.context;
    for (let tries = 0; ;) {
      try {
        const reply = await this.current.ask(args);
        if (tries > 0) writeStyledText(terminal, platform, CLEAR_LINE);
        return reply;
      } catch (error) {
        if (error instanceof ConnectionTimedOut) throw new CliError(`\nError: ${error.message}`);
        if (!(error instanceof ConnectionLost)) throw error;
      }
      writeStyledText(terminal, platform, `${CLEAR_LINE}Reconnecting... ${++tries}\r`);
      await this.pause(RECONNECT_AFTER_MS);
      await this.reconnect();
    }
  }

  pause(delayMs: number): Promise<void> {
    return delay(this.context.platform.timers, delayMs);
  }

  /** If the connection fails, the old one stays, and the next attempt follows. */
  private async reconnect(): Promise<void> {
    try {
      this.current = await openConnection(this.context);
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
    }
  }
}

async function openConnection({ platform, options }: ModeContext): Promise<WireConnection> {
  const connection = await connectToServer(platform, options);
  try {
    const { error } = await initializeConnection(connection, options);
    if (error === null) return connection;
    connection.close();
    throw new CliError(textFromBytes(error));
  } catch (error) {
    throw error instanceof ConnectionLost ? new CliError(`Error: ${error.message}`) : error;
  }
}
