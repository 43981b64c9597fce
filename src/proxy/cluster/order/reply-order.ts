/** Gives a client the replies of all shards in the order of its commands, and the messages between them. */
import { copyBytes } from '../../../resp/byte-ranges.js';
import type { MemoryAccount } from '../../framing/byte-queue.js';
import type { Output } from '../../framing/output.js';
import type { CommandQueue } from '../../state/command-queue.js';
import { Fifo } from './fifo.js';

interface HeldMessage {
  /** It follows the reply to this command. */
  readonly after: number;
  readonly bytes: Buffer;
}

export class ReplyOrder {
  /** The bytes that wait for an earlier reply. */
  heldBytes = 0;
  /** The commands whose replies are dropped because of CLIENT REPLY. */
  readonly muted = new Set<number>();
  /** The replies from the oldest command on; null for one that has not arrived. */
  private readonly held = new Fifo<Buffer | null>();
  private readonly messages = new Fifo<HeldMessage>();
  /** An invalidation must not pass the reply that it invalidates, nor a message the confirmation of its channel. */
  private lastPromised = -1;

  constructor(
    private readonly queue: CommandQueue,
    private readonly output: Output,
    private readonly memory: MemoryAccount,
  ) {}

  /** The bytes must not change before the output is flushed. */
  reply(number: number, bytes: Buffer, start = 0, end = bytes.length): void {
    const { queue, held } = this;
    if (number !== queue.head) return this.hold(number, bytes, start, end);
    this.deliver(bytes, start, end);
    for (let next; held.length > 0 && (next = held.at(0)) !== null;) {
      this.count(-next.length);
      this.deliver(next, 0, next.length);
    }
  }

  message(bytes: Buffer): void {
    if (this.lastPromised < this.queue.head) return this.output.add(bytes);
    this.messages.push({ after: this.lastPromised, bytes: Buffer.from(bytes) });
    this.count(bytes.length);
  }

  /** The messages from now on follow the reply to this command. */
  holdMessagesFor(number: number): void {
    this.lastPromised = Math.max(this.lastPromised, number);
  }

  free(): void {
    this.count(-this.heldBytes);
  }

  private hold(number: number, bytes: Buffer, start: number, end: number): void {
    const { held } = this;
    const copy = Buffer.allocUnsafe(end - start);
    copyBytes(bytes, start, copy, 0, end - start);
    const index = number - this.queue.head;
    while (held.length <= index) held.push(null);
    held.set(index, copy);
    this.count(end - start);
    if (number > this.lastPromised) this.lastPromised = number;
  }

  private deliver(bytes: Buffer, start: number, end: number): void {
    const { queue, muted, messages, output, held } = this;
    const isMuted = muted.size > 0 && muted.delete(queue.head);
    if (end > start && !isMuted) output.add(bytes, start, end);
    queue.shift();
    if (held.length > 0) held.shift();
    while (messages.length > 0 && messages.at(0).after < queue.head) {
      const message = messages.shift().bytes;
      this.count(-message.length);
      output.add(message);
    }
  }

  private count(bytes: number): void {
    this.heldBytes += bytes;
    this.memory.usedBytes += bytes;
  }
}
