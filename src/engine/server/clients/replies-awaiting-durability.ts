/**
 * Replies that wait until the writes they depend on are safe: on disk (`appendfsync always`), and in a durable group on enough replicas.
 *
 * One watermark for each condition applies to all clients: while any write is not safe, all new replies wait, because a reader may have
 * seen that write. Only a durable master can exempt a read ({@link ReplicaConfirmation.isConfirmedRead}). The replies of a client keep
 * their order. Replies for a position that is never reached are never sent.
 */
import { Deque } from '../../../data/keyspace/store/deque.js';
import type { Request } from '../../../base/resp/request.js';
import { releaseAll, type SharedBuffer } from '../../../base/resp/shared-buffer.js';
import type { Command } from '../dispatch/command.js';
import type { Client } from './client.js';

/**
 * The confirmations of a durable group's replicas to this master. Times are those of the monotonic clock, offsets
 * those of the replication stream.
 */
export interface ReplicaConfirmation {
  readonly nowMs: number;
  /** Replies that are produced now depend on nothing after this offset. */
  readonly requiredOffset: number;
  /** Enough replicas have the stream up to this offset. */
  readonly reachedOffset: number;
  /** Enough replicas have confirmed that this server was their master at this time. */
  readonly confirmedMs: number;
  /** Whether the replicas have promised that this server is still their master (a lease). */
  readonly isStillMaster: boolean;
  /** Called when a reply needs a confirmation: it is waiting, or {@link isStillMaster} will expire soon. */
  onConfirmationNeeded(): void;
  /** Whether the read that has just run is known to have seen no unconfirmed write. */
  isConfirmedRead(client: Client, command: Command, request: Request): boolean;
}

/** The offset of a reply that waits only for the AOF, such as that to a replica's handshake, on which confirmations depend. */
const AOF_ONLY = -1;

interface Held {
  readonly client: Client;
  pieces: readonly Buffer[];
  /** The shared buffers among the pieces. */
  readonly holds: SharedBuffer[] | null;
  bytes: number;
  /** The AOF position that the reply waits for, in bytes. */
  readonly position: number;
  /** The replication offset that the reply waits for; {@link AOF_ONLY} if it was produced without durable mode. */
  readonly offset: number;
  sinceMs: number;
}

export class RepliesAwaitingDurability {
  /** True while {@link mustHold} decides about new output. */
  isHolding = false;
  /** In a durable group, dispatch counts the bytes of replies that reveal nothing of the dataset. Those replies do not wait. */
  sparesPlainReplies = false;
  private required = 0;
  private reached = 0;
  private replicas: ReplicaConfirmation | null = null;
  private readonly queue = new Deque<Held>();
  /** The last held replies of the clients whose replies all date from before durable mode. */
  private readonly earlier = new Map<Client, Held>();

  get awaitsAof(): boolean {
    return this.reached < this.required;
  }

  get isEmpty(): boolean {
    return this.queue.length === 0;
  }

  /** Since when the first reply has waited, on the monotonic clock. Only for replies that wait for replicas. */
  get oldestMs(): number {
    return this.isEmpty ? Infinity : this.queue.at(0).sinceMs;
  }

  hasSynced(position: number): boolean {
    return this.reached >= position;
  }

  isConfirmedRead(client: Client, command: Command, request: Request): boolean {
    return this.replicas !== null && this.replicas.isConfirmedRead(client, command, request);
  }

  /** Holds all replies from now on until the AOF is durable up to this position. */
  waitFor(position: number): void {
    this.required = position;
    this.isHolding = this.awaitsAof || this.replicas !== null;
  }

  /** Holds this client's current reply too, because it guarantees that the AOF is durable. */
  includeReplyOf(client: Client): void {
    client.requiredAofPosition = this.required;
  }

