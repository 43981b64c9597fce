/**
 * Sends the stream in batches to the replicas of a durable group that no reply waits for. To wake a replica for one write costs several
 * times as much as the write, and with `appendfsync always` also an fsync.
 *
 * The replicas that have confirmed the latest write get the next one immediately, and the others are *spare*. A spare replica that confirms
 * a write first replaces a slower one. So a replica that stalls or dies delays replies by one batch at most. The master still replies only
 * when enough replicas have confirmed the write.
 *
 * A large write also reaches the spare replicas later, so that the others have the master's bandwidth until they have confirmed it.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';
import { BATCH_MS } from '../group/master-timings.js';
import type { OutgoingStream } from '../stream/outgoing-stream.js';
import type { Replicas } from './replicas.js';

type ServerParts = Pick<Server, 'heldReplies' | 'knobs' | 'platform' | 'steadyClock' | 'steadyNowMs'>;

/** With fewer turns than this in a batch, its timer costs as much as it saves. */
const MIN_TURNS_PER_BATCH = 4;
/** The replies to a large write go out before the spare replicas get it. */
const AFTER_REPLIES_MS = 1;
/** One in this many large writes goes to all replicas simultaneously, so that a faster replica can replace a slower one. */
const LARGE_WRITES_PER_RACE = 16;

export class ReplicationBatcher {
  /** The batch timer, which runs while the master is busy enough for batches. */
  private timer: Timer | null = null;
  /** The turns that have added to the stream in this interval. */
  private turns = 0;
  private intervalBeganMs = 0;
  /** The end of the stream at the last {@link feed}. */
  private fedOffset = 0;
  private isDue = false;
  /** The timer that runs while the spare replicas are held back from a large write. */
  private headStart: Timer | null = null;
  /** The end offset of the large write that has a head start; Infinity once it is confirmed. */
  private headStartOffset = Infinity;
  private largeWrites = 0;

  constructor(
    private readonly server: ServerParts,
    private readonly stream: OutgoingStream,
    private readonly replicas: Replicas,
  ) {}

  /** Sends the new bytes of this turn to the replicas that need them now. */
  feed(lateReplyMs: number): void {
    const { stream } = this;
    // WAIT, a lease and a membership change need the acknowledgements of control commands.
    const isUrgent = this.isDue || stream.lastControlOffset > this.fedOffset;
    const isLarge = stream.lastLargeOffset > this.fedOffset;
    this.fedOffset = stream.offset;
    this.isDue = false;
    const mayWait = !isUrgent && this.replicas.hasSpare;
    if (mayWait && isLarge && this.headStart === null && ++this.largeWrites % LARGE_WRITES_PER_RACE !== 0)
      this.endHeadStartAfter(BATCH_MS, stream.offset);
    if (mayWait && this.headStart !== null) return this.replicas.feed(Infinity);
    if (mayWait) this.countTurn();
    this.replicas.feed(
      mayWait && this.timer !== null && this.oldestReplyWaitMs <= lateReplyMs
        ? this.server.knobs.streamBatchBytes
        : 0,
    );
  }

  /** Called when replicas have acknowledged. @param reachedOffset the offset that the quorum has confirmed */
  onProgress(reachedOffset: number): void {
    if (reachedOffset >= this.headStartOffset) this.endHeadStartAfter(AFTER_REPLIES_MS, Infinity);
  }

  close(): void {
    this.headStart?.cancel();
    this.stopBatches();
  }

  private stopBatches(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  private endHeadStartAfter(delayMs: number, offset: number): void {
    this.headStart?.cancel();
    this.headStartOffset = offset;
    this.headStart = this.server.platform.timers.after(delayMs, () => {
      this.headStart = null;
      this.headStartOffset = Infinity;
      this.feedSpares();
    });
  }

  private get oldestReplyWaitMs(): number {
    const { heldReplies, steadyClock, steadyNowMs } = this.server;
    return steadyClock.toMonotonic(steadyNowMs) - heldReplies.oldestMs;
  }

  private countTurn(): void {
    this.turns++;
    if (this.timer !== null) return;
    const { steadyNowMs, platform } = this.server;
    if (steadyNowMs - this.intervalBeganMs >= BATCH_MS) {
      this.intervalBeganMs = steadyNowMs;
      this.turns = 1;
    } else if (this.turns > MIN_TURNS_PER_BATCH) {
      this.turns = 0;
      this.timer = platform.timers.every(BATCH_MS, this.endInterval);
    }
  }

  private readonly endInterval = (): void => {
    if (this.turns < MIN_TURNS_PER_BATCH) this.stopBatches();
    this.turns = 0;
    if (this.headStart === null) this.feedSpares();
  };

  private feedSpares(): void {
    // Bytes of an unfinished turn must reach the log first.
    if (this.stream.offset === this.fedOffset) this.replicas.feed(0);
    else this.isDue = true;
  }
}
