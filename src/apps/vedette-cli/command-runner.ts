/**
 * Sends commands and prints their replies. It tracks the state of the connection that the prompt shows: the database,
 * an open transaction, subscriptions, and the node after a redirection.
 */
import { delay } from '../../base/platform/delay.js';
import type { Platform } from '../../base/platform/platform.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { bytesFromText, isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import type { WireReply } from '../../base/resp/reply-reader.js';
import type { WireConnection } from '../../client/wire/wire-connection.js';
import { ConnectionLost, ConnectionTimedOut } from '../../client/wire/wire-connection.js';
import { isPrintedVerbatim, readSubscriptionMessage, subscribingCommand } from './command-kinds.js';
import { CliError } from './errors.js';
import type { CliOptions } from './options.js';
import { formatForTerminal, formatInvalidation, formatReply, type FormatOptions } from './reply-format.js';
import { showStream } from './replication-stream-printer.js';
import { initializeConnection, connectToServer, select } from './server-connection.js';

/** The outcome of a command: a reply, an error reply, or no reply. */
export type RunOutcome = 'replied' | 'error' | 'failed' | 'lost while monitoring';

export interface RunnerSettings {
  readonly options: CliOptions;
  readonly format: FormatOptions;
  /** Whether RESP3 pushes outside of replies are printed. */
  readonly showsPushes: boolean;
  /** In an interactive session an error reply does not end the program. */
  readonly isInteractive: boolean;
}

interface Redirection {
  readonly host: string;
  readonly port: number;
  /** True for ASK, which applies to one command only. */
  readonly asking: boolean;
}

export class CommandRunner {
  private connection: WireConnection | null = null;
  private host: string;
  private port: number;
  private wantedDatabase: number;
  private database = 0;
  private databaseBeforeTransaction = 0;
  private inTransaction = false;
  isMonitoring = false;
  /** The server counts subscriptions of shard channels separately. */
  private subscriptions = { global: 0, shard: 0 };

  constructor(
    private readonly platform: Pick<Platform, 'network' | 'timers'>,
    private readonly terminal: Terminal,
    private readonly settings: RunnerSettings,
  ) {
    const { options } = settings;
    this.host = options.host;
    this.port = options.port;
    this.wantedDatabase = options.database;
  }

  get isSubscribed(): boolean {
    return this.subscriptions.global + this.subscriptions.shard > 0;
  }

  get prompt(): string {
    if (this.connection === null) return 'not connected> ';
    const { socketPath } = this.settings.options;
    const host = this.host.includes(':') ? `[${this.host}]` : this.host;
    const address = socketPath === null ? `${host}:${this.port}` : `redis ${socketPath}`;
    const database = this.database === 0 ? '' : `[${this.database}]`;
    return `${address}${database}${this.inTransaction ? '(TX)' : ''}${this.isSubscribed ? '(subscribed mode)' : ''}> `;
  }

  /** Connects or reconnects. A failure is printed unless `quiet` is set. */
  async connect(quiet = false): Promise<boolean> {
    this.disconnect();
    const { socketPath, timeoutMs } = this.settings.options;
    const { host, port } = this;
    try {
      this.connection = await connectToServer(this.platform, { host, port, socketPath, timeoutMs });
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      if (!quiet) this.printError(bytesFromText(error.message));
      return false;
    }
    try {
      await this.initialize(this.connection);
      return true;
    } catch (error) {
      this.lose(error);
      return false;
    }
  }

  /** Implements the command `connect`. */
  async connectTo(host: string, port: number): Promise<void> {
    this.host = host;
    this.port = port;
    await this.connect();
  }

  disconnect(): void {
    this.connection?.close();
    this.connection = null;
    this.database = 0;
    this.inTransaction = false;
    this.subscriptions = { global: 0, shard: 0 };
  }

  /** Ends MONITOR by reconnecting, so that the prompt returns. */
  interrupt(): void {
    this.connection?.lose(INTERRUPTED);
  }

