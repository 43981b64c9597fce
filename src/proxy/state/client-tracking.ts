/**
 * Keeps client-side caching correct across a change of server. No server knows what a client without a link has cached, so the client is
 * immediately told to flush its cache. With REDIRECT, the receiver of the invalidations has another id on each new link.
 */
import { isWord } from '../../base/resp/ascii.js';
import { encodeReply } from '../proxy-replies.js';
import type { ServerIncarnation, MonitoredServer } from '../servers/monitored-server.js';
import type { ConnectionState } from './connection-state.js';

export const INVALIDATION_CHANNEL = '__redis__:invalidate';
export const FLUSH_PUSH = encodeReply('>2\r\n$10\r\ninvalidate\r\n_');
const FLUSH_MESSAGE = encodeReply(
  `*3\r\n$7\r\nmessage\r\n$${INVALIDATION_CHANNEL.length}\r\n${INVALIDATION_CHANNEL}\r\n$-1`,
);

export interface ClientTracking {
  /** The commands that have switched tracking on. Each may add prefixes. */
  readonly commands: readonly (readonly string[])[];
  /** The client that gets the invalidations; null without REDIRECT; `unknown` if that is no client of this proxy. */
  readonly receiver: TrackingPeer | 'unknown' | null;
}

/** The server and the connection id at which a client is currently connected. */
export interface LinkEndpoint {
  readonly server: MonitoredServer;
  readonly incarnation: ServerIncarnation;
  readonly clientId: number | null;
}

export interface PeerEvents {
  /** Sends the client a message between two replies. */
  push(message: Buffer): void;
  onReceiverLost(): void;
}

/** A client as a tracker, and as the receiver of other trackers. Clients see nothing else of each other. */
export class TrackingPeer {
  tracking: ClientTracking | null = null;
  endpoint: LinkEndpoint | null = null;
  isClosed = false;
  /** The id that a server has reported to the client; null if the client has never asked. */
  private reportedId: number | null = null;
  private hasHadTrackers = false;
  /** The clients whose invalidations are redirected to this one. */
  private readonly trackers = new Set<TrackingPeer>();

  /** @param peersById the clients of the proxy by the id that a server has reported to them */
  constructor(
    private readonly peersById: Map<number, TrackingPeer>,
    private readonly state: ConnectionState,
    private readonly events: PeerEvents,
  ) {}

  /** Whether the client tracks keys or receives invalidations. */
  get isInvolved(): boolean {
    return this.tracking !== null || this.trackers.size > 0;
  }

  /** Whether the client seems to get the invalidations of trackers elsewhere. They know it by an id that ends with its link. */
  get hasUnknownTrackers(): boolean {
    return (
      this.reportedId !== null &&
      !this.hasHadTrackers &&
      this.state.subscriptions.subscribe.has(INVALIDATION_CHANNEL)
    );
  }

  setReportedId(id: number): void {
    this.forgetReportedId();
    this.reportedId = id;
    this.peersById.set(id, this);
  }

  /** The server has already accepted this CLIENT TRACKING. */
  recordTracking(args: readonly string[]): void {
    const earlier = this.tracking?.commands.filter((each) => each.join(' ') !== args.join(' ')) ?? [];
    this.endTracking();
    if (isWord(args[2], 'off')) return;
    const receiver = redirectIndex(args) < 0 ? null : (this.receiverNamedIn(args) ?? 'unknown');
    this.tracking = { commands: [...earlier, args], receiver };
    if (!(receiver instanceof TrackingPeer)) return;
    receiver.trackers.add(this);
    receiver.hasHadTrackers = true;
  }

  endTracking(): void {
    const receiver = this.tracking?.receiver;
    if (receiver instanceof TrackingPeer) receiver.trackers.delete(this);
    this.tracking = null;
  }

  receiverNamedIn(args: readonly string[]): TrackingPeer | null {
    return this.peersById.get(Number(args[redirectIndex(args)])) ?? null;
  }

  /** Tells a tracking client that all keys may have changed, as a server does after FLUSHALL. */
  flushCache(): void {
    const { tracking } = this;
    if (tracking === null || tracking.receiver === 'unknown') return;
    const { state, events } = tracking.receiver ?? this;
    if (state.protocol === 3) events.push(FLUSH_PUSH);
    else if (tracking.receiver !== null && state.isSubscribed) events.push(FLUSH_MESSAGE);
  }

  /** With BCAST the cache may have been filled through other connections while this one had no link. */
  onLinkReady(endpoint: LinkEndpoint): void {
    this.endpoint = endpoint;
    if (this.tracking?.commands.some((args) => args.some((arg) => isWord(arg, 'bcast'))) === true)
      this.flushCache();
  }

  onLinkLost(): void {
    if (this.endpoint !== null) this.flushCache();
    this.endpoint = null;
    for (const tracker of this.trackers) if (tracker !== this) tracker.events.onReceiverLost();
  }

  close(): void {
    this.isClosed = true;
    this.endpoint = null;
    this.endTracking();
    this.forgetReportedId();
  }

  private forgetReportedId(): void {
    const { reportedId, peersById } = this;
    if (reportedId !== null && peersById.get(reportedId) === this) peersById.delete(reportedId);
  }
}

/** The command with the id of the receiver's current link. Without a link it gets an id that no connection has. */
export function withReceiverId(args: readonly string[], endpoint: LinkEndpoint | null): readonly string[] {
  const index = redirectIndex(args);
  return index < 0 ? args : args.with(index, String(endpoint?.clientId ?? -1));
}

function redirectIndex(args: readonly string[]): number {
  for (let i = 3; i + 1 < args.length; i++) {
    if (isWord(args[i], 'redirect')) return i + 1;
    if (isWord(args[i], 'prefix')) i++;
  }
  return -1;
}
