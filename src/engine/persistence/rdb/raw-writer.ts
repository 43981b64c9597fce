/** Writes a snapshot from values that are encoded already. */
import { Crc64 } from '../../../data/rdb/crc64.js';
import { Opcode } from '../../../data/rdb/format.js';
import { RdbOutput } from '../../../data/rdb/output.js';
import type { RawEntry } from './entry-scanner.js';
import { makeTrailer } from './writer.js';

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

  copy({ database, expiresAtMs, bytes, start, end }: RawEntry): void {
    this.beginEntry(database, expiresAtMs);
    this.output.raw(bytes.subarray(start, end));
  }

  /** Writes an entry up to its value. The caller writes that to the returned output. */
  beginValue(database: number, expiresAtMs: number, type: number, key: string): RdbOutput {
    this.beginEntry(database, expiresAtMs);
    this.output.byte(type);
    this.output.string(key);
    return this.output;
  }

  /** The bytes since the last call. */
  take(): Buffer {
    const bytes = this.output.take();
    this.crc.update(bytes);
    return bytes;
  }

  /** The last bytes, with the checksum. */
  end(): Buffer {
    return Buffer.concat([this.take(), makeTrailer(this.crc)]);
  }
}
