/** Finds the ids that are pending in a group although the stream has deleted their entries, during a walk over its entries. */
import { MIN_ID, StreamId } from '../stream-id.js';
import type { Stream } from '../stream.js';

export class DeletedPendingIds {
  /** How many of the ids so far lie before the first entry, and the ids after it. */
  leadingCount = 0;
  readonly inner: string[] = [];
  private isLeading = true;
  /** The lowest pending id that the walk has not passed. */
  private next: StreamId | null;

  constructor(private readonly stream: Stream) {
    this.next = this.pendingAfter(MIN_ID);
  }

  get hasMore(): boolean {
    return this.next !== null;
  }

  /** The ids between the previous entry and this one. @param entryId null after the last entry */
  *before(entryId: StreamId | null): Iterable<string> {
    for (; this.next !== null; this.next = this.pendingAfter(this.next)) {
      const order = entryId === null ? -1 : this.next.compare(entryId);
      if (order > 0) break;
      if (order === 0) continue;
      const id = String(this.next);
      if (this.isLeading) this.leadingCount++;
      else this.inner.push(id);
      yield id;
    }
    this.isLeading = false;
  }

  private pendingAfter(id: StreamId): StreamId | null {
    const { groups, lastId } = this.stream;
    const from = new StreamId().set(id);
    if (!from.step(1)) return null;
    let lowest: StreamId | null = null;
    for (const { pending } of groups.values()) {
      if (pending.seek(from) && pending.current.id.compare(lowest ?? lastId) <= 0)
        lowest = new StreamId().set(pending.current.id);
    }
    return lowest;
  }
}
