/**
 * Applies the stream of the master: executes its commands as a trusted client and counts its bytes.
 *
 * The applied offset increases after each command, and after EXEC for a transaction. Applied bytes are appended unchanged
 * to this replica's own backlog, so that offsets are the same along a chain of replicas. The stream waits while a script is
 * suspended and while a large value is read in slices. Commands of the stream get no replies; REPLCONF GETACK makes the
 * replica send an acknowledgement. The applied offset does not pass a command at which the replica stops (replay-error-monitor.ts).
 */
import type { Connection } from '../../base/platform/platform.js';
import { Decoded } from '../../base/resp/request-decoder.js';
import type { Request } from '../../base/resp/request.js';
import { SharedBuffer } from '../../base/resp/shared-buffer.js';
import { MAX_STRING_BYTES } from '../../base/resp/string-limits.js';
import type { Client } from '../../engine/server/clients/client.js';
import { Pipeline } from '../../engine/server/dispatch/pipeline.js';
import {
  ReplayErrorMonitor,
  type ReplayError,
  type ReplayOwner,
} from '../../engine/server/dispatch/replay-error-monitor.js';
import type { Server } from '../../engine/server/server.js';
import { advance, type Offset } from '../ids-and-offsets.js';
import type { OutgoingStream } from '../stream/outgoing-stream.js';
import { DiskErrorWritePolicy } from './disk-error-write-policy.js';

const NOTHING = Buffer.alloc(0);

export interface StreamOwner extends ReplayOwner {
  /**
   * The stream cannot be applied beyond the applied offset. The owner closes it.
   * @param isPartial a transaction or a script was applied in part, so the dataset belongs to no offset
   */
  onStopped(error: ReplayError, isPartial: boolean): void;
  /** The stream has bytes that are no command, or a command that is too large. The replica cannot continue it. */
  onProtocolError(text: string): void;
}

/** Lets a stream be applied in slices, so that the replica acknowledges its progress and serves others between them. */
export interface StreamPacer {
  /**
   * Whether the applier may yield. Unapplied bytes are dropped with their link, which is safe only if the master waits for
   * acknowledgements.
   */
  mayYield(): boolean;
  /** The rest of the received bytes waits for the next turn. */
  onYield(): void;
  /** The bytes left at the last yield have been applied, or wait for something else. */
  onCaughtUp(): void;
}

export class StreamApplier {
  pacer: StreamPacer | null = null;
  /** Represents the master in CLIENT LIST and executes its commands. */
  readonly client: Client;
  private readonly startOffset: Offset;
  private applied: Offset;
  private received: Offset;
  /** Received bytes that were not applied, because a command or a transaction is incomplete or waits. */
  private readonly unapplied: { readonly shared: SharedBuffer; start: number; end: number }[] = [];
  private closed = false;
  private waitsForSuspended = false;
  private hasYielded = false;
  private readonly stopWaiting: () => void;
  private readonly diskErrorPolicy: DiskErrorWritePolicy;
  private readonly replayErrors: ReplayErrorMonitor;
  /** The applied offset before the command of the stream that is suspended; null without one. */
  private beforeSuspended: Offset | null = null;

  constructor(
    private readonly server: Server,
    private readonly stream: OutgoingStream,
    private readonly owner: StreamOwner,
    connection: Connection,
    start: { readonly offset: Offset; readonly databaseIndex: number },
  ) {
    this.startOffset = start.offset;
    this.applied = start.offset;
    this.received = start.offset;
    this.client = server.clients.createInternal('master', connection);
    this.client.database = server.keyspace.databases[start.databaseIndex] ?? server.keyspace.databases[0];
    this.client.decoder.maxBulkBytes = MAX_STRING_BYTES;
    this.client.decoder.trustsLengths = true;
    this.client.reply.isMuted = true;
    this.client.onResume = () => this.resume();
    server.clients.register(this.client);
    this.replayErrors = new ReplayErrorMonitor(this.client, owner);
    this.diskErrorPolicy = new DiskErrorWritePolicy(server);
    // The stream continues in a separate turn, because its commands must not join the unit of the command that ends the pause.
    this.stopWaiting = server.pause.onRelease(() => {
      if (!server.pause.holdsStream) server.platform.timers.after(0, () => this.resume());
    });
  }

  /** The offset of the last byte whose command was executed. */
  get appliedOffset(): Offset {
    return this.applied;
  }

  /** The applied offset without a script that is suspended, because that may still fail. */
  get offsetToAcknowledge(): Offset {
    return this.beforeSuspended ?? this.applied;
  }

  get receivedOffset(): Offset {
    return this.received;
  }

  /** The database that the stream has selected at the applied offset. */
  get databaseIndex(): number {
    return this.client.database.index;
  }

