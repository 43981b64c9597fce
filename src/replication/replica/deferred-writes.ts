/**
 * A replica of a durable group logs and acknowledges short writes as they arrive, and executes them later in batches. The master's
 * clients then do not wait for the execution, which is also cheaper while the processor's caches are warm.
 *
 * Only the dataset and the sessions lag. The log, the backlog and all offsets are those of an executed write, so votes and restarts need no
 * further rule. **Everything that reads the dataset calls `Server.catchUp` first**: a client's command, a snapshot, periodic work, any
 * other command of the stream, and the end of the link.
 */
import type { Timer } from '../../base/platform/platform.js';
import { allocateBytes, copyBytes, NO_BYTES } from '../../base/resp/buffer-operations.js';
import { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import { NO_DATABASE } from '../../engine/server/dispatch/propagation.js';
import { BATCH_MS } from '../group/master-timings.js';
import type { CompatibilityBarriers } from '../compatibility-barriers.js';
import { isRecord, SESSION_RECORD_PREFIX } from '../replconf-records.js';

/** A longer chunk of the stream is a batch already, and is not deferred. */
const MAX_CHUNK_BYTES = 8 * 1024;
/** With longer pauses between writes a batch would not repay its timer. */
const MAX_WRITE_GAP_MS = BATCH_MS / 4;

export class DeferredWrites {
  private bytes = NO_BYTES;
  private length = 0;
  private readonly request = new Request();
  private lastChunkMs = -Infinity;
  private timer: Timer | null = null;

  constructor(
    private readonly client: Client,
    private readonly barriers: CompatibilityBarriers,
    private readonly onExecuted: () => void,
  ) {}

  /**
   * Logs the complete units of short writes with which a chunk begins. Returns their length.
   * @param offset the stream's offset before the chunk
   */
  accept(chunk: Buffer, offset: number): number {
    const { server } = this.client;
    const isBusy = server.steadyNowMs - this.lastChunkMs < MAX_WRITE_GAP_MS;
    this.lastChunkMs = server.steadyNowMs;
    if (!isBusy || chunk.length > MAX_CHUNK_BYTES) return 0;
    const length = this.log(chunk, offset);
    if (length === 0) return 0;
    if (this.bytes.length === 0) this.bytes = allocateBytes(server.knobs.streamBatchBytes + MAX_CHUNK_BYTES);
    copyBytes(chunk, 0, this.bytes, this.length, length);
    this.length += length;
    server.deferredWork = this.execute;
    this.timer ??= server.platform.timers.after(BATCH_MS, this.onTimer);
    return length;
  }

  /** While the batch is full, no further chunk may be accepted before {@link execute}. */
  get isFull(): boolean {
    return this.length >= this.client.server.knobs.streamBatchBytes;
  }

  /** A command that fails does not end the batch, because the later ones are in the AOF too. */
  readonly execute = (): void => {
    const { client, request, bytes, length } = this;
    if (length === 0) return;
    const { server } = client;
    const { keyspace, propagation, dispatcher } = server;
    const { expiryMode } = keyspace;
    const { audience } = propagation;
    this.length = 0;
    server.deferredWork = null;
    keyspace.expiryMode = 'see';
    propagation.audience = 'nobody';
    dispatcher.timing.endRun();
    for (let at = 0; at < length; at = request.end) {
      const command = request.locate(bytes, at, length) ? server.commands.findRequested(request) : undefined;
      if (command === undefined) throw new Error('deferred writes: a logged command is invalid');
      if (command.name === 'multi' || command.name === 'exec') dispatcher.countImplied(client, command);
      else dispatcher.execute(client, command, request);
      client.reply.clear();
    }
    client.endInput();
    propagation.audience = audience;
    keyspace.expiryMode = expiryMode;
    if (server.blocking.hasReadyKeys) server.blocking.serveReadyKeys();
    this.onExecuted();
  };

  close(): void {
    this.timer?.cancel();
    this.execute();
  }

  private readonly onTimer = (): void => {
    this.timer = null;
    if (this.length === 0) return;
    this.client.server.beginTurn();
    this.execute();
    this.client.server.scheduleTurnEnd();
  };

  private log(chunk: Buffer, offset: number): number {
    const { request, client } = this;
    const { commands, propagation } = client.server;
    let unitEnd = 0;
    let isInTransaction = false;
    for (let at = 0; request.locate(chunk, at, chunk.length); at = request.end) {
      const command = commands.findRequested(request);
      if (command === undefined || !command.acceptsArgumentCount(request.count)) break;
      if (isShortWrite(command)) {
        this.barriers.examine(chunk, at, request.end, offset + request.end);
        propagation.addRequest(client.database.index, request);
      } else if (command.name === (isInTransaction ? 'exec' : 'multi')) {
        isInTransaction = !isInTransaction;
      } else if (command.name === 'replconf' && isRecord(request, SESSION_RECORD_PREFIX)) {
        propagation.addRequest(NO_DATABASE, request);
      } else break;
      if (isInTransaction) continue;
      propagation.endUnit();
      unitEnd = request.end;
    }
    propagation.discardUnit();
    return unitEnd;
  }
}

/**
 * Whether a write may be deferred. Slow commands may not, because backpressure and the detection of busy servers rely on their being
 * acknowledged only after their execution.
 */
function isShortWrite({ isWrite, isTimedInRuns, runsImmediately, findLongArgument }: Command): boolean {
  return isWrite && isTimedInRuns && runsImmediately && findLongArgument === null;
}
