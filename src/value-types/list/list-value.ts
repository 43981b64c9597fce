/**
 * The list type: a deque of nodes, which hold the bytes of many elements. Operations at both ends take constant time,
 * and an insertion moves the elements of one node only. The reported encoding is that of Redis 7.2.
 *
 * The owner must remove a list without elements from the keyspace.
 */

import { Deque } from '../store/deque.js';
import type { EncodingLimits } from './encoding-limits.js';
import { copyBytes } from '../../resp/byte-ranges.js';
import type { OutputBuffer } from '../../resp/output-buffer.js';
import { ElementBlock, encodedBytes } from './element-block.js';
import { OBJECT_BYTES, REFERENCE_BYTES } from './memory-estimate.js';
import { LISTPACK_OVERHEAD_BYTES, packedSize, packedSizeOfBytes } from '../../rdb/listpack-size.js';

/** A node takes no more elements above this number, or above this size. */
const NODE_ELEMENTS = 128;
const NODE_CONTENT_BYTES = 8192;
/** The nodes of a long list are so many times as large, because each node costs the garbage collector time. */
const LONG_LIST_SCALE = 8;
const LONG_LIST_BYTES = 1024 * 1024;
/** The objects of a node and its buffer. */
const NODE_BYTES = 5 * OBJECT_BYTES + 20 * REFERENCE_BYTES;
const ELEMENT_PLACE_BYTES = 4;
/** The size limit of a listpack when the directive limits the number of elements. */
const SAFETY_LIMIT_BYTES = 8192;

class ListNode {
  readonly elements: ElementBlock;
  /**
   * The list's generation at the creation of this node. A node of an older generation may be shared with a
   * frozen view.
   */
  readonly generation: number;

  constructor(elements: ElementBlock, generation: number) {
    this.elements = elements;
    this.generation = generation;
  }
}

/** The elements of a list at the time of {@link ListValue.freeze}. */
export interface ListView {
  readonly type: 'list';
  readonly length: number;
  /** The number of pieces. */
  readonly pieceCount: number;
  /** The elements of one piece, in order. */
  piece(index: number): string[];
}

export class ListValue {
  readonly type = 'list';
  private readonly limits: EncodingLimits;
  private readonly nodes = new Deque<ListNode>();
  private elementCount = 0;
  /** The size of all elements in one listpack. */
  private packedBytes = LISTPACK_OVERHEAD_BYTES;
  private elementMemory = 0;
  private isQuicklist = false;
  private generation = 0;

  constructor(limits: EncodingLimits) {
    this.limits = limits;
  }

  /** A list with these elements, in Redis's small form. */
  static fromElements(elements: readonly string[], limits: EncodingLimits): ListValue {
    const list = new ListValue(limits);
    for (const element of elements) list.pushTail(element);
    // The limits may have changed, but a list changes its form only when it changes itself.
    list.isQuicklist = false;
    return list;
  }

  /** The elements of a list in Redis's small form, otherwise null. */
  get elements(): readonly string[] | null {
    return this.isQuicklist ? null : this.range(0, this.elementCount - 1);
  }

  get length(): number {
    return this.elementCount;
  }

  get encoding(): 'listpack' | 'quicklist' {
    return this.isQuicklist ? 'quicklist' : 'listpack';
  }

  get memoryBytes(): number {
    return 2 * OBJECT_BYTES + this.nodes.length * NODE_BYTES + this.elementMemory;
  }

  pushHead(element: string): void {
    this.prepareGrowth(element.length);
    this.headFor(element.length).insert(0, element);
    this.addToTotals(element.length, packedSize(element));
  }

  pushTail(element: string): void {
    this.prepareGrowth(element.length);
    const block = this.tailFor(element.length);
    block.insert(block.length, element);
    this.addToTotals(element.length, packedSize(element));
  }

  /** Adds an element that is given as bytes. */
  pushBytes(toHead: boolean, source: Buffer, start: number, end: number): void {
    const length = end - start;
    this.prepareGrowth(length);
    const block = toHead ? this.headFor(length) : this.tailFor(length);
    const at = block.insertSpace(toHead ? 0 : block.length, length);
    copyBytes(source, start, block.buffer, at, length);
    this.addToTotals(length, packedSizeOfBytes(source, start, end));
  }

