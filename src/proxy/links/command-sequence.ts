/**
 * The sequence numbers of the commands in one session, as the master counts them: those of the client and those of the proxy itself.
 * Only `LinkWriter` adds to it. It outlives its link, because the next master reports the outcome by these numbers.
 *
 * The client's commands in a session are consecutive in its queue, so only the proxy's own commands need an entry.
 */
import { NO_TAG, tagOf } from '../../base/resp/reply-tags.js';
import type { CommandQueue } from '../state/command-queue.js';

export interface InternalCommand {
  /** How many of the client's commands precede this one in the session. */
  readonly clientCount: number;
  readonly tag: number;
}

export interface PendingCommand {
  readonly isInternal: boolean;
  readonly tag: number;
}

export class CommandSequence {
  /** The sequence number of the last command that was sent. */
  last = 0;
  /** The number in the queue of the client's first command. It is set when the session has opened. */
  firstInQueue = 0;
  private clientCount = 0;
  /** The proxy's internal commands after the last command with a reply, oldest first. */
  private readonly internalCommands: InternalCommand[] = [];
  /** The lengths of the commands that were sent in another form, by their numbers in the queue. */
  private rewrittenBytes: Map<number, number> | null = null;

  constructor(private readonly queue: CommandQueue) {}

  /** The session has the client's commands before this number in the queue. */
  get sentEnd(): number {
    return this.firstInQueue + this.clientCount;
  }

  /** All commands up to this sequence number have their replies. */
  get lastReplied(): number {
    const { repliedCount } = this;
    return this.last - (this.clientCount - repliedCount) - this.countInternalAfter(repliedCount);
  }

  addClientCommands(count: number): void {
    this.clientCount += count;
    this.last += count;
  }

  addRewritten(lengthBytes: number): void {
    const lengths = (this.rewrittenBytes ??= new Map<number, number>());
    for (const number of lengths.keys()) {
      if (number >= this.queue.head) break;
      lengths.delete(number);
    }
    lengths.set(this.sentEnd, lengthBytes);
    this.addClientCommands(1);
  }

  addInternal(lengthBytes: number): InternalCommand {
    const command = { clientCount: this.clientCount, tag: tagOf(++this.last, lengthBytes) };
    this.internalCommands.push(command);
    return command;
  }

  /** The command's entry stays if an earlier client command was refused, because that one still awaits a reply. */
  onInternalReplied(command: InternalCommand): void {
    if (command === this.internalCommands[0] && command.clientCount <= this.repliedCount)
      this.internalCommands.shift();
  }

  /** The tag for the reply to a client's command; {@link NO_TAG} if the session does not have the command. */
  expectedTag(numberInQueue: number): number {
    const count = numberInQueue - this.firstInQueue + 1;
    if (count < 1 || count > this.clientCount) return NO_TAG;
    const lengthBytes = this.rewrittenBytes?.get(numberInQueue) ?? this.queue.lengthOf(numberInQueue);
    return tagOf(this.last - (this.clientCount - count) - this.countInternalAfter(count), lengthBytes);
  }

  /** The commands after {@link lastReplied}, in the order in which they were sent. */
  awaitingReply(): PendingCommand[] {
    const { internalCommands, repliedCount } = this;
    const commands: PendingCommand[] = [];
    let next = internalCommands.length - this.countInternalAfter(repliedCount);
    for (let count = repliedCount; count <= this.clientCount; count++) {
      while (internalCommands.at(next)?.clientCount === count)
        commands.push({ isInternal: true, tag: internalCommands[next++].tag });
      if (count < this.clientCount)
        commands.push({ isInternal: false, tag: this.expectedTag(this.firstInQueue + count) });
    }
    return commands;
  }

  private get repliedCount(): number {
    return Math.min(Math.max(0, this.queue.head - this.firstInQueue), this.clientCount);
  }

  /** Counts the entries that follow the first `clientCount` commands of the client. */
  private countInternalAfter(clientCount: number): number {
    const { internalCommands } = this;
    let first = internalCommands.length;
    while (first > 0 && internalCommands[first - 1].clientCount >= clientCount) first--;
    return internalCommands.length - first;
  }
}
