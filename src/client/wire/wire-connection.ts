/**
 * The connection of vedette-cli and of backups. Sends commands and reads RESP2 and RESP3 replies and pushes in order. For data other
 * than replies, such as a snapshot, a listener gets the received bytes.
 */
import { formatAddress } from '../address.js';
import type { Address, Connection, Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { TlsError } from '../../base/platform/tls.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import { ReplyReader, type WireReply } from '../../base/resp/reply-reader.js';
import { ReadTimeout } from './read-timeout.js';

export type ConnectionPlatform = Pick<Platform, 'network' | 'timers'>;

function textOf(error: Error, address: Address): string {
  return error instanceof TlsError ? `${formatAddress(address)}: ${error.message}` : systemErrorText(error);
}

/** The text is shown to the user. */
export class ConnectionLost extends Error {
  override readonly name: string = 'ConnectionLost';
}

export class ConnectionTimedOut extends ConnectionLost {
  override readonly name = 'ConnectionTimedOut';

  constructor() {
    super('Connection timed out');
  }
}

type Waiter = (reply: WireReply | ConnectionLost) => void;

export interface BytesListener {
  /** The chunk is only valid during the call. */
  onBytes(chunk: Buffer): void;
  onLost(error: ConnectionLost): void;
}

export class WireConnection {
  /** The read timeout. It runs during {@link read} and {@link receiveBytes}, and a caller of {@link readMessage} may start it. */
  readonly silence: ReadTimeout;
  private readonly connection: Connection;
  private readonly reader = new ReplyReader();
  private lost: ConnectionLost | null = null;
  private waiter: Waiter | null = null;
  private bytesListener: BytesListener | null = null;
  private drainListener: (() => void) | null = null;

  private constructor(
    { network, timers }: ConnectionPlatform,
    address: Address,
    timeoutMs: number | null,
    onSettled: (error: Error | null) => void,
  ) {
    this.silence = new ReadTimeout(timers, timeoutMs, () => {
      const error = new ConnectionTimedOut();
      onSettled(error);
      this.end(error);
    });
    this.silence.start();
    this.connection = network.connect(
      address,
      {},
      {
        onConnect: () => {
          this.silence.stop();
          onSettled(null);
        },
        onData: (chunk) => {
          this.silence.refresh();
          if (this.bytesListener === null) this.feed(chunk);
          else this.bytesListener.onBytes(chunk);
        },
        onDrain: () => this.drainListener?.(),
        onEnd: () => this.lose('Server closed the connection'),
        onClose: (error) => {
          onSettled(error ?? new Error('Server closed the connection'));
          this.lose(error === null ? 'Server closed the connection' : textOf(error, address));
        },
      },
    );
  }

  /**
   * Rejects with the system's error when the connection fails.
   * @param timeoutMs limit for connecting, and for the server's silence while a reply is due; null: none
   */
  static open(
    platform: ConnectionPlatform,
    address: Address,
    timeoutMs: number | null,
  ): Promise<WireConnection> {
    return new Promise((resolve, reject) => {
      let connection: WireConnection | null = null;
      const settled = (error: Error | null): void => {
        if (error === null) resolve(connection!);
        else reject(error);
      };
      connection = new WireConnection(platform, address, timeoutMs, settled);
    });
  }

  send(args: readonly string[]): void {
    if (this.lost === null) this.connection.write(encodeCommand(args));
  }

  /** The caller must not change the buffer afterwards. */
  write(bytes: Buffer): void {
    if (this.lost === null) this.connection.write(bytes);
  }

  /** Bytes that the kernel has not accepted yet. */
  get unsentBytes(): number {
    return this.lost === null ? this.connection.bufferedBytes : 0;
  }

  /** Registers a callback for the moment when the kernel has accepted all written bytes. */
  onDrain(callback: () => void): void {
    this.drainListener = callback;
  }

  /** Passes received bytes to the listener instead of reading replies. */
  receiveBytes(listener: BytesListener): void {
    this.bytesListener = listener;
    if (this.lost === null) this.silence.start();
    else listener.onLost(this.lost);
  }

  /** Stops reading from the socket, because the receiver is slower than the server. */
  pause(): void {
    this.silence.stop();
    this.connection.pause();
  }

  resume(): void {
    if (this.bytesListener !== null) this.silence.start();
    this.connection.resume();
  }

  /** Reads replies again. `first` is the first part of them. */
  readReplies(first: Buffer): void {
    this.bytesListener = null;
    this.silence.stop();
    this.feed(first);
  }

  /**
   * Resolves to the reply, without pushes and attributes.
   * @throws ConnectionLost (as a rejection)
   */
  async ask(args: readonly string[]): Promise<WireReply> {
    this.send(args);
    return await this.readInBand();
  }

  /** Resolves to the next reply to a command. */
  async readInBand(): Promise<WireReply> {
    for (;;) {
      const reply = await this.read();
      if (reply.type !== 'push' && reply.type !== 'attribute') return reply;
    }
  }

  /** Resolves to the next reply, push or attribute. */
  async read(): Promise<WireReply> {
    this.silence.start();
    try {
      return await this.readMessage();
    } finally {
      this.silence.stop();
    }
  }

  /** Like {@link read}, without a time limit: for streams in which the server may have nothing to say. */
  readMessage(): Promise<WireReply> {
    return new Promise((resolve, reject) => {
      this.waitForReply((reply) => {
        if (reply instanceof ConnectionLost) reject(reply);
        else resolve(reply);
      });
    });
  }

  /** Like {@link readMessage}, with a callback. The returned function cancels the callback. */
  waitForReply(callback: Waiter): () => void {
    this.waiter = callback;
    this.serve();
    return () => {
      if (this.waiter === callback) this.waiter = null;
    };
  }

  /** The callback of a pending read is not called. */
  close(): void {
    this.waiter = null;
    this.lose('Connection closed');
  }

  /** Closes the connection. A pending read ends with the error `text`. */
  lose(text: string): void {
    this.end(new ConnectionLost(text));
  }

  private feed(chunk: Buffer): void {
    this.reader.feed(chunk);
    this.serve();
  }

  private end(reason: ConnectionLost): void {
    if (this.lost !== null) return;
    this.lost = reason;
    this.silence.stop();
    this.connection.destroy();
    this.bytesListener?.onLost(this.lost);
    this.serve();
  }

  private serve(): void {
    const { waiter } = this;
    if (waiter === null) return;
    const reply = this.reader.next();
    if (reply === null && this.reader.problem !== null) this.lost ??= new ConnectionLost(this.reader.problem);
    const result = reply ?? this.lost;
    if (result === null) return;
    this.waiter = null;
    waiter(result);
  }
}
