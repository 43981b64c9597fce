/** The large form of a stream: one with several chunks of entries, with groups or with idempotent producers. */
import { LargeValue } from '../../keyspace/store/large-value.js';
import type { DetachedValue } from '../../keyspace/value.js';
import { NameIndex } from './name-index.js';
import type { Group } from './groups/group.js';
import type { IdempotentProducers } from './idempotent-producers.js';
import { StreamId } from './stream-id.js';
import type { Totals } from './groups/paged-sorted-table.js';

/** The size of the objects of a stream and of a chunk on V8's heap. */
const HEAP_OVERHEAD_BYTES = 384;
const CHUNK_OBJECT_BYTES = 160;

export class LargeStream extends LargeValue implements Totals {
  partBytes = 0;
  releasedEntries = 0;
  entryCount = 0;
  nodeCount = 0;
  entriesAdded = 0;
  readonly lastId = new StreamId();
  readonly maxDeletedId = new StreamId();
  readonly groups = new NameIndex<Group>();
  producers: IdempotentProducers | null = null;

  /** @param chunks at least one. Only the chunk of an empty stream has no entries. */
  constructor(readonly chunks: DetachedValue[]) {
    super();
    for (const chunk of chunks) {
      this.partBytes += chunk.sizeBytes;
      this.entryCount += chunk.count;
    }
  }

  get size(): number {
    return this.entryCount;
  }

  get sizeBytes(): number {
    return HEAP_OVERHEAD_BYTES + this.chunks.length * CHUNK_OBJECT_BYTES + this.partBytes;
  }

  setCounters(lastId: StreamId, maxDeletedId: StreamId, entriesAdded: number): void {
    this.lastId.set(lastId);
    this.maxDeletedId.set(maxDeletedId);
    this.entriesAdded = entriesAdded;
  }

  copy(): LargeStream {
    return this.clone(false);
  }

  freeze(): LargeStream {
    return this.clone(true);
  }

  relocate(): void {
    for (const chunk of this.chunks) chunk.relocate();
    for (const { pending } of this.groups.values()) pending.relocate();
    this.producers?.relocate();
  }

  free(): void {
    for (const chunk of this.chunks) chunk.free();
    for (const group of this.groups.values()) group.free();
    this.producers?.clear();
  }

  private clone(isFrozen: boolean): LargeStream {
    const clone = new LargeStream(this.chunks.map((chunk) => (isFrozen ? chunk.freezePart() : chunk.copy())));
    clone.nodeCount = this.nodeCount;
    clone.setCounters(this.lastId, this.maxDeletedId, this.entriesAdded);
    for (const group of this.groups.values()) clone.groups.add(group.clone(clone, isFrozen));
    clone.producers = this.producers?.clone(clone, isFrozen) ?? null;
    return clone;
  }
}
