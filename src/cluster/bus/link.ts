/**
 * One connection of the bus, opened by this node (`to`) or by another one (`from`).
 *
 * It splits the stream into messages and does not interpret them. {@link BusLink.flush} writes the collected messages
 * together. Messages that were sent before the connection was established follow the one that the handler sends in
 * `onConnected`.
 */
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';
import type { KnownNode } from '../view/node.js';
import { FrameReader } from './frame-reader.js';
import { MAX_MESSAGE_BYTES } from './layout.js';

export interface BusLinkHandler {
  /** A `to` link is connected. Its first message must be sent now. */
  onConnected(link: BusLink): void;
  /** A whole message. The bytes are valid only during the call. */
  onMessage(link: BusLink, bytes: Buffer): void;
  /** The peer sent bytes that are not a message. The link closes next. */
  onGarbage(link: BusLink): void;
  /** The connection is closed. Not called after {@link BusLink.close}. */
  onClosed(link: BusLink, error: Error | null): void;
}

/** Limit of the messages that wait for a connection. Above it the oldest are dropped. */
const MAX_WAITING_BYTES = 1024 * 1024;

/** Joins the messages of a link for one write. Broadcasts give all links the same messages, which are then copied only once. */
export class MessageJoiner {
  private messages: readonly Buffer[] = [];
  private joined: Buffer | null = null;

  join(messages: readonly Buffer[]): Buffer {
    if (messages.length === 1) return messages[0];
    const isSame =
      messages.length === this.messages.length && messages.every((bytes, at) => bytes === this.messages[at]);
    if (!isSame || this.joined === null) this.joined = Buffer.concat(messages);
    this.messages = messages;
    return this.joined;
  }
}

export class BusLink implements ConnectionHandler {
  /** Null for a `from` link until its node is known. */
  node: KnownNode | null;
  isConnected: boolean;
  private connection: Connection | null = null;
  private isClosed = false;
  private readonly reader = new FrameReader();
  private queue: Buffer[] = [];
  private queuedBytes = 0;

  constructor(
    readonly direction: 'to' | 'from',
    node: KnownNode | null,
    readonly createdAtMs: number,
    private readonly handler: BusLinkHandler,
  ) {
    this.node = node;
    this.isConnected = direction === 'from';
  }

  /** Sets the connection. A link that was closed before destroys it. */
  attach(connection: Connection): void {
    this.connection = connection;
    if (this.isClosed) connection.destroy();
  }

  get remoteAddress(): string {
    return plainAddress(this.connection?.remoteAddress ?? '');
  }

  get localAddress(): string {
    return plainAddress(this.connection?.localAddress ?? '');
  }

  /** Bytes to send that the kernel has not accepted yet. */
  get bufferedBytes(): number {
    return (this.connection?.bufferedBytes ?? 0) + this.queuedBytes;
  }

  get heldBytes(): number {
    return this.reader.heldBytes;
  }

  get isOpen(): boolean {
    return !this.isClosed;
  }

  /** Queues a message for the next {@link BusLink.flush}. */
  send(bytes: Buffer): void {
    if (this.isClosed) return;
    this.queue.push(bytes);
    this.queuedBytes += bytes.length;
    if (this.isConnected) return;
    while (this.queuedBytes > MAX_WAITING_BYTES) this.queuedBytes -= this.queue.shift()?.length ?? 0;
  }

  /** Writes the queued messages at once, if the link is connected. */
  flush(joiner = new MessageJoiner()): void {
    const { queue } = this;
    if (this.isClosed || !this.isConnected || queue.length === 0) return;
    this.queue = [];
    this.queuedBytes = 0;
    this.connection?.write(joiner.join(queue));
  }

  /** Closes at once, without a call of `onClosed`. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.queue = [];
    this.queuedBytes = 0;
    this.connection?.destroy();
  }

  onConnect(): void {
    if (this.isClosed) return;
    const waiting = this.queue;
    this.queue = [];
    this.queuedBytes = 0;
    this.isConnected = true;
    this.handler.onConnected(this);
    for (const bytes of waiting) this.send(bytes);
  }

  onData(chunk: Buffer): void {
    if (this.isClosed) return;
    const isStream = this.reader.push(chunk, (bytes) => {
      this.handler.onMessage(this, bytes);
      return !this.isClosed;
    });
    // Only a known node has a reason to send more: a published message.
    const isTooLong = this.node === null && this.reader.heldBytes > MAX_MESSAGE_BYTES;
    if ((isStream && !isTooLong) || this.isClosed) return;
    this.handler.onGarbage(this);
    this.lose();
  }

  onDrain(): void {}

  onEnd(): void {
    this.lose();
  }

  onClose(error: Error | null): void {
    this.lose(error);
  }

  private lose(error: Error | null = null): void {
    if (this.isClosed) return;
    this.close();
    this.handler.onClosed(this, error);
  }
}

/** An IPv4 address of a socket that serves both families, without its IPv6 prefix. */
function plainAddress(address: string): string {
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address;
}
