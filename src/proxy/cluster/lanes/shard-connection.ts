/**
 * A client's connection to one shard. A lane works like a client of a group's proxy: it has a session, and survives failovers with its
 * state. It adds the fence: after a redirection no later command of the lane runs until the redirected one is resent.
 */
import { encodeCommand } from '../../../base/resp/command-writer.js';
import { isBlocking, Kind } from '../../commands/kinds.js';
import {
  isScriptCall,
  mayFollowEffect,
  refusalOf,
  RefusalClassifier,
} from '../../commands/retryable-errors.js';
import { unsubscribedChannelOf } from '../../commands/shard-unsubscribe.js';
import type { ProxyContext } from '../../context.js';
import { pooledCopy } from '../../framing/buffer-pool.js';
import { argumentsOf } from '../../framing/command-scanner.js';
import { errorTextOf, isErrorReply, ReplyType } from '../../framing/reply-scanner.js';
import type { AcknowledgedWrites } from '../../in-flight/acknowledged-writes.js';
import { Upstream, type UpstreamOwner } from '../../links/upstream.js';
import { PubSubBacklogPosition } from '../../messages/pubsub-backlog-position.js';
import { CommandQueue } from '../../state/command-queue.js';
import { ConnectionState } from '../../state/connection-state.js';
import type { LaneHooks } from '../../state/client-context.js';
import { StateRecorder } from '../../state/state-recorder.js';
import { confirmationIn } from '../../state/subscriptions.js';
import { TrackingPeer } from '../../state/client-tracking.js';
import type { Shard } from '../map/shard.js';
import { Fifo } from '../order/fifo.js';
import type { Part, PartCommand } from '../order/command-part.js';
import { fencedReply, redirectionIn, type Redirection } from '../order/redirections.js';
import { ShardReplySplitter, type LaneOutput } from './shard-reply-splitter.js';

const IDLE_PURPOSE = /^(?:timeout|it was idle)$/;

/** The client that owns a lane. The calls arrive in the middle of the lane's work, so the client acts on them in its next `advance`. */
export interface LaneOwner extends UpstreamOwner {
  readonly context: ProxyContext;
  readonly name: string;
  readonly needsProtection: boolean;
  /** The token that authenticates redirections; see `ShardMap.mark`. */
  readonly mark: string;
  /** Whether the client subscribes at every master (messages/subscriber-feeds.ts). */
  readonly hasFeeds: boolean;
  /** Receives the reply to a part without a subrequest. The bytes stay valid until {@link flush}. */
  onReply(part: Part, bytes: Buffer, start: number, end: number): void;
  onSubrequestDone(part: Part, lane: ShardConnection, replies: readonly Buffer[]): void;
  onRedirected(part: Part, lane: ShardConnection, redirection: Redirection): void;
  onMessage(lane: ShardConnection, bytes: Buffer): void;
  onShardChannelsLost(): void;
  /** The master has refused the lane's first connection with this error. */
  onShardFull(lane: ShardConnection, error: Buffer): void;
  /** Called when the master is running a slow script. Returns true if the part goes to another shard. */
  reroutes(part: Part, lane: ShardConnection): boolean;
  /** The lane has something to do. */
  wake(lane: ShardConnection): void;
  isLatest(lane: ShardConnection): boolean;
  flush(): void;
}

export class ShardConnection implements UpstreamOwner, LaneHooks, LaneOutput {
  readonly state = new ConnectionState();
  readonly upstream: Upstream;
  /** Whether the server keeps the order after a redirection. */
  hasFence = false;
  /** Without a fence: the slots that have a part in flight. Null if there are none. */
  busySlots: Set<number> | null = null;
  /** Whether the lane has carried a command for a slot, or a message. */
  isUsed = false;
  /** The shard's `lossCount` before the writes that no WAIT has covered; null without any write. */
  lossCountAtWrite: number | null = null;
  /** The counts of the last WAIT or WAITAOF; null if a write has followed it. */
  confirmedCounts: readonly number[] | null = null;
  isAwake = false;
  isClosed = false;

