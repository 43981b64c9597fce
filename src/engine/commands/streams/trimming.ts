/** The trimming that XADD and XTRIM share: options, execution and propagation. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { CommandWriter } from '../../../base/resp/command-writer.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { StreamId } from '../../../data/value-types/stream/stream-id.js';
import type { Stream } from '../../../data/value-types/stream/stream.js';
import { integerAt } from '../arguments.js';
import { idAt, refuse } from './ids.js';
import { propagateDeletion, withId } from './propagation.js';
import { acknowledge, isPending, isUnread, modeAt, type Mode } from './pending-reference-modes.js';

export const XTRIM = keyEvent('Stream', 'xtrim');
export const TRIM_SYNTAX =
  'strategy<MAXLEN|MINID^6.2.0> [operator<=(equal)|~(approximately)>] threshold [LIMIT=count:integer^6.2.0]';

/** Approximate trimming without LIMIT removes at most the entries of this many nodes. */
const DEFAULT_LIMIT_NODES = 100;
const DEFAULT_LIMIT = 10_000;
const MAX_DEFAULT_LIMIT = 1_000_000;

/** The result of {@link Trimming.readOption} after an error reply. */
export const REFUSED = -1;

/** The trimming of the running command. */
export class Trimming {
  /** The arguments from MAXLEN or MINID to its threshold; 0 without trimming. */
  private from = 0;
  private to = 0;
  private isByLength = false;
  private maxLength = 0;
  private readonly minId = new StreamId();
  /** Remove whole nodes only. */
  private isApproximate = false;
  /** The maximum number of entries to remove; -1 until it is known. */
  private limit = -1;
  private mode: Mode | null = null;
  /** The entries that ACKED removes after an entry that it keeps. */
  private readonly scattered: StreamId[] = [];
  private readonly lastRemoved = new StreamId();

  get isWanted(): boolean {
    return this.from !== 0;
  }

  /** The number of arguments that {@link propagate} writes. */
  get propagatedCount(): number {
    if (!this.isWanted) return 0;
    return this.isRepeatable ? this.to - this.from : 3;
  }

  reset(): this {
    this.from = 0;
    this.isApproximate = false;
    this.limit = -1;
    this.mode = null;
    return this;
  }

  /** Reads an option. Returns the index after it, the same index if the argument is not such an option, or {@link REFUSED}. */
  readOption(client: Client, request: Request, index: number): number {
    const hasMore = index + 1 < request.count;
    if (hasMore && (request.isWord(index, 'maxlen') || request.isWord(index, 'minid')))
      return this.readThreshold(client, request, index) ? this.to : REFUSED;
    if (hasMore && request.isWord(index, 'limit')) {
      this.limit = integerAt(client, request, index + 1);
      if (this.limit < 0) client.reply.error('ERR The LIMIT argument must be >= 0.');
      return this.limit >= 0 ? index + 2 : REFUSED;
    }
    if (this.mode !== null) return index;
    this.mode = modeAt(request, index);
    return this.mode === null ? index : index + 1;
  }

  /** Checks the options against each other after the last one. Returns false after an error reply. */
  complete(client: Client, isRequired: boolean): boolean {
    const { limit, isWanted, isApproximate } = this;
    if (limit > 0 && !isWanted)
      return refuse(client, 'ERR syntax error, LIMIT cannot be used without specifying a trimming strategy');
    if (isRequired && !isWanted)
      return refuse(client, 'ERR syntax error, XTRIM must be called with a trimming strategy');
    // Redis propagates an exact trimming with the original LIMIT, which a replica must accept.
    if (limit !== -1 && !isApproximate && !client.isTrusted)
      return refuse(client, 'ERR syntax error, LIMIT cannot be used without the special ~ option');
    if (client.isTrusted || !isApproximate || limit === 0) this.limit = Infinity;
    else if (limit === -1) {
      const byNodes = DEFAULT_LIMIT_NODES * client.server.keyspace.limits.streamNodeMaxEntries;
      this.limit = byNodes <= 0 ? DEFAULT_LIMIT : Math.min(byNodes, MAX_DEFAULT_LIMIT);
    }
    return true;
  }

  /** Removes entries from the front. Returns their number, including those that {@link finish} removes. */
  trim(client: Client, entry: Entry, stream: Stream): number {
    if (!this.isWanted) return 0;
    const count = this.isPlain ? this.surplus(stream) : this.removable(stream);
    if (count === 0) return this.scattered.length;
    if (this.mode === 'delref') this.dropReferences(client, entry, stream);
    stream.removeFirst(count);
    return count + this.scattered.length;
  }

