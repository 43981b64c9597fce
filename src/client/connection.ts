/**
 * A connection for programs (discovery, the lab, tests). It authenticates, has timeouts, and completes every command
 * with a reply or with the error that ended the connection.
 *
 * `ask` uses callbacks, so that code on top of it also runs in simulated time. `connect` and `call` do the same with
 * promises. A timeout closes the connection, because the outcome of the command is unknown and later commands would
 * wait behind it. The connection never reconnects: after a failover the old address may be wrong, so the caller must
 * ask the sentinels first ({@link MasterDiscovery}).
 */
import { EventEmitter } from 'eventemitter3';
import type { Address, Platform, Timer } from '../base/platform/platform.js';
import { formatAddress } from './address.js';
import { CommandLink } from './command-link.js';
import { loginCommand, type Credentials } from './credentials.js';
import { Deadline, TLS_TURNS } from './deadline.js';
import { ClientError } from './errors.js';
import { ReplyError, type Reply } from './reply.js';

/** The parts of the platform that the client code uses. */
export interface ClientPlatform extends Pick<Platform, 'network' | 'timers'> {
  /** The network for the connections to sentinels, if it is another one. */
  readonly sentinelNetwork?: Platform['network'];
  /** Discovery ignores the peers that a sentinel lists, because any client that may publish can add to that list. */
  readonly ignoresSentinelPeers?: boolean;
}

export interface ConnectionOptions extends Credentials {
  readonly address: Address;
  /** The database to SELECT after connecting. */
  readonly database?: number;
  /** Time to connect, authenticate and select the database; 5000 when absent. */
  readonly connectTimeoutMs?: number;
  /** @internal The further time for a server that has accepted the connection. A distant one needs several round trips. */
  readonly acceptedTimeoutMs?: number;
  /** Timeout of each reply; when absent, there is none. */
  readonly callTimeoutMs?: number;
  /** @internal While this holds, the timeout of a reply starts again instead of closing the connection. */
  readonly isServerBusy?: () => boolean;
  /** @internal Sees each reply first, and returns true if it is a push that belongs to no command. */
  readonly handlePush?: (reply: Reply) => boolean;
  readonly sourceAddress?: string;
}

interface ConnectionEvents {
  /** The connection is established, authenticated and in the selected database. */
  ready: [];
  /**
   * The connection was lost or could not be established. Emitted once, after every pending command has had its error.
   */
  close: [error: Error | null];
  /** In pub/sub mode: a message, the confirmation of SUBSCRIBE, or the error that refuses it. */
  message: [reply: Reply];
}

/** @param error the error that ended the connection before the reply; null when `reply` is the reply */
export type ResponseCallback = (error: Error | null, reply: Reply) => void;

interface PendingCommand {
  readonly callback: ResponseCallback;
  deadline: Timer | null;
}

const DEFAULT_CONNECT_TIMEOUT_MS = 5000;
const DENIALS: ReadonlySet<string> = new Set(['NOAUTH', 'NOPERM', 'DENIED']);

export class ClientConnection extends EventEmitter<ConnectionEvents> {
  readonly address: Address;
  private readonly link: CommandLink;
  private readonly pending = new Set<PendingCommand>();
  private connectDeadline: Timer | null;
  private closed = false;
  /** The calls of `link.send` that wait until it is known which password the server accepts. */
  private postponed: Parameters<CommandLink['send']>[] | null = null;

  constructor(
    private readonly platform: ClientPlatform,
    private readonly options: ConnectionOptions,
  ) {
    super();
    this.address = options.address;
    const connectTimeoutMs = options.connectTimeoutMs ?? DEFAULT_CONNECT_TIMEOUT_MS;
    const first = setupCommands(options);
    this.link = new CommandLink(
      platform.network,
      options.address,
      { writesDirectly: true, ...sourceOf(options) },
      {
        onConnect: () => {
          if (first.length === 0) this.becomeReady();
        },
        onClose: (error) => this.close(error),
        onMessage: (reply) => this.emit('message', reply),
        handlePush: options.handlePush,
      },
    );
    this.connectDeadline = this.deadline(connectTimeoutMs, () => this.onConnectTimeout(connectTimeoutMs));
    if (options.formerPassword === undefined) this.sendSetup(first);
    else this.logInWithEither(first, options.formerPassword);
  }

  /** For `JSON.stringify`, which cannot write a socket. */
  toJSON(): { readonly address: Address } {
    return { address: this.address };
  }

  /** Resolves when the connection is ready. Rejects with the error that prevented it. */
  static connect(platform: ClientPlatform, options: ConnectionOptions): Promise<ClientConnection> {
    return new Promise((resolve, reject) => {
      const connection = new ClientConnection(platform, options);
      const refused = (error: Error | null) => reject(error ?? closedError(connection.address));
      connection.once('close', refused);
      connection.once('ready', () => {
        connection.off('close', refused);
        resolve(connection);
      });
    });
  }

  get isClosed(): boolean {
    return this.closed;
  }

  /** @internal The server has accepted the connection, and the TLS handshake is in progress. */
  get isShakingHands(): boolean {
    return this.link.isShakingHands;
  }

  /** True while a command has no reply yet. */
  get hasQuestions(): boolean {
    return this.pending.size > 0;
  }

