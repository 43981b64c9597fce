/**
 * The single point where writes leave the server, for the AOF and for the replicas' stream.
 *
 * An execution unit is a command with all its effects, a whole EXEC, or a script. Its writes are collected as bytes and sent when it ends.
 * A single write is sent as it is; several are sent between MULTI and EXEC. All sinks get the same bytes, unless a command is for one
 * destination only (a published message, redis.set_repl); each sink then gets a unit of its own.
 *
 * Sinks only append to their buffers here. The order in which the buffers are written is that of pre-reply-hooks.ts.
 */
import { withView } from '../../../base/resp/buffer-operations.js';
import { CommandWriter, encodeCommands } from '../../../base/resp/command-writer.js';
import { Request } from '../../../base/resp/request.js';
import { UNSHARED_BUFFERS, type HeldRange, type SharedBuffer } from '../../../base/resp/shared-buffer.js';

export type Destination = 'log' | 'replicas';

export type Audience = 'all' | Destination | 'nobody';

/** Used instead of a database number: the command needs no SELECT, like MULTI and EXEC. */
export const NO_DATABASE = -1;

/** Receives encoded commands in order. */
export interface PropagationSink {
  readonly destination: Destination;
  /** Gets one command in RESP. Its bytes are valid during the call, and afterwards if the sink holds `shared`, which is their buffer. */
  append(databaseIndex: number, bytes: Buffer, start: number, end: number, shared: SharedBuffer | null): void;
}

export interface PropagationObserver {
  /** Sees each command of any audience, after the sinks have got its whole unit. */
  onPropagated(bytes: Buffer, start: number, end: number): void;
}

/** The sessions whose commands are adding to the unit. */
export interface UnitOwner {
  /** Called when the unit is about to end. Returns true if it has added a command that must not be separated from the others. */
  completeUnit(): boolean;
  /** Ends the unit that clients have left open. */
  endSharedUnit(): void;
}

const MULTI = withView(encodeCommands([['MULTI']]));
const EXEC = withView(encodeCommands([['EXEC']]));
const MAX_KEPT_COMMANDS = 4096;
const MAX_KEPT_BYTES = 4 * 1024 * 1024;

export class Propagation {
  /** The offset of the stream after the last unit. The sink for replicas updates it. */
  streamOffset = 0;
  /** The audience of the commands that are added now. */
  audience: Audience = 'all';
  observer: PropagationObserver | null = null;
  /** Whether clients of a shared link have left the unit open for the short writes of the next clients. */
  isShared = false;
  private sinks: PropagationSink[] = [];
  private readonly writer: CommandWriter;
  private count = 0;
  private starts: number[] = [];
  private databaseIndexes: number[] = [];
  private audiences: Audience[] = [];
  /** Whether replicas must get the unit atomically. */
  private isBound = false;
  /** The commands that stay in the buffers of their requests, by their index. They have no bytes in the writer. */
  private readonly held = new Map<number, HeldRange>();
  private heldBytes = 0;

  constructor(
    private readonly ports: { readonly sessions: { readonly unit: UnitOwner } | null },
    memory = UNSHARED_BUFFERS,
  ) {
    this.writer = new CommandWriter(MAX_KEPT_BYTES, memory);
  }

  addSink(sink: PropagationSink): void {
    this.sinks = [...this.sinks, sink];
  }

  removeSink(sink: PropagationSink): void {
    this.sinks = this.sinks.filter((other) => other !== sink);
  }

  /** False without sinks: commands need not be collected then. */
  get isActive(): boolean {
    return this.sinks.length > 0;
  }

  get sinkCount(): number {
    return this.sinks.length;
  }

  get length(): number {
    return this.count;
  }

  get sizeBytes(): number {
    return this.writer.length + this.heldBytes;
  }

  /** True if no command was added since the last unit ended. */
  get isEmpty(): boolean {
    return this.count === 0;
  }

  /**
   * Adds a write to the current execution unit. The caller immediately writes `count` arguments, the name first.
   * @returns null if the write has no receiver
   */
  begin(databaseIndex: number, count: number): CommandWriter | null {
    return this.next(databaseIndex) ? this.writer.begin(count) : null;
  }

  /** As {@link begin}, with the arguments as strings. */
  add(databaseIndex: number, args: readonly string[]): void {
    if (this.next(databaseIndex)) this.writer.words(args);
  }

