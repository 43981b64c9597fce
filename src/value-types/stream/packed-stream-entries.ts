/**
 * The entries of a stream's node as bytes, in ascending order. Each entry is one packed element with this content:
 *
 * | bytes | content |
 * |---|---|
 * | 2 | one bit for each of the 16 bytes of the id that differs from the node's base id |
 * | up to 16 | these bytes |
 * | 1 | 1 if the entry has other fields than the node's base fields, otherwise 0 |
 * | the rest | the values as packed elements, then the entry's own fields |
 */
import { countBits } from '../count-bits.js';
import { sliceBytes } from '../../resp/short-bytes.js';
import {
  elementEnd,
  elementStart,
  packedElementBytes,
  textsIn,
  writeElementLength,
  writeText,
} from '../store/packed-elements.js';
import { streamIdFromBytes, type StreamId } from './stream-id.js';

/** An entry that was read. Entries with the node's base fields share the array `fields`. */
export interface StreamEntry {
  readonly id: StreamId;
  readonly fields: readonly string[];
  readonly values: readonly string[];
}

const ID_BYTES = 16;
const MASK_BYTES = 2;
const SMALLEST_BYTES = 64;
const NO_BYTES = Buffer.alloc(0);
const idBytes = Buffer.alloc(ID_BYTES);

export class PackedStreamEntries {
  length = 0;
  usedBytes = 0;
  private bytes = NO_BYTES;

  constructor(
    private readonly baseId: StreamId,
    private readonly baseFields: readonly string[],
  ) {}

  /** The id of the first entry, which must exist. */
  get firstId(): StreamId {
    return this.idAt(0);
  }

  push({ id, fields, values }: StreamEntry): void {
    const texts = fields === this.baseFields ? values : values.concat(fields);
    let mask = 0;
    for (let i = 0; i < ID_BYTES; i++) if (id.charCodeAt(i) !== this.baseId.charCodeAt(i)) mask |= 1 << i;
    let length = MASK_BYTES + countBits(mask) + 1;
    for (const text of texts) length += packedElementBytes(text.length);
    const neededBytes = this.usedBytes + packedElementBytes(length);
    if (neededBytes > this.bytes.length)
      this.resize(Math.max(neededBytes, 2 * this.usedBytes, SMALLEST_BYTES));
    const { bytes } = this;
    let at = bytes.writeUInt16LE(mask, writeElementLength(bytes, this.usedBytes, length));
    for (let i = 0; i < ID_BYTES; i++) if ((mask & (1 << i)) !== 0) bytes[at++] = id.charCodeAt(i);
    bytes[at++] = texts === values ? 0 : 1;
    for (const text of texts) at = writeText(bytes, at, text);
    this.usedBytes = at;
    this.length++;
  }

  /** The entry at a position; undefined behind the last one. */
  at(position: number): StreamEntry | undefined {
    return position < this.length ? this.entryAt(this.skip(0, position)) : undefined;
  }

  /** The position of the first entry whose id is not below `id`. */
  positionOf(id: StreamId): number {
    let low = 0;
    let lowStart = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const start = this.skip(lowStart, middle - low);
      if (this.idAt(start) < id) {
        low = middle + 1;
        lowStart = this.skip(start, 1);
      } else {
        high = middle;
      }
    }
    return low;
  }

  /** Visits the entries from a position on while `visit` returns true. Returns whether it always did. */
  walk(from: number, visit: (entry: StreamEntry) => boolean): boolean {
    for (let start = this.skip(0, from); start < this.usedBytes; start = this.skip(start, 1)) {
      if (!visit(this.entryAt(start))) return false;
    }
    return true;
  }

  /** As {@link walk}, from a position down to the first entry. */
  walkBackwards(from: number, visit: (entry: StreamEntry) => boolean): boolean {
    const starts: number[] = [];
    for (let start = 0; starts.length <= from && start < this.usedBytes; start = this.skip(start, 1))
      starts.push(start);
    return starts.reverse().every((start) => visit(this.entryAt(start)));
  }

  toArray(): StreamEntry[] {
    const entries: StreamEntry[] = [];
    for (let start = 0; start < this.usedBytes; start = this.skip(start, 1))
      entries.push(this.entryAt(start));
    return entries;
  }

  /** Removes `count` entries from a position on. They must exist. */
  remove(position: number, count: number): void {
    const start = this.skip(0, position);
    const end = this.skip(start, count);
    this.bytes.copyWithin(start, end, this.usedBytes);
    this.usedBytes -= end - start;
    this.length -= count;
  }

  copy(): PackedStreamEntries {
    const copy = new PackedStreamEntries(this.baseId, this.baseFields);
    copy.length = this.length;
    copy.usedBytes = this.usedBytes;
    copy.bytes = this.bytes;
    copy.seal();
    return copy;
  }

  /**
   * Moves the entries to a buffer without spare room, because no more will come.
   * @param next the empty entries of the next node. They get the former buffer, so they need not grow step by step.
   */
  seal(next?: PackedStreamEntries): void {
    if (next !== undefined && this.length > 1) next.bytes = this.bytes;
    this.resize(this.usedBytes);
  }

  private resize(sizeBytes: number): void {
    const bytes = Buffer.allocUnsafeSlow(sizeBytes);
    this.bytes.copy(bytes, 0, 0, this.usedBytes);
    this.bytes = bytes;
  }

  private skip(start: number, count: number): number {
    let at = start;
    for (let i = 0; i < count; i++) at = elementEnd(this.bytes, at);
    return at;
  }

  private idAt(start: number): StreamId {
    const { bytes, baseId } = this;
    const maskAt = elementStart(bytes, start);
    const mask = bytes.readUInt16LE(maskAt);
    for (let i = 0, at = maskAt + MASK_BYTES; i < ID_BYTES; i++) {
      idBytes[i] = (mask & (1 << i)) === 0 ? baseId.charCodeAt(i) : bytes[at++];
    }
    return streamIdFromBytes(sliceBytes(idBytes, 0, ID_BYTES));
  }

  private entryAt(start: number): StreamEntry {
    const { bytes } = this;
    const maskAt = elementStart(bytes, start);
    const flagAt = maskAt + MASK_BYTES + countBits(bytes.readUInt16LE(maskAt));
    const values = textsIn(bytes, flagAt + 1, elementEnd(bytes, start));
    const fields = bytes[flagAt] === 0 ? this.baseFields : values.splice(values.length / 2);
    return { id: this.idAt(start), fields, values };
  }
}
