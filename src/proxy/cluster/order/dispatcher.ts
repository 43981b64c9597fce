/**
 * Sends a client's parts to its lanes, so that they run in order within each slot.
 *
 * Parts are sent in order. After a redirection or a change of the map, nothing is sent until all parts in flight have their replies, and
 * the redirected parts then go first. This wait costs the client nothing, because its replies come in order anyway.
 *
 * A part with ASKING is sent alone.
 */
import type { Timer } from '../../../base/platform/platform.js';
import { encodeCommand } from '../../../base/resp/command-writer.js';
import { Effect, effectOf, isBlocking, Kind } from '../../commands/kinds.js';
import { hasOpenEnd } from '../../commands/xread-special-ids.js';
import { withRemainingTimeout } from '../../commands/timeouts.js';
import type { ProxyContext } from '../../context.js';
import { argumentsOf } from '../../framing/command-scanner.js';
import { errorReply, noMaster, STREAM_END_LOST } from '../../proxy-replies.js';
import type { CommandQueue } from '../../state/command-queue.js';
import type { ShardConnection } from '../lanes/shard-connection.js';
import type { ShardConnections } from '../lanes/shard-connections.js';
import { digestIn, loadScript } from '../lanes/script-preloading.js';
import type { ShardMap } from '../map/shard-map.js';
import type { Shard } from '../map/shard.js';
import { Fifo } from './fifo.js';
import { ANY_SHARD, commandOf, ConcurrencyClass, MESSAGE_SHARD, type Part } from './command-part.js';
import { expiredReply, type Redirection } from './redirections.js';
import type { ReplyOrder } from './reply-order.js';

/** How many attempts follow a redirection immediately, and the maximum delay before later ones. */
const QUICK_ATTEMPTS = 3;
export const MAX_DELAY_MS = 50;
const MIN_BLOCKED_MS = 500;
const AVOIDED_MS = 1000;
/** ASKING applies to the next command, as CLIENT CACHING does, so it has the same kind and the proxy puts nothing between them. */
const ASKING = commandOf(['ASKING'], Kind.Caching);

export class Dispatcher {
  private readonly waiting = new Fifo<Part>();
  private redirected: Part[] = [];
  private inFlight = 0;
  private sequence = 0;
  /**
   * How many parts may be in flight. A redirection wastes all later ones, so it shrinks the window to one, and each reply grows it by one.
   */
  private window: number;
  /** The concurrency class of the parts in flight, the map version that routed them, and the message shard that they used. */
  private concurrencyClass = ConcurrencyClass.None;
  private version = 0;
  private messageShard: Shard | null = null;
  /** The number of consecutive redirections, and when the first came or the wait for a shard began. */
  private attempts = 0;
  private retryingSinceMs: number | null = null;
  private mustOpenFences = false;
  private mustBackOff = false;
  /** When the last blocking command was sent. */
  private sentAtMs = 0;
  private backoff: Timer | null = null;

  /**
   * @param spread chooses among the shards when any will do
   * @param advance called after a wait
   */
  constructor(
    private readonly context: ProxyContext,
    private readonly map: ShardMap,
    private readonly queue: CommandQueue,
    private readonly lanes: ShardConnections,
    private readonly replies: ReplyOrder,
    private readonly spread: number,
    private readonly advance: () => void,
  ) {
    this.window = context.knobs.proxyClusterWindow;
  }

  /** Whether another part could be sent immediately. */
  get isFlowing(): boolean {
    return this.waiting.length === 0 && this.redirected.length === 0;
  }

  get isIdle(): boolean {
    return this.inFlight === 0 && this.isFlowing;
  }

  /** Whether the client's oldest command needs only the replies that are on their way for it. */
  get isOldestInFlight(): boolean {
    return this.redirected.length === 0 && (this.isFlowing || this.waiting.at(0).number > this.queue.head);
  }