  /** Writes the trimming options for replicas. Trimming that depends on nodes, limits or groups is replaced by its result. */
  propagate(writer: CommandWriter, request: Request, stream: Stream): void {
    if (!this.isWanted) return;
    if (this.isRepeatable) writer.copy(request, this.from, this.to);
    else if (this.isByLength || stream.size === 0) writer.text('MAXLEN').text('=').integer(stream.size);
    else withId(writer.text('MINID').text('='), stream.firstId);
  }

  /** Removes the entries that do not lie at the front. They count as deleted, because replicas get XDEL for them. */
  finish(client: Client, entry: Entry, stream: Stream): void {
    if (this.scattered.length === 0) return;
    for (const id of this.scattered) {
      stream.remove(id);
      propagateDeletion(client, entry, id);
    }
    this.scattered.length = 0;
  }

  private get isPlain(): boolean {
    return this.mode === null || this.mode === 'keepref';
  }

  private get isRepeatable(): boolean {
    return !this.isApproximate && this.mode !== 'acked';
  }

  private readThreshold(client: Client, request: Request, index: number): boolean {
    if (this.isWanted)
      return refuse(client, 'ERR syntax error, MAXLEN and MINID options at the same time are not compatible');
    const hasRoom = index + 2 < request.count;
    this.isApproximate = hasRoom && request.is(index + 1, '~');
    const threshold = index + (this.isApproximate || (hasRoom && request.is(index + 1, '=')) ? 2 : 1);
    this.from = index;
    this.to = threshold + 1;
    this.isByLength = request.isWord(index, 'maxlen');
    this.maxLength = this.isByLength ? integerAt(client, request, threshold) : 0;
    if (this.maxLength < 0) return refuse(client, 'ERR The MAXLEN argument must be >= 0.');
    return this.isByLength ? this.maxLength >= 0 : idAt(client, request, threshold, this.minId);
  }

  /** The number of entries to remove, ignoring consumer groups. It counts whole nodes where it can. */
  private surplus(stream: Stream): number {
    const { cursor, size } = stream;
    if (size <= this.maxLength) return 0;
    if (this.isByLength && !this.isApproximate) return size - this.maxLength;
    let count = 0;
    let has = cursor.first();
    for (
      ;
      has && count + cursor.nodeEntries <= this.limit && this.allowsNode(stream, count);
      has = cursor.nextNode()
    )
      count += cursor.nodeEntries;
    for (; has && !this.isApproximate && cursor.id.compare(this.minId) < 0; has = cursor.next()) count++;
    return count;
  }

  /** Whether the threshold allows the removal of the cursor's whole node, after `removed` entries. */
  private allowsNode({ cursor, size }: Stream, removed: number): boolean {
    return this.isByLength
      ? size - removed - cursor.nodeEntries >= this.maxLength
      : cursor.isNodeBelow(this.minId);
  }

  /**
   * As {@link surplus}, entry by entry. As in Redis, it ends with the first node that the threshold does not allow to remove
   * whole, and `~` only stands for the limit.
   */
  private removable(stream: Stream): number {
    const { cursor, size } = stream;
    const { scattered, minId } = this;
    let atFront = 0;
    let hasKept = false;
    let isLastNode = false;
    for (let has = cursor.first(); has; has = cursor.next()) {
      const removed = atFront + scattered.length;
      if (this.isByLength ? size - removed <= this.maxLength : cursor.id.compare(minId) >= 0) break;
      if (cursor.isFirstOfNode) {
        if (isLastNode || removed + cursor.nodeEntries > this.limit) break;
        isLastNode = !this.allowsNode(stream, removed);
      }
      if (this.mode === 'acked' && isUnread(stream, cursor.id)) break;
      if (this.mode === 'acked' && isPending(stream, cursor.id)) hasKept = true;
      else if (hasKept) scattered.push(new StreamId().set(cursor.id));
      else {
        atFront++;
        this.lastRemoved.set(cursor.id);
      }
    }
    return atFront;
  }

  private dropReferences(client: Client, entry: Entry, stream: Stream): void {
    for (const group of stream.groups.inOrder()) {
      const { pending } = group;
      const { id } = pending.current;
      for (
        let has = pending.seek(stream.firstId);
        has && id.compare(this.lastRemoved) <= 0;
        has = pending.next()
      )
        if (stream.cursor.find(id)) acknowledge(client, entry, group, id);
    }
    stream.updateVariant();
  }
}

export const trimming = new Trimming();
