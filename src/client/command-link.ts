/**
 * One client connection to a server: sends commands and passes the replies to callbacks in order.
 *
 * The link has no timeouts, does not reconnect, and knows no command's meaning. Its owner adds these (a sentinel's
 * link to an instance, or a {@link ClientConnection}). Invalid bytes from the peer never throw: they close the link
 * with a {@link ClientError}.
 */
import type {
  Address,
  Connection,
  ConnectionHandler,
  Network,
  ConnectOptions,
} from '../base/platform/platform.js';
import { encodeCommand } from '../base/resp/command-writer.js';
import { ClientError } from './errors.js';
import { ReplyParser } from './reply-parser.js';
import { ReplyError, type Reply } from './reply.js';

/** Callbacks of a link's owner. The link calls none of them after the owner has called `close`. */
export interface CommandLinkOwner {
  /** The connection is established, and the commands sent before have been written. */
  onConnect(): void;
  /**
   * The connection was lost or could not be established. Called once. The callbacks of pending commands are not
   * called.
   * @param error null when the peer closed the connection in an orderly way
   */
  onClose(error: Error | null): void;
  /** In pub/sub mode: a message, the confirmation of SUBSCRIBE, or the error that refuses it. */
  onMessage?(reply: Reply): void;
  /** Sees each reply first, and returns true if it is a push that belongs to no command. */
  readonly handlePush?: (reply: Reply) => boolean;
}

export type CommandLinkOptions = Omit<ConnectOptions, 'sourcePort' | 'tls'>;

export type ReplyCallback = (reply: Reply) => void;

export class CommandLink {
  private readonly connection: Connection;
  private readonly parser = new ReplyParser();
  /** One callback per pending command, oldest first; null when the sender ignores the reply. */
  private readonly pending: (ReplyCallback | null)[] = [];
  /** Bytes to write when the connection is established or uncorked. */
  private unsent: Buffer[] = [];
  private state: 'connecting' | 'connected' | 'closed' = 'connecting';
  private subscribed = false;
  private isCorked = false;

  constructor(
    network: Network,
    address: Address,
    options: CommandLinkOptions,
    private readonly owner: CommandLinkOwner,
  ) {
    this.connection = network.connect(address, options, this.handler());
  }

  get connected(): boolean {
    return this.state === 'connected';
  }

  get isTls(): boolean {
    return this.connection.isTls;
  }

  /** The peer has accepted the connection, but has not completed the TLS handshake. */
  get isShakingHands(): boolean {
    return this.state === 'connecting' && this.connection.isTls && this.connection.remoteAddress !== '';
  }

  get pendingCount(): number {
    return this.pending.length;
  }

  /** Empty until connected. */
  get localAddress(): string {
    return this.connection.localAddress;
  }

  /** The IP address of the peer; empty until connected. */
  get remoteAddress(): string {
    return this.connection.remoteAddress;
  }

  /**
   * Sends a command without waiting for the replies to earlier ones. In pub/sub mode a reply cannot be told from a
   * message. It then goes to `onMessage`, and the callback must be null.
   */
  send(args: readonly string[], callback: ReplyCallback | null): void {
    if (this.state === 'closed') return;
    const bytes = encodeCommand(args);
    if (this.subscribed) {
      if (callback !== null) throw new Error('a link in pub/sub mode has no replies, only messages');
    } else {
      this.pending.push(callback);
    }
    this.write(bytes);
  }

  /**
   * Subscribes and switches to pub/sub mode. Once the earlier commands have their replies, everything received goes
   * to `onMessage`.
   */
  subscribe(channels: readonly string[]): void {
    this.subscribed = true;
    this.send(['SUBSCRIBE', ...channels], null);
  }

  /** Collects the commands that are sent until {@link uncork}, for one write. */
  cork(): void {
    this.isCorked = true;
  }

  uncork(): void {
    this.isCorked = false;
    if (this.state === 'connected' && this.unsent.length > 0)
      this.connection.write(Buffer.concat(this.unsent.splice(0)));
  }

  /** The link makes no further calls to its owner. */
  close(): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.pending.length = 0;
    this.connection.destroy();
  }

  private write(bytes: Buffer): void {
    if (this.state === 'connected' && !this.isCorked) this.connection.write(bytes);
    else this.unsent.push(bytes);
  }

  private handler(): ConnectionHandler {
    return {
      onConnect: () => this.established(),
      onData: (chunk) => this.received(chunk),
      onDrain: () => undefined,
      onEnd: () => this.fail(null),
      onClose: (error) => this.fail(error),
    };
  }

  private established(): void {
    if (this.state !== 'connecting') return;
    this.state = 'connected';
    const unsent = this.unsent;
    this.unsent = [];
    for (const bytes of unsent) this.connection.write(bytes);
    this.owner.onConnect();
  }

  private received(chunk: Buffer): void {
    if (this.state === 'closed') return;
    const { replies, error } = this.parser.feed(chunk);
    for (const reply of replies) {
      this.deliver(reply);
      // The callback may have closed the link.
      if (this.isClosed()) return;
    }
    if (error !== null) this.fail(error);
  }

  private deliver(reply: Reply): void {
    if (this.owner.handlePush?.(reply) === true) return;
    const callback = this.pending.shift();
    if (callback !== undefined) {
      callback?.(reply);
    } else if (this.subscribed) {
      this.owner.onMessage?.(reply);
    } else {
      const text = reply instanceof ReplyError ? reply.message : 'a reply without a command';
      this.fail(new ClientError('UNEXPECTED_REPLY', text));
    }
  }

  private isClosed(): boolean {
    return this.state === 'closed';
  }

  private fail(error: Error | null): void {
    if (this.state === 'closed') return;
    this.close();
    this.owner.onClose(error);
  }
}
