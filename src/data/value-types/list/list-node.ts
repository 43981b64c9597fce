/** A run of a large list in a block. It can have room on both sides, so that changes at its ends move nothing. */
import {
  allocateBlock,
  BLOCK_OVERHEAD_BYTES,
  freeBlock,
  freeSharedBlock,
  relocateBlock,
} from '../../keyspace/store/block-allocator.js';
import { packedSizeOfBytes } from '../../rdb/listpack-size.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import { listpackBytesIn, putElement, type Run } from './element-sequences.js';

/** The size of the node's object on V8's heap, and of its slot in the list. */
const HEAP_OVERHEAD_BYTES = 112;

export class ListNode implements Run {
  length = 0;
  count = 0;
  /** The size of the elements in a listpack of Redis. */
  listpackBytes = 0;
  /** The number of the first element. The numbers of a list are consecutive, and begin anywhere. */
  firstNumber = 0;
  /** A frozen list reads the block, so it is copied before a change. */
  private isShared = false;
  private capacity: number;

  constructor(
    public bytes: Buffer,
    public start: number,
  ) {
    this.capacity = bytes.length;
  }

  /** An empty node with all of its room at one side. */
  static withRoom(roomBytes: number, atHead: boolean): ListNode {
    const block = allocateBlock(roomBytes);
    return new ListNode(block, atHead ? block.length : 0);
  }

  get sizeBytes(): number {
    return this.capacity + BLOCK_OVERHEAD_BYTES + HEAP_OVERHEAD_BYTES;
  }

  get spareBytes(): number {
    return this.capacity - this.length;
  }

  roomAt(head: boolean): number {
    return head ? this.start : this.capacity - this.start - this.length;
  }

  put(at: number, removedBytes: number, source: Buffer, start: number, end: number): void {
    putElement(this, at, removedBytes, source, start, end);
    this.listpackBytes += packedSizeOfBytes(source, start, end);
  }

  splice(at: number, removedBytes: number, insertedBytes: number, addedElements: number): number {
    const growth = insertedBytes - removedBytes;
    const { length } = this;
    if (growth > this.roomAt(true) && growth > this.roomAt(false))
      this.move(length + growth + (length >> 2), 0);
    else if (this.isShared) this.move(this.capacity, this.start);
    const { bytes, start } = this;
    const tail = start + at + removedBytes;
    const tailBytes = length - at - removedBytes;
    this.listpackBytes -= listpackBytesIn(bytes, start + at, tail);
    if (growth <= start && (at < tailBytes || growth > this.roomAt(false))) {
      if (growth !== 0 && at > 0) bytes.copyWithin(start - growth, start, start + at);
      this.start -= growth;
    } else if (growth !== 0 && tailBytes > 0) bytes.copyWithin(tail + growth, tail, tail + tailBytes);
    this.length += growth;
    this.count += addedElements;
    return this.start + at;
  }

  /** Copies the elements of another node to one end. */
  absorb(other: ListNode, atHead: boolean): void {
    const at = this.splice(atHead ? 0 : this.length, 0, other.length, other.count);
    copyBytes(other.bytes, other.start, this.bytes, at, other.length);
    this.listpackBytes += other.listpackBytes;
    if (atHead) this.firstNumber -= other.count;
  }

  shrink(): void {
    this.move(this.length, 0);
  }

  /** A node for reading, with the same block. This one copies the block before a change. */
  share(): ListNode {
    this.isShared = true;
    return this.withBlock(this.bytes, this.start);
  }

  copy(): ListNode {
    const node = this.withBlock(allocateBlock(this.length), 0);
    copyBytes(this.bytes, this.start, node.bytes, 0, this.length);
    return node;
  }

  relocate(): void {
    this.bytes = relocateBlock(this.bytes);
  }

  free(): void {
    if (this.isShared) freeSharedBlock(this.bytes);
    else freeBlock(this.bytes);
  }

  private withBlock(block: Buffer, start: number): ListNode {
    const node = new ListNode(block, start);
    node.length = this.length;
    node.count = this.count;
    node.listpackBytes = this.listpackBytes;
    return node;
  }

  private move(capacity: number, start: number): void {
    const block = allocateBlock(capacity);
    copyBytes(this.bytes, this.start, block, start, this.length);
    this.free();
    this.bytes = block;
    this.capacity = block.length;
    this.start = start;
    this.isShared = false;
  }
}