  private readonly queue: CommandQueue;
  private readonly peer: TrackingPeer;
  /** The part of each command in the queue; null for a command whose reply is dropped. */
  private readonly parts = new Fifo<Part | null>();
  private isFenced = false;
  /** The commands from this number on have not been sent on any link. */
  private sentEnd = 0;
  /** The node that the current link is meant for. */
  private nodeId = '';
  /** The replies to the current subrequest so far, and the first redirection among them. */
  private subrequestReplies: Buffer[] | null = null;
  private redirection: Redirection | null = null;

  constructor(
    private readonly owner: LaneOwner,
    readonly shard: Shard,
    writes: AcknowledgedWrites,
  ) {
    const { context, name, needsProtection } = owner;
    const { state } = this;
    const queue = (this.queue = new CommandQueue(context.memory, context.knobs.proxyLastQueuePosition));
    // Redirected invalidations are refused, so no other client looks for this peer.
    const peer = (this.peer = new TrackingPeer(new Map(), state, {
      push: (message) => replies.push(message),
      onReceiverLost: () => undefined,
    }));
    const replies = new ShardReplySplitter(
      queue,
      state,
      new StateRecorder(context, queue, state, peer),
      this,
    );
    const refusals = new RefusalClassifier((digest) => context.scripts.find(digest, context.platform.hash));
    this.upstream = new Upstream(
      {
        context,
        route: shard,
        name,
        needsProtection,
        queue,
        state,
        replies,
        peer,
        refusals,
        writes,
        lane: this,
      },
      this,
    );
    shard.laneCount++;
  }

  get isSlow(): boolean {
    return this.owner.isSlow;
  }

  get hasEnded(): boolean {
    return this.owner.hasEnded;
  }

  get hasTimedOut(): boolean {
    return this.owner.hasTimedOut;
  }

  get hasNoSlots(): boolean {
    return this.shard.slotCount === 0;
  }

  get isEmpty(): boolean {
    return this.parts.length === 0;
  }

  /** Counts the commands that the lane has received. `repliedCount` counts those with a reply. */
  get commandCount(): number {
    return this.queue.tail;
  }

  get repliedCount(): number {
    return this.queue.head;
  }

  /** Whether the next reply is that to a blocking command. */
  get isBlocked(): boolean {
    return !this.isClosed && !this.isEmpty && isBlocking(this.queue.kindOf(this.queue.head));
  }

  get hasUnsentCommands(): boolean {
    return this.queue.tail > Math.max(this.sentEnd, this.queue.sent);
  }

  /** The client's command that the next reply is for; -1 if there is none. */
  get awaitedNumber(): number {
    return this.isEmpty ? -1 : (this.parts.at(0)?.number ?? -1);
  }

  /** Oldest first. */
  get partsInFlight(): Part[] {
    return [...new Set(Array.from({ length: this.parts.length }, (_, at) => this.parts.at(at) ?? []).flat())];
  }

  get hasSentNothing(): boolean {
    return this.sentEnd <= this.queue.head && this.hasRunNothing;
  }

  /** Whether each command in the lane is either not sent yet or was refused. */
  get hasRunNothing(): boolean {
    const { queue } = this;
    const { lost } = this.upstream;
    for (let number = queue.head; number < (lost?.sentEnd ?? 0); number++) {
      const reply = lost?.replies.get(number);
      if (reply === undefined || refusalOf(reply) === null) return false;
      const kind = queue.kindOf(number);
      if (mayFollowEffect(kind, reply) || isScriptCall(kind, queue.bytesOf(number))) return false;
    }
    return queue.sent === queue.head && !queue.hasSettled;
  }

  /** The server's id of the lane's connection; null while there is no connection. */
  get serverId(): number | null {
    return this.upstream.activeLink?.link.clientId ?? null;
  }

  send(part: Part | null, bytes: Buffer, start: number, end: number, kind: Kind): void {
    this.queue.appendCommand(bytes, start, end, kind);
    this.parts.push(part);
    if (!this.isAwake) this.owner.wake(this);
  }