  /** Removes the first or last element, and writes it to a client. The list must not be empty. */
  popTo(reply: OutputBuffer, fromHead: boolean): void {
    const nodeIndex = fromHead ? 0 : this.nodes.length - 1;
    const block = this.nodes.at(nodeIndex).elements;
    const offset = fromHead ? 0 : block.length - 1;
    block.writeTo(reply, offset, offset + 1);
    this.takeOut(nodeIndex, offset);
    this.convertAfterRemoval();
  }

  /** Writes the elements from `start` to `stop` to a client. Both ends are included and must lie inside the list. */
  writeRange(reply: OutputBuffer, start: number, stop: number): void {
    let { nodeIndex, offset } = this.locate(start);
    for (let left = stop - start + 1; left > 0; nodeIndex++, offset = 0) {
      const block = this.nodes.at(nodeIndex).elements;
      const count = Math.min(left, block.length - offset);
      block.writeTo(reply, offset, offset + count);
      left -= count;
    }
  }

  popHead(): string | undefined {
    return this.elementCount === 0 ? undefined : this.removeFrom(0, 0);
  }

  popTail(): string | undefined {
    if (this.elementCount === 0) return undefined;
    const last = this.nodes.length - 1;
    return this.removeFrom(last, this.nodes.at(last).elements.length - 1);
  }

  /** The element at an index from the head; undefined when the index is out of range. */
  at(index: number): string | undefined {
    if (index < 0 || index >= this.elementCount) return undefined;
    const { nodeIndex, offset } = this.locate(index);
    return this.nodes.at(nodeIndex).elements.at(offset);
  }

  /** Replaces an element; false when the index is out of range. */
  set(index: number, element: string): boolean {
    if (index < 0 || index >= this.elementCount) return false;
    this.prepareGrowth(element.length);
    const { nodeIndex, offset } = this.locate(index);
    const { elements } = this.writableNode(nodeIndex);
    this.subtractFromTotals(elements, offset);
    elements.remove(offset);
    elements.insert(offset, element);
    this.addToTotals(element.length, packedSize(element));
    this.convertAfterRemoval();
    return true;
  }

  /** Inserts before the element at `index` (0 to `length`). */
  insert(index: number, element: string): void {
    if (index <= 0) return this.pushHead(element);
    if (index >= this.elementCount) return this.pushTail(element);
    this.prepareGrowth(element.length);
    const { nodeIndex, offset } = this.locate(index);
    const node = this.writableNode(nodeIndex);
    node.elements.insert(offset, element);
    this.addToTotals(element.length, packedSize(element));
    if (node.elements.length > NODE_ELEMENTS * this.nodeScale) this.splitNode(nodeIndex);
  }

  /**
   * Removes elements equal to `element`: the first `count` from the head, the first `-count` from the tail,
   * or all when `count` is 0.
   * @returns the number of removed elements
   */
  removeEqual(element: string, count: number): number {
    const limit = count === 0 ? Infinity : Math.abs(count);
    const backwards = count < 0;
    let removed = 0;
    let nodeIndex = backwards ? this.nodes.length - 1 : 0;
    while (removed < limit && nodeIndex >= 0 && nodeIndex < this.nodes.length) {
      const nodesBefore = this.nodes.length;
      removed += this.removeEqualFrom(nodeIndex, element, limit - removed, backwards);
      if (backwards) nodeIndex--;
      else if (this.nodes.length === nodesBefore) nodeIndex++;
    }
    if (removed > 0) this.convertAfterRemoval();
    return removed;
  }

  /** Keeps `count` elements from `start` on, and removes the others. The range must lie inside the list. */
  trim(start: number, count: number): void {
    this.dropHead(start);
    this.dropTail(this.elementCount - count);
    this.convertAfterRemoval();
  }

  /** The elements from `start` to `stop`. Both ends are included and must lie inside the list. */
  range(start: number, stop: number): string[] {
    const elements: string[] = [];
    if (stop < start) return elements;
    this.walk(start, 1, (element) => {
      elements.push(element);
      return elements.length <= stop - start;
    });
    return elements;
  }