  /** As {@link begin}, for a command that is propagated as it was sent. */
  addRequest(databaseIndex: number, { buffer, start, end, shared }: Request, widest: Audience = 'all'): void {
    if (!this.next(databaseIndex, widest)) return;
    if (shared === null) {
      this.writer.raw(buffer, start, end);
    } else {
      this.held.set(this.count - 1, { shared: shared.hold(), start, end });
      this.heldBytes += end - start;
    }
  }

  /** Adds an encoded record, whatever the audience is. The replicas get it inseparably from the other commands of the unit. */
  addForReplicas(bytes: Buffer, length: number): void {
    const { audience } = this;
    this.audience = 'replicas';
    this.isBound = this.next(NO_DATABASE);
    if (this.isBound) this.writer.raw(bytes, 0, length);
    this.audience = audience;
  }

  /** Ends the execution unit and sends its commands. `separate` sends them without MULTI and EXEC, as for active expiry. */
  endUnit(separate = false): void {
    if (this.count === 0) return;
    const isMarked = this.ports.sessions?.unit.completeUnit() === true;
    const { sinks, count } = this;
    this.starts[count] = this.writer.length;
    for (let i = 0; i < sinks.length; i++) this.send(sinks[i], count, separate && !isMarked);
    if (this.observer !== null) this.notifyObserver(this.observer);
    this.discardUnit();
  }

  /** Must be called before anything but a short command runs, and before any reply is written. */
  endSharedUnit(): void {
    if (this.isShared) this.ports.sessions?.unit.endSharedUnit();
  }

  /** Discards the commands that were added since {@link length} had this value. */
  truncate(length: number): void {
    if (length >= this.count) return;
    this.writer.length = this.starts[length];
    this.count = length;
    this.releaseFrom(length);
  }

  /** Discards the last command if an exception has kept its writer from completing it. */
  dropIncomplete(): void {
    const { count, writer } = this;
    if (
      count > 0 &&
      !this.held.has(count - 1) &&
      !new Request().locate(writer.buffer, this.starts[count - 1], writer.length)
    )
      this.truncate(count - 1);
  }

  discardUnit(): void {
    if (this.count > MAX_KEPT_COMMANDS) {
      this.starts = [];
      this.databaseIndexes = [];
      this.audiences = [];
    }
    this.count = 0;
    this.isBound = false;
    this.writer.clear();
    if (this.heldBytes > 0) this.releaseFrom(0);
  }

  private releaseFrom(first: number): void {
    for (const [index, { shared, start, end }] of this.held) {
      if (index < first) continue;
      this.held.delete(index);
      this.heldBytes -= end - start;
      shared.release();
    }
  }

  private heldAt(index: number): HeldRange | undefined {
    return this.heldBytes === 0 ? undefined : this.held.get(index);
  }

  private next(databaseIndex: number, widest: Audience = 'all'): boolean {
    const { count } = this;
    const audience = commonAudience(this.audience, widest);
    if (this.sinks.length === 0 || audience === 'nobody') return false;
    this.audiences[count] = audience;
    this.starts[count] = this.writer.length;
    this.databaseIndexes[count] = databaseIndex;
    this.count++;
    return true;
  }

  private notifyObserver(observer: PropagationObserver): void {
    for (let i = 0; i < this.count; i++) {
      const held = this.heldAt(i);
      if (held !== undefined) observer.onPropagated(held.shared.bytes, held.start, held.end);
      else observer.onPropagated(this.writer.buffer, this.starts[i], this.starts[i + 1]);
    }
  }

  private send(sink: PropagationSink, count: number, separate: boolean): void {
    const { starts, audiences, writer } = this;
    let sent = 0;
    for (let i = 0; i < count && sent < 2; i++) if (includes(audiences[i], sink)) sent++;
    const isWrapped = sent > 1 && (!separate || (this.isBound && sink.destination === 'replicas'));
    if (isWrapped) sink.append(NO_DATABASE, MULTI, 0, MULTI.length, null);
    for (let i = 0; i < count; i++) {
      if (!includes(audiences[i], sink)) continue;
      const held = this.heldAt(i);
      const databaseIndex = this.databaseIndexes[i];
      if (held !== undefined)
        sink.append(databaseIndex, held.shared.bytes, held.start, held.end, held.shared);
      else sink.append(databaseIndex, writer.buffer, starts[i], starts[i + 1], writer.shared);
    }
    if (isWrapped) sink.append(NO_DATABASE, EXEC, 0, EXEC.length, null);
  }
}

function commonAudience(first: Audience, second: Audience): Audience {
  if (second === 'all' || second === first) return first;
  return first === 'all' ? second : 'nobody';
}

function includes(audience: Audience, sink: PropagationSink): boolean {
  return audience === 'all' || audience === sink.destination;
}
