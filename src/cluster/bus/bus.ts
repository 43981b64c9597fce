/**
 * The links of the bus: this node opens one to every other node and accepts one from each. It reopens its own links
 * when they break. The bus does not interpret messages.
 *
 * All messages for a link in one turn of the event loop leave in one write at the end of the turn.
 */
import type { BufferSource, SharedBuffer } from '../../base/resp/shared-buffer.js';
import type { Connection, Network, Timer, Timers } from '../../base/platform/platform.js';
import type { Logger } from '../../base/log/logger.js';
import { isNameRefusal } from '../../base/platform/tls.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import type { KnownNode } from '../view/node.js';
import { BusLink, MessageJoiner, type BusLinkHandler } from './link.js';
import { LinkAuthenticator, type BusSecrets } from './link-authenticator.js';

/** The delay before the next attempt after a failed connection. (Redis: the next run of clusterCron) */
const RETRY_MS = 100;
/**
 * The retry delay for links that no election depends on. It is long because every server retries every server of a machine that is down.
 */
const SLOW_RETRY_MS = 2000;

/** The send buffer limit of an incoming link. It carries only PONGs, and anybody can send the PINGs that cause them. */
const MAX_UNREAD_REPLY_BYTES = 4 * 1024 * 1024;

export interface BusHandler {
  /** The link to a node is connected. Its first message must be sent now. */
  onConnected(link: BusLink): void;
  onMessage(link: BusLink, bytes: Buffer): void;
  /** The peer sent invalid bytes or failed authentication. The link closes next. */
  onProtocolError(link: BusLink): void;
  /** The link to a node broke, or could not be connected. */
  onLinkBroken(node: KnownNode, error: Error | null): void;
  /** The delay before reconnecting after {@link onLinkBroken}; null for the default. */
  quickRetryMs(node: KnownNode): number | null;
  /** Whether no election depends on the link to this node. */
  mayRetrySlowly(node: KnownNode): boolean;
}

export interface BusDependencies {
  readonly buffers: BufferSource;
  readonly network: Network;
  readonly timers: Timers;
  readonly log: Logger;
  readonly nowMs: () => number;
  readonly sourceAddress: () => string;
  /** `cluster-link-sendbuf-limit`; 0: no limit. */
  readonly sendLimitBytes: () => number;
  readonly keepAliveSeconds: () => number;
  readonly secrets: BusSecrets;
  readonly handler: BusHandler;
}

export class Bus implements BusLinkHandler {
  private readonly outgoing = new Map<KnownNode, BusLink>();
  private readonly incoming = new Set<BusLink>();
  private readonly retries = new Map<KnownNode, Timer>();
  /** Links with messages to write at the end of this turn. */
  private readonly unflushed = new Set<BusLink>();
  /** The nodes whose refused certificate is in the log. */
  private readonly refusedNodes = new WeakSet<KnownNode>();
  private isClosed = false;
  linksOverLimit = 0;

  constructor(private readonly dependencies: BusDependencies) {}

  /** The link that this node has opened, or is opening, to another one. */
  linkTo(node: KnownNode): BusLink | null {
    return this.outgoing.get(node) ?? null;
  }

  /** The link that another node has opened to this one. */
  linkFrom(node: KnownNode): BusLink | null {
    for (const link of this.incoming) if (link.node === node) return link;
    return null;
  }

  isConnectedTo(node: KnownNode): boolean {
    return this.outgoing.get(node)?.isConnected === true;
  }

  *links(): IterableIterator<BusLink> {
    yield* this.outgoing.values();
    yield* this.incoming;
  }

  /** Opens the link to a node, unless there is one. */
  connect(node: KnownNode): void {
    if (this.isClosed || this.outgoing.has(node) || node.hasNoAddress || node.host === '') return;
    this.retries.get(node)?.cancel();
    this.retries.delete(node);
    const { network, nowMs, sourceAddress } = this.dependencies;
    const link = new BusLink(
      'to',
      node,
      nowMs(),
      this,
      this.dependencies.buffers,
      this.newAuthenticator(true),
    );
    this.outgoing.set(node, link);
    node.isLinked = true;
    const source = sourceAddress();
    const options = source === '' ? {} : { sourceAddress: source };
    link.attach(network.connect({ host: node.host, port: node.busPort }, options, link));
  }

  /** Replaces the link to a node that has a new address, or whose link is stuck. */
  reconnect(node: KnownNode): void {
    this.drop(node);
    this.connect(node);
  }

  /** Closes the link to a node and does not reopen it. */
  drop(node: KnownNode): void {
    this.retries.get(node)?.cancel();
    this.retries.delete(node);
    const link = this.outgoing.get(node);
    this.outgoing.delete(node);
    node.isLinked = false;
    link?.close();
  }

  /** Closes the links to and from a node. */
  forget(node: KnownNode): void {
    this.drop(node);
    this.dropFrom(node);
  }

