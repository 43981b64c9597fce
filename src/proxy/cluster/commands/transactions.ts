/**
 * A client's transaction and its WATCH. The proxy collects the commands, and sends them with EXEC as one part, so that a redirection moves
 * all of them. The first key fixes the slot.
 */
import { keySlot } from '../../../base/resp/key-slot.js';
import { releaseAll, type SharedBuffer } from '../../../base/resp/shared-buffer.js';
import { Kind } from '../../commands/kinds.js';
import { pooledCopy } from '../../framing/buffer-pool.js';
import { errorTextOf, isErrorReply } from '../../framing/reply-scanner.js';
import { errorReply, OK, QUEUED, TRANSACTION_FAILED, transactionFailedFor } from '../../proxy-replies.js';
import type { ShardConnection } from '../lanes/shard-connection.js';
import {
  ANY_SHARD,
  commandOf,
  ConcurrencyClass,
  MESSAGE_SHARD,
  Part,
  type PartCommand,
} from '../order/command-part.js';
import type { MultiStepCommand, RoutingContext } from './multi-step-command.js';
import { NO_SLOT } from './command-slot.js';
import { CROSS_SLOT, nullReply, withHint } from './replies.js';

const MULTI = commandOf(['MULTI'], Kind.Multi);
const EXEC = commandOf(['EXEC'], Kind.Exec);
const UNWATCH = commandOf(['UNWATCH'], Kind.Unwatch);
const TOO_LARGE = errorReply("ERR The transaction is larger than the proxy's limit for one client");
const REDIRECTED = /^(?:MOVED|ASK|TRYAGAIN|CLUSTERDOWN) /;
/** The estimated memory overhead of one queued command. */
const OVERHEAD_BYTES = 128;

interface OpenTransaction {
  /** The transaction's commands, starting with MULTI. */
  readonly commands: PartCommand[];
  /**
   * The commands without a reply so far: their numbers, by position in the transaction. They get the server's replies if EXEC arrives with
   * them.
   */
  readonly awaitingReply: Map<number, number>;
  /** The buffers of large commands and replies. */
  readonly holds: SharedBuffer[];
  slot: number;
  sizeBytes: number;
  hasFailed: boolean;
}

interface Watch {
  readonly slot: number;
  readonly lanes: Set<ShardConnection>;
  readonly usedAsking: boolean;
  /** Why EXEC must not run; null if it may. */
  verdict: 'changed' | 'several slots' | null;
}

export class Transactions {
  /** Whether a server has accepted a MULTI from the current user. After a refused MULTI the commands would run one by one. */
  isPermitted = false;
  private open: OpenTransaction | null = null;
  private watch: Watch | null = null;

  constructor(private readonly routing: RoutingContext) {}

  get isOpen(): boolean {
    return this.open !== null;
  }

  get sizeBytes(): number {
    return this.open?.sizeBytes ?? 0;
  }

  get isWatching(): boolean {
    return this.watch !== null;
  }

  /** @param number the command number of MULTI; null if it has been answered already */
  begin(number: number | null): void {
    const awaitingReply = new Map(number === null ? [] : [[0, number]]);
    this.open = {
      commands: [MULTI],
      awaitingReply,
      holds: [],
      slot: this.watch?.slot ?? NO_SLOT,
      sizeBytes: 0,
      hasFailed: false,
    };
  }

  /** Checks a user's permission with an empty transaction before its first real one. */
  beginFirst(job: MultiStepCommand): void {
    const onReplies = ([reply]: readonly Buffer[]): void => {
      this.isPermitted = !isErrorReply(reply);
      if (this.isPermitted) this.begin(null);
      else if (errorTextOf(reply).startsWith('MASTERDOWN ')) this.fail();
      job.end(this.isOpen ? OK : reply);
    };
    const part = new Part(job.number, ANY_SHARD, ConcurrencyClass.Job, {
      commands: [MULTI, EXEC],
      onReplies,
    });
    part.isMovable = true;
    this.routing.dispatcher.submit(part);
  }

  /** Keeps a copy of the command. */
  add(number: number, { bytes, kind }: PartCommand, slot: number): void {
    const { open, routing } = this;
    const { memory, oversized } = routing.context;
    if (open === null) return;
    if (slot !== NO_SLOT && open.slot !== NO_SLOT && slot !== open.slot)
      return this.refuse(number, CROSS_SLOT);
    if (open.hasFailed) return routing.replies.reply(number, QUEUED);
    const sizeBytes = bytes.length + OVERHEAD_BYTES;
    if (open.sizeBytes + sizeBytes > oversized.limitBytes) return this.refuse(number, TOO_LARGE);
    if (slot !== NO_SLOT) open.slot = slot;
    open.sizeBytes += sizeBytes;
    memory.usedBytes += sizeBytes;
    open.awaitingReply.set(open.commands.length, number);
    open.commands.push({ bytes: pooledCopy(memory.pool, [bytes], open.holds), kind });
  }

