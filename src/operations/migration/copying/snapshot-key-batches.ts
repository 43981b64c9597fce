/** Turns the keys of a snapshot into batches of commands for the shards that own them. Every batch begins in database 0. */
import { CommandWriter, encodeCommand } from '../../../base/resp/command-writer.js';
import { Request } from '../../../base/resp/request.js';
import { RdbError } from '../../../data/rdb/errors.js';
import type { ValueConversion } from '../../../engine/persistence/rdb/value-conversion.js';
import { EntryScanner } from '../../../engine/persistence/rdb/entry-scanner.js';
import { KeyEncoder, type CommandOutput } from '../../backup/restoring/key-sender.js';
import type { Args } from '../../backup/taking/source-connections.js';
import { MigrationError } from '../errors.js';
import type { Shards } from '../migration-side.js';

/** The size is limited because a server blocks while it applies a batch. */
export const BATCH_BYTES = 128 * 1024;
const SCANNED_BYTES = 64 * 1024;

export interface BatchSink {
  /** The bytes may be reused when the promise has resolved. */
  send(batch: Buffer): Promise<void>;
}

export class Batch implements CommandOutput {
  readonly output = new CommandWriter();
  commandCount = 0;

  send(args: Args): void {
    this.output.words(args);
  }

  /** Sends the commands in batches of a moderate size, so they are not applied atomically. */
  async flushTo(sink: BatchSink): Promise<void> {
    const { buffer, length } = this.output;
    const request = new Request();
    let database = '0';
    for (let [start, end] = [0, 0]; start < length; start = end) {
      const select = database === '0' ? null : encodeCommand(['SELECT', database]);
      if (length - start <= 3 * BATCH_BYTES) end = length;
      for (; end < length && end - start < BATCH_BYTES; end = request.end)
        if (this.output.locate(request, end).isWord(0, 'select')) database = request.text(1);
      const commands = buffer.subarray(start, end);
      await sink.send(select === null ? commands : Buffer.concat([select, commands]));
    }
    this.output.clear();
  }
}

export interface CopyProgress {
  keys: number;
  bytes: number;
}

export interface SnapshotExtras {
  readonly functions: string[];
  readonly fields: Map<string, string>;
}

/**
 * Copies a snapshot, including expired keys, because later writes of the stream may need them. It needs as much memory as the largest
 * value.
 */
export async function copySnapshot(
  snapshot: AsyncIterable<Buffer>,
  { isCluster, indexBySlot }: Pick<Shards, 'isCluster' | 'indexBySlot'>,
  sinks: readonly BatchSink[],
  conversion: ValueConversion,
  progress: CopyProgress,
  ownsKey: (bytes: Buffer, start: number, end: number) => boolean,
): Promise<SnapshotExtras> {
  const batches = sinks.map(() => new Batch());
  const encoder = new KeyEncoder(batches, { isCluster, indexBySlot }, conversion);
  const extras: SnapshotExtras = { functions: [], fields: new Map() };
  const scanner = new EntryScanner({
    onEntry(entry) {
      if (!ownsKey(entry.key.bytes, entry.key.start, entry.key.end)) return;
      progress.keys++;
      progress.bytes += entry.end - entry.start;
      encoder.onEntry(entry);
    },
    onAux: (name, value) => extras.fields.set(name, value),
    onFunction: (source) => extras.functions.push(source),
    onModuleAux: () => undefined,
  });
  const flush = async (): Promise<void> => {
    encoder.endBatch();
    await Promise.all(batches.map((batch, shard) => batch.flushTo(sinks[shard])));
  };
  try {
    for await (const chunk of snapshot) {
      for (let at = 0; at < chunk.length; at += SCANNED_BYTES) {
        scanner.push(chunk.subarray(at, at + SCANNED_BYTES));
        if (batches.some(({ output }) => output.length >= BATCH_BYTES)) await flush();
      }
    }
    scanner.end();
  } catch (error) {
    throw error instanceof RdbError
      ? new MigrationError('UNAPPLIED', `The snapshot cannot be read: ${error.message}`)
      : error;
  }
  await flush();
  return extras;
}
