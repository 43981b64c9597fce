/**
 * Keeps the order of a subscriber's messages when their source passes from one shard to another. Each feed has its own order. The link
 * to a former shard may be slow or broken, so a message waits until other feeds have reached checkpoints. The messages that have
 * arrived by then are merged by their ranks, because a slot may have moved several times. If the ranks prove no order, none passes.
 *
 * All messages wait for a shard that has lost slots, or is down for so long that PUBLISH goes to another one. A message for a slot
 * waits for all other feeds when its node has a new epoch, has gained slots or imports this one, or when the map has another owner.
 */
import type { ProxyContext } from '../../context.js';
import { exceedsLimits } from '../../resources.js';
import type { Rank } from '../../messages/pubsub-backlog-position.js';
import { Fifo } from '../order/fifo.js';
import type { ReplyOrder } from '../order/reply-order.js';
import type { Checkpoint, ShardPubSubFeed } from './shard-pubsub-feed.js';

/** What messages are ordered by: the slot of a shard channel, the key of a keyspace event, or null for all other messages. */
export type Subject = number | string | null;

/** The position of a message among those of other feeds. */
interface Position {
  readonly subject: Subject;
  readonly rank: Rank;
  readonly checkpoints: readonly Checkpoint[];
}

/** The position of a message without a slot. Its rank is derived from the shards' losses. */
const ORDINARY: Position = { subject: null, rank: { low: 0, high: 0 }, checkpoints: [] };

interface HeldMessage extends Position {
  readonly number: number;
  readonly bytes: Buffer;
}

/** The held messages of one feed. */
interface Queue {
  readonly messages: Fifo<HeldMessage>;
  readonly ranks: Map<Subject, Fifo<Rank>>;
}

export class MessageOrder {
  heldCount = 0;
  private readonly queues = new Map<ShardPubSubFeed, Queue>();
  private heldBytes = 0;
  /** The checkpoints after which publishers may have left a shard, until they are reached or overtaken. */
  private losses: { readonly rank: number; readonly checkpoint: Checkpoint }[] = [];
  private lossCount = 0;

  constructor(
    private readonly context: ProxyContext,
    private readonly replies: ReplyOrder,
  ) {}

  /** Whether one of the first `count` held messages still waits. */
  holdsAnyOf(count: number): boolean {
    for (const { messages } of this.queues.values()) if (messages.at(0).number < count) return true;
    return false;
  }

  /** Makes further messages of other feeds wait for this checkpoint. */
  waitFor(checkpoint: Checkpoint): void {
    this.losses.push({ rank: this.lossCount++, checkpoint });
  }

  add(feed: ShardPubSubFeed, message: Buffer, { subject, rank: slotRank, checkpoints } = ORDINARY): void {
    const { queues } = this;
    if (queues.size + this.losses.length + checkpoints.length === 0) return this.replies.message(message);
    this.forgetLosses();
    const lossRank = this.losses.find(({ checkpoint }) => checkpoint.feed === feed)?.rank ?? this.lossCount;
    const earlier = this.losses.filter(({ rank }) => rank < lossRank).map(({ checkpoint }) => checkpoint);
    const rank = subject === null ? { low: lossRank, high: lossRank } : slotRank;
    const queue = queues.get(feed) ?? {
      messages: new Fifo<HeldMessage>(),
      ranks: new Map<Subject, Fifo<Rank>>(),
    };
    const ranks = queue.ranks.get(subject) ?? new Fifo<Rank>();
    queues.set(feed, queue);
    queue.ranks.set(subject, ranks);
    ranks.push(rank);
    queue.messages.push({
      number: this.heldCount++,
      bytes: Buffer.from(message),
      subject,
      rank,
      checkpoints: [...earlier, ...checkpoints],
    });
    this.count(message.length);
  }

  /**
   * Passes on the messages whose turn has come. Returns a feed whose next message has no proven turn, or null.
   * @param isWorthWaiting false for a feed that may be away for long
   */
  advance(isWorthWaiting: (feed: ShardPubSubFeed) => boolean): ShardPubSubFeed | null {
    const { queues } = this;
    const isAwaited = (checkpoint: Checkpoint): boolean =>
      !checkpoint.feed.hasReached(checkpoint) &&
      isWorthWaiting(checkpoint.feed) &&
      !exceedsLimits(this.context, this.heldBytes);
    while (queues.size > 0) {
      const ready = [...queues].filter(([, { messages }]) => !messages.at(0).checkpoints.some(isAwaited));
      let next = ready.find(([, queue]) => !this.mayFollowOther(queue));
      if (next === undefined && ready.length < queues.size) break;
      // The queues wait for each other. Break the tie with an ordinary message, whose rank only says that its publisher may have changed
      // shards.
      next ??= ready.find(([, { messages }]) => messages.at(0).subject === null);
      if (next === undefined) return ready[0][0];
      this.passFirst(next[0], next[1]);
    }
    if (this.losses.length > 0) this.forgetLosses();
    return null;
  }

  private mayFollowOther(queue: Queue): boolean {
    const { subject, rank } = queue.messages.at(0);
    for (const other of this.queues.values()) {
      const rival = other === queue ? undefined : other.ranks.get(subject)?.at(0);
      // Ordinary messages with equal ranks are from different publishers.
      if (rival !== undefined && (subject === null ? rival.low < rank.high : rival.low <= rank.high))
        return true;
    }
    return false;
  }

  private passFirst(feed: ShardPubSubFeed, { messages, ranks }: Queue): void {
    const { bytes, subject, checkpoints } = messages.shift();
    ranks.get(subject)?.shift();
    if (ranks.get(subject)?.length === 0) ranks.delete(subject);
    if (messages.length === 0) this.queues.delete(feed);
    for (const checkpoint of checkpoints) checkpoint.feed.overtake(checkpoint);
    this.count(-bytes.length);
    this.replies.message(bytes);
  }

  private forgetLosses(): void {
    this.losses = this.losses.filter(
      ({ checkpoint }) =>
        !checkpoint.feed.hasReached(checkpoint) && !checkpoint.feed.isOvertakenAt(checkpoint),
    );
  }

  private count(bytes: number): void {
    this.heldBytes += bytes;
    this.replies.count(bytes);
  }
}
