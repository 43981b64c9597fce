/**
 * The large form of a list: a deque of nodes, none of them empty. Changes at the ends take constant time. The elements have
 * consecutive numbers, so a binary search finds the node of an index.
 *
 * After a change in the middle, the nodes from one end to that place are taken out and attached again. That gives them their
 * numbers, splits nodes that are too large, and joins small ones.
 */
import { Deque } from '../../keyspace/store/deque.js';
import { LargeValue } from '../../keyspace/store/large-value.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import { elementEnd, elementStart } from '../packed-elements.js';
import { ListNode } from './list-node.js';
import { after, before, framedBytes, removeFromRun, trimRun } from './element-sequences.js';

/** The size of a list's objects on V8's heap. */
const HEAP_OVERHEAD_BYTES = 256;
/** A new node has room for this share of the list, within the limits below. */
const NODE_SHARE = 1 / 4;
const MIN_NODE_BYTES = 2 * 1024;
const MAX_NODE_BYTES = 64 * 1024;
/** Long elements share a node up to this size, because each node has several objects on the heap. */
const LONG_NODE_BYTES = 16 * 1024;
const MIN_NODE_ELEMENTS = 8;
const MAX_JOINED_BYTES = 4 * 1024;
/** Limits on the elements per node, which bound the walk to an index. A new node has room for about the first number. */
export const USUAL_NODE_ELEMENTS = 512;
const MAX_NODE_ELEMENTS = 1024;
const LONG_ELEMENT_BYTES = 4096;

export class LargeList extends LargeValue {
  /** The bytes of all runs, and the size of their elements in a listpack of Redis. */
  length = 0;
  listpackBytes = 0;
  /** Whether the list has ever had an element that is too long for a usual node of Redis. */
  hadLongElement = false;
  readonly nodes = new Deque<ListNode>();
  private count = 0;
  private nodeBytes = 0;

  get size(): number {
    return this.count;
  }

  get sizeBytes(): number {
    return HEAP_OVERHEAD_BYTES + this.nodeBytes;
  }

  /** The index in the list of the first element of a node. */
  indexOf(node: ListNode): number {
    return node.firstNumber - this.nodes.at(0).firstNumber;
  }

