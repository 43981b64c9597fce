/** A transaction of MULTI: the queued commands of a client. */
import type { Command } from './command.js';

export interface QueuedCommand {
  readonly command: Command;
  readonly args: string[];
}

export class Transaction {
  readonly queue: QueuedCommand[] = [];
  /** A command was refused while queueing, so EXEC replies EXECABORT. */
  failed = false;
  /** Whether any queued command writes or may replicate. */
  hasWrites = false;
  /** Whether any queued command may need more memory. */
  hasMemoryConsumers = false;
  /** Whether all queued commands may run on a replica without a link to its master, and while a dataset is loaded. */
  allowedWhenStale = true;
  allowedWhileLoading = true;
  /** Whether the reply to any queued command tells of the dataset. */
  tellsOfData = false;
  /** Bytes of the queued arguments, for `multi-mem` of CLIENT LIST. */
  queuedBytes = 0;

  add(command: Command, args: string[]): void {
    this.queue.push({ command, args });
    const judged = command.effectiveCommand(args);
    if (judged.isWrite || judged.mayReplicate) this.hasWrites = true;
    if (judged.deniedWhenOutOfMemory) this.hasMemoryConsumers = true;
    if (!judged.allowedWhenStale) this.allowedWhenStale = false;
    if (!judged.allowedWhileLoading) this.allowedWhileLoading = false;
    if (command.tellsOfData) this.tellsOfData = true;
    for (const arg of args) this.queuedBytes += arg.length;
  }
}