  /** Called when the AOF is durable up to this position. Writes the replies that waited for it. */
  advance(position: number): void {
    this.reached = Math.max(this.reached, position);
    // In a durable group the replies are written at the end of the turn, when the clock has been read.
    if (this.replicas === null) this.release();
  }

  /**
   * Writes the replies whose conditions hold. A master of a durable group calls it at the end of each turn.
   * @param replicas null: replies do not wait for replicas
   */
  update(replicas: ReplicaConfirmation | null): void {
    if (this.replicas === null && replicas !== null) this.restartWaits(replicas.nowMs);
    this.replicas = replicas;
    this.release();
  }

  mustHold(client: Client): boolean {
    const { replicas } = this;
    const { pendingBytes } = client.reply;
    if (client.heldBytes > 0) return true;
    if (replicas === null) return pendingBytes > 0 && !client.skipsAofWait;
    const isPlain = pendingBytes === client.plainReplyBytes;
    if (!isPlain || client.needsLease) {
      replicas.onConfirmationNeeded();
      if (!replicas.isStillMaster) return true;
    }
    if (isPlain) return this.awaitsAof && client.requiredAofPosition > this.reached;
    return this.awaitsAof || replicas.reachedOffset < replicas.requiredOffset;
  }

  hold(client: Client): void {
    const bytes = client.reply.pendingBytes;
    if (bytes === 0) return;
    const { replicas } = this;
    const isPlain = bytes === client.plainReplyBytes && !client.needsLease;
    const needsOnlyAof = isPlain && client.heldBytes === 0;
    client.heldBytes += bytes;
    client.plainReplyBytes = 0;
    client.needsLease = false;
    if (this.earlier.size > 0 && this.joinsEarlier(client, isPlain)) return;
    this.queue.pushBack({
      client,
      holds: client.reply.takeHolds(),
      pieces: client.reply.take(),
      bytes,
      position: this.required,
      offset: replicas === null || needsOnlyAof ? AOF_ONLY : replicas.requiredOffset,
      sinceMs: replicas === null ? 0 : replicas.nowMs,
    });
  }

  /** Closes the connections of the clients whose replies have waited since this time or longer, with an error. */
  drop(errorText: string, sinceMs = Infinity): void {
    while (this.oldestMs <= sinceMs && !this.isEmpty) {
      const { client, holds } = this.takeFirst();
      if (holds !== null) releaseAll(holds);
      client.closeWithError(errorText);
    }
  }

  /** Restarts the timeouts of replies that have so far waited only for the AOF, which has no time limit. */
  private restartWaits(nowMs: number): void {
    for (let i = 0; i < this.queue.length; i++) {
      const held = this.queue.at(i);
      held.sinceMs = nowMs;
      this.earlier.set(held.client, held);
    }
  }

  /** A reply without data waits no longer than the one before it. */
  private joinsEarlier(client: Client, isPlain: boolean): boolean {
    const held = this.earlier.get(client);
    if (held === undefined || !isPlain) {
      this.earlier.delete(client);
      return false;
    }
    held.bytes += client.reply.pendingBytes;
    held.pieces = held.pieces.concat(client.reply.take());
    return true;
  }

  private takeFirst(): Held {
    const held = this.queue.at(0);
    this.queue.popFront();
    if (this.earlier.size > 0 && this.earlier.get(held.client) === held) this.earlier.delete(held.client);
    return held;
  }

  private release(): void {
    const { queue, replicas } = this;
    while (queue.length > 0 && this.isReady(queue.at(0))) {
      const held = this.takeFirst();
      held.client.release(held.pieces, held.holds, held.bytes);
    }
    this.isHolding = this.awaitsAof || replicas !== null;
  }

  private isReady({ position, offset, sinceMs }: Held): boolean {
    const { replicas } = this;
    if (position > this.reached) return false;
    if (replicas === null || offset === AOF_ONLY) return true;
    return offset <= replicas.reachedOffset && (replicas.isStillMaster || sinceMs <= replicas.confirmedMs);
  }
}
