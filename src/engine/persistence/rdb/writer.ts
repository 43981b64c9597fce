/**
 * Writes the parts of a snapshot around the values: header, aux fields, functions, databases, entries. The bytes go to
 * an {@link RdbOutput}. {@link SnapshotFrame} adds checksum and trailer.
 */

import type { Value } from '../../../data/keyspace/value.js';
import type { Steps } from '../../../data/value-types/value-type.js';
import type { Access } from '../lru-lfu-conversion.js';
import type { Crc64 } from '../../../data/rdb/crc64.js';
import { Opcode, type WritableRdbVersion } from '../../../data/rdb/format.js';
import { magicOf } from '../../../data/rdb/magic.js';
import type { RdbOutput } from '../../../data/rdb/output.js';
import { allocateBytes } from '../../../base/resp/buffer-operations.js';
import { beginValue, type WrittenKey } from './value-writing.js';

export class RdbWriter {
  constructor(private readonly output: RdbOutput) {}

  selectDatabase(index: number): void {
    this.output.byte(Opcode.SelectDatabase);
    this.output.lengthOf(index);
  }

  /** Tells a loader how many keys follow. The numbers need not be exact. */
  sizeHint(keys: number, keysWithExpiry: number): void {
    this.output.byte(Opcode.ResizeDatabase);
    this.output.lengthOf(keys);
    this.output.lengthOf(keysWithExpiry);
  }

  /**
   * Writes the head of an entry. Nothing else may be written until the returned steps have written the value.
   * @param expireAtMs -1 for a key that does not expire
   */
  entry(key: WrittenKey, value: Value, expireAtMs: number, access: Access): Steps {
    const { output } = this;
    const { idleSeconds, frequency } = access;
    if (expireAtMs !== -1) {
      output.byte(Opcode.ExpiryMs);
      output.int64(expireAtMs);
    }
    if (idleSeconds !== -1) {
      output.byte(Opcode.Idle);
      output.lengthOf(idleSeconds);
    }
    if (frequency !== -1) {
      output.byte(Opcode.Frequency);
      output.byte(frequency);
    }
    return beginValue(output, key, value);
  }
}

export function writeMagic(output: RdbOutput, version: WritableRdbVersion): void {
  output.rawText(magicOf(version));
}

export function writeAux(output: RdbOutput, name: string, value: string): void {
  output.byte(Opcode.Aux);
  output.string(name);
  output.string(value);
}

export function writeFunction(output: RdbOutput, source: string): void {
  output.byte(Opcode.Function);
  output.string(source);
}

/**
 * The end of a snapshot: the end mark, and the checksum of all bytes including the mark. Without a checksum it is zero.
 */
export function makeTrailer(crc: Crc64 | null): Buffer {
  const trailer = allocateBytes(9).fill(0);
  trailer[0] = Opcode.End;
  if (crc !== null) {
    crc.update(trailer, 0, 1);
    crc.writeTo(trailer, 1);
  }
  return trailer;
}