  sendCommand(part: Part | null, { bytes, kind }: PartCommand): void {
    if (kind === Kind.Subscription && this.owner.hasFeeds)
      this.state.messagePosition ??= new PubSubBacklogPosition();
    this.send(part, bytes, 0, bytes.length, kind);
  }

  /** Lets commands run again after a redirection. No part is in flight. */
  openFence(): void {
    if (!this.isFenced) return;
    this.isFenced = false;
    const { activeLink, phase } = this.upstream;
    // A new link begins with an open fence.
    if (activeLink === null || phase === 'preparing' || !this.hasFence) return;
    activeLink.link.writer.request(this.fenceCommand);
    activeLink.link.writer.flush();
  }

  /** Sends what can be sent. */
  work(): void {
    if ((this.isFenced || this.queue.hasSettled) && this.upstream.usableLink !== null) this.withdraw();
    this.upstream.advance();
    if (this.queue.sent > this.sentEnd) this.sentEnd = this.queue.sent;
  }

  tick(): void {
    this.queue.trim();
    this.upstream.tick();
    this.owner.wake(this);
  }

  release(): void {
    if (this.upstream.phase === 'closed') return;
    this.isClosed = true;
    this.shard.laneCount--;
    this.upstream.close();
    this.queue.free();
    this.state.endTransaction();
    this.peer.close();
  }

  // The following methods serve the components that a lane shares with a client of a group's proxy.

  advance(): void {
    this.owner.wake(this);
    this.owner.advance();
  }

  close(lastReply?: Buffer): void {
    if (this.isClosed) return;
    if (lastReply !== undefined && errorTextOf(lastReply).startsWith('ERR max number of clients'))
      this.owner.onShardFull(this, lastReply);
    else this.owner.close(lastReply);
  }

  onMismatch(detail: string): void {
    this.owner.onMismatch(detail);
  }

  /** The hot path: receives one complete reply. */
  add(bytes: Buffer, start = 0, end = bytes.length): void {
    if (this.isClosed) return;
    if (this.parts.length !== this.queue.tail - this.queue.head)
      return this.onMismatch('The subrequests for a shard are out of step with its commands.');
    const part = this.parts.shift();
    if (part === null) return;
    const isError = (bytes[start] as ReplyType) === ReplyType.Error;
    if (isError) this.redirection ??= this.redirectionOf(bytes.subarray(start, end), this.queue.head);
    const { redirection } = this;
    if (redirection !== null) this.isFenced = true;
    if (part.subrequest !== null) {
      const { holds } = part.subrequest;
      const reply = bytes.subarray(start, end);
      const { pool } = this.owner.context.memory;
      (this.subrequestReplies ??= []).push(
        holds === undefined ? Buffer.from(reply) : pooledCopy(pool, [reply], holds),
      );
      if (this.subrequestReplies.length < part.subrequest.commands.length) return;
    }
    const { subrequestReplies: replies, busySlots } = this;
    this.subrequestReplies = this.redirection = null;
    if (busySlots?.delete(part.slot) === true && busySlots.size === 0) this.busySlots = null;
    if (isError && isBusy(bytes.subarray(start, end)) && this.owner.reroutes(part, this)) return;
    if (redirection !== null) this.owner.onRedirected(part, this, redirection);
    else if (replies !== null) this.owner.onSubrequestDone(part, this, replies);
    else this.owner.onReply(part, bytes, start, end);
  }

  flush(): void {
    this.owner.flush();
  }

  onMessage(bytes: Buffer): void {
    if (this.isClosed) return;
    const ended = this.isForcedUnsubscription(bytes) ? confirmationIn(bytes)?.channel : undefined;
    if (ended === undefined) return this.owner.onMessage(this, bytes);
    if (ended !== null) this.state.subscriptions.ssubscribe.delete(ended);
    if (ended !== this.unsubscribingChannel) this.owner.onShardChannelsLost();
  }

  onNewLink(): void {
    const { ssubscribe } = this.state.subscriptions;
    if (this.state.messagePosition !== null) return;
    // The slots of the shard channels may have moved, so the client subscribes again at their current owners.
    if (ssubscribe.size > 0) this.owner.onShardChannelsLost();
    ssubscribe.clear();
  }

