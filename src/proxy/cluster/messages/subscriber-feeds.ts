/**
 * The feeds of one subscriber of a durable cluster. The subscriber has all its subscriptions at every master, and gets from each the
 * messages that were published there. So each message is in the backlog of one shard, a failover works as in a single group, and a slot
 * move changes no subscription.
 */
import { keyOfEvent } from '../../../base/resp/keyspace-event-channels.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { elementsOf } from '../../framing/reply-scanner.js';
import { missedMessages } from '../../messages/resubscription.js';
import type { RoutingContext } from '../commands/multi-step-command.js';
import { textIn } from '../commands/replies.js';
import type { ShardConnection } from '../lanes/shard-connection.js';
import type { Shard } from '../map/shard.js';
import { ShardPubSubFeed, type Subscriptions } from './shard-pubsub-feed.js';
import { MessageOrder, type Subject } from './message-order.js';

/** A change of subscriptions that waits for the shards. */
interface Change {
  readonly adds: boolean;
  readonly then: () => void;
  /** The number of held messages when the shards confirmed this change. They go out first, because no message may follow the end of its subscription. */
  heldCount?: number;
}

export class SubscriberFeeds {
  private readonly feeds = new Map<Shard, ShardPubSubFeed>();
  private readonly messageOrder: MessageOrder;
  private change: Change | null = null;
  private needsReconciliation = false;
  /** A shard that is down for long must not hold up the messages of the others. */
  private readonly isWorthWaiting = (feed: ShardPubSubFeed): boolean => {
    const { shard } = feed;
    return (
      this.feeds.get(shard) === feed &&
      (shard.isAvailable || shard.isNew || this.routing.map.isRecovering(shard))
    );
  };

  constructor(
    private readonly routing: RoutingContext,
    private readonly wanted: Subscriptions,
  ) {
    this.messageOrder = new MessageOrder(routing.context, routing.replies);
  }

  get isChanging(): boolean {
    return this.change !== null;
  }

  /**
   * Sends a change of the wanted subscriptions to all shards, and calls back when they have it.
   * @param done a lane that already has the change
   */
  broadcastChange(args: readonly string[], done: ShardConnection | null, then: () => void): void {
    const isFirst = this.feeds.size === 0 && done !== null;
    for (const feed of this.feeds.values()) if (feed.lane !== done) feed.change(args);
    if (isFirst) this.addFeeds();
    this.change = { adds: done !== null, then };
    this.routing.advance();
  }

  /** Called when the map has changed, when a lane has ended, and each second. */
  reconcile(): void {
    this.needsReconciliation = true;
    for (const feed of this.feeds.values()) {
      // Publishers leave a shard that is down for long, as they leave one that has lost their slot.
      const isAbandoned = !this.isWorthWaiting(feed);
      if (
        feed.lossCount !== feed.shard.lossCount ||
        (isAbandoned && !feed.isAbandoned && feed.shard.slotCount > 0)
      )
        this.messageOrder.waitFor((feed.afterLoss = feed.checkpoint()));
      feed.lossCount = feed.shard.lossCount;
      feed.isAbandoned = isAbandoned;
    }
  }

  /** Called before the client's commands are sent. */
  advance(): void {
    if (this.needsReconciliation) this.reconcileFeeds();
    if (this.routing.isClosed) return;
    const { change, feeds, messageOrder } = this;
    for (const feed of feeds.values()) feed.bypassBlockedCommand(this.routing.map.mark);
    const unordered = messageOrder.advance(this.isWorthWaiting);
    if (unordered !== null)
      return this.fail(unordered, 'and another one have sent some whose order is unknown');
    if (change === null) return;
    for (const feed of feeds.values()) if (!feed.hasReached(feed.latest) && this.isWorthWaiting(feed)) return;
    if (!change.adds && messageOrder.holdsAnyOf((change.heldCount ??= messageOrder.heldCount))) return;
    this.change = null;
    for (const feed of feeds.values())
      feed.isLate ||= change.adds && !feed.hasReached(feed.latest) && feed.shard.slotCount > 0;
    if (Object.values(this.wanted).every(({ size }) => size === 0)) this.clear();
    else this.reconcileFeeds();
    if (!this.routing.isClosed) change.then();
  }

