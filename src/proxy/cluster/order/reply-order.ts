/** Gives a client the replies of all shards in the order of its commands, and the messages between them. */
import type { Timer } from '../../../base/platform/platform.js';
import { Kind } from '../../commands/kinds.js';
import type { ProxyContext } from '../../context.js';
import type { Output } from '../../framing/output.js';
import { isErrorReply } from '../../framing/reply-scanner.js';
import type { CommandQueue } from '../../state/command-queue.js';
import { ReplyReorderBuffer } from './reply-reorder-buffer.js';
import { Fifo } from './fifo.js';

/** The first replies of a pipeline wait up to twice this long for those of the other shards, unless they are this large. */
const GATHER_MS = 3;

interface HeldMessage {
  /** The message is delivered after the reply to this command. */
  readonly after: number;
  readonly bytes: Buffer;
}

interface ReplyOrderOwner {
  /** Called after a wait. */
  advance(): void;
  onMismatch(detail: string): void;
}

export class ReplyOrder {
  /** The commands whose replies are dropped because of CLIENT REPLY. Null until there is one. */
  private muted: Set<number> | null = null;
  private readonly early: ReplyReorderBuffer;
  private otherBytes = 0;
  private readonly messages = new Fifo<HeldMessage>();
  /**
   * Messages wait for the reply to this command. An invalidation must not overtake the reply that it invalidates, nor a message the
   * confirmation of its channel.
   */
  private messageBarrier = -1;
  /** The replies to the commands before this number are written together. */
  private pipelineEnd = 0;
  /** Not canceled when its pipeline is answered, because a timer for each pipeline would cost as much as several commands. */
  private gathering: Timer | null = null;
  private timedEnd = 0;
  private readonly endGathering = (): void => {
    this.gathering = null;
    if (this.pipelineEnd === this.timedEnd) this.pipelineEnd = 0;
    this.client.advance();
  };

  constructor(
    private readonly queue: CommandQueue,
    private readonly output: Output,
    private readonly context: ProxyContext,
    private readonly client: ReplyOrderOwner,
  ) {
    this.early = new ReplyReorderBuffer(context.memory);
  }

  /** The bytes that wait for an earlier reply. */
  get heldBytes(): number {
    return this.early.sizeBytes + this.otherBytes;
  }

  /** The bytes must not change before the output is flushed. */
  reply(number: number, bytes: Buffer, start = 0, end = bytes.length): void {
    const { queue, early } = this;
    if (number !== queue.head) {
      // A second reply would stay in the ring, and be given to a later command.
      if (number < queue.head || early.has(number, queue.head))
        return this.client.onMismatch('A command has two replies.');
      early.add(number, queue.head, bytes, start, end);
      return this.holdMessagesFor(number);
    }
    this.deliver(bytes, start, end);
    while (early.take(queue.head)) this.deliver(early.buffer, early.start, early.end);
  }

  mute(number: number): void {
    (this.muted ??= new Set()).add(number);
  }

  message(bytes: Buffer): void {
    if (this.messageBarrier < this.queue.head) return this.output.add(bytes);
    this.messages.push({ after: this.messageBarrier, bytes: Buffer.from(bytes) });
    this.count(bytes.length);
  }

  /** The messages from now on follow the reply to this command. */
  holdMessagesFor(number: number): void {
    this.messageBarrier = Math.max(this.messageBarrier, number);
  }

  /** The queued commands' replies are written together, as one server would do, because a write costs more than routing them. */
  markPipeline(): void {
    this.pipelineEnd = this.queue.tail;
  }

  /** Writes or copies the replies so far. */
  flush(): void {
    const { output } = this;
    if (this.queue.head >= this.pipelineEnd || output.length >= this.context.knobs.proxyGatheredBytes) {
      output.flush();
    } else if (output.length > 0) {
      output.keep();
      if (this.gathering === null) this.limitGathering();
    }
    this.early.onFlushed();
  }

  trim(): void {
    this.early.trim();
  }

  free(): void {
    this.gathering?.cancel();
    this.count(-this.otherBytes);
    this.early.free();
  }

  private limitGathering(): void {
    this.timedEnd = this.pipelineEnd;
    this.gathering = this.context.platform.timers.after(GATHER_MS, this.endGathering);
  }

  private deliver(bytes: Buffer, start: number, end: number): void {
    const { queue, muted, messages, output } = this;
    const isMuted = muted?.delete(queue.head) === true && !this.isConfirmation(bytes, start);
    if (end > start && !isMuted) output.add(bytes, start, end);
    queue.shift();
    while (messages.length > 0 && messages.at(0).after < queue.head) {
      const message = messages.shift().bytes;
      this.count(-message.length);
      output.add(message);
    }
  }

  /** CLIENT REPLY mutes the errors of SUBSCRIBE and its relatives, but not their confirmations. */
  private isConfirmation(bytes: Buffer, start: number): boolean {
    const { queue } = this;
    return queue.kindOf(queue.head) === Kind.Subscription && !isErrorReply(bytes.subarray(start));
  }

  /** Counts the bytes of messages, and of the pieces of a reply that wait for the other pieces. */
  count(bytes: number): void {
    this.otherBytes += bytes;
    this.context.memory.usedBytes += bytes;
  }
}
