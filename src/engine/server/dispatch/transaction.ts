/** A transaction of MULTI: the queued commands of a client, as bytes. */
import { CommandWriter } from '../../../base/resp/command-writer.js';
import { parseSafeInteger } from '../../../base/resp/numbers.js';
import { Request } from '../../../base/resp/request.js';
import { mixBytes } from './command-digest.js';
import type { Command } from './command.js';

/** The buffers of ended transactions, because a new one costs more than a short transaction. */
const freeWriters: CommandWriter[] = [];
const MOST_FREE_WRITERS = 16;

export class Transaction {
  readonly commands: Command[] = [];
  /** A command was refused while queueing, so EXEC replies EXECABORT. */
  failed = false;
  /** Whether any queued command changes keys, and whether any does so or may replicate. */
  writesKeys = false;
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
  /** The argument of the last queued SELECT, in whose database the next command will run. */
  selectedDatabase: number | null = null;

  private readonly writer = freeWriters.pop() ?? new CommandWriter();
  private readonly starts: number[] = [];
  private readonly request = new Request();

  add(command: Command, request: Request): void {
    this.commands.push(command);
    this.starts.push(this.writer.length);
    this.writer.raw(request.buffer, request.start, request.end);
    const judged = command.effectiveCommand(request);
    if (judged.isWrite) this.writesKeys = true;
    if (judged.isWrite || judged.mayReplicate) this.hasWrites = true;
    if (judged.deniedWhenOutOfMemory) this.hasMemoryConsumers = true;
    if (!judged.allowedWhenStale) this.allowedWhenStale = false;
    if (!judged.allowedWhileLoading) this.allowedWhileLoading = false;
    if (command.tellsOfData) this.tellsOfData = true;
    if (command.name === 'select') this.selectedDatabase = parseSafeInteger(request.text(1));
    this.queuedBytes += request.argumentBytes;
  }

  /** The arguments of a queued command. They are valid until the next call. */
  requestAt(index: number): Request {
    return this.writer.locate(this.request, this.starts[index]);
  }

  /** Mixes the queued commands into a digest. */
  digest(seed: number): number {
    return mixBytes(seed, this.writer.buffer, 0, this.writer.length);
  }

  /** Called at most once, when the queue is not needed any more. Another transaction gets the buffer. */
  release(): void {
    this.request.clear();
    if (freeWriters.length < MOST_FREE_WRITERS) freeWriters.push(this.writer.clear());
  }
}