  /** The position of the node that has the element with an index. */
  find(index: number): number {
    const { nodes } = this;
    const first = nodes.at(0);
    if (index < first.count) return 0;
    const wanted = first.firstNumber + index;
    let high = nodes.length - 1;
    let low = nodes.at(high).firstNumber <= wanted ? high : 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (nodes.at(middle).firstNumber <= wanted) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  push(toHead: boolean, source: Buffer, start: number, end: number): void {
    const sizeBytes = framedBytes(end - start);
    if (sizeBytes > LONG_ELEMENT_BYTES) this.hadLongElement = true;
    let node = this.outer(toHead);
    if (node === null || node.roomAt(toHead) < sizeBytes || node.count >= MAX_NODE_ELEMENTS) {
      if (node !== null && isSparse(node)) this.shrink(node);
      node = ListNode.withRoom(this.roomFor(sizeBytes), toHead);
      this.link(node, toHead);
    }
    this.tally(node, -1);
    node.put(toHead ? 0 : node.length, 0, source, start, end);
    if (toHead) node.firstNumber--;
    this.tally(node, 1);
  }

  /** Appends a run of at most {@link USUAL_NODE_ELEMENTS} elements, which are not long. */
  appendRun(source: Buffer, start: number, length: number, count: number, listpackBytes: number): void {
    const node = ListNode.withRoom(length, false);
    copyBytes(source, start, node.bytes, 0, length);
    node.length = length;
    node.count = count;
    node.listpackBytes = listpackBytes;
    this.attach(node, false, true);
  }

  trim(atHead: boolean, count: number): void {
    for (let left = count; left > 0;) {
      const node = this.outer(atHead) as ListNode;
      if (node.count > left) {
        this.tally(node, -1);
        trimRun(node, atHead, left);
        if (atHead) node.firstNumber += left;
        this.tally(node, 1);
        break;
      }
      left -= node.count;
      this.unlink(atHead).free();
    }
    const node = this.outer(atHead);
    if (node !== null && node.spareBytes > this.length + 2 * MIN_NODE_BYTES && isSparse(node))
      this.shrink(node);
  }

  put(position: number, at: number, removedBytes: number, source: Buffer, start: number, end: number): void {
    const node = this.nodes.at(position);
    if (framedBytes(end - start) > LONG_ELEMENT_BYTES) this.hadLongElement = true;
    this.tally(node, -1);
    node.put(at, removedBytes, source, start, end);
    this.tally(node, 1);
    if (
      removedBytes === 0 ||
      isOverfull(node) ||
      (isMostlyFree(node) && removedBytes > framedBytes(end - start))
    )
      this.rework(2 * position < this.nodes.length, (each) => each !== node);
  }

  removeEqual(fromHead: boolean, limit: number, source: Buffer, start: number, end: number): number {
    let removed = 0;
    this.rework(fromHead, (node) => {
      removed += removeFromRun(node, fromHead, limit - removed, source, start, end);
      return removed < limit;
    });
    return removed;
  }

  copy(): LargeList {
    return this.withNodes((node) => node.copy());
  }

  freeze(): LargeList {
    return this.withNodes((node) => node.share());
  }

  relocate(): void {
    for (let i = 0; i < this.nodes.length; i++) this.nodes.at(i).relocate();
  }

  free(): void {
    for (let i = 0; i < this.nodes.length; i++) this.nodes.at(i).free();
  }

  private withNodes(derive: (node: ListNode) => ListNode): LargeList {
    const list = new LargeList();
    list.hadLongElement = this.hadLongElement;
    for (let i = 0; i < this.nodes.length; i++) list.link(derive(this.nodes.at(i)), false);
    return list;
  }

  /** The room of a new node: a multiple of the size of its first element, because the next ones are probably alike. */
  private roomFor(sizeBytes: number): number {
    const usualBytes = (USUAL_NODE_ELEMENTS * this.length) / (this.count + 1);
    const roomBytes = Math.max(
      MIN_NODE_BYTES,
      Math.min(MIN_NODE_ELEMENTS * sizeBytes, LONG_NODE_BYTES),
      Math.min(this.length * NODE_SHARE, usualBytes, MAX_NODE_BYTES),
    );
    return Math.max(1, Math.floor(roomBytes / sizeBytes)) * sizeBytes;
  }

  /** Detaches nodes at one end while `visit` returns true, and attaches them again. `visit` may change them. */
  private rework(atHead: boolean, visit: (node: ListNode) => boolean): void {
    const detached: ListNode[] = [];
    for (let continues = true; continues && this.nodes.length > 0;) {
      const node = this.unlink(atHead);
      detached.push(node);
      continues = visit(node);
    }
    for (let i = detached.length - 1; i >= 0; i--) this.attach(detached[i], atHead, i === 0);
  }

  /** @param isOutermost the node keeps its room for the next pushes */
  private attach(node: ListNode, toHead: boolean, isOutermost: boolean): void {
    const inner = this.outer(toHead);
    if (node.count === 0 || isOverfull(node)) this.pushAll(node, toHead);
    else if (inner !== null && areSmall(inner, node)) {
      this.tally(inner, -1);
      inner.absorb(node, toHead);
      this.tally(inner, 1);
    } else {
      if (isMostlyFree(node) && (!isOutermost || node.spareBytes > MAX_NODE_BYTES)) node.shrink();
      return this.link(node, toHead);
    }
    node.free();
  }

  private pushAll({ bytes, start, length }: ListNode, toHead: boolean): void {
    for (let done = 0; done < length;) {
      const at = toHead ? before(bytes, start + length - done) : start + done;
      this.push(toHead, bytes, elementStart(bytes, at), elementEnd(bytes, at));
      done += after(bytes, at) - at;
    }
  }

  private outer(head: boolean): ListNode | null {
    const { nodes } = this;
    return nodes.length === 0 ? null : nodes.at(head ? 0 : nodes.length - 1);
  }

  private link(node: ListNode, toHead: boolean): void {
    const inner = this.outer(toHead);
    if (inner !== null) node.firstNumber = inner.firstNumber + (toHead ? -node.count : inner.count);
    if (toHead) this.nodes.pushFront(node);
    else this.nodes.pushBack(node);
    this.tally(node, 1);
  }

  private unlink(atHead: boolean): ListNode {
    const node = (atHead ? this.nodes.popFront() : this.nodes.popBack()) as ListNode;
    this.tally(node, -1);
    return node;
  }

  private shrink(node: ListNode): void {
    this.tally(node, -1);
    node.shrink();
    this.tally(node, 1);
  }

  /** Adds a node to the totals, or subtracts it. */
  private tally(node: ListNode, sign: 1 | -1): void {
    this.count += sign * node.count;
    this.length += sign * node.length;
    this.listpackBytes += sign * node.listpackBytes;
    this.nodeBytes += sign * node.sizeBytes;
  }
}

function areSmall(first: ListNode, second: ListNode): boolean {
  return (
    first.length + second.length <= MAX_JOINED_BYTES && first.count + second.count <= USUAL_NODE_ELEMENTS
  );
}

function isOverfull({ count, length }: ListNode): boolean {
  return count > MAX_NODE_ELEMENTS || (count > 1 && length > 2 * MAX_NODE_BYTES);
}

/** The constant keeps a small node from being shrunk again and again. */
function isSparse({ length, spareBytes }: ListNode): boolean {
  return spareBytes > (length >> 2) + 128;
}

function isMostlyFree({ length, spareBytes }: ListNode): boolean {
  return spareBytes > length + 128;
}
