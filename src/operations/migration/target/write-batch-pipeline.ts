/** The pipeline of batches to one target shard. Each batch names its predecessor, so a refused one stops all later ones. */
import type { Timer } from '../../../base/platform/platform.js';
import { CommandWriter, encodeCommand } from '../../../base/resp/command-writer.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import type { WireConnection } from '../../../client/wire/wire-connection.js';
import {
  MIGRATION_COMMAND,
  updateCommand,
  type MigrationRecord,
} from '../../../instance/migration/migration-record.js';
import { HEARTBEAT_MS, itemsOf, textOf } from '../../backup/restoring/target-link.js';
import type { SourceConnections } from '../../backup/taking/source-connections.js';
import type { BatchSink } from '../copying/snapshot-key-batches.js';
import { MigrationError } from '../errors.js';
import { targetError } from './target-migration-state.js';

const MAX_BATCHES_IN_FLIGHT = 8;
const REQUEST_LIMITS = ['proto-max-bulk-len', 'client-query-buffer-limit'];
/** The lowest request size limit that a server can have. */
const MIN_REQUEST_LIMIT_BYTES = 1024 * 1024;

export class WriteBatchPipeline implements BatchSink {
  private sentCount = 0;
  /** The buffers of unanswered batches, which the socket may still need, and those that can be reused. */
  private readonly inFlight: CommandWriter[] = [];
  private readonly spare: CommandWriter[] = [];
  private readonly waiters: (() => void)[] = [];
  private failure: MigrationError | null = null;
  /** For each unanswered request, whether it completes a batch. */
  private readonly requests: boolean[] = [];
  private readonly heartbeat: Timer;

  private constructor(
    private readonly name: string,
    private readonly connection: WireConnection,
    private readonly conditions: MigrationRecord,
    private readonly maxPartBytes: number,
    { platform }: SourceConnections,
  ) {
    // A source may prepare its snapshot for longer than the target's `timeout`.
    this.heartbeat = platform.timers.every(HEARTBEAT_MS, () => {
      if (this.requests.length === 0) this.request(encodeCommand(['PING']), false);
    });
    this.readReplies().catch(({ message }: Error) =>
      this.end(new MigrationError('UNAVAILABLE', `${name}: ${message}`)),
    );
  }

  static open(
    servers: SourceConnections,
    address: HostAndPort,
    conditions: MigrationRecord,
  ): Promise<WriteBatchPipeline> {
    return servers.openDedicated(address, async (connection) => {
      const values = itemsOf(await connection.ask(['CONFIG', 'GET', ...REQUEST_LIMITS])).map(textOf);
      const limitBytes = Math.min(Number(values[1]), Number(values[3])) || MIN_REQUEST_LIMIT_BYTES;
      return new WriteBatchPipeline(
        formatAddress(address),
        connection,
        conditions,
        Math.floor(limitBytes / 2),
        servers,
      );
    });
  }

  /** Resolves when the bytes are copied. The target applies the writes and the changes atomically. */
  async send(batch: Buffer, changes: MigrationRecord = {}): Promise<void> {
    await this.until(() => this.inFlight.length < MAX_BATCHES_IN_FLIGHT);
    const expected = {
      failure: '',
      batch: String(this.sentCount++),
      // A server that has refused a part must not apply the rest.
      ...(batch.length > this.maxPartBytes
        ? { parts: String(Math.ceil(batch.length / this.maxPartBytes) - 1) }
        : {}),
      ...this.conditions,
    };
    const args = updateCommand(expected, { batch: String(this.sentCount), ...changes });
    let start = 0;
    for (; batch.length - start > this.maxPartBytes; start += this.maxPartBytes) {
      const part = new CommandWriter().begin(3).text(MIGRATION_COMMAND).text('PART');
      part.bytes(batch, start, start + this.maxPartBytes);
      this.request(part.buffer.subarray(0, part.length), false);
    }
    const output = (this.spare.pop() ?? new CommandWriter()).begin(args.length + 1);
    for (const arg of args) output.text(arg);
    this.inFlight.push(output.bytes(batch, start, batch.length));
    this.request(output.buffer.subarray(0, output.length), true);
  }

  /** Resolves when the target has acknowledged all batches that were sent before. */
  settle(): Promise<void> {
    const { sentCount } = this;
    return this.until(() => this.sentCount - this.inFlight.length >= sentCount);
  }

  close(): void {
    this.end(new MigrationError('UNAVAILABLE', `${this.name}: the connection is closed`));
  }

  private request(bytes: Buffer, endsBatch: boolean): void {
    this.requests.push(endsBatch);
    this.connection.write(bytes);
    this.connection.silence.start();
  }

  private async until(condition: () => boolean): Promise<void> {
    while (this.failure === null && !condition())
      await new Promise<void>((resolve) => this.waiters.push(resolve));
    if (this.failure !== null) throw this.failure;
  }

  private async readReplies(): Promise<void> {
    for (;;) {
      const reply = await this.connection.readMessage();
      if (reply.type === 'error') return this.end(targetError(this.name, reply.text));
      const output = this.requests.shift() === true ? this.inFlight.shift() : undefined;
      if (output !== undefined) this.spare.push(output.clear());
      if (this.requests.length === 0) this.connection.silence.stop();
      for (const wake of this.waiters.splice(0)) wake();
    }
  }

  private end(failure: MigrationError): void {
    this.failure ??= failure;
    this.heartbeat.cancel();
    this.connection.close();
    for (const wake of this.waiters.splice(0)) wake();
  }
}
