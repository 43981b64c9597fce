/**
 * Keeps the order of a subscriber's messages when their source passes from one shard to another. The link to the former shard may be
 * slow or broken, so the messages of other shards wait until that feed has reached a checkpoint.
 */
import { exceedsLimits, type ProxyContext } from '../../context.js';
import type { ReplyOrder } from '../order/reply-order.js';
import type { Checkpoint, Feed } from './feed.js';

/** Messages that follow a checkpoint, and the stages before this one. */
interface Stage {
  readonly checkpoint: Checkpoint;
  readonly messages: Buffer[];
}

export class MessageOrder {
  private readonly stages: Stage[] = [];
  private heldBytes = 0;
  /** The checkpoints that were given up, until a message passes them. */
  private givenUp: Checkpoint[] = [];

  constructor(
    private readonly context: ProxyContext,
    private readonly replies: ReplyOrder,
  ) {}

  /** Whether messages of other shards wait for those of this feed. */
  awaits(feed: Feed): boolean {
    return this.stageAwaiting(feed) >= 0;
  }

  /** The further messages of other feeds follow this checkpoint. */
  waitFor(checkpoint: Checkpoint): void {
    const last = this.stages.at(-1)?.checkpoint;
    if (last?.lane !== checkpoint.lane || last.count !== checkpoint.count)
      this.stages.push({ checkpoint, messages: [] });
  }

  add(feed: Feed, message: Buffer): void {
    const { stages } = this;
    const awaiting = this.stageAwaiting(feed);
    const before = awaiting < 0 ? stages.length : awaiting;
    if (before === 0) return this.pass(feed, message);
    stages[before - 1].messages.push(Buffer.from(message));
    this.count(message.length);
  }

  /** Passes on the messages whose turn has come. @param isWorthWaiting false for a feed that may be away for long */
  advance(isWorthWaiting: (feed: Feed) => boolean): void {
    const { stages } = this;
    while (stages.length > 0) {
      const [{ checkpoint, messages }] = stages;
      if (!checkpoint.feed.hasReached(checkpoint)) {
        if (isWorthWaiting(checkpoint.feed) && !exceedsLimits(this.context, this.heldBytes)) return;
        this.givenUp.push(checkpoint);
      }
      stages.shift();
      for (const message of messages) {
        this.count(-message.length);
        this.pass(null, message);
      }
    }
  }

  /** @param feed null for a message that has waited */
  private pass(feed: Feed | null, message: Buffer): void {
    if (this.givenUp.length > 0) {
      for (const checkpoint of this.givenUp)
        if (checkpoint.feed !== feed) checkpoint.feed.overtaken = checkpoint;
      this.givenUp = this.givenUp.filter(
        (checkpoint) => checkpoint.feed === feed && !feed.hasReached(checkpoint),
      );
    }
    this.replies.message(message);
  }

  private stageAwaiting(feed: Feed): number {
    if (this.stages.length === 0) return -1;
    return this.stages.findIndex(
      ({ checkpoint }) => checkpoint.feed === feed && !feed.hasReached(checkpoint),
    );
  }

  private count(bytes: number): void {
    this.heldBytes += bytes;
    this.replies.count(bytes);
  }
}