  /** Sends a command `repeat` times (without end if negative) and prints the replies. */
  async run(args: readonly string[], repeat: number): Promise<RunOutcome> {
    let redirection: Redirection | null = null;
    for (;;) {
      if (redirection !== null) {
        this.host = redirection.host === '' ? this.host : redirection.host;
        this.port = redirection.port;
      }
      if ((this.connection === null || redirection !== null) && !(await this.connect())) return 'failed';
      try {
        if (redirection?.asking) await this.connection!.ask(['ASKING']);
        const outcome = await this.runConnected(this.connection!, args, repeat);
        if (typeof outcome === 'string') return outcome;
        redirection = outcome;
      } catch (error) {
        return this.handleLostConnection(args, error);
      }
    }
  }

  /**
   * Sends a command without printing the reply. Returns null if the connection fails or the server returns an error.
   */
  async query(args: readonly string[]): Promise<WireReply | null> {
    if (this.isSubscribed || this.inTransaction) return null;
    if (this.connection === null && !(await this.connect(true))) return null;
    try {
      const reply = await this.connection!.ask(args);
      return reply.type === 'error' ? null : reply;
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      this.disconnect();
      return null;
    }
  }

  /**
   * Prints the next message, after calling `beforePrinting`.
   * @param callback gets false when the connection was lost instead
   * @returns a function that stops waiting without losing a message
   */
  printNextMessage(beforePrinting: () => void, callback: (printed: boolean) => void): () => void {
    const { connection } = this;
    if (connection === null) {
      callback(false);
      return () => undefined;
    }
    return connection.waitForReply((reply) => {
      beforePrinting();
      if (reply instanceof ConnectionLost) this.lose(reply);
      else this.print(reply);
      callback(!(reply instanceof ConnectionLost));
    });
  }

  private async runConnected(
    connection: WireConnection,
    args: readonly string[],
    repeat: number,
  ): Promise<RunOutcome | Redirection> {
    const { options, isInteractive } = this.settings;
    let outcome: RunOutcome = 'replied';
    for (let left = repeat; left !== 0; left--) {
      if (isWord(args[0]!, 'sync') || isWord(args[0]!, 'psync'))
        return this.printReplicationStream(connection, args);
      connection.send(args);
      const reply = await this.readReply(connection, args);
      if (reply.type === 'error') {
        const redirection = options.followsRedirections ? readRedirection(reply.text) : null;
        if (redirection !== null) return redirection;
        if (options.failsOnError && !isInteractive) {
          this.printError(reply.text);
          return 'error';
        }
      }
      if (isWord(args[0]!, 'monitor') && isOk(reply)) return this.printMonitored(connection);
      await this.trackState(connection, args, reply);
      outcome = reply.type === 'error' ? 'error' : 'replied';
      if (options.intervalMs > 0) await delay(this.platform.timers, options.intervalMs);
    }
    return outcome;
  }

  /** Reads until the reply to a command and prints all replies and messages before it. */
  private async readReply(connection: WireConnection, args: readonly string[]): Promise<WireReply> {
    const verbatim = isPrintedVerbatim(args);
    const subscribing = subscribingCommand(args[0]!);
    // The server confirms a subscription with one message per channel, or with a single message if no channel is named.
    let confirmationsDue = subscribing === null ? 0 : Math.max(1, args.length - 1);
    for (;;) {
      const reply = await connection.read();
      const expectsMessages = confirmationsDue > 0 || this.isSubscribed;
      if (reply.type === 'attribute' || (reply.type === 'push' && !expectsMessages)) {
        this.printOutOfBand(reply);
        continue;
      }
      this.printUnlessReported(reply, verbatim);
      const message = expectsMessages ? readSubscriptionMessage(reply) : null;
      if (message === null) {
        if (reply.type === 'push') continue;
        return reply;
      }
      if (message.kind !== subscribing || message.count === null) continue;
      this.subscriptions[message.isShard ? 'shard' : 'global'] = message.count;
      if (--confirmationsDue === 0) return reply;
    }
  }

  private async printReplicationStream(connection: WireConnection, args: readonly string[]): Promise<never> {
    const { terminal, platform } = this;
    terminal.write('Entering replica output mode...  (press Ctrl-C to quit)\n');
    throw new ConnectionLost(await showStream({ terminal, timers: platform.timers }, connection, args));
  }

  private async printMonitored(connection: WireConnection): Promise<RunOutcome> {
    this.isMonitoring = true;
    try {
      for (;;) this.print(await connection.readMessage());
    } catch (error) {
      if (error instanceof ConnectionLost && error.message === INTERRUPTED) {
        await this.connect();
        return 'replied';
      }
      this.lose(error);
      return 'lost while monitoring';
    } finally {
      this.isMonitoring = false;
    }
  }