  /** Answers a command of the transaction with an error, which makes EXEC fail. */
  refuse(number: number, error: Buffer): void {
    this.fail();
    this.routing.replies.reply(number, error);
  }

  /** Replies QUEUED to the commands so far, because the client waits for that before it sends EXEC. */
  replyQueued(): void {
    if (this.open === null) return;
    const { awaitingReply } = this.open;
    for (const [position, number] of awaitingReply)
      this.routing.replies.reply(number, position === 0 ? OK : QUEUED);
    awaitingReply.clear();
  }

  execute(number: number): void {
    const { open, watch, routing } = this;
    if (open === null) return;
    const changed = nullReply(routing.lanes.identity.protocol, '*');
    if (open.hasFailed) return this.discard(number, TRANSACTION_FAILED);
    if (watch?.verdict === 'several slots') return this.discard(number, transactionFailedFor(CROSS_SLOT));
    const [lane] = watch?.lanes ?? [];
    if (watch !== null && (watch.verdict !== null || watch.lanes.size > 1))
      return this.discard(number, changed);
    const onReplies = (replies: readonly Buffer[], replyingLane: ShardConnection | null): void => {
      // Only a part for a fixed shard sees its redirection as a reply.
      const isMoved = replyingLane === null && REDIRECTED.test(errorTextOf(replies[0]));
      for (const [position, own] of open.awaitingReply) {
        const reply = replyingLane === null ? (position === 0 ? OK : QUEUED) : withHint(replies[position]);
        routing.replies.reply(own, reply);
      }
      routing.replies.reply(number, isMoved ? changed : execReplyOf(open, replies, replyingLane !== null));
      releaseAll(open.holds);
    };
    const slot = open.slot === NO_SLOT ? MESSAGE_SHARD : open.slot;
    const commands = [...open.commands, EXEC];
    const publishes = commands.some(({ kind }) => kind === Kind.Publish);
    const concurrencyClass =
      watch !== null || publishes || slot < 0 ? ConcurrencyClass.None : ConcurrencyClass.Slots;
    const part = new Part(number, slot, concurrencyClass, { commands, holds: open.holds, onReplies });
    if (watch !== null) part.shard = lane.shard;
    if (watch?.usedAsking === true) part.importer = lane.shard;
    this.watch = null;
    this.close();
    routing.dispatcher.submit(part);
  }

  discard(number: number, reply: Buffer): void {
    this.replyQueued();
    this.free();
    this.unwatch();
    this.routing.replies.reply(number, reply);
  }

  watchKeys(job: MultiStepCommand): void {
    const slots = new Set(job.args.slice(1).map(keySlot));
    const [slot = ANY_SHARD] = slots;
    if (this.watch !== null && slot >= 0) slots.add(this.watch.slot);
    if (slots.size > 1) {
      // Keep a watch, because a client that has not waited for this reply must not get an unprotected transaction.
      this.watch ??= { slot, lanes: new Set(), usedAsking: false, verdict: null };
      this.watch.verdict = 'several slots';
      return job.end(CROSS_SLOT);
    }
    job.requestOne(slot, false, ({ reply, lane, usedAsking }) => {
      if (lane !== null && isErrorReply(reply)) return job.end(reply);
      const watch = (this.watch ??= { slot, lanes: new Set(), usedAsking, verdict: null });
      if (lane === null) watch.verdict ??= 'changed';
      else watch.lanes.add(lane);
      job.end(OK);
    });
  }

  unwatch(): void {
    for (const lane of this.watch?.lanes ?? []) lane.sendCommand(null, UNWATCH);
    this.watch = null;
  }

  onLaneClosed(lane: ShardConnection): void {
    const { watch } = this;
    if (watch?.lanes.delete(lane) === true) watch.verdict ??= 'changed';
  }

  free(): void {
    if (this.open !== null) releaseAll(this.open.holds);
    this.close();
  }

  private close(): void {
    this.routing.context.memory.usedBytes -= this.sizeBytes;
    this.open = null;
  }

  private fail(): void {
    if (this.open === null) this.begin(null);
    if (this.open !== null) this.open.hasFailed = true;
  }
}

/** If the server has refused a command to which the proxy replied QUEUED, the reply to EXEC gives the reason. */
function execReplyOf(
  { awaitingReply }: OpenTransaction,
  replies: readonly Buffer[],
  isFromServer: boolean,
): Buffer {
  const reply = replies[replies.length - 1];
  if (!isFromServer) return transactionFailedFor(reply);
  const hidden = replies
    .slice(0, -1)
    .find((each, position) => isErrorReply(each) && !awaitingReply.has(position));
  if (hidden === undefined || !reply.equals(TRANSACTION_FAILED)) return withHint(reply);
  const reason = withHint(hidden).latin1Slice().slice(1, -2).replace(/^ERR /, '');
  return errorReply(`EXECABORT Transaction discarded because of: ${reason}`);
}
