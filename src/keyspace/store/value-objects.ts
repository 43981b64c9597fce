/**
 * The values of a database that are JavaScript objects: collections, Buffers and long strings. Records refer to them by
 * number. All other values are bytes in the records themselves.
 *
 * It also knows how much memory they take. A value is opened before a change. Its size is computed again when others are
 * opened or when the total is needed, so a change itself costs only a comparison. At most two values are open at a time,
 * because some commands move elements from one value to another. A command that changes more values must open each of
 * them again before it changes it.
 */
import { Deque } from './deque.js';
import { memoryOf, type Collection } from '../values/value.js';

export type ValueObject = Collection | Buffer | string;

/** The objects are in blocks, because the growth of one array with millions of elements would stall the server. */
const BLOCK_BITS = 12;
const BLOCK_MASK = (1 << BLOCK_BITS) - 1;
const NONE = -1;

export class ValueObjects {
  private readonly blocks: (ValueObject | null)[][] = [];
  private length = 0;
  private readonly free: number[] = [];
  /** The addresses of the records that have the objects. */
  private readonly owners: Int32Array[] = [];
  /** The numbers of collections that may be packed, the oldest first. */
  private readonly recent = new Deque<number>();
  private settledBytes = 0;
  /** The numbers of the open values, and the sizes that the total includes for them. */
  private newest = NONE;
  private newestBytes = 0;
  private older = NONE;
  private olderBytes = 0;

  /** The memory of all values. */
  get contentBytes(): number {
    this.settle(this.newest, this.newestBytes);
    this.settle(this.older, this.olderBytes);
    this.newest = this.older = NONE;
    return this.settledBytes;
  }

  /** Stores a value and opens it, because the caller fills a collection after adding it. */
  add(value: ValueObject, owner: number): number {
    const id = this.free.pop() ?? this.length++;
    const block = id >>> BLOCK_BITS;
    if (block === this.blocks.length) {
      this.blocks.push([]);
      this.owners.push(new Int32Array(BLOCK_MASK + 1));
    }
    this.owners[block][id & BLOCK_MASK] = owner;
    this.blocks[block][id & BLOCK_MASK] = value;
    this.settledBytes += memoryOf(value);
    this.open(id);
    this.noteCollection(id, value);
    return id;
  }

  /**
   * The record with the collection that became an object first, if there are more than `kept` such collections; otherwise
   * 0. It is not returned again.
   */
  takeOldest(kept: number): number {
    while (this.recent.length > kept) {
      const id = this.recent.popFront()!;
      const value = this.blocks[id >>> BLOCK_BITS][id & BLOCK_MASK];
      // The object may have been removed, and its number may belong to another one.
      if (value !== null && typeof value !== 'string' && !Buffer.isBuffer(value)) {
        return this.owners[id >>> BLOCK_BITS][id & BLOCK_MASK];
      }
    }
    return 0;
  }

  get(id: number): ValueObject {
    return this.blocks[id >>> BLOCK_BITS][id & BLOCK_MASK] as ValueObject;
  }

  /** Puts another value in the place of one, and opens it. */
  replace(id: number, value: ValueObject): void {
    this.open(id);
    this.blocks[id >>> BLOCK_BITS][id & BLOCK_MASK] = value;
    this.noteCollection(id, value);
  }

  remove(id: number): void {
    const sizeBytes = memoryOf(this.get(id));
    if (id === this.newest) {
      this.settledBytes -= this.newestBytes;
      this.newest = NONE;
    } else if (id === this.older) {
      this.settledBytes -= this.olderBytes;
      this.older = NONE;
    } else {
      this.settledBytes -= sizeBytes;
    }
    this.blocks[id >>> BLOCK_BITS][id & BLOCK_MASK] = null;
    this.free.push(id);
  }

  /** Announces a change of a value in place. */
  open(id: number): void {
    if (id === this.newest || id === this.older) return;
    this.settle(this.older, this.olderBytes);
    this.older = this.newest;
    this.olderBytes = this.newestBytes;
    this.newest = id;
    this.newestBytes = memoryOf(this.get(id));
  }

  private noteCollection(id: number, value: ValueObject): void {
    if (typeof value !== 'string' && !Buffer.isBuffer(value)) this.recent.pushBack(id);
  }

  private settle(id: number, includedBytes: number): void {
    if (id !== NONE) this.settledBytes += memoryOf(this.get(id)) - includedBytes;
  }
}