  /** Updates the tracked state after a successful command. */
  private async trackState(
    connection: WireConnection,
    args: readonly string[],
    reply: WireReply,
  ): Promise<void> {
    const command = toLowerAscii(args[0]!);
    const failed = reply.type === 'error';
    if (command === 'auth') await this.select(connection);
    if (command === 'exec' && this.inTransaction) {
      this.inTransaction = false;
      if (failed || reply.type === 'null') this.setDatabase(this.databaseBeforeTransaction);
    }
    if (failed) return;
    if (command === 'select') {
      this.setDatabase(parseSafeInteger(args[1]!));
    } else if (command === 'multi') {
      this.inTransaction = true;
      this.databaseBeforeTransaction = this.database;
    } else if (command === 'discard') {
      this.inTransaction = false;
      this.setDatabase(this.databaseBeforeTransaction);
    } else if (command === 'reset') {
      this.inTransaction = false;
      this.subscriptions = { global: 0, shard: 0 };
      this.setDatabase(0);
    }
  }

  private setDatabase(database: number): void {
    this.database = database;
    this.wantedDatabase = database;
  }

  /**
   * Authenticates and selects the database and protocol. A refusal is printed, and the session continues without it.
   */
  private async initialize(connection: WireConnection): Promise<void> {
    const wanted = { ...this.settings.options, database: this.wantedDatabase };
    const { database, error } = await initializeConnection(connection, wanted);
    this.database = database;
    if (error !== null) this.printError(error);
  }

  private async select(connection: WireConnection): Promise<void> {
    if (this.wantedDatabase === this.database) return;
    const error = await select(connection, this.wantedDatabase);
    if (error === null) this.database = this.wantedDatabase;
    else this.printError(error);
  }

  private handleLostConnection(args: readonly string[], error: unknown): RunOutcome {
    if (isWord(args[0]!, 'shutdown') && !(error instanceof ConnectionTimedOut)) {
      this.disconnect();
      return 'replied';
    }
    this.lose(error);
    return 'failed';
  }

  private lose(error: unknown): void {
    if (!(error instanceof ConnectionLost)) throw error;
    this.disconnect();
    this.printError(`Error: ${error.message}`);
  }

  /** Does not print redirections that are followed, nor errors that end the program. */
  private printUnlessReported(reply: WireReply, verbatim: boolean): void {
    const { options, isInteractive } = this.settings;
    if (reply.type === 'error') {
      if (options.followsRedirections && readRedirection(reply.text) !== null) {
        const { host, port, slot } = readRedirection(reply.text)!;
        if (isInteractive)
          this.terminal.write(`-> Redirected to slot [${slot}] located at ${host}:${port}\n`);
        return;
      }
      if (options.failsOnError && !isInteractive) return;
    }
    this.print(reply, verbatim);
  }

  private print(reply: WireReply, verbatim = false): void {
    this.terminal.write(formatReply(reply, this.settings.format, verbatim));
  }

  private printOutOfBand(reply: WireReply): void {
    const { format, showsPushes } = this.settings;
    if (!showsPushes) return;
    const isHumanReadable = format.mode === 'terminal';
    if (reply.type === 'attribute') {
      if (isHumanReadable) this.terminal.write(formatForTerminal(reply));
      return;
    }
    const invalidation = isHumanReadable ? formatInvalidation(reply) : null;
    if (invalidation === null) this.print(reply);
    else this.terminal.write(invalidation);
  }

  private printError(text: string): void {
    this.terminal.writeError(`${text}\n`);
  }
}

const INTERRUPTED = 'Interrupted';

/** Parses `MOVED <slot> <host>:<port>` and `ASK ...`. The host may be empty. Returns null for other errors. */
function readRedirection(text: string): (Redirection & { readonly slot: string }) | null {
  const match = /^(MOVED|ASK) ([0-9]+) (.*):([0-9]+)$/.exec(text);
  if (match === null) return null;
  const [, kind, slot, host, port] = match as unknown as [string, string, string, string, string];
  return { host, port: Number(port), slot, asking: kind === 'ASK' };
}

/** Within a transaction the reply to MONITOR is QUEUED. */
function isOk(reply: WireReply): boolean {
  return reply.type === 'simple' && reply.text === 'OK';
}
