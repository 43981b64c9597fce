/** A transaction of MULTI: the queued commands of a client, as bytes. */
import { CommandWriter } from '../../../base/resp/command-writer.js';
import { parseSafeInteger } from '../../../base/resp/numbers.js';
import { Request } from '../../../base/resp/request.js';
import type { HeldRange } from '../../../base/resp/shared-buffer.js';
import { END_BYTES, mixBytes } from './command-digest.js';
import type { Command } from './command.js';

/** The buffers of ended transactions, because a new one costs more than a short transaction. */
const freeWriters: CommandWriter[] = [];
const MAX_FREE_WRITERS = 16;

export class Transaction {
  readonly commands: Command[] = [];
  /** Whether a command was refused while queueing, so that EXEC replies EXECABORT. */
  failed = false;
  /** Whether any queued command changes keys, and whether any does so or may replicate. */
  writesKeys = false;
  hasWrites = false;
  /** Whether any queued command may need more memory. */
  hasMemoryConsumers = false;
  /** Whether all queued commands may run on a replica without a link to its master, and while a dataset is loaded. */
  allowedWhenStale = true;
  allowedWhileLoading = true;
  /** Whether the reply to any queued command reveals something of the dataset. */
  revealsData = false;
  /** Bytes of the queued arguments, for `multi-mem` of CLIENT LIST. */
  queuedBytes = 0;
  /** The argument of the last queued SELECT, in whose database the next command will run. */
  selectedDatabase: number | null = null;

  private readonly writer = freeWriters.pop() ?? new CommandWriter();
  private readonly starts: number[] = [];
  private readonly request = new Request();
  /** The large commands by their index. They stay in their buffers, and the writer has only their two ends, for the digest. */
  private held: Map<number, HeldRange> | null = null;
  private omittedBytes = 0;

  add(command: Command, request: Request): void {
    this.commands.push(command);
    this.starts.push(this.writer.length);
    this.keep(request);
    const judged = command.effectiveCommand(request);
    if (judged.isWrite) this.writesKeys = true;
    if (judged.isWrite || judged.mayReplicate) this.hasWrites = true;
    if (judged.deniedWhenOutOfMemory) this.hasMemoryConsumers = true;
    if (!judged.allowedWhenStale) this.allowedWhenStale = false;
    if (!judged.allowedWhileLoading) this.allowedWhileLoading = false;
    if (command.revealsData) this.revealsData = true;
    if (command.name === 'select') this.selectedDatabase = parseSafeInteger(request.text(1));
    this.queuedBytes += request.argumentBytes;
  }

  /** The arguments of a queued command. They are valid until the next call. */
  requestAt(index: number): Request {
    const { request } = this;
    const held = this.held?.get(index);
    if (held === undefined) return this.writer.locate(request, this.starts[index]);
    if (!request.locate(held.shared.bytes, held.start, held.end))
      throw new Error('transaction: a queued command has changed');
    request.shareIn(held.shared);
    return request;
  }

  digest(seed: number): number {
    return mixBytes(seed, this.writer.buffer, 0, this.writer.length, this.writer.length + this.omittedBytes);
  }

  /** Called at most once, when the queue is not needed any more. Another transaction gets the buffer. */
  release(): void {
    this.request.clear();
    if (this.held !== null) for (const { shared } of this.held.values()) shared.release();
    if (freeWriters.length < MAX_FREE_WRITERS) freeWriters.push(this.writer.clear());
  }

  private keep({ buffer, start, end, shared }: Request): void {
    if (shared === null || end - start <= 2 * END_BYTES) {
      this.writer.raw(buffer, start, end);
      return;
    }
    (this.held ??= new Map()).set(this.commands.length - 1, { shared: shared.hold(), start, end });
    this.writer.raw(buffer, start, start + END_BYTES).raw(buffer, end - END_BYTES, end);
    this.omittedBytes += end - start - 2 * END_BYTES;
  }
}
