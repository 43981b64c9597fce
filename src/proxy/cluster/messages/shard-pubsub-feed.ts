/** The stream of messages from one shard to one subscriber. A feed outlives its lanes, because its position must not be lost. */
import type { BytesSet } from '../../../base/resp/bytes-map.js';
import { PROXY_PING } from '../../../base/resp/well-known-names.js';
import { Kind } from '../../commands/kinds.js';
import type { ServerLink } from '../../links/server-link.js';
import type { ConnectionState, SubscribeCommand } from '../../state/connection-state.js';
import type { ShardConnection } from '../lanes/shard-connection.js';
import type { Shard } from '../map/shard.js';
import { commandOf } from '../order/command-part.js';

export type Subscriptions = ConnectionState['subscriptions'];

/** A point in a feed. Once it is reached, all messages that the shard had confirmed before it was set have arrived. */
export interface Checkpoint {
  readonly feed: ShardPubSubFeed;
  readonly lane: ShardConnection;
  /** The checkpoint is reached when the lane has this many replies. */
  readonly count: number;
  /** The checkpoint is also reached when the server confirms this number. */
  readonly number: number;
}

const FAMILIES = ['subscribe', 'psubscribe', 'ssubscribe'] as const;
const PING = commandOf(['PING', PROXY_PING], Kind.Read);

export class ShardPubSubFeed {
  /** The shard's `lossCount` that the message order has already accounted for. */
  lossCount: number;
  /** The shard has been unavailable for so long that messages no longer wait for it. */
  isAbandoned = false;
  /** The checkpoint after the shard's last loss of slots or publishers. */
  afterLoss: Checkpoint | null = null;
  /** The client has got the confirmation of a subscription that this shard may not have had in time. */
  isLate = false;
  /** The checkpoint after the last change of the subscriptions. */
  latest: Checkpoint;
  /** The first checkpoint of the current lane. It replaces those of earlier lanes. */
  private first: Checkpoint;
  /** For each lane, its last checkpoint that was not reached before later messages of other shards were delivered. */
  private readonly overtaken = new Map<ShardConnection, Checkpoint>();
  /** The last SESSION CHECKPOINT, unless it has failed. */
  private pendingCheckpoint: { readonly link: ServerLink; readonly number: number } | null = null;

  constructor(
    public lane: ShardConnection,
    private readonly wanted: Subscriptions,
  ) {
    this.lossCount = lane.shard.lossCount;
    this.first = this.latest = this.alignSubscriptions();
  }

  get shard(): Shard {
    return this.lane.shard;
  }

  /** Whether the shard has confirmed each of the client's subscriptions. */
  get isComplete(): boolean {
    const { subscriptions } = this.lane.state;
    return FAMILIES.every((family) => subscriptions[family].size === this.wanted[family].size);
  }

  /** Whether a message that arrives now may be older than one that the client has from another shard. */
  get isOvertaken(): boolean {
    if (this.overtaken.size === 0) return false;
    for (const checkpoint of this.overtaken.values()) if (!this.hasReached(checkpoint)) return true;
    this.overtaken.clear();
    return false;
  }

  /** Records that a message which follows this checkpoint was delivered before the checkpoint was reached. */
  overtake(checkpoint: Checkpoint): void {
    if (!this.hasReached(checkpoint) && !this.isOvertakenAt(checkpoint))
      this.overtaken.set(checkpoint.lane, checkpoint);
  }

  isOvertakenAt({ lane, number }: Checkpoint): boolean {
    return (this.overtaken.get(lane)?.number ?? -1) >= number;
  }

  /** Moves the feed to a new lane, which resumes with the subscriptions that the position refers to. */
  continueOn(lane: ShardConnection): void {
    const { messagePosition, subscriptions } = this.lane.state;
    lane.state.messagePosition = messagePosition;
    for (const family of FAMILIES)
      for (const name of subscriptions[family]) lane.state.subscriptions[family].add(name);
    this.lane = lane;
    this.first = this.latest = this.alignSubscriptions();
  }

  change(args: readonly string[]): void {
    if (!this.lane.isClosed) this.lane.sendCommand(null, commandOf(args, Kind.Subscription));
    this.latest = this.pointAtEnd();
  }

  checkpoint(): Checkpoint {
    const { lane } = this;
    // A checkpoint needs a later reply, and any unsent command provides one.
    if (!lane.isClosed && !lane.hasUnsentCommands) lane.sendCommand(null, PING);
    return this.pointAtEnd();
  }

  hasReached(checkpoint: Checkpoint): boolean {
    const { lane } = this;
    if (checkpoint.lane !== lane) return this.hasReached(this.first);
    return (
      lane.repliedCount >= checkpoint.count ||
      (lane.state.messagePosition?.confirmedCheckpoint ?? 0) >= checkpoint.number
    );
  }

  /** A PING waits behind a blocked command, but messages do not. So the control connection requests a checkpoint notice among them. */
  bypassBlockedCommand(mark: string): void {
    const { lane, pendingCheckpoint } = this;
    const { messagePosition } = lane.state;
    if (
      messagePosition === null ||
      messagePosition.confirmedCheckpoint >= messagePosition.lastCheckpoint ||
      !lane.isBlocked
    )
      return;
    const link = lane.upstream.usableLink?.link;
    const number = messagePosition.lastCheckpoint;
    if (link === undefined || (pendingCheckpoint?.link === link && pendingCheckpoint.number === number))
      return;
    this.pendingCheckpoint = { link, number };
    link.server.request(['SESSION', 'CHECKPOINT', String(link.clientId), mark, String(number)], (reply) => {
      // The client's next tick retries.
      if (reply !== 'OK') this.pendingCheckpoint = null;
    });
  }

  private pointAtEnd(): Checkpoint {
    const { lane } = this;
    const { messagePosition } = lane.state;
    const number = messagePosition === null ? Infinity : ++messagePosition.lastCheckpoint;
    return { feed: this, lane, count: lane.isClosed ? Infinity : lane.commandCount, number };
  }

  private alignSubscriptions(): Checkpoint {
    for (const family of FAMILIES) {
      const present = this.lane.state.subscriptions[family];
      const missing = without(this.wanted[family], present);
      const surplus = without(present, this.wanted[family]);
      if (missing.length > 0) this.change([family, ...missing]);
      if (surplus.length > 0) this.change([opposite(family), ...surplus]);
    }
    return this.checkpoint();
  }
}

export function opposite(family: SubscribeCommand): string {
  return family.replace('subscribe', 'unsubscribe');
}

function without(names: BytesSet, others: BytesSet): string[] {
  return [...names].filter((name) => !others.has(name));
}
