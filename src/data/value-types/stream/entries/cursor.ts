/**
 * Reads the entries of a stream in either form. Each move returns false if there is no such entry. The position is valid
 * until the entries change.
 */
import type { Value } from '../../../keyspace/value.js';
import { NO_BYTES } from '../../../../base/resp/buffer-operations.js';
import { elementEnd, elementStart } from '../../packed-elements.js';
import type { LargeStream } from '../large-stream.js';
import { ID_BYTES, StreamId } from '../stream-id.js';
import {
  EntryFlag,
  FLAG_BITS,
  Head,
  LONG_ENTRY,
  Node,
  NODE_TRAILER_BYTES,
  nodeBefore,
  wordIn,
} from './layout.js';

/** The numbers that {@link EntryCursor.mark} stores. */
export const MARK_LENGTH = 3;

/** A search takes several times as long as stepping over this many entries. */
const NEAR_ENTRIES = 8;

const probed = new StreamId();

export class EntryCursor {
  readonly id = new StreamId();
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  fieldCount = 0;
  hasOwnFields = false;
  /** The field that {@link nextField} has chosen, and its value. */
  fieldStart = 0;
  fieldEnd = 0;
  valueStart = 0;
  valueEnd = 0;
  /** The chunk and the node of the current entry. */
  chunkIndex = 0;
  node = 0;
  readonly baseId = new StreamId();
  private nodeFields = 0;
  private entriesStart = 0;
  private entriesEnd = 0;

  constructor(private readonly value: Value) {}

  get nodeEntries(): number {
    return wordIn(this.bytes, this.node + Node.Entries);
  }

  get isFirstOfNode(): boolean {
    return this.start === this.entriesStart;
  }

  get isLastOfNode(): boolean {
    return this.end === this.entriesEnd;
  }

  /** Whether all entries that the current node ever had are below an id. */
  isNodeBelow(id: StreamId): boolean {
    return probed.read(this.bytes, this.node + Node.GreatestId).compare(id) < 0;
  }

  chunkAt(index: number): Value {
    const { value } = this;
    return value.large === null ? value : (value.large as LargeStream).chunks[index];
  }

  get lastChunkIndex(): number {
    const { large } = this.value;
    return large === null ? 0 : (large as LargeStream).chunks.length - 1;
  }

  first(): boolean {
    return this.value.size > 0 && this.firstOf(0);
  }

  last(): boolean {
    return this.value.size > 0 && this.lastOf(this.lastChunkIndex);
  }

  next(): boolean {
    return this.end < this.entriesEnd ? this.select(this.end) : this.nextNode();
  }

  /** Goes to the first entry of the next node. */
  nextNode(): boolean {
    const { chunkIndex } = this;
    const node = this.entriesEnd + NODE_TRAILER_BYTES;
    if (node < this.chunkAt(chunkIndex).end)
      return this.selectNode(chunkIndex, node).select(this.entriesStart);
    return chunkIndex < this.lastChunkIndex && this.firstOf(chunkIndex + 1);
  }

  previous(): boolean {
    if (this.start > this.entriesStart) return this.selectBefore(this.start);
    const { chunkIndex, node } = this;
    if (node === this.chunkAt(chunkIndex).start + Head.Bytes)
      return chunkIndex > 0 && this.lastOf(chunkIndex - 1);
    return this.selectNode(chunkIndex, nodeBefore(this.bytes, node)).selectBefore(this.entriesEnd);
  }

  /** Goes to the first entry that is not below an id. It searches from the end, because readers mostly want new entries. */
  seek(id: StreamId): boolean {
    if (this.value.size === 0) return false;
    const chunkIndex = this.chunkFor(id);
    const { bytes, start, end } = this.chunkAt(chunkIndex);
    let node = nodeBefore(bytes, end);
    while (node > start + Head.Bytes && probed.read(bytes, node + Node.BaseId).compare(id) > 0)
      node = nodeBefore(bytes, node);
    this.selectNode(chunkIndex, node).select(this.entriesStart);
    if (this.id.compare(id) >= 0) return true;
    for (let at = this.entriesEnd; ; at = this.start) {
      this.selectBefore(at);
      const order = this.id.compare(id);
      if (order <= 0) return order === 0 || this.next();
    }
  }

  /** Goes to the last entry that is not above an id. */
  seekBack(id: StreamId): boolean {
    if (!this.seek(id)) return this.last();
    return this.id.compare(id) === 0 || this.previous();
  }