  /** Visits elements from an index on, towards the tail (1) or the head (-1), while `visit` returns true. */
  walk(from: number, step: 1 | -1, visit: (element: string, index: number) => boolean): void {
    if (from < 0 || from >= this.elementCount) return;
    let { nodeIndex, offset } = this.locate(from);
    let index = from;
    for (;;) {
      const elements = this.nodes.at(nodeIndex).elements;
      while (offset >= 0 && offset < elements.length) {
        if (!visit(elements.at(offset), index)) return;
        offset += step;
        index += step;
      }
      nodeIndex += step;
      if (nodeIndex < 0 || nodeIndex >= this.nodes.length) return;
      offset = step === 1 ? 0 : this.nodes.at(nodeIndex).elements.length - 1;
    }
  }

  /** Chooses the encoding from the current size only, as Redis does after loading and copying. */
  settleEncoding(): void {
    this.isQuicklist = !this.fits(1);
  }

  copy(): ListValue {
    const copy = new ListValue(this.limits);
    for (let i = 0; i < this.nodes.length; i++) {
      copy.nodes.pushBack(new ListNode(this.nodes.at(i).elements.copy(), 0));
    }
    copy.elementCount = this.elementCount;
    copy.packedBytes = this.packedBytes;
    copy.elementMemory = this.elementMemory;
    copy.isQuicklist = this.isQuicklist;
    return copy;
  }

  /** An immutable view of the current elements. */
  freeze(): ListView {
    this.generation++;
    const nodes = this.nodes.toArray();
    return {
      type: 'list',
      length: this.elementCount,
      pieceCount: nodes.length,
      piece: (index) => nodes[index]?.elements.toArray() ?? [],
    };
  }

  /** The first block, or a new one before it if that has no room for an element of this length. */
  private headFor(length: number): ElementBlock {
    const first = this.nodes.length > 0 ? this.nodes.at(0).elements : null;
    if (first !== null && this.hasRoom(first, length)) return this.writableNode(0).elements;
    const node = new ListNode(new ElementBlock(true, first), this.generation);
    this.nodes.pushFront(node);
    return node.elements;
  }

  /** The last block, or a new one after it. */
  private tailFor(length: number): ElementBlock {
    const lastIndex = this.nodes.length - 1;
    const last = lastIndex >= 0 ? this.nodes.at(lastIndex).elements : null;
    if (last !== null && this.hasRoom(last, length)) return this.writableNode(lastIndex).elements;
    const node = new ListNode(new ElementBlock(false, last), this.generation);
    this.nodes.pushBack(node);
    return node.elements;
  }

  private get nodeScale(): number {
    return this.elementMemory < LONG_LIST_BYTES ? 1 : LONG_LIST_SCALE;
  }

  private hasRoom(block: ElementBlock, length: number): boolean {
    const { nodeScale } = this;
    return (
      block.length < NODE_ELEMENTS * nodeScale && block.usedBytes + length <= NODE_CONTENT_BYTES * nodeScale
    );
  }

  private writableNode(nodeIndex: number): ListNode {
    const node = this.nodes.at(nodeIndex);
    if (node.generation === this.generation) return node;
    const copy = new ListNode(node.elements.copy(), this.generation);
    this.nodes.set(nodeIndex, copy);
    return copy;
  }

  private addToTotals(length: number, packedBytes: number): void {
    this.elementCount++;
    this.packedBytes += packedBytes;
    this.elementMemory += encodedBytes(length) + ELEMENT_PLACE_BYTES;
  }

  /** Subtracts an element that is about to be removed. */
  private subtractFromTotals(block: ElementBlock, offset: number): void {
    const start = block.dataStart(offset);
    const end = block.dataEnd(offset);
    this.elementCount--;
    this.packedBytes -= packedSizeOfBytes(block.buffer, start, end);
    this.elementMemory -= encodedBytes(end - start) + ELEMENT_PLACE_BYTES;
  }

