/**
 * The handle of a stream. A short stream without groups and producers is packed: the value is its only chunk (see entries/layout.ts). Any
 * other stream is a {@link LargeStream}, and never converts back. A stream may be empty.
 *
 * The ids that the getters return must not be changed, and are valid until the stream changes.
 */
import { DetachedValue, HAS_EXTENSION, TypeCode, type Value } from '../../keyspace/value.js';
import type { Extension } from '../../rdb/dialect.js';
import { LISTPACK_OVERHEAD_BYTES, packedIntegerSize, packedSizeOfBytes } from '../../rdb/listpack-size.js';
import { copyBytes, viewOf } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import { packedElementBytes, writeElement } from '../packed-elements.js';
import { NameIndex } from './name-index.js';
import { EntryCursor } from './entries/cursor.js';
import {
  addToWord,
  Head,
  NewEntry,
  Node,
  NODE_TRAILER_BYTES,
  nodeBefore,
  setNodeSize,
  setWord,
  wordIn,
} from './entries/layout.js';
import { Group } from './groups/group.js';
import { LargeStream } from './large-stream.js';
import { IdempotentProducers } from './idempotent-producers.js';
import { MIN_ID, StreamId } from './stream-id.js';

/** Redis allows no listpack above 1 GiB. */
export const MAX_NODE_BYTES = 1 << 30;
/** A chunk of this size gets no more nodes. A deletion moves the bytes after it in its chunk. */
const FULL_CHUNK_BYTES = 12 * 1024;

const NO_GROUPS = new NameIndex<Group>();
const newEntry = new NewEntry();

export class Stream {
  readonly cursor: EntryCursor;
  private readonly last = new StreamId();
  private readonly maxDeleted = new StreamId();

  constructor(readonly value: Value) {
    this.cursor = new EntryCursor(value);
  }

  get exists(): boolean {
    return this.value.large !== null || this.value.length > 0;
  }

  get size(): number {
    return this.value.size;
  }

  get nodeCount(): number {
    return this.large?.nodeCount ?? wordIn(this.value.bytes, this.value.start + Head.Nodes);
  }

  /** The id of the first entry; 0-0 when the stream is empty. It moves the cursor. */
  get firstId(): StreamId {
    return this.cursor.first() ? this.cursor.id : MIN_ID;
  }

  /** The greatest id ever added. A deletion of the entry does not change it. */
  get lastId(): StreamId {
    const { large, value } = this;
    if (large !== null) return large.lastId;
    return value.length === 0 ? MIN_ID : this.last.read(value.bytes, value.start + Head.LastId);
  }

  /** The greatest id that was deleted other than from the front by trimming. */
  get maxDeletedId(): StreamId {
    const { large, value } = this;
    return large?.maxDeletedId ?? this.maxDeleted.read(value.bytes, value.start + Head.MaxDeletedId);
  }

  get entriesAdded(): number {
    const { large, value } = this;
    return large === null
      ? viewOf(value.bytes).getFloat64(value.start + Head.EntriesAdded, true)
      : large.entriesAdded;
  }

  get groups(): NameIndex<Group> {
    return this.large?.groups ?? NO_GROUPS;
  }

  /** Null if the stream has never had an idempotent producer or limits for them. */
  get producers(): IdempotentProducers | null {
    return this.large?.producers ?? null;
  }

  get extension(): Extension | null {
    const { large } = this;
    if (large === null) return null;
    if (large.releasedEntries > 0) return 'released-entries';
    return large.producers?.isInUse === true ? 'stream-producers' : null;
  }

  /** Must be called after each change of pending entries or producers. */
  updateVariant(): void {
    const variant = this.extension === null ? 0 : HAS_EXTENSION;
    if (variant !== this.value.variant) this.value.setVariant(variant);
  }

  /** Makes an empty stream of a value that does not exist. */
  create(): void {
    const start = this.value.splice(0, 0, Head.Bytes, 0);
    for (let at = start; at < start + Head.Bytes; at += 4) setWord(this.value.bytes, at, 0);
  }

  setCounters(lastId: StreamId, maxDeletedId: StreamId, entriesAdded: number): void {
    const { large } = this;
    if (large !== null) return large.setCounters(lastId, maxDeletedId, entriesAdded);
    const { bytes, start } = this.value;
    lastId.write(bytes, start + Head.LastId);
    maxDeletedId.write(bytes, start + Head.MaxDeletedId);
    viewOf(bytes).setFloat64(start + Head.EntriesAdded, entriesAdded, true);
  }

  /** Appends an entry with the arguments from `first` on. Its id must be greater than those of all entries. */
  append(id: StreamId, request: Request, first: number, argumentBytes: number): void {
    if (!this.hasRoomInNode(argumentBytes)) this.beginNode(id, request, first);
    this.appendToNode(id, request, first);
  }

