/**
 * The replication stream that this server sends to its replicas, and the backlog that keeps it.
 *
 * A master appends its writes with {@link append}, which inserts SELECT when the database changes. A replica appends the
 * bytes of its master unchanged with {@link appendRaw}, so that offsets are the same along a chain of replicas.
 *
 * Without a backlog the stream is not kept, because no replica is connected. A master with an append-only log then adds 1
 * to the offset per command, so that every write still has an offset of its own.
 */
import { encodeCommands } from '../../base/resp/command-writer.js';
import type { SharedBuffer } from '../../base/resp/shared-buffer.js';
import type { PropagationSink } from '../../engine/server/dispatch/propagation.js';
import { Backlog } from './backlog.js';
import { advance, START, type Offset } from '../ids-and-offsets.js';
import { CompatibilityBarriers, type BarrierListener } from './compatibility-barriers.js';

/** Lower case, as in Redis. */
export const PING = Buffer.from('*1\r\n$4\r\nping\r\n', 'latin1');
export const GETACK = Buffer.from('*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n', 'latin1');

/** An upper bound for the bytes of heartbeats between two position marks of an idle AOF. */
const HEARTBEATS_BYTES = 8192;

/** No database is selected, so SELECT must precede the next command. */
const NONE = -1;

export interface StreamOwner {
  readonly onAppend: () => void;
  readonly onBarrier: BarrierListener;
  /** Called when the backlog was created, emptied or dropped. */
  readonly onNewBacklog: () => void;
}

export class OutgoingStream implements PropagationSink {
  readonly destination = 'replicas';
  readonly barriers: CompatibilityBarriers;
  /** The offset after the last PING, REPLCONF GETACK or membership record. */
  lastControlOffset: Offset = START;
  /** The offset after the last large command of this master. */
  lastLargeOffset: Offset = START;
  /** The database of the last write. A replica sets it when its master's stream ends. */
  lastDatabase = 0;
  private currentBacklog: Backlog | null = null;
  private offsetWithoutBacklog: Offset = START;
  private lastWrite: Offset = START;
  private selected = NONE;
  private readonly selectCommands: Buffer[] = [];

  constructor(private readonly owner: StreamOwner) {
    this.barriers = new CompatibilityBarriers(owner.onBarrier);
  }

  get backlog(): Backlog | null {
    return this.currentBacklog;
  }

  /** INFO's `master_repl_offset`. */
  get offset(): Offset {
    return this.currentBacklog?.offset ?? this.offsetWithoutBacklog;
  }

  /** The offset after the last write. Later bytes are only PING and REPLCONF GETACK. */
  get lastWriteOffset(): Offset {
    return this.lastWrite;
  }

  /** The database that the stream has selected at the present offset; 0 if SELECT comes next. */
  get selectedDatabase(): number {
    return this.selected === NONE ? 0 : this.selected;
  }

  /** The offset after which the stream has only PING and REPLCONF GETACK up to `offset`, as far as the backlog shows. */
  beforeHeartbeats(offset: number): number {
    const { backlog } = this;
    if (backlog === null || offset < backlog.first || offset > backlog.offset) return offset;
    const start = Math.max(backlog.first - 1, offset - HEARTBEATS_BYTES);
    const cursor = backlog.open(advance(START, start + 1));
    let text = '';
    while (start + text.length < offset) text += cursor.read(offset - start - text.length)?.latin1Slice();
    cursor.close();
    const beats = [PING.latin1Slice(), GETACK.latin1Slice()];
    for (let beat; (beat = beats.find((each) => text.endsWith(each))) !== undefined;)
      text = text.slice(0, -beat.length);
    return start + text.length;
  }

  /** Keeps the stream from the present offset on. */
  createBacklog(sizeBytes: number): void {
    if (this.currentBacklog !== null) return;
    this.currentBacklog = new Backlog(sizeBytes, this.offset);
    this.owner.onNewBacklog();
  }

  /** No cursor may be open. */
  dropBacklog(): void {
    this.offsetWithoutBacklog = this.offset;
    this.currentBacklog?.abandon();
    this.currentBacklog = null;
    this.owner.onNewBacklog();
  }

  /** Continues at another offset, because the dataset was replaced. An existing backlog is emptied. */
  restartAt(offset: Offset): void {
    const sizeBytes = this.currentBacklog?.sizeBytes;
    this.offsetWithoutBacklog = offset;
    this.lastWrite = this.lastControlOffset = this.lastLargeOffset = offset;
    this.currentBacklog?.abandon();
    this.currentBacklog = sizeBytes === undefined ? null : new Backlog(sizeBytes, offset);
    this.barriers.clear();
    this.forgetSelection();
    if (sizeBytes !== undefined) this.owner.onNewBacklog();
  }

  /** Inserts SELECT before the next command, for replicas that get the stream from the present offset on. */
  forgetSelection(): void {
    this.selected = NONE;
  }

  append(
    databaseIndex: number,
    bytes: Buffer,
    start = 0,
    end = bytes.length,
    shared: SharedBuffer | null = null,
  ): void {
    const backlog = this.currentBacklog;
    if (backlog === null) return this.countCommand();
    if (databaseIndex >= 0 && databaseIndex !== this.selected) {
      this.selected = this.lastDatabase = databaseIndex;
      backlog.append(this.selectCommand(databaseIndex));
    }
    backlog.append(bytes, start, end, shared);
    this.lastWrite = backlog.offset;
    if (shared?.isWorthHolding(end - start) === true) this.lastLargeOffset = this.lastWrite;
    this.barriers.examine(bytes, start, end, this.lastWrite);
    this.owner.onAppend();
  }

  /** Appends bytes of the master's stream unchanged. The caller has shown their commands to {@link barriers}. */
  appendRaw(bytes: Buffer, start = 0, end = bytes.length, shared: SharedBuffer | null = null): void {
    const backlog = this.currentBacklog;
    if (backlog === null) return;
    backlog.append(bytes, start, end, shared);
    this.lastWrite = backlog.offset;
    this.owner.onAppend();
  }

  /** Appends a PING, so that the replicas do not time out. */
  appendPing(): void {
    this.appendControlCommand(PING);
  }

  appendAckRequest(): void {
    this.appendControlCommand(GETACK);
  }

  /** Appends a record of the durable group (src/replication/group/). Replicas that are not in durable mode ignore it. */
  appendGroupRecord(text: string): void {
    this.appendControlCommand(encodeCommands([['REPLCONF', 'GROUP', text]]));
  }

  /** Appends a record in the form of a capability, which every replica that does not know it ignores. */
  appendRecord(text: string): void {
    this.appendControlCommand(encodeCommands([['REPLCONF', 'CAPA', text]]));
  }

  private countCommand(): void {
    this.offsetWithoutBacklog = advance(this.offsetWithoutBacklog, 1);
    this.lastWrite = this.offsetWithoutBacklog;
    this.owner.onAppend();
  }

  private appendControlCommand(bytes: Buffer): void {
    this.currentBacklog?.append(bytes);
    this.lastControlOffset = this.offset;
    this.owner.onAppend();
  }

  private selectCommand(databaseIndex: number): Buffer {
    return (this.selectCommands[databaseIndex] ??= encodeCommands([['SELECT', String(databaseIndex)]]));
  }
}