  /** Finds the node and offset of an element, from the nearer end. */
  private locate(index: number): { nodeIndex: number; offset: number } {
    if (index < this.elementCount / 2) {
      let offset = index;
      let nodeIndex = 0;
      for (;;) {
        const length = this.nodes.at(nodeIndex).elements.length;
        if (offset < length) return { nodeIndex, offset };
        offset -= length;
        nodeIndex++;
      }
    }
    let fromEnd = this.elementCount - index;
    let nodeIndex = this.nodes.length - 1;
    for (;;) {
      const length = this.nodes.at(nodeIndex).elements.length;
      if (fromEnd <= length) return { nodeIndex, offset: length - fromEnd };
      fromEnd -= length;
      nodeIndex--;
    }
  }

  private removeFrom(nodeIndex: number, offset: number): string {
    const element = this.nodes.at(nodeIndex).elements.at(offset);
    this.takeOut(nodeIndex, offset);
    this.convertAfterRemoval();
    return element;
  }

  private takeOut(nodeIndex: number, offset: number): void {
    const { elements } = this.writableNode(nodeIndex);
    this.subtractFromTotals(elements, offset);
    elements.remove(offset);
    if (elements.length === 0) this.nodes.remove(nodeIndex);
  }

  private removeEqualFrom(nodeIndex: number, element: string, limit: number, backwards: boolean): number {
    let elements = this.nodes.at(nodeIndex).elements;
    let removed = 0;
    let offset = backwards ? elements.length - 1 : 0;
    while (removed < limit && offset >= 0 && offset < elements.length) {
      const equal = elements.at(offset) === element;
      if (equal) {
        const isLast = elements.length === 1;
        this.takeOut(nodeIndex, offset);
        removed++;
        if (isLast) break;
        elements = this.nodes.at(nodeIndex).elements;
      }
      if (backwards) offset--;
      else if (!equal) offset++;
    }
    return removed;
  }

  private dropHead(count: number): void {
    let left = count;
    while (left > 0) {
      const elements = this.nodes.at(0).elements;
      const dropped = Math.min(left, elements.length);
      for (let i = 0; i < dropped; i++) this.subtractFromTotals(elements, i);
      if (dropped === elements.length) this.nodes.popFront();
      else this.writableNode(0).elements.keep(dropped, elements.length - dropped);
      left -= dropped;
    }
  }

  private dropTail(count: number): void {
    let left = count;
    while (left > 0) {
      const last = this.nodes.length - 1;
      const elements = this.nodes.at(last).elements;
      const dropped = Math.min(left, elements.length);
      const kept = elements.length - dropped;
      for (let i = kept; i < elements.length; i++) this.subtractFromTotals(elements, i);
      if (kept === 0) this.nodes.popBack();
      else this.writableNode(last).elements.keep(0, kept);
      left -= dropped;
    }
  }

  private splitNode(nodeIndex: number): void {
    const elements = this.nodes.at(nodeIndex).elements;
    const half = elements.length >>> 1;
    const second = elements.copy();
    second.keep(half, elements.length - half);
    elements.keep(0, half);
    this.nodes.insert(nodeIndex + 1, new ListNode(second, this.generation));
  }

  /**
   * Updates the encoding before an element is added. As in Redis, the new element counts with the length of
   * its text.
   */
  private prepareGrowth(length: number): void {
    if (this.isQuicklist) return;
    const limit = this.limits.listMaxListpackSize;
    const sizeBytes = this.packedBytes + length;
    if (limit < 0) this.isQuicklist = sizeBytes > nodeLimitBytes(limit);
    else this.isQuicklist = sizeBytes > SAFETY_LIMIT_BYTES || this.elementCount + 1 > Math.max(1, limit);
  }

  /**
   * Converts a quicklist into a listpack at half the limit, so that a size near the limit does not cause
   * repeated conversions.
   */
  private convertAfterRemoval(): void {
    if (this.isQuicklist && this.fits(2)) this.isQuicklist = false;
  }

  private fits(divisor: number): boolean {
    const limit = this.limits.listMaxListpackSize;
    if (limit < 0) return this.packedBytes <= nodeLimitBytes(limit) / divisor;
    return (
      this.packedBytes <= SAFETY_LIMIT_BYTES && this.elementCount <= Math.floor(Math.max(1, limit) / divisor)
    );
  }
}

/** The node size in bytes for a negative `list-max-listpack-size`. */
export function nodeLimitBytes(limit: number): number {
  return 4096 << (Math.min(-limit, 5) - 1);
}