  /** Closes the link that a node has opened. The node will open another. */
  dropFrom(node: KnownNode): void {
    for (const link of [...this.incoming]) {
      if (link.node !== node) continue;
      this.incoming.delete(link);
      link.close();
    }
  }

  /** Records which node has opened a link, and closes an older link of that node. */
  bind(link: BusLink, node: KnownNode): void {
    this.dropFrom(node);
    link.node = node;
    if (this.retries.has(node) && this.dependencies.handler.mayRetrySlowly(node)) this.connect(node);
  }

  /** Sends a message at the end of this turn at the latest. */
  send(link: BusLink, bytes: Buffer, shared: SharedBuffer | null = null): void {
    if (!link.isOpen) return;
    link.send(bytes, shared);
    this.flushLater(link);
  }

  private flushLater(link: BusLink): void {
    if (this.unflushed.size === 0) this.dependencies.timers.endOfTurn(() => this.flush());
    this.unflushed.add(link);
  }

  /** Writes the collected messages. Closes links whose send buffer is above the limit. */
  flush(): void {
    if (this.unflushed.size === 0) return;
    const links = [...this.unflushed];
    this.unflushed.clear();
    const limitBytes = this.dependencies.sendLimitBytes();
    const joiner = new MessageJoiner();
    for (const link of links) {
      link.flush(joiner);
      const isOverLimit = limitBytes > 0 && link.bufferedBytes > limitBytes;
      if (!isOverLimit && (link.direction === 'to' || link.bufferedBytes <= MAX_UNREAD_REPLY_BYTES)) continue;
      this.linksOverLimit++;
      this.closeLink(link);
    }
  }

  /** Closes a link. The bus reopens it if this node had opened it. */
  closeLink(link: BusLink): void {
    if (!link.isOpen) return;
    link.close();
    this.onClosed(link, null);
  }

  accept(connection: Connection): void {
    if (this.isClosed) {
      connection.destroy();
      return;
    }
    connection.setNoDelay(true);
    connection.setKeepAlive(this.dependencies.keepAliveSeconds());
    const link = new BusLink(
      'from',
      null,
      this.dependencies.nowMs(),
      this,
      this.dependencies.buffers,
      this.newAuthenticator(false),
    );
    connection.handler = link;
    link.attach(connection);
    this.incoming.add(link);
    connection.resume();
  }

  onSecretsChanged(): void {
    for (const link of [...this.links()]) {
      // A link opened without secrets cannot authenticate later.
      if (link.usesAuthentication === this.hasSecrets) link.onSecretsChanged();
      else this.closeLink(link);
    }
  }

  private get hasSecrets(): boolean {
    return this.dependencies.secrets.accepted().length > 0;
  }

  private newAuthenticator(isInitiator: boolean): LinkAuthenticator | null {
    return this.hasSecrets ? new LinkAuthenticator(this.dependencies.secrets, isInitiator) : null;
  }

  close(): void {
    this.isClosed = true;
    for (const timer of this.retries.values()) timer.cancel();
    for (const link of [...this.links()]) link.close();
    this.outgoing.clear();
    this.incoming.clear();
    this.retries.clear();
    this.unflushed.clear();
  }

  onConnected(link: BusLink): void {
    this.dependencies.handler.onConnected(link);
    // Messages that waited for the connection leave at the end of this turn, too.
    this.flushLater(link);
  }

  onMessage(link: BusLink, bytes: Buffer): void {
    this.dependencies.handler.onMessage(link, bytes);
  }

  onProtocolError(link: BusLink): void {
    this.dependencies.handler.onProtocolError(link);
  }

  onClosed(link: BusLink, error: Error | null): void {
    this.incoming.delete(link);
    const { node } = link;
    if (link.direction === 'from' || node === null || this.outgoing.get(node) !== link) return;
    this.outgoing.delete(node);
    node.isLinked = false;
    // The delay prevents a tight loop with a peer that accepts connections and closes them immediately.
    const { nowMs, timers, handler } = this.dependencies;
    const lived = link.isConnected && nowMs() - link.createdAtMs >= RETRY_MS;
    const retry = (): void => {
      this.retries.delete(node);
      this.connect(node);
    };
    if (link.isConnected) this.refusedNodes.delete(node);
    else if (isNameRefusal(error) && !this.refusedNodes.has(node)) {
      this.refusedNodes.add(node);
      this.dependencies.log.warning(
        bytesFromText(`Refused the cluster node at ${node.host}:${node.busPort}: ${error.message}`),
      );
    }
    handler.onLinkBroken(node, error);
    const retryMs = handler.mayRetrySlowly(node) ? SLOW_RETRY_MS : RETRY_MS;
    this.retries.set(node, timers.after(handler.quickRetryMs(node) ?? (lived ? 0 : retryMs), retry));
  }
}
