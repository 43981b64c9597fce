/**
 * One connection of the bus, opened by this node (`to`) or by another one (`from`).
 *
 * It splits the stream into messages and does not interpret them. {@link BusLink.flush} writes the queued messages together. Messages
 * queued before the connection was established follow the one that the handler sends in `onConnected`.
 *
 * With a {@link LinkAuthenticator} no message passes in either direction until the peer is authenticated.
 */
import { pushAll } from '../../base/platform/arrays.js';
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';
import { writeAll } from '../../base/platform/write-all.js';
import { releaseAll, UNSHARED_BUFFERS, type SharedBuffer } from '../../base/resp/shared-buffer.js';
import type { KnownNode } from '../view/node.js';
import { FrameReader } from './frame-reader.js';
import { MAX_MESSAGE_BYTES } from './wire-format.js';
import { isAuthFrame, type LinkAuthenticator } from './link-authenticator.js';

export interface BusLinkHandler {
  onConnected(link: BusLink): void;
  /** The bytes are valid only during the call. */
  onMessage(link: BusLink, bytes: Buffer): void;
  onProtocolError(link: BusLink): void;
  /** Not called after {@link BusLink.close}. */
  onClosed(link: BusLink, error: Error | null): void;
}

/** The limit for messages that wait for a connection or for their sender's authentication. Messages above it are dropped. */
const MAX_WAITING_BYTES = 1024 * 1024;

/** Joins the messages of a link for one write. Broadcasts give all links the same messages, which are then copied only once. */
export class MessageJoiner {
  private messages: readonly Buffer[] = [];
  private joined: Buffer | null = null;

  /** The result never shares memory with the messages. */
  join(messages: readonly Buffer[]): Buffer {
    const isSame =
      messages.length === this.messages.length && messages.every((bytes, at) => bytes === this.messages[at]);
    if (!isSame || this.joined === null) this.joined = Buffer.concat(messages);
    this.messages = messages;
    return this.joined;
  }
}

export class BusLink implements ConnectionHandler {
  /** The peer node; null for a `from` link until it is known. */
  node: KnownNode | null;
  /** For a `to` link: the connection is established, and the peer is authenticated. */
  isConnected: boolean;
  isAuthenticated: boolean;
  private isEstablished: boolean;
  /** Messages received before authentication has finished, from a peer whose secrets are optional. */
  private readonly earlyMessages: Buffer[] = [];
  private earlyBytes = 0;
  private connection: Connection | null = null;
  private isClosed = false;
  private readonly reader: FrameReader;
  private queue: Buffer[] = [];
  private queuedBytes = 0;
  /** The shared buffers of the queued messages, and those that the connection may still read. */
  private readonly queuedHolds: SharedBuffer[] = [];
  private readonly sentHolds: SharedBuffer[] = [];

  constructor(
    readonly direction: 'to' | 'from',
    node: KnownNode | null,
    readonly createdAtMs: number,
    private readonly handler: BusLinkHandler,
    memory = UNSHARED_BUFFERS,
    private readonly proof: LinkAuthenticator | null = null,
  ) {
    this.reader = new FrameReader(memory);
    this.node = node;
    this.isConnected = this.isEstablished = direction === 'from';
    this.isAuthenticated = proof === null || proof.verdict === 'admitted';
  }

  /** Sets the connection, or destroys it if the link is already closed. */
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

  get usesAuthentication(): boolean {
    return this.proof !== null;
  }

  get isOpen(): boolean {
    return !this.isClosed;
  }

  /** Queues a message for the next {@link BusLink.flush}. @param shared the buffer of the bytes, if it is reused */
  send(bytes: Buffer, shared: SharedBuffer | null = null): void {
    if (this.isClosed) return;
    if (shared !== null && this.isConnected) this.queuedHolds.push(shared.hold());
    this.queue.push(shared === null || this.isConnected ? bytes : Buffer.from(bytes));
    this.queuedBytes += bytes.length;
    if (this.isConnected) return;
    while (this.queuedBytes > MAX_WAITING_BYTES) this.queuedBytes -= this.queue.shift()?.length ?? 0;
  }

