/**
 * The replication link to one source shard. The snapshot and the stream share it, so the source buffers the writes in between.
 * The link reads no faster than the target applies, and acknowledges offset 0, so that WAIT and FAILOVER never count it.
 */
import type { Timer } from '../../../base/platform/platform.js';
import { SyncReply } from '../../../client/wire/sync-reply.js';
import type { WireConnection } from '../../../client/wire/wire-connection.js';
import type { Position } from '../../backup/format/types.js';
import { openFollowerLink } from '../../backup/taking/backup-replication-link.js';
import type { ServerState } from '../../backup/taking/server-state.js';
import { sourceError, type SourceConnections } from '../../backup/taking/source-connections.js';
import { BATCH_BYTES } from './snapshot-key-batches.js';

const ACK_INTERVAL_MS = 250;
const MAX_QUEUED_BYTES = 1024 * 1024;

export class SourceReplicationLink {
  private readonly snapshotChunks: Buffer[] = [];
  private readonly streamChunks: Buffer[] = [];
  private queuedBytes = 0;
  private isPaused = false;
  private psyncReply: string | null = null;
  /** The timer for acknowledgements, which runs from the start of the stream. */
  private acks: Timer | null = null;
  private failure: Error | null = null;
  private wake = (): void => undefined;

  private constructor(
    private readonly servers: SourceConnections,
    readonly server: ServerState,
    private readonly connection: WireConnection,
  ) {}

  static async open(
    servers: SourceConnections,
    server: ServerState,
    purpose: 'stream' | 'snapshot and stream',
  ): Promise<SourceReplicationLink> {
    return new SourceReplicationLink(
      servers,
      server,
      (await openFollowerLink(servers, server, purpose)).connection,
    );
  }

  async beginSnapshot(): Promise<Position> {
    const [, replid, offset] = /^\+FULLRESYNC (\w+) (\d{1,16})$/.exec(await this.psync('?', -1)) ?? [];
    if (replid === undefined) throw sourceError(this.server.address, 'it sends no snapshot');
    return { replid, offset: Number(offset) };
  }

  async continueFrom({ replid, offset }: Position): Promise<void> {
    if ((await this.psync(replid, offset + 1)) !== `+CONTINUE ${replid}`)
      throw sourceError(this.server.address, 'it cannot continue the stream');
  }

  async *snapshot(): AsyncIterable<Buffer> {
    for (;;) {
      await this.until(() => this.snapshotChunks.length > 0 || this.acks !== null);
      if (this.snapshotChunks.length === 0) return;
      yield* this.take(this.snapshotChunks);
    }
  }

  async next(): Promise<Buffer[]> {
    await this.until(() => this.streamChunks.length > 0);
    return this.take(this.streamChunks);
  }

  close(reason = 'the link is closed'): void {
    this.failure ??= sourceError(this.server.address, reason);
    this.acks?.cancel();
    this.connection.close();
    this.wake();
  }

  private async psync(replid: string, offset: number): Promise<string> {
    const { connection } = this;
    const acknowledge = (): void => connection.send(['REPLCONF', 'ACK', '0']);
    const reply = new SyncReply({
      onPsyncReply: (line) => (this.psyncReply = line),
      onFrame: () => undefined,
      onSnapshot: (bytes) => this.enqueue(this.snapshotChunks, bytes),
      onRefused: (line) => this.close(`PSYNC: ${line}`),
      onStream: (first) => {
        this.acks = this.servers.platform.timers.every(ACK_INTERVAL_MS, acknowledge);
        acknowledge();
        this.enqueue(this.streamChunks, first);
      },
    });
    connection.receiveBytes({
      onBytes: (chunk) => {
        if (this.acks === null) reply.push(chunk);
        else this.enqueue(this.streamChunks, chunk);
        this.wake();
      },
      onLost: ({ message }) => this.close(message),
    });
    connection.send(['PSYNC', replid, String(offset)]);
    await this.until(() => this.psyncReply !== null);
    return this.psyncReply ?? '';
  }

  private enqueue(chunks: Buffer[], bytes: Buffer): void {
    chunks.push(Buffer.from(bytes));
    this.queuedBytes += bytes.length;
    if (this.isPaused || this.queuedBytes <= MAX_QUEUED_BYTES) return;
    this.isPaused = true;
    this.connection.pause();
  }

  private take(chunks: Buffer[]): Buffer[] {
    let [count, bytes] = [0, 0];
    while (count < chunks.length && bytes < BATCH_BYTES) bytes += chunks[count++].length;
    const taken = chunks.splice(0, count);
    this.queuedBytes -= bytes;
    if (this.isPaused && this.failure === null && this.queuedBytes < MAX_QUEUED_BYTES / 2) {
      this.isPaused = false;
      this.connection.resume();
    }
    return taken;
  }

  /** Bytes that have arrived before a failure are still used. */
  private async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.failure !== null) throw this.failure;
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }
}