  /** Handles a message from a shard's backlog. */
  onMessage(lane: ShardConnection, message: Buffer): void {
    const { routing, messageOrder } = this;
    const feed = this.feeds.get(lane.shard);
    const { messagePosition } = lane.state;
    if (feed === undefined || messagePosition === null) return routing.replies.message(message);
    if (feed.isLate) return this.fail(feed, 'was away when the client subscribed');
    if (feed.isOvertaken) return this.fail(feed, 'has sent older ones too late');
    const subject = subjectOf(message);
    if (subject === null) return messageOrder.add(feed, message);
    const owner = routing.map.owners.of(typeof subject === 'number' ? subject : keySlot(subject));
    // The source of a slot move keeps serving the slot until it learns that the move has ended.
    const mayFollowOthers = messagePosition.takeNewRank() || (owner !== null && owner !== feed.shard);
    const others = mayFollowOthers ? [...this.feeds.values()].filter((other) => other !== feed) : [];
    messageOrder.add(feed, message, {
      subject,
      rank: messagePosition.rank,
      checkpoints: others.map((other) => other.checkpoint()),
    });
  }

  /** Called when the client has no subscriptions left. */
  clear(): void {
    this.messageOrder.advance(() => false);
    // A lane that resumed its feed would request messages that nobody wants.
    for (const feed of this.feeds.values())
      if (!feed.hasReached(feed.latest)) this.routing.lanes.close(feed.lane);
    this.feeds.clear();
  }

  private addFeeds(): ShardPubSubFeed[] {
    const { map, lanes } = this.routing;
    return map.masters
      .filter(
        (shard) =>
          !this.feeds.has(shard) &&
          (shard.slotCount > 0 || (shard.isAvailable && shard.hasMessageBacklog === true)),
      )
      .map((shard) => {
        const feed = new ShardPubSubFeed(lanes.find(shard) ?? lanes.open(shard), this.wanted);
        this.feeds.set(shard, feed);
        return feed;
      });
  }

  private reconcileFeeds(): void {
    this.needsReconciliation = false;
    if (this.feeds.size === 0) return;
    for (const feed of this.addFeeds()) feed.isLate = feed.shard.slotCount > 0;
    for (const feed of this.feeds.values()) {
      const problem = this.reconcileFeed(feed);
      if (problem !== null) return this.fail(feed, problem);
    }
  }

  /** Returns the reason if the client may miss messages of the shard. */
  private reconcileFeed(feed: ShardPubSubFeed): string | null {
    const { lanes, context } = this.routing;
    const { shard, lane, afterLoss } = feed;
    const nowMs = context.platform.clock.monotonicMs();
    const isAway = !shard.isAvailable && nowMs - shard.lostAtMs >= context.settings.maxWaitMs;
    if (
      shard.slotCount === 0 &&
      !shard.isAvailable &&
      (isAway || shard.isRetired || shard.server.report?.role === 'replica')
    ) {
      this.feeds.delete(shard);
      lanes.close(lane);
      const hasAll =
        afterLoss === null || feed.hasReached(afterLoss) || lane.state.messagePosition?.hasEnded === true;
      return hasAll ? null : 'has left the cluster';
    }
    if (isAway && lane.state.messagePosition?.isKnown === true)
      return `has had no master for ${context.settings.maxWaitMs} ms`;
    if (feed.isLate && shard.isAvailable) return 'was away when the client subscribed';
    if (lane.isClosed) {
      if (shard.slotCount === 0 && !shard.isAvailable) return null;
      if (lanes.find(shard) !== undefined || (shard.isAvailable && shard.avoidedUntilMs > nowMs))
        return 'has refused its connection';
      feed.continueOn(lanes.open(shard));
    } else if (!feed.isLate && this.change === null && lane.isEmpty) {
      if (!feed.isComplete) return 'has refused a subscription';
      if (lane.state.messagePosition?.isKnown !== true) return 'keeps none';
    }
    return null;
  }

  private fail({ shard }: ShardPubSubFeed, problem: string): void {
    this.routing.abandon(missedMessages(`${shard.name} ${problem}`));
  }
}

function subjectOf(message: Buffer): Subject {
  // Most messages have neither the word `smessage` nor a channel with underscores.
  if (!message.includes('\r\n__key') && message.indexOf('smessage') !== 8) return null;
  const elements = elementsOf(message);
  const channel = textIn(elements[elements.length - 2]);
  if (textIn(elements[0]) === 'smessage') return keySlot(channel);
  return keyOfEvent(channel, textIn(elements[elements.length - 1]));
}