  /** Whether the client waits for something that may never come: an element, or a shard. */
  get isBlocked(): boolean {
    if (this.backoff !== null && this.attempts === 0) return true;
    return this.lanes.all.some(
      ({ isEmpty, upstream }) =>
        !isEmpty && (upstream.hasNoServer || (upstream.activeLink?.sender.blockedKind ?? null) !== null),
    );
  }

  /** Queues a part, which {@link pump} sends. */
  submit(part: Part): void {
    part.sequence = this.sequence++;
    this.waiting.push(part);
  }

  pump(): void {
    const { waiting } = this;
    if (this.redirected.length > 0) {
      if (this.inFlight > 0) return;
      this.requeue();
    }
    while (waiting.length > 0 && this.backoff === null && this.trySend(waiting.at(0))) waiting.shift();
  }

  onReplied(): void {
    this.inFlight--;
    if (this.window < this.context.knobs.proxyClusterWindow) this.window++;
    if (this.redirected.length === 0) this.resetRetries();
  }

  onRedirected(part: Part, lane: ShardConnection, redirection: Redirection): void {
    const { kind, text, slot, address } = redirection;
    const { map } = this;
    const source = lane.shard;
    this.inFlight--;
    this.mustOpenFences = true;
    if (part.shard !== null) return this.replyWithError(part, errorReply(text));
    if (part.replacement !== null && hasOpenEnd(argumentsOf(part.replacement)))
      return this.replyWithError(part, STREAM_END_LOST);
    // A command that has been blocked since the last redirection has not waited for a shard.
    if (part.blockedAtMs !== null && this.nowMs - this.sentAtMs > MIN_BLOCKED_MS) this.resetRetries();
    if (kind !== 'fenced' && this.hasExpired())
      return this.expire(part, expiredReply(redirection, part.usedAsking, this.context.settings.maxWaitMs));
    this.redirected.push(part);
    if (kind === 'fenced') return;
    this.window = 1;
    if (this.redirected.length === 1) this.attempts++;
    if (address === null) {
      this.mustBackOff = true;
      return;
    }
    part.slot = slot;
    if (kind === 'ask') part.importer = map.importerOf(source, slot, address);
    const knowsRoute = part.importer !== null || map.owners.of(slot) !== source;
    const isRepeated = this.attempts > QUICK_ATTEMPTS;
    if (!knowsRoute || isRepeated) map.onRedirection(source, address);
    this.mustBackOff ||= !knowsRoute || isRepeated;
  }

  /** Called when the map has changed. Closes lanes to failed shards if no part has to wait for them. */
  reconcile(): void {
    this.backoff?.cancel();
    this.backoff = null;
    for (const lane of this.lanes.all) {
      const { shard } = lane;
      if ((shard.isAvailable && !shard.isRetired) || shard.isNew) continue;
      const parts = lane.partsInFlight;
      const { owners, messageShard } = this.map;
      const { hasRunNothing, hasSentNothing } = lane;
      const hasOtherRoute = ({ slot, usedAsking }: Part): boolean =>
        slot < 0
          ? hasRunNothing && messageShard !== null
          : hasSentNothing && !usedAsking && owners.of(slot) !== shard;
      const mayLeave = (part: Part): boolean =>
        part.isMovable || (part.shard === null && hasOtherRoute(part));
      if (parts.length === 0 ? shard.slotCount === 0 : parts.every(mayLeave)) this.leave(lane);
    }
  }

  /** Moves away from a shard that refuses connections. Returns false if a part of the lane needs that shard. */
  leavesFullShard(lane: ShardConnection): boolean {
    const leaves = this.avoid(lane.shard) && lane.partsInFlight.every(fitsAnyShard);
    if (leaves) this.leave(lane);
    return leaves;
  }

  /** Requeues a part that a busy shard has refused. Returns false if no other shard can serve it. */
  reroutes(part: Part, lane: ShardConnection): boolean {
    if (!fitsAnyShard(part) || !this.avoid(lane.shard)) return false;
    this.inFlight--;
    this.redirected.push(part);
    return true;
  }