  fence(): ReturnType<LaneHooks['fence']> {
    this.nodeId = this.shard.expectedId;
    return { command: this.fenceCommand, onReply: (reply) => this.onFenceReply(reply) };
  }

  isForcedUnsubscription(reply: Buffer): boolean {
    const { state } = this;
    // A node lets a feed keep its shard channels when their slots move.
    if (state.messagePosition !== null) return false;
    const type: ReplyType = reply[0];
    const leaving = this.unsubscribingChannel;
    const mayBeOne =
      type === ReplyType.Push || (type === ReplyType.Array && (state.isSubscribed || leaving !== null));
    const confirmation = mayBeOne ? confirmationIn(reply) : null;
    if (confirmation?.family !== 'ssubscribe' || confirmation.isSubscribed) return false;
    // Only the confirmation of its marker answers a SUNSUBSCRIBE (commands/shard-unsubscribe.ts).
    const { channel } = confirmation;
    return leaving === null || channel === leaving || state.subscriptions.ssubscribe.has(channel ?? '');
  }

  /** Whether the client survives a deliberate disconnect. It survives an idle timeout, because it may be busy with other shards. */
  survivesDisconnect(disconnectReason: string): boolean {
    return IDLE_PURPOSE.test(disconnectReason) && !this.owner.isLatest(this);
  }

  /** The channel of the SUNSUBSCRIBE that the next reply is for; null if it is for something else. */
  private get unsubscribingChannel(): string | null {
    const { queue } = this;
    if (queue.head === queue.sent || queue.kindOf(queue.head) !== Kind.Subscription) return null;
    return unsubscribedChannelOf(queue.bytesOf(queue.head));
  }

  private get fenceCommand(): Buffer {
    return encodeCommand(['SESSION', 'FENCE', this.owner.mark, this.nodeId]);
  }

  /** Verifies the node's id, because the address may have passed to another node since the control connection was made. */
  private onFenceReply(reply: Buffer): void {
    const { upstream } = this;
    const text = errorTextOf(reply);
    const isOtherKind =
      text.startsWith('ERR unknown command') && upstream.activeLink?.link.server.sharesLinks === true;
    if (text.startsWith('WRONGNODE ') || isOtherKind) {
      upstream.activeLink?.link.carrier?.suspect();
      upstream.retryAt(null, 'another node has this address now');
    } else {
      this.hasFence = !isErrorReply(reply);
    }
  }

  /**
   * Parses a redirection. A script may write and then return any error, and a stock server does not mark its own redirections, so there the
   * script's source must not contain the error code.
   */
  private redirectionOf(reply: Buffer, number: number): Redirection | null {
    const { queue, owner } = this;
    const redirection = redirectionIn(reply, owner.mark);
    if (redirection === null || redirection.isMarked) return redirection;
    const command = queue.bytesOf(number);
    if (!isScriptCall(queue.kindOf(number), command) || this.state.transaction !== null) return redirection;
    const { scripts, platform } = owner.context;
    const code = new RegExp(`\\b${redirection.text.split(' ')[0]}\\b`);
    const source = scripts.find(argumentsOf(command, 2)[1].toLowerCase(), platform.hash);
    return this.hasFence || code.test(command.latin1Slice()) || code.test(source ?? '') ? null : redirection;
  }

  /** A server's fence ends with its link. So after a redirection the lane itself refuses the later commands that it has not sent yet. */
  private withdraw(): void {
    const { queue, parts } = this;
    let isBehindFence = this.isFenced;
    for (let number = queue.head; number < queue.tail; number++) {
      const reply = queue.settled.get(number);
      const part = parts.at(number - queue.head);
      if (reply !== undefined) isBehindFence ||= this.redirectionOf(reply, number) !== null;
      else if (isBehindFence && number >= queue.sent && part !== null && part.slot >= 0)
        queue.settle(number, fencedReply(this.owner.mark));
    }
  }
}

function isBusy(error: Buffer): boolean {
  return errorTextOf(error).startsWith('BUSY ');
}
