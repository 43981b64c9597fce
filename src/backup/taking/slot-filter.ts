/** Leaves only the keys of some slots in a snapshot. A node may also have keys of slots that arrive or have left. */
import { Crc64 } from '../../rdb/crc64.js';
import { RdbError } from '../../rdb/errors.js';
import { Opcode } from '../../rdb/format.js';
import { MAGIC_BYTES } from '../../rdb/magic.js';
import { RdbOutput } from '../../rdb/output.js';
import { makeTrailer, writeFunction } from '../../persistence/rdb/writer.js';
import { slotOfRange } from '../../resp/key-slot.js';
import { BackupError } from '../errors.js';
import { EntryScanner, type EntrySink, type RawEntry } from '../../persistence/rdb/entry-scanner.js';
import type { SlotMask } from './slot-owners.js';

/** Writes an RDB file from values that are encoded already. */
export class RawWriter {
  readonly output = new RdbOutput(false);
  private readonly crc = new Crc64();
  private database = -1;

  /** Precedes the type, the key and the value. @param expiresAtMs -1 for none */
  beginEntry(database: number, expiresAtMs: number): void {
    const { output } = this;
    if (database !== this.database) {
      output.byte(Opcode.SelectDatabase);
      output.lengthOf(database);
      this.database = database;
    }
    if (expiresAtMs === -1) return;
    output.byte(Opcode.ExpiryMs);
    output.int64(expiresAtMs);
  }

  take(): Buffer {
    const bytes = this.output.take();
    this.crc.update(bytes);
    return bytes;
  }

  end(): Buffer {
    return Buffer.concat([this.take(), makeTrailer(this.crc)]);
  }
}

/** @param onModuleData data of a module that belong to no key are left out */
export async function* keysOfSlots(
  snapshot: AsyncIterable<Buffer>,
  slots: SlotMask,
  onModuleData: (moduleName: string) => void,
): AsyncIterable<Buffer> {
  const writer = new RawWriter();
  const sink: EntrySink = {
    onEntry({ key, database, expiresAtMs, bytes, start, end }: RawEntry): void {
      if (slots[slotOfRange(key.bytes, key.start, key.end)] === 0) return;
      writer.beginEntry(database, expiresAtMs);
      writer.output.raw(bytes.subarray(start, end));
    },
    onFunction: (source) => writeFunction(writer.output, source),
    onModuleAux: onModuleData,
  };
  const scanner = new EntryScanner(sink);
  let receivedBytes = 0;
  try {
    for await (const chunk of snapshot) {
      if (receivedBytes < MAGIC_BYTES) writer.output.raw(chunk.subarray(0, MAGIC_BYTES - receivedBytes));
      receivedBytes += chunk.length;
      scanner.push(chunk);
      yield writer.take();
    }
    scanner.end();
  } catch (error) {
    throw error instanceof RdbError
      ? new BackupError('SOURCE', `A snapshot cannot be read: ${error.message}`)
      : error;
  }
  yield writer.end();
}