  /** The stream waits for its next slice, or for the end of a pause, of a script, or of the reading of a large value. */
  get isWaiting(): boolean {
    const { pause, suspension, argumentParsing } = this.server;
    return (
      this.hasYielded || pause.isActive || suspension.isActive || argumentParsing.isReadingFor(this.client)
    );
  }

  /** Only the missing bytes of a command or a transaction keep it from being applied. */
  get awaitsMoreBytes(): boolean {
    return this.received > this.applied && !this.isWaiting;
  }

  /** The chunk may be reused when this method returns. */
  feed(chunk: Buffer): void {
    const { fittingBytes } = this.client.decoder;
    if (chunk.length <= fittingBytes) return this.receive(chunk);
    this.receive(chunk.subarray(0, fittingBytes));
    this.receive(chunk.subarray(fittingBytes));
  }

  private receive(chunk: Buffer): void {
    if (this.closed) return;
    const { server, client } = this;
    this.received = advance(this.received, chunk.length);
    server.statistics.totalNetReplicationInputBytes += chunk.length;
    server.beginTurn();
    client.lastInteractionMs = server.steadyNowMs;
    const appliedBefore = this.applied;
    server.runningCommand.recordBulkBytes(this.received - this.applied);
    client.decoder.feed(chunk);
    const isHeld = this.holdInput(chunk.length);
    // CLIENT PAUSE also stops the stream from changing the dataset. The bytes are kept until the end of the pause.
    if (!server.pause.holdsStream) this.execute();
    client.decoder.retain();
    // Executed commands belong to the history, even if one of them has closed this stream.
    if (isHeld) this.forward(NOTHING, this.applied - appliedBefore);
    else this.forwardChunk(chunk, this.applied - appliedBefore);
    this.stopIfFailed();
  }

  /** Applies the bytes that arrived while clients were paused or while a large value was read. */
  private resume(): void {
    if (this.closed || this.server.pause.holdsStream) return;
    this.server.beginTurn();
    const appliedBefore = this.applied;
    this.execute();
    this.client.decoder.retain();
    this.forward(NOTHING, this.applied - appliedBefore);
    this.stopIfFailed();
    this.server.scheduleTurnEnd();
  }

  /**
   * Must be called when the link to the master has ended. Commands that wait for a large value to be read are applied immediately. The
   * master may have acknowledged them to its clients, and if this server is promoted they are not sent again.
   */
  finish(): void {
    const { server, client } = this;
    for (let waiting = client.postponed; waiting !== null && !client.closed; waiting = client.postponed) {
      server.argumentParsing.finish(client);
      this.resume();
      // Clients are paused or a script is suspended, so the remaining commands are dropped.
      if (client.postponed === waiting) return;
      // The caller may be a command that promotes this server. The unit ends here, because the stream of the new master must
      // not contain these commands.
      server.propagation.endUnit(true);
    }
  }

  /** Bytes that were not applied are dropped, because the next link requests them again. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.stopWaiting();
    this.client.close();
  }

  private execute(): void {
    if (this.hasYielded) return;
    const { server, client, replayErrors } = this;
    const { decoder, reply } = client;
    const { keyspace, runQueue } = server;
    const { timing } = server.dispatcher;
    const endMs = timing.lastTimeMs + runQueue.streamBudgetMs;
    const expiryModeForClients = keyspace.expiryMode;
    // The master's commands must see expired keys until its DEL arrives, because the master decides when a key expires.
    keyspace.expiryMode = 'see';
    const pipeline = Pipeline.acquire();
    server.runningCommand.setReplaying(true);
    while (!this.closed && !server.suspension.isActive && !server.argumentParsing.isReadingFor(client)) {
      if (replayErrors.failure !== null) break;
      replayErrors.beginCommand();
      if (!this.executeCommand(pipeline)) break;
      reply.clear();
      if (replayErrors.failure !== null) break;
      if (server.suspension.isActive) this.beforeSuspended = this.applied;
      if (client.transaction === null && !this.closed) {
        this.applied = advance(this.startOffset, decoder.consumedBytes);
        if (timing.lastTimeMs >= endMs && this.yieldTurn()) break;
      }
    }
    server.runningCommand.setReplaying(false);
    client.endInput();
    pipeline.release();
    runQueue.streamBudgetMs = endMs - timing.lastTimeMs;
    // A command of the stream cannot change the role, so the former mode is still right.
    keyspace.expiryMode = expiryModeForClients;
    if (server.suspension.isActive && !this.waitsForSuspended) {
      this.waitsForSuspended = true;
      server.suspension.afterwards(() => {
        this.waitsForSuspended = false;
        if (replayErrors.failure === null) this.beforeSuspended = null;
        this.feed(NOTHING);
      });
    }
  }

  /** Returns false if the stream must go on in this turn. */
  private yieldTurn(): boolean {
    const { pacer, server } = this;
    if (pacer?.mayYield() !== true || server.suspension.isActive) return false;
    this.hasYielded = true;
    pacer.onYield();
    // The acknowledgement goes out before the next slice.
    server.scheduleTurnEnd();
    server.platform.timers.endOfTurn(() => {
      this.hasYielded = false;
      this.resume();
      if (!this.hasYielded && !this.closed) pacer.onCaughtUp();
    });
    return true;
  }