  /** @param hasPosition the position is valid, and the id probably follows it closely */
  find(id: StreamId, hasPosition = false): boolean {
    for (
      let steps = 0;
      hasPosition && steps < NEAR_ENTRIES && this.id.compare(id) < 0 && this.next();
      steps++
    )
      if (this.id.compare(id) === 0) return true;
    return this.seek(id) && this.id.compare(id) === 0;
  }

  /** The number of entries from the current one to an id, but at most `maxCount`. The position does not change. */
  countTo(bound: StreamId, maxCount: number, isBackwards = false): number {
    const { chunkIndex, node, start } = this;
    let count = 0;
    while (isBackwards ? this.id.compare(bound) >= 0 : this.id.compare(bound) <= 0) {
      if (++count === maxCount || !(isBackwards ? this.previous() : this.next())) break;
    }
    if (count > 1 || maxCount !== 1) this.selectNode(chunkIndex, node).select(start);
    return count;
  }

  /** Adds the position to a list, for {@link returnTo}. */
  mark(marks: number[]): void {
    marks.push(this.chunkIndex, this.node, this.start);
  }

  returnTo(marks: readonly number[], at: number): void {
    this.selectNode(marks[at], marks[at + 1]).select(marks[at + 2]);
  }

  /** Chooses the next of the {@link fieldCount} fields. */
  nextField(): void {
    const { bytes, hasOwnFields } = this;
    const field = hasOwnFields ? this.valueEnd : this.fieldEnd;
    this.fieldStart = elementStart(bytes, field);
    this.fieldEnd = elementEnd(bytes, field);
    const value = hasOwnFields ? this.fieldEnd : this.valueEnd;
    this.valueStart = elementStart(bytes, value);
    this.valueEnd = elementEnd(bytes, value);
  }

  /** The last chunk that does not begin after an id, or else the first one. */
  private chunkFor(id: StreamId): number {
    let low = 0;
    let high = this.lastChunkIndex;
    for (let middle = high; low < high; middle = (low + high + 1) >>> 1) {
      const { bytes, start } = this.chunkAt(middle);
      if (probed.read(bytes, start + Head.Bytes + Node.BaseId).compare(id) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  private firstOf(chunkIndex: number): true {
    return this.selectNode(chunkIndex, this.chunkAt(chunkIndex).start + Head.Bytes).select(this.entriesStart);
  }

  private lastOf(chunkIndex: number): true {
    const { bytes, end } = this.chunkAt(chunkIndex);
    return this.selectNode(chunkIndex, nodeBefore(bytes, end)).selectBefore(this.entriesEnd);
  }

  private selectNode(chunkIndex: number, node: number): this {
    const { bytes } = this.chunkAt(chunkIndex);
    this.bytes = bytes;
    this.chunkIndex = chunkIndex;
    this.node = node;
    this.baseId.read(bytes, node + Node.BaseId);
    this.nodeFields = wordIn(bytes, node + Node.Fields);
    this.entriesStart = node + wordIn(bytes, node + Node.FirstEntry);
    this.entriesEnd = node + wordIn(bytes, node + Node.SizeBytes) - NODE_TRAILER_BYTES;
    return this;
  }

  private selectBefore(end: number): true {
    const { bytes } = this;
    const length = bytes[end - 1];
    return this.select(end - (length === LONG_ENTRY ? wordIn(bytes, end - 5) + 10 : length + 2));
  }

  private select(start: number): true {
    const { bytes, baseId } = this;
    this.start = start;
    this.valueEnd = elementStart(bytes, start);
    this.end = elementEnd(bytes, start) + this.valueEnd - start;
    const tag = this.readNumber();
    if ((tag & EntryFlag.HasWideId) === 0)
      this.id.setWords(baseId.msHigh, baseId.msLow + (tag >> FLAG_BITS), 0, this.readNumber());
    else {
      this.id.read(bytes, this.valueEnd);
      this.valueEnd += ID_BYTES;
    }
    this.hasOwnFields = (tag & EntryFlag.HasOwnFields) !== 0;
    this.fieldCount = this.hasOwnFields ? this.readNumber() : this.nodeFields;
    this.fieldEnd = this.node + Node.HeaderBytes;
    return true;
  }

  private readNumber(): number {
    const { bytes } = this;
    let at = this.valueEnd;
    let value = bytes[at] & 0x7f;
    for (let shift = 7; bytes[at++] >= 0x80; shift += 7) value |= (bytes[at] & 0x7f) << shift;
    this.valueEnd = at;
    return value;
  }
}