  /**
   * Sends a command immediately, without waiting for earlier replies. Calls back exactly once. An error reply is a reply. Arguments are
   * bytes, one per character.
   */
  ask(args: readonly string[], callback: ResponseCallback, timeoutMs = this.options.callTimeoutMs): void {
    if (this.closed) {
      callback(closedError(this.address), null);
      return;
    }
    const command: PendingCommand = { callback, deadline: null };
    this.send(args, (reply) => {
      this.pending.delete(command);
      command.deadline?.cancel();
      callback(null, reply);
    });
    this.pending.add(command);
    if (timeoutMs === undefined) return;
    const text = `No reply to ${args[0]} from ${formatAddress(this.address)} in ${timeoutMs} ms`;
    const onTimeout = (): void => {
      if (this.options.isServerBusy?.() === true) command.deadline = this.deadline(timeoutMs, onTimeout);
      else this.close(new ClientError('TIMEOUT', text));
    };
    command.deadline = this.deadline(timeoutMs, onTimeout);
  }

  /** @internal Closes the connection with a `TIMEOUT` error, unless the timer is canceled before. */
  closeAfter(limitMs: number, text: string): Timer {
    return this.deadline(limitMs, () => this.close(new ClientError('TIMEOUT', text)));
  }

  /** Like {@link ask}, as a promise. An error reply rejects it. */
  call(...args: readonly string[]): Promise<Reply> {
    return new Promise((resolve, reject) => {
      this.ask(args, (error, reply) => {
        if (error !== null) reject(error);
        else if (reply instanceof ReplyError) reject(reply);
        else resolve(reply);
      });
    });
  }

  /** Switches to pub/sub mode: everything received becomes a `message` event. See {@link CommandLink.subscribe}. */
  subscribe(channels: readonly string[]): void {
    this.link.subscribe(channels);
  }

  /** Sends a command in pub/sub mode, such as PING. Its reply arrives as a `message` event. */
  sendSubscribed(args: readonly string[]): void {
    this.link.send(args, null);
  }

  /** Closes the connection immediately. Pending commands end with `error`, or with a `CLOSED` error when it is null. */
  close(error: Error | null = null): void {
    if (this.closed) return;
    this.closed = true;
    this.link.close();
    this.connectDeadline?.cancel();
    const pending = [...this.pending];
    this.pending.clear();
    for (const command of pending) {
      command.deadline?.cancel();
      command.callback(error ?? closedError(this.address), null);
    }
    this.emit('close', error);
  }

  private deadline(limitMs: number, onEnd: () => void): Timer {
    return new Deadline(this.platform.timers, limitMs, this.link.isTls ? TLS_TURNS : 0, onEnd);
  }

  private onConnectTimeout(waitedMs: number): void {
    const furtherMs = this.link.remoteAddress === '' ? 0 : (this.options.acceptedTimeoutMs ?? 0);
    const text = `No connection to ${formatAddress(this.address)} in ${waitedMs + furtherMs} ms`;
    if (furtherMs === 0) this.close(new ClientError('TIMEOUT', text));
    else this.connectDeadline = this.closeAfter(furtherMs, text);
  }

  private send(args: readonly string[], callback: (reply: Reply) => void): void {
    if (this.postponed === null) this.link.send(args, callback);
    else this.postponed.push([args, callback]);
  }

  /**
   * Logs in with the current password, and falls back to the former one.
   * @param first the setup commands, starting with the login
   */
  private logInWithEither(first: readonly (readonly string[])[], formerPassword: string): void {
    const postponed: Parameters<CommandLink['send']>[] = [];
    this.postponed = postponed;
    this.link.send(first[0], (reply) => {
      const isRefused = reply instanceof ReplyError;
      if (!isRefused && first[0][0] === 'AUTH') this.options.onAccepted?.();
      const rest = isRefused ? setupCommands({ ...this.options, password: formerPassword }) : first.slice(1);
      this.postponed = null;
      this.sendSetup(rest);
      for (const [args, callback] of postponed) this.link.send(args, callback);
      if (rest.length === 0) this.becomeReady();
    });
  }

  /** Sends the commands that precede all others. The connection is ready when the last one has its reply. */
  private sendSetup(first: readonly (readonly string[])[]): void {
    let refusal: ReplyError | null = null;
    first.forEach((args, index) => {
      this.link.send(args, (reply) => {
        if (reply instanceof ReplyError && args[0] !== 'CLIENT') {
          // The PING behind an optional login shows whether the server needs one.
          if ((args[0] === 'AUTH' || args[0] === 'HELLO') && this.options.isOptional) refusal = reply;
          else if (args[0] !== 'PING') return this.close(reply);
          else if (refusal !== null && DENIALS.has(reply.code)) return this.close(refusal);
        } else if (args[0] === 'AUTH') this.options.onAccepted?.();
        if (index === first.length - 1) this.becomeReady();
      });
    });
  }

  private becomeReady(): void {
    this.connectDeadline?.cancel();
    this.connectDeadline = null;
    this.emit('ready');
  }
}

/** Sends a command, and never rejects: it resolves to the reply, or to the error that has ended the connection. */
export function replyOrError(
  connection: ClientConnection,
  args: readonly string[],
  timeoutMs?: number,
): Promise<Reply | Error> {
  return new Promise((resolve) => connection.ask(args, (error, reply) => resolve(error ?? reply), timeoutMs));
}

function setupCommands(options: ConnectionOptions): string[][] {
  const { password, isOptional, clientName, database = 0 } = options;
  const first: string[][] = [];
  const login = loginCommand(options, password);
  if (login !== null) {
    first.push(login);
    if (isOptional) first.push(['PING']);
  }
  if (clientName !== undefined && login?.[0] !== 'HELLO') first.push(['CLIENT', 'SETNAME', clientName]);
  if (database !== 0) first.push(['SELECT', String(database)]);
  return first;
}

function sourceOf(options: ConnectionOptions): { sourceAddress?: string } {
  return options.sourceAddress === undefined ? {} : { sourceAddress: options.sourceAddress };
}

function closedError(address: Address): ClientError {
  return new ClientError('CLOSED', `Connection to ${formatAddress(address)} closed`);
}