  /** Writes the queued messages together, if the link is connected. */
  flush(joiner = new MessageJoiner()): void {
    const { queue, queuedHolds, connection } = this;
    if (this.isClosed || !this.isConnected || connection === null || queue.length === 0) return;
    this.queue = [];
    this.queuedBytes = 0;
    if (queuedHolds.length === 0) return connection.write(queue.length === 1 ? queue[0] : joiner.join(queue));
    // A congested connection may never drain completely, so it gets a copy.
    if (connection.bufferedBytes > 0) connection.write(joiner.join(queue));
    else {
      writeAll(connection, queue);
      if (connection.bufferedBytes > 0) pushAll(this.sentHolds, queuedHolds.splice(0));
    }
    releaseAll(queuedHolds);
  }

  /** Closes the link immediately, without calling `onClosed`. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.queue = [];
    this.queuedBytes = 0;
    releaseAll(this.queuedHolds);
    this.connection?.destroy();
  }

  onConnect(): void {
    if (this.isClosed) return;
    this.isEstablished = true;
    if (this.proof !== null) this.connection?.write(this.proof.frame());
    if (this.isAuthenticated) this.begin();
  }

  /** Authenticates again with the current secrets, and closes the link if the peer knows none of them. */
  onSecretsChanged(): void {
    const { proof } = this;
    if (proof === null || this.isClosed) return;
    if (proof.hasPeerChallenge) this.connection?.write(proof.frame());
    this.applyAuthResult(proof);
  }

  onData(chunk: Buffer): void {
    if (this.isClosed) return;
    const isStream = this.reader.push(chunk, (bytes) => {
      if (this.proof === null) this.handler.onMessage(this, bytes);
      else this.receive(bytes, this.proof);
      return !this.isClosed;
    });
    // Only a known node may exceed this size, with a published message.
    const isTooLong =
      (this.node === null || !this.isAuthenticated) && this.reader.heldBytes > MAX_MESSAGE_BYTES;
    if ((!isStream || isTooLong) && !this.isClosed) this.refuse();
  }

  onDrain(): void {
    releaseAll(this.sentHolds);
  }

  onEnd(): void {
    this.closeAndNotify();
  }

  onClose(error: Error | null): void {
    releaseAll(this.sentHolds);
    this.closeAndNotify(error);
  }

  private receive(bytes: Buffer, proof: LinkAuthenticator): void {
    if (isAuthFrame(bytes)) {
      const isFirst = !proof.hasPeerChallenge;
      const sentDigests = proof.sendsDigests;
      proof.receive(bytes);
      if (isFirst || (proof.sendsDigests && !sentDigests)) this.connection?.write(proof.frame());
      this.applyAuthResult(proof);
    } else if (this.isAuthenticated) this.handler.onMessage(this, bytes);
    else if (!proof.hasPeerChallenge) this.refuse();
    else if ((this.earlyBytes += bytes.length) <= MAX_WAITING_BYTES)
      this.earlyMessages.push(Buffer.from(bytes));
  }

  private applyAuthResult({ verdict }: LinkAuthenticator): void {
    const wasAdmitted = this.isAuthenticated;
    this.isAuthenticated = verdict === 'admitted';
    if (verdict === 'refused') return this.refuse();
    if (wasAdmitted === this.isAuthenticated) return;
    // Authentication has become mandatory, so the peer has to reconnect.
    if (wasAdmitted) return this.closeAndNotify();
    if (this.isEstablished && !this.isConnected) this.begin();
    for (const bytes of this.earlyMessages.splice(0)) if (!this.isClosed) this.handler.onMessage(this, bytes);
  }

  private begin(): void {
    const waiting = this.queue;
    this.queue = [];
    this.queuedBytes = 0;
    this.isConnected = true;
    this.handler.onConnected(this);
    for (const bytes of waiting) this.send(bytes);
  }

  private refuse(): void {
    this.handler.onProtocolError(this);
    this.closeAndNotify();
  }

  private closeAndNotify(error: Error | null = null): void {
    if (this.isClosed) return;
    this.close();
    this.handler.onClosed(this, error);
  }
}

/** Strips the IPv6 prefix that a dual-stack socket puts before an IPv4 address. */
function plainAddress(address: string): string {
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address;
}