  /** Notifies the owner of a failed command, once the bytes before it have been forwarded. */
  private stopIfFailed(): void {
    const { replayErrors, server } = this;
    if (replayErrors.failure === null || this.closed || server.suspension.isActive) return;
    replayErrors.restoreDatabase();
    // The applied offset includes a suspended command.
    this.owner.onStopped(replayErrors.failure, replayErrors.hasChangedData || this.beforeSuspended !== null);
  }

  /** Executes the postponed command, or else the next one. Returns false if there is none, or if it has to wait. */
  private executeCommand(pipeline: Pipeline): boolean {
    const { client } = this;
    const { postponed } = client;
    client.postponed = null;
    const decoded = postponed === null ? pipeline.next(client) : Decoded.Command;
    if (decoded === Decoded.Error) this.owner.onProtocolError(client.decoder.errorText);
    if (decoded !== Decoded.Command) return decoded === Decoded.Empty;
    const request = postponed ?? pipeline.request;
    if (postponed === null) {
      this.examine(request);
      if (
        this.diskErrorPolicy.isDiskWritable &&
        this.server.dispatcher.processTransaction(client, pipeline, this.examine)
      )
        return true;
    }
    if (!this.diskErrorPolicy.mayApply(client, request)) return false;
    this.server.dispatcher.process(client, request, postponed === null ? pipeline.command : undefined);
    return client.postponed === null;
  }

  /** Called for each command that the decoder has just consumed. */
  private readonly examine = ({ buffer, start, end }: Request): void => {
    this.stream.barriers.examine(buffer, start, end, this.startOffset + this.client.decoder.consumedBytes);
  };

  /** Adds the last bytes of the decoder's input to the unapplied ones without a copy. Returns false if they lie in no shared buffer. */
  private holdInput(length: number): boolean {
    const { sharedInput: shared, endPosition: end, unreturnedBytes } = this.client.decoder;
    if (shared === null || length === 0) return false;
    const last = this.unapplied.at(-1);
    if (last?.shared === shared && last.end === end - length) {
      last.end = end;
    } else {
      // The decoder has moved its earlier input along, so the former buffers need not stay in memory for that.
      this.dropNewest(unreturnedBytes - length);
      this.unapplied.push({ shared: shared.hold(), start: end - unreturnedBytes, end });
    }
    return true;
  }

  private dropNewest(bytes: number): void {
    for (let left = bytes; left > 0;) {
      const newest = this.unapplied.at(-1);
      if (newest === undefined)
        throw new Error('stream applier: the decoder has input that is not unapplied');
      const dropped = Math.min(left, newest.end - newest.start);
      left -= dropped;
      newest.end -= dropped;
      if (newest.end > newest.start) return;
      this.unapplied.pop();
      newest.shared.release();
    }
  }

  /** As {@link forward}, for a chunk that the decoder has copied the end of. That end may begin a large command. */
  private forwardChunk(chunk: Buffer, bytes: number): void {
    const { decoder } = this.client;
    if (decoder.sharedInput === null) return this.forward(chunk, bytes);
    // More large commands will probably follow, and those that arrive in one read need no buffer.
    this.client.connection?.readInLargeChunks?.();
    const heldBytes = Math.min(chunk.length, decoder.unreturnedBytes);
    this.forward(chunk.subarray(0, chunk.length - heldBytes), bytes);
    this.holdInput(heldBytes);
  }

  /** Appends the first `bytes` of the unapplied bytes to this server's own stream. `chunk` is the last piece of them. */
  private forward(chunk: Buffer, bytes: number): void {
    let remaining = bytes;
    while (remaining > 0 && this.unapplied.length > 0) {
      const oldest = this.unapplied[0];
      const { shared } = oldest;
      const end = Math.min(oldest.end, oldest.start + remaining);
      this.stream.appendRaw(shared.bytes, oldest.start, end, shared);
      remaining -= end - oldest.start;
      oldest.start = end;
      if (end < oldest.end) break;
      this.unapplied.shift();
      shared.release();
    }
    if (remaining > 0) this.stream.appendRaw(chunk, 0, remaining);
    if (remaining === chunk.length) return;
    const shared = SharedBuffer.allocate(this.server.buffers, chunk.length - remaining);
    this.unapplied.push({ shared, start: 0, end: chunk.copy(shared.bytes, 0, remaining) });
  }
}