  close(): void {
    this.backoff?.cancel();
    this.waiting.takeAll();
    this.redirected = [];
  }

  /** Returns false if all other shards are avoided too. */
  private avoid(shard: Shard): boolean {
    const { nowMs } = this;
    shard.avoidedUntilMs = nowMs + AVOIDED_MS;
    return this.map.available.some(({ avoidedUntilMs }) => avoidedUntilMs <= nowMs);
  }

  private leave(lane: ShardConnection): void {
    const parts = lane.partsInFlight;
    this.lanes.close(lane);
    this.inFlight -= parts.length;
    for (const part of parts) {
      if (part.shard === null) this.redirected.push(part);
      else part.subrequest?.onReplies([], null);
    }
  }

  private requeue(): void {
    const { waiting } = this;
    const parts = this.redirected.sort((a, b) => a.sequence - b.sequence).concat(waiting.takeAll());
    this.redirected = [];
    for (const part of parts) waiting.push(part);
    if (this.mustBackOff) this.backOffFor(Math.min(MAX_DELAY_MS, 2 ** (this.attempts - 1)));
    this.mustBackOff = false;
  }

  private backOffFor(delayMs: number): void {
    this.backoff = this.context.platform.timers.after(delayMs, () => {
      this.backoff = null;
      this.advance();
    });
  }

  /** The hot path. Returns false if the part has to wait. */
  private trySend(part: Part): boolean {
    const { map, lanes } = this;
    // A part for an importing node is sent alone, because later commands would go to the owner, which would not know if it was refused.
    const concurrencyClass = part.importer === null ? part.concurrencyClass : ConcurrencyClass.None;
    if (this.inFlight === 0) {
      this.begin(concurrencyClass);
    } else if (
      concurrencyClass !== this.concurrencyClass ||
      concurrencyClass === ConcurrencyClass.None ||
      this.version !== map.version
    ) {
      return false;
    } else if (this.mustOpenFences || (this.inFlight >= this.window && part.shard === null)) {
      return false;
    }
    const { slot } = part;
    const shard = part.shard ?? part.importer ?? (slot >= 0 ? map.owners.of(slot) : this.shardFor(slot));
    if (shard === null) return this.waitForShard(part);
    if (part.isMovable && part.shard !== null && !shard.isAvailable && !shard.isNew) {
      part.subrequest?.onReplies([], null);
      return true;
    }
    const lane = lanes.find(shard) ?? lanes.open(shard);
    const blocksSlot = slot >= 0 && !lane.hasFence;
    if (blocksSlot && lane.busySlots?.has(slot) === true) return false;
    if (!this.write(part, lane)) return false;
    if (slot !== ANY_SHARD) lane.isUsed = true;
    if (blocksSlot) (lane.busySlots ??= new Set()).add(slot);
    lanes.latest = lane;
    this.inFlight++;
    return true;
  }

  private begin(concurrencyClass: ConcurrencyClass): void {
    this.concurrencyClass = concurrencyClass;
    this.version = this.map.version;
    this.messageShard = null;
    if (!this.mustOpenFences) return;
    this.mustOpenFences = false;
    for (const lane of this.lanes.all) lane.openFence();
  }

  private shardFor(slot: number): Shard | null {
    const { map, lanes } = this;
    if (slot === MESSAGE_SHARD)
      return (this.messageShard ??= map.publishShard?.isAvailable === true ? map.publishShard : null);
    const { nowMs } = this;
    const preferred = map.available.filter(
      ({ avoidedUntilMs, server }) => avoidedUntilMs <= nowMs && !server.isBusy,
    );
    const available = preferred.length > 0 ? preferred : map.available;
    const isGood = (lane: ShardConnection | null): boolean => lane !== null && available.includes(lane.shard);
    const lane = isGood(lanes.latest) ? lanes.latest : lanes.all.find(isGood);
    return lane?.shard ?? available.at(this.spread % Math.max(1, available.length)) ?? null;
  }

