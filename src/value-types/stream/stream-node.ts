/**
 * A node of a stream: a group of entries that Redis stores in one listpack ("macro node"). Approximate
 * trimming removes only whole nodes, so their contents are visible to clients. The node therefore computes
 * the size that its listpack would have in Redis.
 */

import { narrowInteger } from '../../resp/numbers.js';
import { LISTPACK_OVERHEAD_BYTES, packedIntegerSize, packedSize } from '../../rdb/listpack-size.js';
import { PackedStreamEntries, type StreamEntry } from './packed-stream-entries.js';
import { streamIdMs, streamIdSequence, type StreamId, type Uint64 } from './stream-id.js';

export type { StreamEntry };

export class StreamNode {
  /** The id of the last entry ever appended, deleted or not. */
  greatestId: StreamId;
  /** The number of deleted entries that would still be in the listpack. */
  deletedCount = 0;
  /** The size of the listpack without its two counters. A deletion does not reduce it. */
  private packedBytes: number;

  constructor(
    /** The id of the first entry ever added to this node. The listpack stores other ids relative to it. */
    readonly baseId: StreamId,
    /** The fields of the first entry. Entries with equal fields share them. */
    readonly baseFields: readonly string[],
    /** The stream's generation at the creation of this node. */
    readonly generation: number,
    /** The entries that were not deleted. */
    readonly entries = new PackedStreamEntries(baseId, baseFields),
  ) {
    this.greatestId = baseId;
    this.packedBytes = LISTPACK_OVERHEAD_BYTES + packedIntegerSize(baseFields.length) + packedIntegerSize(0);
    for (const field of baseFields) this.packedBytes += packedSize(field);
  }

  get memoryBytes(): number {
    return this.entries.usedBytes;
  }

  /** The size of the listpack that Redis would have. */
  get sizeBytes(): number {
    return this.packedBytes + packedIntegerSize(this.entries.length) + packedIntegerSize(this.deletedCount);
  }

  /** Appends an entry. Its id must be greater than all others in the node. */
  append(id: StreamId, fields: readonly string[], values: readonly string[]): void {
    const isSame = sameFields(fields, this.baseFields);
    const entry: StreamEntry = { id, fields: isSame ? this.baseFields : fields, values };
    this.entries.push(entry);
    this.greatestId = id;
    this.packedBytes += this.packedSizeOf(entry);
  }

  /** Counts an entry that is marked as deleted in the listpack of a loaded node. */
  addDeleted(sizeBytes: number): void {
    this.deletedCount++;
    this.packedBytes += sizeBytes;
  }

  /** Removes `count` entries from a position on. */
  removeAt(position: number, count: number): void {
    this.entries.remove(position, count);
    this.deletedCount += count;
  }

  copy(generation: number): StreamNode {
    const copy = new StreamNode(this.baseId, this.baseFields, generation, this.entries.copy());
    copy.greatestId = this.greatestId;
    copy.deletedCount = this.deletedCount;
    copy.packedBytes = this.packedBytes;
    return copy;
  }

  private packedSizeOf(entry: StreamEntry): number {
    const { ms, sequence } = idDelta(entry.id, this.baseId);
    let bytes = packedIntegerSize(0) + packedUint64Size(ms) + packedUint64Size(sequence);
    let pieces = entry.values.length + 3;
    if (entry.fields !== this.baseFields) {
      pieces += entry.fields.length + 1;
      bytes += packedIntegerSize(entry.fields.length);
      for (const field of entry.fields) bytes += packedSize(field);
    }
    for (const value of entry.values) bytes += packedSize(value);
    return bytes + packedIntegerSize(pieces);
  }
}

/** The differences of the two parts of two ids. As in Redis, a difference wraps around at 64 bits. */
export function idDelta(id: StreamId, base: StreamId): { ms: Uint64; sequence: Uint64 } {
  return {
    ms: difference(streamIdMs(id), streamIdMs(base)),
    sequence: difference(streamIdSequence(id), streamIdSequence(base)),
  };
}

function difference(a: Uint64, b: Uint64): Uint64 {
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  return narrowInteger(BigInt.asIntN(64, BigInt(a) - BigInt(b)));
}

function packedUint64Size(value: Uint64): number {
  return typeof value === 'number' ? packedIntegerSize(value) : 10;
}

function sameFields(a: readonly string[], b: readonly string[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