  /** Appends a whole node, which begins at a position of some bytes. */
  appendNode(bytes: Buffer, node: number, sizeBytes: number, lastId: StreamId): void {
    if (this.lastChunk.length >= FULL_CHUNK_BYTES) this.beginChunk();
    const chunk = this.lastChunk;
    const entries = wordIn(bytes, node + Node.Entries);
    const at = this.splice(chunk, chunk.length, 0, sizeBytes, entries, 1);
    copyBytes(bytes, node, chunk.bytes, at, sizeBytes);
    this.setCounters(lastId, this.maxDeletedId, this.entriesAdded + entries);
  }

  /** Adds a node with the fields of an entry. The caller must append at least one entry to it. */
  private beginNode(baseId: StreamId, request: Request, first: number): void {
    if (this.lastChunk.length >= FULL_CHUNK_BYTES) this.beginChunk();
    const fields = (request.count - first) >> 1;
    let firstEntry: number = Node.HeaderBytes;
    for (let i = first; i < request.count; i += 2) firstEntry += packedElementBytes(request.lengthOf(i));
    const chunk = this.lastChunk;
    const node = this.splice(chunk, chunk.length, 0, firstEntry + NODE_TRAILER_BYTES, 0, 1);
    const { bytes } = chunk;
    let listpackBytes = LISTPACK_OVERHEAD_BYTES + packedIntegerSize(fields) + packedIntegerSize(0);
    for (let i = first, at = node + Node.HeaderBytes; i < request.count; i += 2) {
      at = writeElement(bytes, at, request.buffer, request.startOf(i), request.endOf(i));
      listpackBytes += packedSizeOfBytes(request.buffer, request.startOf(i), request.endOf(i));
    }
    setNodeSize(bytes, node, firstEntry + NODE_TRAILER_BYTES);
    setWord(bytes, node + Node.Entries, 0);
    setWord(bytes, node + Node.Deleted, 0);
    setWord(bytes, node + Node.ListpackBytes, listpackBytes);
    setWord(bytes, node + Node.Fields, fields);
    setWord(bytes, node + Node.FirstEntry, firstEntry);
    baseId.write(bytes, node + Node.BaseId);
  }

  private appendToNode(id: StreamId, request: Request, first: number): void {
    const chunk = this.lastChunk;
    const nodeBytes = chunk.end - nodeBefore(chunk.bytes, chunk.end);
    const { sizeBytes, listpackBytes } = newEntry.measure(
      chunk.bytes,
      chunk.end - nodeBytes,
      id,
      request,
      first,
    );
    const end = this.splice(chunk, chunk.length, 0, sizeBytes, 1, 0);
    const node = end - nodeBytes;
    const { bytes } = chunk;
    addToWord(bytes, node + Node.Entries, 1);
    addToWord(bytes, node + Node.ListpackBytes, listpackBytes);
    id.write(bytes, node + Node.GreatestId);
    newEntry.write(bytes, end - NODE_TRAILER_BYTES, id, request, first);
    setNodeSize(bytes, node, nodeBytes + sizeBytes);
    this.setCounters(id, this.maxDeletedId, this.entriesAdded + 1);
  }

  /** Returns false if the entry does not exist. */
  remove(id: StreamId): boolean {
    const { cursor } = this;
    if (!cursor.find(id)) return false;
    this.removeFromNode(cursor.start, 1);
    if (id.compare(this.maxDeletedId) > 0) this.setCounters(this.lastId, id, this.entriesAdded);
    return true;
  }

  /** Removes the oldest entries, which must exist. */
  removeFirst(count: number): void {
    const { cursor } = this;
    const kept = this.size - count;
    let chunks = 0;
    for (let rest = count; chunks < cursor.lastChunkIndex && cursor.chunkAt(chunks).count <= rest; chunks++)
      rest -= cursor.chunkAt(chunks).count;
    if (chunks > 0) this.removeChunks(0, chunks);
    const chunk = cursor.chunkAt(0);
    let end = chunk.start + Head.Bytes;
    let nodes = 0;
    let entries = 0;
    for (
      ;
      end < chunk.end && this.size - entries - wordIn(chunk.bytes, end + Node.Entries) >= kept;
      nodes++
    ) {
      entries += wordIn(chunk.bytes, end + Node.Entries);
      end += wordIn(chunk.bytes, end + Node.SizeBytes);
    }
    if (nodes > 0) this.splice(chunk, Head.Bytes, end - chunk.start - Head.Bytes, 0, -entries, -nodes);
    const rest = this.size - kept;
    if (rest === 0 || !cursor.first()) return;
    const { start } = cursor;
    for (let i = 1; i < rest; i++) cursor.next();
    this.removeFromNode(start, rest);
  }

  /** Adds a group whose name is new. */
  addGroup(name: string, lastDeliveredId: StreamId, entriesRead: number | null): Group {
    const large = this.enlarged();
    return large.groups.add(new Group(name, large, lastDeliveredId, entriesRead));
  }