  /** Returns false if the part calls a script that an earlier part may still be loading. */
  private write(part: Part, lane: ShardConnection): boolean {
    const { queue } = this;
    const { subrequest, number } = part;
    if (subrequest !== null) {
      for (const { bytes } of subrequest.commands)
        if (!this.provideScript(lane, bytes, 0, bytes.length)) return false;
      this.sendAsking(part, lane);
      for (const command of subrequest.commands) {
        recordWrite(lane, command.kind);
        lane.sendCommand(part, command);
      }
      return true;
    }
    const kind = queue.kindOf(number);
    const { buffer } = queue;
    const start = queue.offsetOf(number);
    const end = queue.offsetOf(number + 1);
    if (part.callsScript && !this.provideScript(lane, buffer, start, end)) return false;
    if (part.importer !== null) this.sendAsking(part, lane);
    recordWrite(lane, kind);
    if (isBlocking(kind)) lane.sendCommand(part, { bytes: this.withRemainingTimeoutOf(part), kind });
    else lane.send(part, buffer, start, end, kind);
    return true;
  }

  private provideScript(lane: ShardConnection, bytes: Buffer, start: number, end: number): boolean {
    const digest = digestIn(bytes, start, end);
    return digest === null || loadScript(this.context, lane, digest) || this.inFlight === 0;
  }

  private sendAsking(part: Part, lane: ShardConnection): void {
    if (part.importer !== null) lane.sendCommand(null, ASKING);
    part.usedAsking = part.importer !== null;
    part.importer = null;
  }

  private withRemainingTimeoutOf(part: Part): Buffer {
    const nowMs = (this.sentAtMs = this.nowMs);
    const command = part.replacement ?? this.queue.bytesOf(part.number);
    if (part.blockedAtMs !== null)
      return encodeCommand(withRemainingTimeout(argumentsOf(command), nowMs - part.blockedAtMs));
    part.blockedAtMs = nowMs;
    return command;
  }

  /** Returns true if the part has waited too long, and has been failed with an error. */
  private waitForShard(part: Part): boolean {
    const { map } = this;
    if (!this.hasExpired()) {
      this.backOffFor(MAX_DELAY_MS);
      return false;
    }
    const hasShards = part.slot === ANY_SHARD || part.slot === MESSAGE_SHARD;
    const reason = (hasShards ? map.owners.find(() => true)?.problem : null) ?? map.problem;
    this.expire(part, noMaster(`within ${this.context.settings.maxWaitMs} ms`, reason));
    return true;
  }

  private hasExpired(): boolean {
    const { nowMs } = this;
    return nowMs - (this.retryingSinceMs ??= nowMs) >= this.context.settings.maxWaitMs;
  }

  private expire(part: Part, error: Buffer): void {
    this.context.counters.expiredCommands++;
    this.replyWithError(part, error);
    // The commands that have waited behind the expired part fail with it. Later ones get a new timeout.
    if (this.queue.sent === this.queue.tail && this.waiting.length <= 1) this.resetRetries();
  }

  private resetRetries(): void {
    this.attempts = 0;
    this.retryingSinceMs = null;
  }

  private get nowMs(): number {
    return this.context.platform.clock.monotonicMs();
  }

  private replyWithError({ subrequest, number }: Part, error: Buffer): void {
    if (subrequest === null) return this.replies.reply(number, error);
    subrequest.onReplies(
      subrequest.commands.map(() => error),
      null,
    );
  }
}

function fitsAnyShard({ slot, shard, isMovable }: Part): boolean {
  return slot === ANY_SHARD && shard === null && isMovable;
}

function recordWrite(lane: ShardConnection, kind: Kind): void {
  if (kind === Kind.Read || effectOf(kind) !== Effect.Data) return;
  lane.lossCountAtWrite ??= lane.shard.lossCount;
  lane.confirmedCounts = null;
}
