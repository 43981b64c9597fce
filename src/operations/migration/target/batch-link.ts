/** The pipeline of batches to one target shard. Each batch names its predecessor, so a refused one stops all later ones. */
import { CommandWriter } from '../../../base/resp/command-writer.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import type { WireConnection } from '../../../client/wire/wire-connection.js';
import type { MigrationRecord } from '../../../instance/migration/record.js';
import type { Servers } from '../../backup/taking/servers.js';
import type { BatchSink } from '../copying/batches.js';
import { MigrationError } from '../errors.js';
import { targetError, updateCommand } from './state.js';

const MOST_BATCHES_IN_FLIGHT = 8;

export class BatchLink implements BatchSink {
  private sentCount = 0;
  /** The buffers of unanswered batches, which the socket may still need, and those that can be reused. */
  private readonly inFlight: CommandWriter[] = [];
  private readonly spare: CommandWriter[] = [];
  private readonly waiters: (() => void)[] = [];
  private failure: MigrationError | null = null;

  private constructor(
    private readonly name: string,
    private readonly connection: WireConnection,
    private readonly conditions: MigrationRecord,
  ) {
    this.readReplies().catch(({ message }: Error) =>
      this.end(new MigrationError('UNAVAILABLE', `${name}: ${message}`)),
    );
  }

  static open(servers: Servers, address: HostAndPort, conditions: MigrationRecord): Promise<BatchLink> {
    return servers.openOwn(
      address,
      (connection) => new BatchLink(formatAddress(address), connection, conditions),
    );
  }

  /** Resolves when the bytes are copied. The target applies the writes and the changes atomically. */
  async send(batch: Buffer, changes: MigrationRecord = {}): Promise<void> {
    await this.until(() => this.inFlight.length < MOST_BATCHES_IN_FLIGHT);
    const expected = { failure: '', batch: String(this.sentCount++), ...this.conditions };
    const words = updateCommand(expected, { batch: String(this.sentCount), ...changes });
    const output = (this.spare.pop() ?? new CommandWriter()).begin(words.length + 1);
    for (const word of words) output.text(word);
    this.inFlight.push(output.bytes(batch, 0, batch.length));
    this.connection.write(output.buffer.subarray(0, output.length));
    this.connection.silence.start();
  }

  /** Resolves when the target has acknowledged all batches that were sent before. */
  settle(): Promise<void> {
    const { sentCount } = this;
    return this.until(() => this.sentCount - this.inFlight.length >= sentCount);
  }

  close(): void {
    this.end(new MigrationError('UNAVAILABLE', `${this.name}: the connection is closed`));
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
      const output = this.inFlight.shift();
      if (output !== undefined) this.spare.push(output.clear());
      if (this.inFlight.length === 0) this.connection.silence.stop();
      for (const wake of this.waiters.splice(0)) wake();
    }
  }

  private end(failure: MigrationError): void {
    this.failure ??= failure;
    this.connection.close();
    for (const wake of this.waiters.splice(0)) wake();
  }
}