  removeGroup(group: Group): void {
    this.groups.remove(group);
    group.free();
  }

  /** As {@link producers}, for a change. */
  openProducers(): IdempotentProducers {
    const large = this.enlarged();
    return (large.producers ??= new IdempotentProducers(large, this.value.limits));
  }

  private get large(): LargeStream | null {
    return this.value.large as LargeStream | null;
  }

  private get lastChunk(): Value {
    return this.cursor.chunkAt(this.cursor.lastChunkIndex);
  }

  private enlarged(): LargeStream {
    if (this.large !== null) return this.large;
    const large = new LargeStream([this.value.copy()]);
    large.nodeCount = this.nodeCount;
    large.setCounters(this.lastId, this.maxDeletedId, this.entriesAdded);
    this.value.setLarge(large);
    return large;
  }

  /** Applies `stream-node-max-bytes` and `stream-node-max-entries` as Redis does. */
  private hasRoomInNode(argumentBytes: number): boolean {
    const { bytes, end, count } = this.lastChunk;
    if (count === 0) return false;
    const node = nodeBefore(bytes, end);
    const entries = wordIn(bytes, node + Node.Entries);
    const deleted = wordIn(bytes, node + Node.Deleted);
    const { streamNodeMaxBytes, streamNodeMaxEntries } = this.value.limits;
    if (streamNodeMaxEntries !== 0 && entries + deleted >= streamNodeMaxEntries) return false;
    const listpackBytes =
      wordIn(bytes, node + Node.ListpackBytes) + packedIntegerSize(entries) + packedIntegerSize(deleted);
    if (Math.max(listpackBytes, end - node) + argumentBytes >= MAX_NODE_BYTES) return false;
    return streamNodeMaxBytes === 0 || listpackBytes + argumentBytes < streamNodeMaxBytes;
  }

  private beginChunk(): void {
    const large = this.enlarged();
    const { chunks } = large;
    const chunk = new DetachedValue(TypeCode.Stream, this.value.limits);
    const full = chunks[chunks.length - 1];
    // The copy has no spare capacity. A chunk with a long entry has little anyway.
    if (full.length < 2 * FULL_CHUNK_BYTES) {
      const tight = (chunks[chunks.length - 1] = full.copy());
      large.partBytes += tight.sizeBytes - full.sizeBytes;
      full.free();
    }
    chunk.splice(0, 0, Head.Bytes, 0);
    setWord(chunk.bytes, chunk.start + Head.Nodes, 0);
    large.partBytes += chunk.sizeBytes;
    chunks.push(chunk);
  }

  /** Removes `count` entries of the cursor's node: all of them, or those from a position to the current entry. */
  private removeFromNode(start: number, count: number): void {
    const { chunkIndex, node, end, nodeEntries, lastChunkIndex } = this.cursor;
    const chunk = this.cursor.chunkAt(chunkIndex);
    const nodeAt = node - chunk.start;
    const nodeBytes = wordIn(chunk.bytes, node + Node.SizeBytes);
    if (count < nodeEntries) {
      this.splice(chunk, start - chunk.start, end - start, 0, -count, 0);
      setNodeSize(chunk.bytes, chunk.start + nodeAt, nodeBytes - (end - start));
      addToWord(chunk.bytes, chunk.start + nodeAt + Node.Entries, -count);
      addToWord(chunk.bytes, chunk.start + nodeAt + Node.Deleted, count);
    } else if (count < chunk.count || lastChunkIndex === 0)
      this.splice(chunk, nodeAt, nodeBytes, 0, -count, -1);
    else this.removeChunks(chunkIndex, 1);
  }

  private removeChunks(first: number, count: number): void {
    const large = this.enlarged();
    for (const chunk of large.chunks.splice(first, count)) {
      large.entryCount -= chunk.count;
      large.nodeCount -= wordIn(chunk.bytes, chunk.start + Head.Nodes);
      large.partBytes -= chunk.sizeBytes;
      chunk.free();
    }
  }

  /** As {@link Value.splice}. It keeps the counts, and the chunk may be written afterwards. */
  private splice(
    chunk: Value,
    at: number,
    removedBytes: number,
    insertedBytes: number,
    entries: number,
    nodes: number,
  ): number {
    const { large } = this;
    const oldBytes = large === null ? 0 : chunk.sizeBytes;
    // A frozen stream may share the chunk, which is then copied. Growth does that by itself.
    if (large !== null && removedBytes > 0) chunk.resize(chunk.length, chunk.length);
    const position = chunk.splice(at, removedBytes, insertedBytes, entries);
    if (nodes !== 0) addToWord(chunk.bytes, chunk.start + Head.Nodes, nodes);
    if (large === null) return position;
    large.partBytes += chunk.sizeBytes - oldBytes;
    large.entryCount += entries;
    large.nodeCount += nodes;
    return position;
  }
}
